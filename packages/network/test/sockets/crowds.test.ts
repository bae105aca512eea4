/** What many connections do at once is spread over turns, and none of it is lost. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Duplex } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  ACCEPTED_A_SERVED,
  closeInTurns,
  holdCrowds,
  inCrowd,
  PAUSE_MS_MAX,
  pace,
  TURN_ARRIVALS_MAX,
  TURN_STEPS_MAX,
  whileAccepting,
} from '../../src/sockets/crowds.ts';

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
      inCrowd({}, () => done!.push(number));
    }
    await nextTurn();
  }
  assert.deepEqual(done, begun);
});

test('a step does not wait behind the crowd of another address, or of another IPv6 network', async () => {
  const inTurn = pace(2);
  const done: string[] = [];
  for (let host = 1; host <= 100; host++)
    inTurn({ remoteAddress: `fd00::${host}` }, () => done.push('crowd'));
  inTurn({ remoteAddress: '10.0.0.1' }, () => done.push('quiet'));
  while (done.length < 101) await nextTurn();
  assert.equal(done.indexOf('quiet'), 3);
});

test("a crowd's connections are held while more arrive, and those of other addresses are not", async () => {
  const hold = holdCrowds();
  const served: string[] = [];
  const arrive = (remoteAddress: string) => {
    hold({ remoteAddress }, () => served.push(remoteAddress));
    return nextTurn();
  };
  for (let left = 2 * ACCEPTED_A_SERVED; left > 0; left--) await arrive('crowd');
  for (const address of ['quiet', 'crowd', 'pair', 'pair']) await arrive(address);
  assert.deepEqual(served.splice(0), ['crowd', 'crowd', 'crowd', 'quiet', 'pair']);
  await nextTurn();
  assert.deepEqual(served, ['crowd', 'pair', ...Array(TURN_ARRIVALS_MAX - 2).fill('crowd')]);
  while (served.length < 2 * ACCEPTED_A_SERVED - 1) await nextTurn();
  await arrive('crowd');
  assert.equal(served.length, 2 * ACCEPTED_A_SERVED, 'the port is at rest again');
});

test('a crowd stays held while the port refuses its further connections', async () => {
  const hold = holdCrowds();
  let served = 0;
  for (let left = 10; left > 0; left--, await nextTurn()) hold({}, left > 5 ? () => served++ : undefined);
  assert.equal(served, 1);
});

test('long steps pause while connections are accepted, but not for ever', async () => {
  let [accepted, nowMs, done] = [0, 0, 0];
  const inTurn = pace(
    1,
    whileAccepting(
      () => accepted,
      () => nowMs,
    ),
  );
  for (let left = 5; left > 0; left--) inTurn({}, () => done++);
  for (; nowMs < 2.5 * PAUSE_MS_MAX; nowMs += 10, await nextTurn()) accepted++;
  assert.equal(done, 1 + 2);
  while (done < 5) await nextTurn();
});

test('the member closes its connections at once', () => {
  const { sockets, taken } = connections(1_000);
  for (const socket of sockets) socket.destroy();
  assert.equal(taken.steps, 1_000);
});
