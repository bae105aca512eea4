/** `/health` fails while writes wait in vain, and only then. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WriteWatch } from '../../src/service/write-watch.ts';

/** One letter a second: `w` writes wait, `a` they wait and an entry is applied, `.` nothing happens. */
function isStalledAfter(seconds: string, electionTimeoutMs = 1_000): boolean {
  const watch = new WriteWatch();
  let appliedIndex = 0;
  for (const [at, letter] of [...seconds].entries())
    watch.tick(letter === 'a' ? ++appliedIndex : appliedIndex, letter !== '.', 1_000 * at);
  return watch.isStalled(electionTimeoutMs);
}

test('a stall lasts from one failed write to the next', () => {
  for (const seconds of ['wwwwww', 'wwwwwww.....']) assert.ok(isStalledAfter(seconds), seconds);
});

test('a slow network gets more time', () => {
  assert.ok(!isStalledAfter('wwwwwwww', 4_000));
  assert.ok(isStalledAfter('wwwwwwwwwwww', 4_000));
});

test('an idle member, a busy one, an election and an old stall are none', () => {
  for (const seconds of ['.........', 'aaaaaaaaa', 'awww', 'wwwwwwa', 'wwwwww...........'])
    assert.ok(!isStalledAfter(seconds), seconds);
});
