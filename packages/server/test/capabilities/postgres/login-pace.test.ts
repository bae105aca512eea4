/** The proxy holds back the outcome of a login after wrong passwords. */
import assert from 'node:assert/strict';
import { duplexPair } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { FREE_TRIES, TRY_WAIT_MS_MAX } from '../../../src/base/passwords/limits.ts';
import { SignInPace } from '../../../src/base/passwords/sign-in-pace.ts';
import { ProxiedSession } from '../../../src/capabilities/postgres/proxy/client-session.ts';
import { loginPace } from '../../../src/capabilities/postgres/proxy/login-pace.ts';
import {
  ANSWER,
  AUTHENTICATION,
  int32,
  message,
  report,
} from '../../../src/capabilities/postgres/wire/messages.ts';

const RIGHT = message(ANSWER.authentication, int32(AUTHENTICATION.saslFinal));
const WRONG = report('FATAL', '28P01', 'password authentication failed');
const ROUTER = { supervisor: { parts: { archive: { state: { reign: 1, phase: 'serving' } } } } };

test('after wrong passwords, their sender learns no outcome at once, and others do', async ({ mock }) => {
  mock.timers.enable({ apis: ['setTimeout'] });
  const pace = new SignInPace(() => 0);
  /** @returns all that the client has seen since its proof */
  const logIn = async (remoteAddress: string, user: string, verdict: Buffer) => {
    const [[client, near], [far, server]] = [duplexPair(), duplexPair()];
    const startup = { version: 0, parameters: { user } };
    const paced = loginPace(pace, Object.assign(near, { remoteAddress }), startup);
    new ProxiedSession(near, startup, ROUTER as never, { stream: far, reign: 1 }, paced);
    const seen: (Buffer | 'end')[] = [];
    client.on('data', (chunk) => seen.push(chunk)).on('end', () => seen.push('end'));
    server.write(message(ANSWER.authentication, int32(AUTHENTICATION.saslContinue)));
    await nextTurn();
    seen.length = 0;
    server.write(verdict);
    await nextTurn();
    if (verdict === WRONG) far.destroy();
    await nextTurn();
    return seen;
  };
  for (let tries = 0; tries < FREE_TRIES; tries++)
    assert.deepEqual(await logIn('10.0.0.1', 'ann', WRONG), [WRONG, 'end']);
  const held = [await logIn('10.0.0.1', 'ann', WRONG), await logIn('10.0.0.1', 'ann', RIGHT)];
  assert.deepEqual(held, [[], []]);
  assert.deepEqual(await logIn('10.0.0.2', 'ann', RIGHT), [RIGHT]);
  assert.deepEqual(await logIn('10.0.0.1', 'bob', RIGHT), [RIGHT]);
  mock.timers.tick(TRY_WAIT_MS_MAX);
  await nextTurn();
  assert.deepEqual(held, [[WRONG, 'end'], [RIGHT]]);
});
