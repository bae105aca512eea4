/** What a core makes of its journal at a start. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RecoveredLog } from '../../src/core/core.ts';
import { LogWrites } from '../../src/raft/log.ts';
import { encodeHardState } from '../../src/raft/state.ts';
import { simpleMembership } from '../../src/vocabulary/membership.ts';
import { ticket } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';
import { at, term } from './made-messages.ts';
import { coreWith, entry } from './single-core.ts';

function startedFrom(log: Partial<RecoveredLog>) {
  const membership = simpleMembership({ voters: [1, 2, 3].map(idOf), learners: [] });
  const snapshot = { index: at(2), epoch: term(1), membership };
  const hardState = encodeHardState({ term: term(2), vote: undefined });
  return coreWith({ protocolRecovered: { hardState, snapshot, entries: [], ...log } });
}

test('R3 entries that the snapshot covers are skipped, and an entry that was written again replaces the older one', () => {
  const core = startedFrom({ entries: [entry(1, 1), entry(2, 1), entry(3, 1), entry(3, 2)] });
  assert.partialDeepStrictEqual(core.status(), { trimmedIndex: 2, lastIndex: 3 });
  assert.deepEqual(core.entryAt(at(3)), entry(3, 2));
});

test('entries that an earlier start applied are handed out at once, if the log still has them all', () => {
  const entries = [entry(3, 1), entry(4, 1)];
  assert.deepEqual(startedFrom({ entries, replayIndex: at(4) }).drain(), [{ kind: 'apply', entries }]);
  assert.deepEqual(startedFrom({ entries, replayIndex: at(5) }).drain(), []);
});

test('two appends in one write become durable together', () => {
  const writes = new LogWrites(at(0));
  for (const last of [1, 2]) writes.began(ticket(1), at(last));
  writes.completed(ticket(1));
  assert.equal(writes.durableIndex, 2);
});
