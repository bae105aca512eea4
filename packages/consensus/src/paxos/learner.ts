/**
 * The learner: tracks which slots are chosen, fetches missing values one by one or as a snapshot, and hands entries to
 * the owner. Any member may be asked, since a chosen value needs no ballot. Committing only changes state here;
 * proposer.ts does what a proposer does after it.
 */

import type { SnapshotMeta } from '../core/effects.ts';
import { decodeMembership } from '../core/membership-codec.ts';
import { assert } from '../vocabulary/assert.ts';
import { type Entry, entryBytes } from '../vocabulary/entry.ts';
import { allMembers } from '../vocabulary/membership.ts';
import { type Epoch, epoch, type LogIndex, logIndex, type MemberId } from '../vocabulary/numbers.ts';
import type { LearnRequest, LearnResponse, LearnTrimmed, PaxosInstallSnapshot } from './messages.ts';
import type { PaxosLeader, PaxosState } from './state.ts';
import { addPeers, stepDown, writeSlot } from './transitions.ts';

/**
 * A member that announces a snapshot this many times, an election timeout apart, and sends none of it, is skipped for a while.
 * It may be unable to make one: a removed member's state can be ahead of the slots that it knows to be chosen.
 */
const SNAPSHOT_ANSWERS_MAX = 5;

/**
 * A leader at `ballot` reports that every slot up to `index` is chosen. This holds for values accepted at that ballot
 * or a higher one. A slot with a lower ballot may hold another value than the chosen one (P8).
 */
export function learnCommit(state: PaxosState, from: MemberId, ballot: Epoch, index: LogIndex): void {
  let upTo: number = state.commitIndex;
  while (upTo < index) {
    const entry = state.slots.at(upTo + 1);
    if (entry === undefined || entry.epoch < ballot) break;
    upTo++;
  }
  commitUpTo(state, logIndex(upTo));
  const { learning } = state;
  // The source does not answer. It may be gone for good, and after a recovery so are the slots that it reported.
  if (learning.tries > 0 && learning.source !== from && index <= learning.target)
    learning.target = state.commitIndex;
  noteChosenElsewhere(state, from, index);
}

/** Commits every slot up to `index`. The caller knows that their values here are the chosen ones. */
export function commitUpTo(state: PaxosState, index: LogIndex): void {
  while (state.commitIndex < index) {
    const slot = logIndex(state.commitIndex + 1);
    const entry = state.slots.at(slot);
    assert(entry !== undefined, 'P10: only slots with a value are committed');
    state.commitIndex = slot;
    if (entry.kind === 'membership') {
      const membership = decodeMembership(entry.payload);
      state.memberships.append({ index: slot, membership });
      state.recordMembershipChosen(slot);
      state.outbox.push({ kind: 'membership', membership, index: slot });
    }
    if (state.role.kind === 'leader') slotCommitted(state, state.role, entry);
  }
}

/** A leader stops tracking a committed slot. A membership in it is in force from now on. */
function slotCommitted(state: PaxosState, leader: PaxosLeader, entry: Entry): void {
  if (entry.index < leader.nextSlot)
    leader.uncommittedBytes = Math.max(0, leader.uncommittedBytes - entryBytes(entry));
  else leader.nextSlot = logIndex(entry.index + 1);
  if (entry.kind !== 'membership') return;
  if (leader.stopSlot !== undefined)
    assert(leader.stopSlot.slot === entry.index, 'P13: nothing else is decided while a stop slot is open');
  leader.stopSlot = undefined;
  leader.recovering = true;
  const members = allMembers(state.memberships.latest.membership);
  addPeers(state, leader, members);
  const gone = [...leader.peers.keys()].filter((id) => id !== state.id && !members.includes(id));
  leader.retirement = { slot: entry.index, members: gone, ageTicks: 0 };
  if (leader.transfer !== undefined && !members.includes(leader.transfer.to)) leader.transfer = undefined;
}

