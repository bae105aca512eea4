/**
 * How a leader handles proposals, answers and time. Changes the membership by a stop slot (P12, P13), and transfers
 * leadership, which is abandoned after an election timeout (pitfall 33).
 */

import type { MembershipChangeFailure, RejectReason } from '../core/effects.ts';
import { encodeMembership } from '../core/membership-codec.ts';
import { isPhase1Quorum, isPhase2Quorum, quorumIsSafe, quorumOf } from '../quorum/flexible.ts';
import { assert } from '../vocabulary/assert.ts';
import { ENTRY_OVERHEAD_BYTES } from '../vocabulary/entry.ts';
import {
  isVoter,
  type Membership,
  type MembershipChange,
  sameIds,
  simpleMembership,
} from '../vocabulary/membership.ts';
import type { MemberId } from '../vocabulary/numbers.ts';
import type { Accepted, HeartbeatReply } from './messages.ts';
import { advanceCommit, stepDownForSuccessor, tickRecovery, tickRetirement } from './proposer.ts';
import { confirmReadRounds } from './reads.ts';
import {
  assign,
  assignBacklog,
  freeSlots,
  sendCommitNotice,
  sendHeartbeats,
  sendTo,
  sendToAll,
  tickPeers,
} from './replicate.ts';
import type { PaxosLeader, PaxosState } from './state.ts';

/** Begins a transfer. Ignored if `to` has no vote, is this leader, or is already the target. */
export function beginTransfer(state: PaxosState, leader: PaxosLeader, to: MemberId): void {
  if (to === state.id || leader.transfer?.to === to) return;
  if (!isVoter(state.memberships.latest.membership, to)) return;
  leader.transfer = { to, elapsedTicks: 0 };
  continueTransfer(state, leader, to);
}

/**
 * Called for every message from a member. If that is the successor and it holds every open slot, tells it to campaign;
 * again with each message, since one may be lost.
 */
export function continueTransfer(state: PaxosState, leader: PaxosLeader, from: MemberId): void {
  if (leader.transfer?.to !== from) return;
  const successor = leader.peers.get(from);
  if (successor === undefined) return;
  for (let slot: number = state.commitIndex + 1; slot < leader.nextSlot; slot++)
    if (!successor.acked.has(slot)) return;
  state.outbox.send(from, { kind: 'timeoutNow', ballot: state.promised });
}

export function tickTransfer(state: PaxosState, leader: PaxosLeader): void {
  if (leader.transfer === undefined) return;
  if (++leader.transfer.elapsedTicks >= state.timeouts.electionTicks) leader.transfer = undefined;
}

/** Proposes a change. Returns the reason if it is refused. */
export function changeMembership(
  state: PaxosState,
  leader: PaxosLeader,
  change: MembershipChange,
): MembershipChangeFailure | undefined {
  if (isChanging(leader)) return 'changeInProgress';
  // An earlier ballot may have left a change of its own.
  if (leader.recovering || state.commitIndex < leader.recoveredTop) return 'noOwnTermCommit';
  assert(freeSlots(state, leader) > 0, 'P11: one slot of the window is reserved for a change of membership');
  const { membership } = state.memberships.latest;
  const target = targetOf(change);
  if (target.voters.length === 0) return 'noVoters';
  if (!quorumIsSafe(target.voters.length, quorumOf(target))) return 'badQuorum';
  if (isSameMembership(target, membership)) return 'unchanged';
  assign(state, leader, 'membership', encodeMembership(target));
  sendToAll(state, leader);
  return undefined;
}

/** Whether a change is not chosen yet, or too few new members know durably of it to continue without the old ones (P17). */
export function isChanging({ stopSlot, retirement }: PaxosLeader): boolean {
  return stopSlot !== undefined || retirement !== undefined;
}

function targetOf(change: MembershipChange): Membership {
  const simple = simpleMembership(change);
  const learners = simple.learners.filter((id) => !simple.voters.includes(id));
  return { ...simple, learners, ...(change.quorum === undefined ? {} : { quorum: change.quorum }) };
}

function isSameMembership(left: Membership, right: Membership): boolean {
  return (
    sameIds(left.voters, right.voters) &&
    sameIds(left.learners, right.learners) &&
    quorumOf(left).phase1 === quorumOf(right).phase1 &&
    quorumOf(left).phase2 === quorumOf(right).phase2
  );
}

