/**
 * Changes of state that several roles share: term, role, commit index and membership in force. The only messages sent
 * here are answers to messages of an older term.
 */

import { decodeMembership } from '../core/membership-codec.ts';
import { failReads, LeaderReads } from '../reads/leader-reads.ts';
import { assert } from '../vocabulary/assert.ts';
import { type Entry, entryBytes } from '../vocabulary/entry.ts';
import { allMembers, isVoter, type Membership } from '../vocabulary/membership.ts';
import { type Epoch, epoch, type LogIndex, logIndex, type MemberId } from '../vocabulary/numbers.ts';
import type { RaftMessage } from './messages.ts';
import { Progress } from './progress.ts';
import { FOLLOWER, type RaftLeader, type RaftState } from './state.ts';

export function commitUpTo(state: RaftState, index: LogIndex): void {
  if (index <= state.commitIndex) return;
  assert(index <= state.log.lastIndex, 'only entries in the log are committed');
  state.commitIndex = index;
}

/**
 * Hands out entries that are committed and durable here. Without the second condition the owner's durable state could
 * get ahead of its journal: after a restart the state machine would hold entries that the log does not have.
 */
export function handOutCommitted(state: RaftState): void {
  if (state.restoringIndex !== undefined) return;
  const end = Math.min(state.commitIndex, state.writes.durableIndex);
  while (state.applyingIndex < end) {
    const slice = state.log.read(
      logIndex(state.applyingIndex + 1),
      logIndex(end + 1),
      state.settings.limits.applyBytesMax,
    );
    state.outbox.push({ kind: 'apply', entries: slice.entries });
    state.applyingIndex = logIndex(slice.to - 1);
  }
}

/**
 * Whether the leader has committed an entry of its own term. Until then it does not know which entries are committed
 * (Raft §5.4.2, §8).
 */
export function ownTermIsCommitted(state: RaftState): boolean {
  return state.log.epochAt(state.commitIndex) === state.term;
}

/** A membership is in force as soon as it is appended. */
export function entryAppended(state: RaftState, entry: Entry): void {
  if (entry.kind !== 'membership') return;
  state.memberships.append({ index: entry.index, membership: decodeMembership(entry.payload) });
  membershipChanged(state);
}

/** The log was cut from `index` on, which restores the membership before it. */
export function logTruncated(state: RaftState, index: LogIndex): void {
  if (state.memberships.truncateFrom(index)) membershipChanged(state);
}

/** A snapshot replaced the log. */
export function membershipRestored(state: RaftState, index: LogIndex, membership: Membership): void {
  state.memberships.reset({ index, membership });
  membershipChanged(state);
}

function membershipChanged(state: RaftState): void {
  const { membership, index } = state.memberships.latest;
  state.selfIsVoter = isVoter(membership, state.id);
  state.outbox.push({ kind: 'membership', membership, index });
  const role = state.role;
  // Without a vote a follower does not campaign. A leader steps down when the change is committed (pitfall 32).
  if (role.kind !== 'leader') return;
  const members = allMembers(membership);
  // A new member is first probed at the entry before the change, then sent the change.
  for (const id of members) if (!role.progress.has(id)) addProgress(state, role, id, index);
  for (const id of [...role.progress.keys()])
    if (id !== state.id && !members.includes(id)) role.progress.delete(id);
  if (role.transfer !== undefined && !isVoter(membership, role.transfer.to)) role.transfer = undefined;
  assert(role.progress.has(state.id), 'a leader tracks its own log');
}

/** Follows `leader` in `term`, or no leader yet. The vote is kept within a term (pitfall 17). */
export function becomeFollower(state: RaftState, term: Epoch, leader: MemberId | undefined): void {
  assert(term >= state.term, 'a replica never goes back to an earlier term');
  if (term > state.term) state.setTerm(term);
  leaveRole(state);
  setLeader(state, leader);
  state.restartElectionTimer();
}

/** Asks other members whether this replica could win. Changes neither term nor vote (R13). */
export function becomePreCandidate(state: RaftState): void {
  leaveRole(state);
  setLeader(state, undefined);
  state.restartElectionTimer();
  state.campaign++;
  state.role = {
    kind: 'preCandidate',
    campaign: state.campaign,
    votes: new Map([[state.id, true]]),
    fresher: new Map(),
    pull: undefined,
  };
}

/** Stands for election in the next term. Its own vote counts once it is durable. */
export function becomeCandidate(state: RaftState): void {
  assert(state.role.kind !== 'leader', 'a leader does not stand for election');
  leaveRole(state);
  setLeader(state, undefined);
  state.setTerm(epoch(state.term + 1));
  state.setVote(state.id);
  state.restartElectionTimer();
  state.role = { kind: 'candidate', votes: new Map(), fresher: new Map(), pull: undefined };
}

