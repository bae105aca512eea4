/** The queue of reads at a leader. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderReads } from '../../src/reads/leader-reads.ts';
import { logIndex } from '../../src/vocabulary/numbers.ts';

test('R19 a full queue refuses reads until a round takes them, and only a confirmed round ends', () => {
  const reads = new LeaderReads({ readsWaitingMax: 2, readRoundsMax: 1 });
  const admit = (token: number): boolean => reads.admit({ kind: 'own', token });
  assert.deepEqual([1, 2, 3].map(admit), [true, true, false]);
  reads.open(1, logIndex(5));
  assert.ok(admit(4));
  assert.equal(
    reads.takeConfirmed(() => false),
    undefined,
  );
  assert.deepEqual(
    reads.takeConfirmed(() => true),
    { own: [1, 2], readIndex: 5, followers: [] },
  );
});