/** Queues commands for slots: all of them, or none. */
export function propose(state: PaxosState, payloads: readonly Uint8Array[]): void {
  if (payloads.length === 0) return;
  const { role } = state;
  const reason = role.kind === 'leader' ? refusal(state, role, payloads) : 'notLeader';
  if (reason !== undefined || role.kind !== 'leader') {
    state.outbox.push({
      kind: 'rejected',
      payloads,
      reason: reason ?? 'notLeader',
      leader: state.leader,
    });
    return;
  }
  for (const payload of payloads) {
    role.backlog.push(payload);
    role.backlogBytes += payload.length + ENTRY_OVERHEAD_BYTES;
  }
  assignBacklog(state, role);
  sendToAll(state, role);
}

function refusal(
  state: PaxosState,
  leader: PaxosLeader,
  payloads: readonly Uint8Array[],
): RejectReason | undefined {
  if (leader.transfer !== undefined || !state.isVoter) return 'transferring';
  let bytes = 0;
  for (const payload of payloads) bytes += payload.length + ENTRY_OVERHEAD_BYTES;
  const waiting = leader.uncommittedBytes + leader.backlogBytes;
  const isTooMuch = waiting + bytes > state.settings.limits.uncommittedBytesMax;
  return waiting > 0 && isTooMuch ? 'tooManyUncommitted' : undefined;
}

export function receiveAccepted(
  state: PaxosState,
  leader: PaxosLeader,
  from: MemberId,
  message: Accepted,
): void {
  const peer = leader.peers.get(from);
  if (peer === undefined) return;
  peer.silentTicks = 0;
  if (message.chosenUpTo > peer.chosenUpTo) peer.chosenUpTo = message.chosenUpTo;
  // No acceptor can have accepted slots that were not assigned yet.
  peer.acknowledged(message.first, Math.min(message.last, leader.nextSlot - 1));
  advanceCommit(state, leader);
  sendTo(state, leader, peer);
  sendCommitNotice(state, leader, peer);
  continueTransfer(state, leader, from);
}

export function receiveHeartbeatReply(
  state: PaxosState,
  leader: PaxosLeader,
  from: MemberId,
  message: HeartbeatReply,
): void {
  const peer = leader.peers.get(from);
  if (peer === undefined) return;
  peer.silentTicks = 0;
  if (message.chosenUpTo > peer.chosenUpTo) peer.chosenUpTo = message.chosenUpTo;
  if (message.readRound > peer.confirmedRound) peer.confirmedRound = message.readRound;
  confirmReadRounds(state, leader);
  // A change of membership may be waiting for what this member now knows.
  advanceCommit(state, leader);
  sendTo(state, leader, peer);
  continueTransfer(state, leader, from);
}

export function tickLeader(state: PaxosState, leader: PaxosLeader): void {
  // With a hanging disk this leader would apply nothing, and keep others from campaigning (pitfall 31).
  if (state.timeouts.diskIsUnfitToLead || isStuck(state, leader)) {
    stepDownForSuccessor(state, leader);
    return;
  }
  tickTransfer(state, leader);
  tickPeers(state, leader);
  tickRecovery(state, leader);
  if (++leader.heartbeatElapsedTicks < state.settings.heartbeatTicks) return;
  leader.heartbeatElapsedTicks = 0;
  sendHeartbeats(state, leader);
  tickRetirement(state, leader);
}

/** W8. */
function isStuck(state: PaxosState, leader: PaxosLeader): boolean {
  const { membership } = state.memberships.latest;
  const { timeouts, commitIndex } = state;
  if (commitIndex >= leader.nextSlot - 1) return timeouts.tickCommit(commitIndex);
  const couldFollowAnother = (id: MemberId): boolean =>
    id !== state.id &&
    (leader.peers.get(id)?.silentTicks ?? Number.POSITIVE_INFINITY) < timeouts.electionTicks;
  return timeouts.tickCommit(commitIndex, (test) =>
    [isPhase1Quorum, isPhase2Quorum].every((isQuorum) =>
      isQuorum(membership, (id) => couldFollowAnother(id) && test(id)),
    ),
  );
}