/** A member reports that slots up to `index` are chosen. */
export function noteChosenElsewhere(state: PaxosState, source: MemberId, index: LogIndex): void {
  const { learning } = state;
  if (index <= learning.target || index <= state.commitIndex) return;
  // The values are usually under way, so the first request waits.
  if (learning.target <= state.commitIndex) {
    learning.waitTicks = state.settings.heartbeatTicks;
    learning.asked = undefined;
    learning.tries = 0;
  }
  learning.target = index;
  learning.source = source;
}

export function tickLearning(state: PaxosState): void {
  const { learning } = state;
  if (learning.target <= state.commitIndex || state.restoringIndex !== undefined) return;
  // W2: the answer is under way.
  if (state.timeouts.isBacklogged(learning.asked ?? learning.snapshotFrom)) return;
  if (learning.snapshotFrom !== undefined && state.timeouts.snapshotAdvances) {
    learning.snapshotAnswers = 0;
    return;
  }
  if (--learning.waitTicks > 0) return;
  if (learning.asked !== undefined) {
    learning.tries++;
    learning.snapshotFrom = undefined;
    learning.snapshotAnswers = 0;
  }
  askToLearn(state);
}

/** Asks the member that reported chosen slots first, then the other members in turn. */
function askToLearn(state: PaxosState): void {
  const { learning } = state;
  const { membership } = state.memberships.latest;
  const others = allMembers(membership).filter((id) => id !== state.id && id !== learning.source);
  const candidates = learning.source === undefined ? others : [learning.source, ...others];
  const whom = learning.snapshotFrom ?? candidates[learning.tries % Math.max(1, candidates.length)];
  if (whom === undefined) return;
  learning.asked = whom;
  learning.waitTicks = state.timeouts.fetchRetryTicks;
  state.outbox.send(whom, { kind: 'learnRequest', from: logIndex(state.commitIndex + 1) });
}

/** Asks at once for what a proposer needs, since nothing else would bring it. */
export function learnNow(state: PaxosState, source: MemberId, index: LogIndex): void {
  noteChosenElsewhere(state, source, index);
  if (state.learning.asked === undefined && state.restoringIndex === undefined) askToLearn(state);
}

export function receiveLearnRequest(state: PaxosState, from: MemberId, message: LearnRequest): void {
  const { slots, commitIndex } = state;
  if (message.from <= slots.trimmedIndex) {
    state.outbox.send(from, { kind: 'learnTrimmed', trimmedIndex: slots.trimmedIndex });
    state.outbox.push({
      kind: 'sendSnapshot',
      to: from,
      atLeast: slots.trimmedIndex,
      install: (meta) => ({ kind: 'installSnapshot', meta }),
    });
    return;
  }
  const entries = slots.read(message.from, commitIndex, state.settings.limits.messageBytesMax);
  state.outbox.send(from, { kind: 'learnResponse', entries, chosenUpTo: commitIndex });
}

/** @returns whether the commit index rose */
export function receiveLearnResponse(state: PaxosState, from: MemberId, message: LearnResponse): boolean {
  // While a snapshot is being restored, single slots cannot be learned.
  if (state.restoringIndex !== undefined) return false;
  const before = state.commitIndex;
  for (const entry of message.entries) learnOne(state, entry);
  noteChosenElsewhere(state, from, message.chosenUpTo);
  const { learning } = state;
  if (state.commitIndex === before) return false;
  learning.asked = undefined;
  learning.tries = 0;
  learning.snapshotFrom = undefined;
  learning.snapshotAnswers = 0;
  if (learning.target > state.commitIndex && message.chosenUpTo > state.commitIndex) {
    learning.source = from;
    askToLearn(state);
  }
  return true;
}

/** Takes the next chosen value. Never lowers the ballot of an accepted value, since a promise may have reported it. */
function learnOne(state: PaxosState, chosen: Entry): void {
  if (chosen.index !== state.commitIndex + 1) return;
  // Another replica led at a higher ballot, so this replica's proposals may fail.
  if (state.role.kind !== 'follower' && chosen.epoch > state.promised) {
    state.sawBallot(chosen.epoch);
    stepDown(state);
  }
  const own = state.slots.at(chosen.index);
  if (own?.epoch !== chosen.epoch) {
    const ballot = epoch(Math.max(own?.epoch ?? 0, chosen.epoch));
    writeSlot(state, ballot === chosen.epoch ? chosen : { ...chosen, epoch: ballot });
  }
  commitUpTo(state, chosen.index);
}