export function becomeLeader(state: RaftState): void {
  assert(state.role.kind === 'candidate', 'a leader was a candidate just before');
  assert(state.vote === state.id, 'a leader voted for itself');
  const progress = new Map<MemberId, Progress>();
  const leader: RaftLeader = {
    kind: 'leader',
    progress,
    matchOf: (member) => progress.get(member)?.matchIndex ?? 0,
    uncommittedBytes: uncommittedBytes(state),
    heartbeatElapsedTicks: 0,
    transfer: undefined,
    reads: new LeaderReads(state.settings.limits),
    newestAppend: undefined,
  };
  const next = logIndex(state.log.lastIndex + 1);
  for (const id of allMembers(state.memberships.latest.membership)) addProgress(state, leader, id, next);
  // A leader that is not in its own membership still tracks its own log.
  if (!progress.has(state.id)) addProgress(state, leader, state.id, next);
  progress.get(state.id)!.matchIndex = state.writes.durableIndex;
  state.role = leader;
  setLeader(state, state.id);
  state.electionElapsedTicks = 0;
  state.timeouts.diskWorked();
}

/** A new member counts as active for one election timeout. */
function addProgress(state: RaftState, leader: RaftLeader, id: MemberId, nextIndex: LogIndex): void {
  leader.progress.set(
    id,
    new Progress({
      id,
      nextIndex,
      window: state.settings.limits,
      timeouts: state.timeouts,
    }),
  );
}

/** Bytes of the entries above the commit index, recounted from the log. */
export function uncommittedBytes(state: RaftState): number {
  let bytes = 0;
  for (let index: number = state.commitIndex + 1; index <= state.log.lastIndex; index++)
    bytes += entryBytes(state.log.entryAt(logIndex(index))!);
  return bytes;
}

/** Ends the current role. A leader's own reads fail, since no later leader answers them (pitfall 21). */
function leaveRole(state: RaftState): void {
  const role = state.role;
  state.role = FOLLOWER;
  if (role.kind === 'leader') failReads(state.outbox, role.reads.ownTokens);
}

/** Reads forwarded to the old leader fail, since the new one does not answer them (pitfall 21). */
export function setLeader(state: RaftState, leader: MemberId | undefined): void {
  if (leader === state.leader) return;
  state.leader = leader;
  failReads(state.outbox, state.forwardedReads.clear());
}

/**
 * Whether the leader was heard from so recently that this replica must not help replace it (thesis §4.2.3). If the
 * leader itself asks for votes, it no longer leads and needs no protection.
 */
export function hasRecentLeader(state: RaftState, asker: MemberId): boolean {
  if (state.leader === undefined || state.leader === asker) return false;
  return state.electionElapsedTicks < state.timeouts.electionTicks;
}

/**
 * Compares the message's term with this replica's, and enters a newer one. Returns whether to handle the message. Its
 * term then equals the replica's, except in pre-votes and pulls.
 */
export function admit(state: RaftState, from: MemberId, message: RaftMessage): boolean {
  // Pre-votes and pulls never change the receiver's term (R13).
  if (message.kind === 'preVoteRequest' || message.kind === 'pullRequest' || message.term === state.term)
    return true;
  if (message.term > state.term) return joinTerm(state, from, message);
  // A member with an older term may still grant a pre-vote, and the campaign's number tells what it answers (pitfall
  // 7). The same holds for pulled entries: a fresher log may belong to a member with an older term.
  switch (message.kind) {
    case 'preVoteResponse':
    case 'pullResponse':
    case 'pullSnapshot':
      return true;
    default:
      return answerOldTerm(state, from, message);
  }
}

function joinTerm(state: RaftState, from: MemberId, message: RaftMessage): boolean {
  switch (message.kind) {
    case 'voteRequest':
      // A replica that lost contact must not depose a leader that the others still hear (pitfall 8), unless that leader
      // asked for it (pitfall 9).
      if (hasRecentLeader(state, from) && !message.transfer) return false;
      becomeFollower(state, message.term, undefined);
      return true;
    case 'append':
    case 'heartbeat':
    case 'commitNotice':
    case 'installSnapshot':
      becomeFollower(state, message.term, from);
      return true;
    default:
      becomeFollower(state, message.term, undefined);
      return true;
  }
}

function answerOldTerm(state: RaftState, from: MemberId, message: RaftMessage): boolean {
  switch (message.kind) {
    case 'voteRequest':
      state.outbox.send(from, {
        kind: 'voteResponse',
        term: state.term,
        granted: false,
        fresherLog: undefined,
      });
      return false;
    case 'append':
    case 'heartbeat':
    case 'installSnapshot':
      state.outbox.send(from, { kind: 'newerTerm', term: state.term });
      return false;
    default:
      return false;
  }
}
