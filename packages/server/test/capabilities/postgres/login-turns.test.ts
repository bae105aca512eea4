/** Unfinished logins of one address keep no other out, and a pool gets all its connections. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { LOGIN_STALL_MS, LOGIN_TURN_MS, LOGINS_MAX } from '@synod/coordination/postgres/limits.ts';
import { LoginTurns } from '../../../src/capabilities/postgres/server/login-turns.ts';
import { ANSWER, AUTHENTICATION, int32, message } from '../../../src/capabilities/postgres/wire/messages.ts';

const answer = (step: number): Buffer => message(ANSWER.authentication, int32(step));

function serverOf(t: TestContext, maxConnections: number) {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  const turns = new LoginTurns(maxConnections, () => Date.now());
  const begun: { address: string; socket: PassThrough }[] = [];
  const refused: string[] = [];
  const logIn = async (address: string, count = 1): Promise<void> => {
    const connect = (): PassThrough => {
      const socket = new PassThrough();
      turns.count(socket);
      begun.push({ address, socket });
      socket.push(answer(AUTHENTICATION.sasl));
      return socket;
    };
    for (let at = 0; at < count; at++) turns.take(address, connect).catch(() => refused.push(address));
    await nextTurn();
  };
  const pass = async (milliseconds: number): Promise<void> => {
    t.mock.timers.tick(milliseconds);
    await nextTurn();
  };
  return { begun, refused, logIn, pass };
}

test('a pool waits for its turns, and loses no login', async (t) => {
  const { begun, logIn, pass } = serverOf(t, 200);
  await logIn('10.0.0.1', 100);
  await pass(LOGIN_STALL_MS.forFewer);
  assert.equal(begun.length, LOGINS_MAX);
  for (const { socket } of begun) {
    assert.ok(socket.writable);
    socket.push(answer(AUTHENTICATION.ok));
    await nextTurn();
  }
  assert.equal(begun.length, 100);
});

for (const maxConnections of [100, 10])
  test(`with max_connections ${maxConnections}, the oldest stalled login of the heaviest address makes way`, async (t) => {
    const { begun, refused, logIn, pass } = serverOf(t, maxConnections);
    await logIn('10.0.0.3');
    await logIn('10.0.0.1', 110);
    assert.ok(begun.length < maxConnections);
    await logIn('10.0.0.2');
    await pass(LOGIN_STALL_MS.forFewer);
    assert.equal(begun.at(-1)!.address, '10.0.0.2');
    assert.deepEqual(
      begun.flatMap(({ socket }, at) => (socket.writable ? [] : at)),
      [1],
    );
    await pass(LOGIN_TURN_MS);
    assert.deepEqual(new Set(refused), new Set(['10.0.0.1']));
  });