/** The member that was asked sends a snapshot instead. No other member is asked for one meanwhile. */
export function receiveLearnTrimmed(state: PaxosState, from: MemberId, message: LearnTrimmed): void {
  const { learning } = state;
  noteChosenElsewhere(state, from, message.trimmedIndex);
  if (learning.asked !== from) return;
  learning.waitTicks = state.timeouts.electionTicks;
  learning.asked = undefined;
  if (++learning.snapshotAnswers < SNAPSHOT_ANSWERS_MAX) {
    // The next request goes to the same member, to renew the request rather than to retry elsewhere.
    learning.snapshotFrom = from;
    return;
  }
  learning.snapshotFrom = undefined;
  learning.snapshotAnswers = 0;
  learning.tries++;
}

/**
 * Hands out entries that are chosen and durable here. Without the second condition the owner's durable state could get
 * ahead of its journal.
 */
export function handOutCommitted(state: PaxosState): void {
  if (state.restoringIndex !== undefined) return;
  const end = state.durableCommit;
  while (state.applyingIndex < end) {
    const from = state.applyingIndex + 1;
    const entries = state.slots.read(from, end, state.settings.limits.applyBytesMax);
    const last = entries.at(-1);
    assert(
      last !== undefined && last.index === state.applyingIndex + entries.length,
      'P10: entries are applied without a gap',
    );
    state.outbox.push({ kind: 'apply', entries });
    state.applyingIndex = last.index;
  }
}

/**
 * Everything in a snapshot is chosen, whichever member sent it. Values accepted above it stay (P4).
 * @returns whether the snapshot is being installed
 */
export function receiveSnapshot(state: PaxosState, from: MemberId, { meta }: PaxosInstallSnapshot): boolean {
  noteChosenElsewhere(state, from, meta.index);
  // Only one snapshot is restored at a time. What is still missing then is requested again (pitfall 27).
  if (state.restoringIndex !== undefined || meta.index <= state.commitIndex) return false;
  // Another leader has overtaken one that lacks this much, and its own proposals may lie below the snapshot.
  if (state.role.kind === 'leader') stepDown(state);
  state.slots.reset(meta.index, meta.epoch);
  const ticket = state.outbox.writeLog({ kind: 'snapshot', meta });
  state.writes.began(ticket, { first: meta.index, last: meta.index });
  state.commitIndex = meta.index;
  state.applyingIndex = meta.index;
  state.restoringIndex = meta.index;
  state.unknown = state.unknown.flatMap(({ first, last }) =>
    last <= meta.index ? [] : [{ first: logIndex(Math.max(first, meta.index + 1)), last }],
  );
  state.memberships.reset({ index: meta.index, membership: meta.membership });
  state.outbox.push({ kind: 'membership', membership: meta.membership, index: meta.index });
  state.outbox.push({ kind: 'restore', meta });
  state.learning.asked = undefined;
  state.learning.snapshotFrom = undefined;
  state.learning.snapshotAnswers = 0;
  return true;
}

/** Handles the `trim` input: removes the slots up to `index`. */
export function trim(state: PaxosState, index: LogIndex): void {
  assert(index <= state.appliedIndex, 'P14: only applied slots are trimmed');
  if (index <= state.slots.trimmedIndex) return;
  state.slots.trim(index);
  state.memberships.trim(index);
}

/** The meta of a snapshot taken at `index`. */
export function snapshotMetaAt(state: PaxosState, index: LogIndex): SnapshotMeta {
  assert(index <= state.appliedIndex, 'a snapshot covers only applied slots');
  const { slots } = state;
  const epoch = index === slots.trimmedIndex ? slots.trimmedEpoch : slots.at(index)?.epoch;
  assert(epoch !== undefined, 'a snapshot is taken at or above the trim');
  return { index, epoch, membership: state.memberships.at(index) };
}
