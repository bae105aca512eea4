/** What a forced recovery writes to a stopped member's journal, and what it reports. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryDisk } from '../../src/journal/memory-disk.ts';
import { RAFT_SURVIVORS } from '../../src/raft/survivors.ts';
import { beginLogAt, type ForceResult, forceAlone } from '../../src/replica/force-alone.ts';
import { epoch, logIndex, memberId } from '../../src/vocabulary/numbers.ts';
import { appendEntries, entryRecord, IDENTITY, indexes, open, SALT } from '../journal/journal-harness.ts';

const STRANGER = { ...IDENTITY, memberId: memberId('00000000000000a9') };

/** For a journal with the entries 1 and 2. */
function journalOptions(identity = IDENTITY) {
  const disk = new MemoryDisk();
  appendEntries(open(disk), 1, 2);
  disk.settle();
  return { disk, clock: { nowMs: () => 0 }, identity, salt: SALT };
}

function force(
  options: ReturnType<typeof journalOptions>,
  forced: Parameters<typeof forceAlone>[1],
): ForceResult[] {
  const results: ForceResult[] = [];
  forceAlone(options, forced, (result) => results.push(result));
  options.disk.settle();
  return results;
}

test('the forced records are durable when the result comes, which tells whether there were any', () => {
  const options = journalOptions();
  assert.deepEqual(
    force(options, () => []),
    [{ ok: true, entries: 0 }],
  );
  assert.deepEqual(
    force(options, () => [entryRecord(3, 2)]),
    [{ ok: true, entries: 2 }],
  );
  options.disk.crash();
  assert.deepEqual(indexes(open(options.disk).recovered), [1, 2, 3]);
});

test("another member's journal is neither forced nor begun anew", () => {
  const options = journalOptions(STRANGER);
  assert.partialDeepStrictEqual(
    force(options, () => []),
    [{ error: { kind: 'wrongMember' } }],
  );
  const start = { index: logIndex(1), epoch: epoch(1), membership: IDENTITY.foundingMembership };
  const errors: unknown[] = [];
  beginLogAt(options, start, RAFT_SURVIVORS, (error) => errors.push(error?.kind));
  assert.deepEqual(errors, ['wrongMember']);
});

test('a forced change that the disk does not take is reported as failed', () => {
  const options = journalOptions();
  const results = force(options, () => {
    options.disk.failOn('write', 'full');
    return [entryRecord(3, 2)];
  });
  assert.partialDeepStrictEqual(results, [{ ok: false, error: { kind: 'disk', error: { kind: 'full' } } }]);
});
