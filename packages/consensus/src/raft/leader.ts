/**
 * How a leader handles proposals, messages and time: heartbeats, the check that a quorum still hears it, and the
 * transfer of leadership (thesis §3.10), which is abandoned after an election timeout (pitfall 33).
 */

import type { RejectReason } from '../core/effects.ts';
import { isQuorum, valueHeldByQuorum } from '../quorum/majority.ts';
import { assert } from '../vocabulary/assert.ts';
import { ENTRY_OVERHEAD_BYTES } from '../vocabulary/entry.ts';
import { isVoter } from '../vocabulary/membership.ts';
import type { MemberId } from '../vocabulary/numbers.ts';
import { answerPreVote, answerVote } from './election.ts';
import { advanceCommit, nameSuccessor } from './leader-commit.ts';
import type { AppendRejected, AppendResponse, HeartbeatResponse } from './messages.ts';
import type { Progress } from './progress.ts';
import { confirmReadRounds, receiveReadRequest } from './reads.ts';
import {
  appendOwn,
  replicateTo,
  replicateToAll,
  sendAppend,
  sendCommitNotice,
  sendHeartbeats,
} from './replicate.ts';
import { ignore, type MessageHandlers, type RaftLeader, type RaftState } from './state.ts';
import { becomeFollower } from './transitions.ts';

/** Begins a transfer. Ignored if `to` has no vote, is this leader, or is already the target. */
export function beginTransfer(state: RaftState, leader: RaftLeader, to: MemberId): void {
  if (to === state.id || leader.transfer?.to === to) return;
  if (!isVoter(state.memberships.latest.membership, to)) return;
  leader.transfer = { to, elapsedTicks: 0 };
  const successor = leader.progress.get(to)!;
  replicateTo(state, leader, successor);
  continueTransfer(state, leader, to);
}

/**
 * Called for every message from a member. If that is the successor and it holds the whole log, tells it to campaign;
 * again with each message, since one may be lost.
 */
export function continueTransfer(state: RaftState, leader: RaftLeader, from: MemberId): void {
  if (leader.transfer?.to !== from) return;
  if (leader.progress.get(from)?.matchIndex === state.log.lastIndex)
    state.outbox.send(from, { kind: 'timeoutNow', term: state.term });
}

export function tickTransfer(state: RaftState, leader: RaftLeader): void {
  if (leader.transfer === undefined) return;
  if (++leader.transfer.elapsedTicks >= state.timeouts.electionTicks) leader.transfer = undefined;
}

export function propose(state: RaftState, payloads: readonly Uint8Array[]): void {
  if (payloads.length === 0) return;
  if (state.role.kind !== 'leader') {
    refuse(state, payloads, 'notLeader');
    return;
  }
  const reason = refusal(state, state.role, payloads);
  if (reason !== undefined) {
    refuse(state, payloads, reason);
    return;
  }
  appendOwn(state, state.role, 'command', payloads);
  replicateToAll(state, state.role);
}

function refusal(
  state: RaftState,
  leader: RaftLeader,
  payloads: readonly Uint8Array[],
): RejectReason | undefined {
  // If the log kept growing, the successor would never hold all of it. A removed leader needs a successor too.
  if (leader.transfer !== undefined || !state.selfIsVoter) return 'transferring';
  let bytes = leader.uncommittedBytes;
  for (const payload of payloads) bytes += payload.length + ENTRY_OVERHEAD_BYTES;
  // One batch is always accepted, otherwise a batch above the limit could never be.
  if (leader.uncommittedBytes > 0 && bytes > state.settings.limits.uncommittedBytesMax)
    return 'tooManyUncommitted';
  return undefined;
}

function refuse(state: RaftState, payloads: readonly Uint8Array[], reason: RejectReason): void {
  state.outbox.push({ kind: 'rejected', payloads, reason, leader: state.leader });
}

export const leaderHandlers: MessageHandlers<RaftLeader> = {
  preVoteRequest: (state, _role, from, message) => answerPreVote(state, from, message),
  preVoteResponse: ignore,
  voteRequest: (state, _role, from, message) => answerVote(state, from, message),
  // These arrived after the election was won.
  voteResponse: ignore,
  // Members that hear this leader get the log from it. Members that do not would not hear an answer either.
  pullRequest: ignore,
  pullResponse: ignore,
  pullSnapshot: ignore,
  append: secondLeader,
  appendResponse: receiveAppendResponse,
  appendRejected: receiveAppendRejected,
  heartbeat: secondLeader,
  heartbeatResponse: receiveHeartbeatResponse,
  commitNotice: secondLeader,
  installSnapshot: secondLeader,
  timeoutNow: ignore,
  readRequest: (state, leader, from, message) => receiveReadRequest(state, leader, from, message),
  readResponse: ignore,
  newerTerm: ignore,
};

/** R1: there cannot be another leader in this term. */
function secondLeader(): void {
  assert(false, 'a term has one leader');
}

