/** The leader's deadlines for sessions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LEASE_EXPIRY_RETRY_MS } from '../../src/limits.ts';
import { SessionClock } from '../../src/tree/session-clock.ts';
import type { ZkSessionFacts } from '../../src/tree/tree-reading.ts';
import { zkSessionId } from '../../src/tree/znode.ts';

const session = (id: string, timeoutMs = 4_000, attachment = 1): ZkSessionFacts => ({
  id: zkSessionId(id),
  password: '',
  timeoutMs,
  attachment,
});

const due = (clock: SessionClock, nowMs: number, countMax = 10): string[] =>
  clock.dueExpiries(nowMs, countMax).map((command) => `${command.session} ${command.attachment}`);

test('C19 a session lasts its timeout from the last renewal, and is ended once', () => {
  const clock = new SessionClock();
  assert.equal(clock.renew(zkSessionId('a'), 0), false, 'a clock that does not run renews nothing');
  clock.promote(3, 0, [session('a'), session('b', 6_000)], 1_000);
  assert.deepEqual(due(clock, 4_999), []);
  assert.equal(clock.renew(zkSessionId('a'), 4_999), true);
  assert.deepEqual(due(clock, 7_000), ['b 1']);
  assert.equal(clock.renew(zkSessionId('b'), 7_000), false, 'its end may be in the log already');
  assert.deepEqual(due(clock, 8_998), []);
  assert.deepEqual(due(clock, 8_999), ['a 1']);
  assert.deepEqual(due(clock, 99_000), []);
});

test('an expiry without a result is tried again, unless the session was attached meanwhile', () => {
  const clock = new SessionClock();
  clock.promote(3, 0, [session('a'), session('b')], 0);
  const [first, second] = clock.dueExpiries(4_000, 10);
  clock.expiryFailed(first!, 4_000);
  clock.attached(session('b', 4_000, 2), 4_000);
  clock.expiryFailed(second!, 4_000);
  assert.equal(clock.renew(zkSessionId('b'), 4_000), true);
  assert.deepEqual(due(clock, 4_000 + LEASE_EXPIRY_RETRY_MS), ['a 1']);
  assert.deepEqual(due(clock, 8_000), ['b 2']);
});

test('at most so many sessions end at a time, the longest overdue first', () => {
  const clock = new SessionClock();
  clock.promote(1, 0, [session('c', 3_000), session('a', 1_000), session('b', 2_000)], 0);
  clock.ended(zkSessionId('b'));
  assert.deepEqual(due(clock, 5_000, 1), ['a 1']);
  assert.deepEqual(due(clock, 5_000, 1), ['c 1']);
  clock.demote();
  clock.attached(session('d'), 0);
  assert.deepEqual(due(clock, 99_000), []);
});
