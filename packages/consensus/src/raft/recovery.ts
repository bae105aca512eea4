/**
 * Builds a replica's state from its journal, and the records that make a member the only one of its group. Everything
 * read back is durable. What is committed must be learned again.
 */

import type { RecoveredLog } from '../core/core.ts';
import type { LogRecord } from '../core/effects.ts';
import { decodeMembership, encodeMembership } from '../core/membership-codec.ts';
import { Memberships } from '../core/memberships.ts';
import type { OtherSurvivors } from '../core/survivors.ts';
import { assert } from '../vocabulary/assert.ts';
import { simpleMembership } from '../vocabulary/membership.ts';
import { epoch, logIndex, type MemberId } from '../vocabulary/numbers.ts';
import { LogWrites, RaftLog } from './log.ts';
import { decodeHardState, encodeHardState, type RecoveredRaft } from './state.ts';

/** @throws MalformedBytes if the hard state or a membership in the log has an unknown version */
export function recover(recovered: RecoveredLog): RecoveredRaft {
  const { snapshot } = recovered;
  const log = new RaftLog({ index: snapshot.index, epoch: snapshot.epoch });
  const memberships = new Memberships({ index: snapshot.index, membership: snapshot.membership });
  for (const entry of recovered.entries) {
    if (entry.index <= snapshot.index) continue;
    if (entry.index <= log.lastIndex) {
      // The index was written again, so the log was cut here first.
      log.truncateFrom(entry.index);
      memberships.truncateFrom(entry.index);
    }
    log.append(entry);
    if (entry.kind === 'membership')
      memberships.append({ index: entry.index, membership: decodeMembership(entry.payload) });
  }
  const hardState =
    recovered.hardState === undefined
      ? { term: epoch(snapshot.epoch), vote: undefined }
      : decodeHardState(recovered.hardState);
  assert(hardState.term >= log.lastEpoch, 'the durable term is at least that of the last entry');
  const stateIndex = recovered.stateIndex ?? snapshot.index;
  return { ...hardState, log, writes: new LogWrites(log.lastIndex), memberships, stateIndex };
}

/** See `ForcedMembership`. */
export function forcedMembership(
  { hardState, snapshot, entries }: RecoveredLog,
  self: MemberId,
  others?: OtherSurvivors,
): LogRecord[] {
  if (hardState === undefined && others === undefined) return [];
  const own = hardState === undefined ? snapshot.epoch : decodeHardState(hardState).term;
  // A term in which no survivor led, so that no other log has another entry with this identity.
  const term = epoch(Math.max(own, others?.epoch ?? 0) + 1);
  const index = logIndex((entries.at(-1)?.index ?? snapshot.index) + 1);
  const payload = encodeMembership(simpleMembership({ voters: [self], learners: [] }));
  return [
    { kind: 'hardState', state: encodeHardState({ term, vote: self }) },
    { kind: 'entry', entry: { index, epoch: term, kind: 'membership', payload } },
  ];
}
