/**
 * How a leader commits, and what a commit triggers: reads may begin, a joint membership ends, a removed leader steps
 * down. A change of membership (Raft §6) that adds or removes one voter takes a single step; others use joint
 * consensus.
 */

import type { MembershipChangeFailure } from '../core/effects.ts';
import { encodeMembership } from '../core/membership-codec.ts';
import { valueHeldByQuorum } from '../quorum/majority.ts';
import { assert } from '../vocabulary/assert.ts';
import { entryBytes } from '../vocabulary/entry.ts';
import {
  isJoint,
  type Membership,
  type MembershipChange,
  sameIds,
  sortedIds,
} from '../vocabulary/membership.ts';
import { logIndex, type MemberId } from '../vocabulary/numbers.ts';
import { openReadRound } from './reads.ts';
import { appendOwn, replicateToAll, sendCommitNotices } from './replicate.ts';
import type { RaftLeader, RaftState } from './state.ts';
import { becomeFollower, commitUpTo, ownTermIsCommitted } from './transitions.ts';

/** Appends the first step of a change. Returns the reason if it is refused. */
export function changeMembership(
  state: RaftState,
  leader: RaftLeader,
  change: MembershipChange,
): MembershipChangeFailure | undefined {
  const { membership, index } = state.memberships.latest;
  if (index > state.commitIndex || isJoint(membership)) return 'changeInProgress';
  // Otherwise an older, uncommitted change could come back under another leader (pitfall 1).
  if (!ownTermIsCommitted(state)) return 'noOwnTermCommit';
  const voters = sortedIds(change.voters);
  const learners = sortedIds(change.learners).filter((id) => !voters.includes(id));
  if (voters.length === 0) return 'noVoters';
  if (change.quorum !== undefined) return 'badQuorum';
  if (sameIds(voters, membership.voters) && sameIds(learners, membership.learners)) return 'unchanged';
  appendMembership(state, leader, firstStep(membership, voters, learners));
  return undefined;
}

/**
 * The first membership of a change. If it adds or removes at most one voter this is the target itself, since any two
 * quorums still intersect. Otherwise it is the joint membership of old and new.
 */
export function firstStep(
  from: Membership,
  voters: readonly MemberId[],
  learners: readonly MemberId[],
): Membership {
  const coming = voters.filter((id) => !from.voters.includes(id)).length;
  const going = from.voters.filter((id) => !voters.includes(id)).length;
  if (coming + going <= 1) return { voters, outgoingVoters: [], learners, learnersNext: [] };
  return {
    voters,
    outgoingVoters: from.voters,
    learners: learners.filter((id) => !from.voters.includes(id)),
    learnersNext: learners.filter((id) => from.voters.includes(id)),
  };
}

/** The membership that follows a joint one. */
export function lastStep(joint: Membership): Membership {
  return {
    voters: joint.voters,
    outgoingVoters: [],
    learners: sortedIds([...joint.learners, ...joint.learnersNext]),
    learnersNext: [],
  };
}

/** Ends a joint membership once it is committed, also if another leader began it. */
function leaveJointMembership(state: RaftState, leader: RaftLeader): void {
  const { membership, index } = state.memberships.latest;
  if (!isJoint(membership) || index > state.commitIndex || !ownTermIsCommitted(state)) return;
  appendMembership(state, leader, lastStep(membership));
}

function appendMembership(state: RaftState, leader: RaftLeader, membership: Membership): void {
  assert(state.memberships.latest.index <= state.commitIndex, 'at most one change is uncommitted');
  appendOwn(state, leader, 'membership', [encodeMembership(membership)]);
  replicateToAll(state, leader);
}

/** Raises the commit index to what a quorum holds durably. Returns whether that made the leader step down. */
export function advanceCommit(state: RaftState, leader: RaftLeader): boolean {
  const { latest } = state.memberships;
  const held = logIndex(valueHeldByQuorum(latest.membership, leader.matchOf));
  // R8: entries of earlier terms are only committed together with one of the current term (pitfall 11).
  if (held <= state.commitIndex || state.log.epochAt(held) !== state.term) return false;
  for (let index: number = state.commitIndex + 1; index <= held; index++)
    leader.uncommittedBytes -= entryBytes(state.log.entryAt(logIndex(index))!);
  commitUpTo(state, held);
  assert(leader.uncommittedBytes >= 0, 'uncommitted bytes do not fall below zero');
  openReadRound(state, leader);
  leaveJointMembership(state, leader);
  if (stepDownIfRemoved(state, leader)) return true;
  // The acknowledgement that led here may have made room in a window.
  replicateToAll(state, leader);
  sendCommitNotices(state, leader);
  return false;
}

/**
 * A removed leader steps down once its removal is committed, not before. It names a successor, which saves an election
 * timeout (pitfall 32).
 */
function stepDownIfRemoved(state: RaftState, leader: RaftLeader): boolean {
  const { membership, index } = state.memberships.latest;
  if (state.selfIsVoter || isJoint(membership) || index > state.commitIndex) return false;
  sendCommitNotices(state, leader);
  nameSuccessor(state, leader);
  becomeFollower(state, state.term, undefined);
  return true;
}

/** Before a leader steps down: tells a voter that holds its whole log to campaign at once. */
export function nameSuccessor(state: RaftState, leader: RaftLeader): void {
  const { voters } = state.memberships.latest.membership;
  const successor = voters.find((id) => id !== state.id && leader.matchOf(id) === state.log.lastIndex);
  if (successor !== undefined) state.outbox.send(successor, { kind: 'timeoutNow', term: state.term });
}