function receiveAppendResponse(
  state: RaftState,
  leader: RaftLeader,
  from: MemberId,
  message: AppendResponse,
): void {
  const progress = leader.progress.get(from);
  if (progress === undefined || from === state.id) return;
  assert(message.matchIndex <= state.log.lastIndex, 'a follower holds no more than its leader');
  progress.quietTicks = 0;
  progress.silent = false;
  const news = progress.acknowledged(message.matchIndex);
  if (news || (progress.state === 'probe' && message.matchIndex === progress.matchIndex)) {
    noteMatch(progress);
    if (news && advanceCommit(state, leader)) return;
  }
  replicateTo(state, leader, progress);
  sendCommitNotice(state, progress);
  continueTransfer(state, leader, from);
}

function noteMatch(progress: Progress): void {
  if (progress.state === 'replicate') progress.inflights.freeUpTo(progress.matchIndex);
  else if (progress.state === 'probe' || progress.matchIndex >= progress.snapshotIndex)
    progress.becomeReplicate();
}

/** A rejection raises no index (R10, pitfall 16). It only tells where to probe next. */
function receiveAppendRejected(
  state: RaftState,
  leader: RaftLeader,
  from: MemberId,
  message: AppendRejected,
): void {
  const progress = leader.progress.get(from);
  if (progress === undefined || from === state.id) return;
  progress.quietTicks = 0;
  progress.silent = false;
  // If this log has no entry of the hint's term, its entries of later terms cannot match either.
  const tryAt = state.log.lastThatMayMatch(message.hintIndex, message.hintEpoch).index;
  if (progress.rejected(message.rejectedIndex, tryAt)) sendAppend(state, leader, progress);
}

function receiveHeartbeatResponse(
  state: RaftState,
  leader: RaftLeader,
  from: MemberId,
  message: HeartbeatResponse,
): void {
  const progress = leader.progress.get(from);
  if (progress === undefined || from === state.id) return;
  progress.quietTicks = 0;
  if (message.readRound > progress.confirmedRound) progress.confirmedRound = message.readRound;
  // Also without news: after a change of members, the answers so far may be a quorum.
  confirmReadRounds(state, leader);
  if (progress.silent) {
    progress.silent = false;
    // Appends or their answers may be lost. The answer to this append tells what the follower really has.
    if (progress.matchIndex < state.log.lastIndex && progress.state !== 'snapshot')
      sendAppend(state, leader, progress);
  }
  sendCommitNotice(state, progress);
  continueTransfer(state, leader, from);
}

export function tickLeader(state: RaftState, leader: RaftLeader): void {
  tickTransfer(state, leader);
  // With a hanging disk this leader would apply nothing, and its heartbeats would keep others from campaigning
  // (pitfall 31).
  if (state.timeouts.diskIsUnfitToLead) {
    nameSuccessor(state, leader);
    stepDown(state);
    return;
  }
  for (const progress of leader.progress.values()) progress.quietTicks++;
  if (!quorumIsActive(state, leader)) {
    stepDown(state);
    return;
  }
  if (isStuck(state, leader)) {
    giveWay(state, leader);
    return;
  }
  if (++leader.heartbeatElapsedTicks < state.settings.heartbeatTicks) return;
  leader.heartbeatElapsedTicks = 0;
  for (const progress of leader.progress.values()) progress.silent = true;
  sendHeartbeats(state, leader);
}

/**
 * Whether a quorum was heard from within an election timeout (thesis §6.2). Checked at every tick rather than once a
 * timeout: a leader that stayed for up to two timeouts would keep members that hear it from electing another, and
 * clients would wait.
 */
function quorumIsActive(state: RaftState, leader: RaftLeader): boolean {
  return isQuorum(
    state.memberships.latest.membership,
    (member) => member === state.id || leader.progress.get(member)?.recentlyActive === true,
  );
}

/** W8. A follower that is catching up, with entries or a snapshot, brings the commit closer too. */
function isStuck(state: RaftState, leader: RaftLeader): boolean {
  const { membership } = state.memberships.latest;
  const { timeouts, commitIndex } = state;
  if (commitIndex === state.log.lastIndex) return timeouts.tickCommit(commitIndex);
  const couldFollowAnother = (id: MemberId): boolean => {
    const progress = id === state.id ? undefined : leader.progress.get(id);
    return progress?.recentlyActive === true && progress.state !== 'snapshot';
  };
  return timeouts.tickCommit(valueHeldByQuorum(membership, leader.matchOf), (test) =>
    isQuorum(membership, (id) => couldFollowAnother(id) && test(id)),
  );
}

/** No voter may have the whole log, so the one with the most of it is told to campaign. */
function giveWay(state: RaftState, leader: RaftLeader): void {
  const [successor] = state.memberships.latest.membership.voters
    .filter((id) => id !== state.id && leader.progress.get(id)!.recentlyActive)
    .sort((a, b) => leader.matchOf(b) - leader.matchOf(a));
  state.outbox.send(successor!, { kind: 'timeoutNow', term: state.term });
  stepDown(state);
}

export function stepDown(state: RaftState): void {
  becomeFollower(state, state.term, undefined);
}
