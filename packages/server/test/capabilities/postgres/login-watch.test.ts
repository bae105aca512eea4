/** A server that refuses logins because it is broken is reported at once, and started again if that lasts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoginWatch } from '../../../src/capabilities/postgres/roles/login-watch.ts';
import { SqlFailure } from '../../../src/capabilities/postgres/wire/messages.ts';

test('a lost segment of shared memory is a problem until a login works', () => {
  const watch = new LoginWatch();
  for (const nowMs of [0, 25_000]) watch.saw(new SqlFailure('58P01', 'no such segment'), nowMs);
  assert.equal(watch.problem, 'it refuses logins: no such segment');
  watch.check(25_000);
  assert.throws(() => watch.check(31_000), /refuses logins/);
  watch.saw(undefined, 32_000);
  assert.equal(watch.problem, undefined);
});

test('clients that take all connections do not make the server start again', () => {
  const watch = new LoginWatch();
  watch.saw(new SqlFailure('53300', 'too many clients'), 0);
  watch.check(60_000);
  assert.equal(watch.problem, undefined);
});
