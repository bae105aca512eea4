/** What many connections do at once is spread over turns, and none of it is lost. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { closeInTurns, inCrowd, TURN_STEPS_MAX } from '../../src/sockets/crowds.ts';

function connections(count: number) {
  const taken = { steps: 0 };
  const step = (done: () => void) => {
    taken.steps++;
    done();
  };
  const sockets = Array.from({ length: count }, () => {
    const socket = new Duplex({
      allowHalfOpen: false,
      read() {},
      final: step,
      destroy: (_, done) => step(done),
    });
    closeInTurns(socket);
    return socket.resume();
  });
  return { sockets, taken };
}

for (const [how, stepsEach, hangUp] of [
  ['end', 2, (socket: Duplex) => socket.push(null)],
  ['reset', 1, (socket: Duplex) => socket.destroy(new Error('ECONNRESET'))],
] as const)
  test(`connections that ${how} at once are all closed, a few in each turn`, async () => {
    const { sockets, taken } = connections(1_000);
    const closed = Promise.all(sockets.map((socket) => once(socket, 'close')));
    sockets.forEach(hangUp);
    for (let before = 0; before < 1_000 * stepsEach; before = taken.steps) {
      await nextTurn();
      assert.ok(taken.steps - before <= 2 * TURN_STEPS_MAX, `${taken.steps - before} steps in a turn`);
    }
    await closed;
  });

test('steps keep their order, also those that come while others wait', async () => {
  const [begun, done]: number[][] = [[], []];
  for (const count of [3 * TURN_STEPS_MAX, 1, 1, 1, 0]) {
    for (let left = count; left > 0; left--) {
      const number = begun!.push(begun!.length) - 1;
      inCrowd(() => done!.push(number));
    }
    await nextTurn();
  }
  assert.deepEqual(done, begun);
});

test('the member closes its connections at once', () => {
  const { sockets, taken } = connections(1_000);
  for (const socket of sockets) socket.destroy();
  assert.equal(taken.steps, 1_000);
});
