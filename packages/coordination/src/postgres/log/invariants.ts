/** What holds for the state of PostgreSQL's log across every entry that takes effect. */
import { assert } from '@synod/consensus';
import type { WalLogState } from './log-state.ts';

/** O(1). */
export function assertStep(before: WalLogState, state: WalLogState): void {
  const isSameReign = state.reign === before.reign;
  assert(isSameReign || state.reign === before.reign + 1, 'a takeover counts one up');
  assert(!isSameReign || state.primary === before.primary, 'the primary changes only by a takeover');
  assert(state.phase === 'claimed' || state.database !== undefined, 'a primary that writes has a database');
  if (before.database === undefined || state.database === undefined) return;
  if (state.phase === 'upgraded') {
    assert(state.database.founding > before.database.founding, 'an upgraded database has files of its own');
    return;
  }
  assert(state.database.systemId === before.database.systemId, 'a database keeps its identity');
  const newTimelines = state.database.timelines.length - before.database.timelines.length;
  assert(newTimelines === 0 || newTimelines === 1, 'timelines are added one at a time, and never removed');
  assert(
    newTimelines === 1 || state.endLsn >= before.endLsn,
    'the end of the WAL falls only with a new timeline',
  );
}
