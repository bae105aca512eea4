/**
 * Builds a replica's state from its journal, and the records that make a member the only one of its group. Everything
 * read back is durable. The hard state and the state machine tell which slots are chosen; the rest is learned again.
 */

import type { RecoveredLog } from '../core/core.ts';
import type { LogRecord } from '../core/effects.ts';
import { decodeMembership, encodeMembership } from '../core/membership-codec.ts';
import { type MembershipAt, Memberships } from '../core/memberships.ts';
import type { OtherSurvivors } from '../core/survivors.ts';
import { assert } from '../vocabulary/assert.ts';
import type { Entry } from '../vocabulary/entry.ts';
import { simpleMembership } from '../vocabulary/membership.ts';
import { epoch, type LogIndex, logIndex, type MemberId, NO_INDEX } from '../vocabulary/numbers.ts';
import type { SlotRange } from './messages.ts';
import { AcceptedSlots } from './slots.ts';
import { decodeHardState, encodeHardState, type PaxosHardState, type RecoveredPaxos } from './state.ts';
import { NO_BALLOT } from './transitions.ts';

/** @throws MalformedBytes if the hard state or a membership has an unknown version */
export function recover(recovered: RecoveredLog, unknown: readonly SlotRange[]): RecoveredPaxos {
  const { snapshot } = recovered;
  const slots = new AcceptedSlots(snapshot.index, snapshot.epoch);
  // The last value written to a slot counts.
  for (const entry of recovered.entries) if (entry.index > snapshot.index) slots.put(entry);
  const hardState: PaxosHardState =
    recovered.hardState === undefined
      ? { promised: NO_BALLOT, owner: undefined, chosenUpTo: snapshot.index }
      : decodeHardState(recovered.hardState);
  const recordedCommit = logIndex(Math.max(snapshot.index, hardState.chosenUpTo));
  const appliedIndex = logIndex(
    Math.max(recovered.stateIndex ?? NO_INDEX, recovered.replayIndex ?? NO_INDEX),
  );
  const commitIndex = appliedBefore(slots, recordedCommit, appliedIndex, unknown);
  const memberships = new Memberships({ index: snapshot.index, membership: snapshot.membership });
  for (let slot = snapshot.index + 1; slot <= commitIndex; slot++) {
    const entry = slots.at(slot);
    assert(entry !== undefined, 'P14: the journal holds every slot that it calls chosen');
    if (entry.kind === 'membership')
      memberships.append({ index: entry.index, membership: decodeMembership(entry.payload) });
  }
  return {
    promised: hardState.promised,
    owner: hardState.owner,
    slots,
    memberships,
    pendingMembership: pendingMembership(slots, commitIndex),
    commitIndex,
    recordedCommit,
    unknown: unknown.filter(({ last }) => last > commitIndex),
  };
}

/**
 * Raises the chosen prefix to what the state machine holds: it only received values that were chosen and durable here,
 * and a snapshot only after the log durably began after it. Otherwise a member with a trimmed log could make no
 * snapshot for members that need one, and they could not elect it (R21).
 */
function appliedBefore(
  slots: AcceptedSlots,
  recordedCommit: LogIndex,
  stateIndex: LogIndex,
  unknown: readonly SlotRange[],
): LogIndex {
  let index: number = recordedCommit;
  while (index < stateIndex && slots.at(index + 1) !== undefined && !isUnknown(unknown, index + 1)) index++;
  return logIndex(index);
}

function isUnknown(unknown: readonly SlotRange[], slot: number): boolean {
  return unknown.some(({ first, last }) => first <= slot && slot <= last);
}

function pendingMembership(slots: AcceptedSlots, commitIndex: LogIndex): MembershipAt | undefined {
  const entry = slots
    .read(commitIndex + 1, slots.lastIndex, Number.POSITIVE_INFINITY)
    .findLast(({ kind }) => kind === 'membership');
  return entry && { index: entry.index, membership: decodeMembership(entry.payload) };
}

const NOTHING = new Uint8Array(0);

/** See `ForcedMembership`. Everything that a survivor has accepted counts as chosen, except for a membership. */
export function forcedMembership(log: RecoveredLog, self: MemberId, others?: OtherSurvivors): LogRecord[] {
  if (log.hardState === undefined && others === undefined) return [];
  const { slots, recordedCommit, ...own } = recover(log, []);
  // Another survivor keeps its own value of a slot if the ballots are equal. So what is written here has a new one.
  const highest = log.entries.reduce(
    (ballot, entry) => Math.max(ballot, entry.epoch),
    own.promised as number,
  );
  const promised = others === undefined ? own.promised : epoch(Math.max(highest, others.epoch) + 1);
  const owner = others === undefined ? own.owner : self;
  const taken = new Set<Entry>();
  for (const entry of others?.entries ?? [])
    if (entry.index > recordedCommit && entry.epoch > (slots.at(entry.index)?.epoch ?? NO_BALLOT)) {
      slots.put(entry);
      taken.add(entry);
    }
  const records: LogRecord[] = [];
  const put = (slot: number, kind: Entry['kind'], payload: Uint8Array): void => {
    records.push({ kind: 'entry', entry: { index: logIndex(slot), epoch: promised, kind, payload } });
  };
  for (let slot = recordedCommit + 1; slot <= slots.lastIndex; slot++) {
    const accepted = slots.at(slot);
    if (accepted === undefined || accepted.kind === 'membership') put(slot, 'noop', NOTHING);
    else if (taken.has(accepted)) put(slot, accepted.kind, accepted.payload);
  }
  const last = logIndex(slots.lastIndex + 1);
  put(last, 'membership', encodeMembership(simpleMembership({ voters: [self], learners: [] })));
  records.push({ kind: 'hardState', state: encodeHardState({ promised, owner, chosenUpTo: last }) });
  return records;
}
