/**
 * Linearizable reads (Raft §8, thesis §6.4). The leader notes its commit index, confirms by a round of heartbeats that
 * it still leads, and then releases the reads for that index. One round covers all reads that wait when it begins.
 * Followers ask the leader.
 */

import { isQuorum } from '../quorum/majority.ts';
import { failReads, releaseReads, type WaitingRead } from '../reads/leader-reads.ts';
import { assert } from '../vocabulary/assert.ts';
import type { MemberId } from '../vocabulary/numbers.ts';
import type { RaftReadRequest, RaftReadResponse } from './messages.ts';
import { sendHeartbeats } from './replicate.ts';
import type { RaftLeader, RaftState } from './state.ts';
import { ownTermIsCommitted } from './transitions.ts';

/** Handles a read of this replica's owner. */
export function requestRead(state: RaftState, token: number): void {
  if (state.role.kind === 'leader') admitRead(state, state.role, { kind: 'own', token });
  else if (state.leader === undefined) failReads(state.outbox, [token]);
  else askLeader(state, state.leader, [token]);
}

function askLeader(state: RaftState, leader: MemberId, tokens: readonly number[]): void {
  state.outbox.send(leader, { kind: 'readRequest', term: state.term, ...state.forwardedReads.ask(tokens) });
}

/** Advances one tick at a follower. Unanswered reads are requested again, together. */
export function retryReads(state: RaftState): void {
  const overdue = state.forwardedReads.tick(state.timeouts.retryTicks);
  if (overdue.length === 0) return;
  assert(state.leader !== undefined, 'forwarded reads wait only while a leader is known');
  askLeader(state, state.leader, overdue);
}

/** Handles a read that a follower forwards. */
export function receiveReadRequest(
  state: RaftState,
  leader: RaftLeader,
  from: MemberId,
  { life, request }: RaftReadRequest,
): void {
  admitRead(state, leader, { kind: 'follower', from, question: { life, request } });
}

/** Handles the leader's answer at a follower. */
export function receiveReadResponse(state: RaftState, message: RaftReadResponse): void {
  releaseReads(state.outbox, state.forwardedReads.answered(message), message.readIndex);
}

function admitRead(state: RaftState, leader: RaftLeader, read: WaitingRead): void {
  if (leader.reads.admit(read)) openReadRound(state, leader);
  // A follower repeats its request.
  else if (read.kind === 'own') failReads(state.outbox, [read.token]);
}

/**
 * Begins a round for all waiting reads, unless enough rounds are open or the leader has not committed in its term
 * (pitfall 19).
 */
export function openReadRound(state: RaftState, leader: RaftLeader): void {
  if (!leader.reads.wantsRound || !ownTermIsCommitted(state)) return;
  state.readRound++;
  leader.reads.open(state.readRound, state.commitIndex);
  sendHeartbeats(state, leader);
  confirmReadRounds(state, leader);
}

/** Answers the reads of every round that a quorum confirmed. */
export function confirmReadRounds(state: RaftState, leader: RaftLeader): void {
  const { membership } = state.memberships.latest;
  const confirmed = leader.reads.takeConfirmed((round) =>
    isQuorum(membership, (id) => id === state.id || (leader.progress.get(id)?.confirmedRound ?? 0) >= round),
  );
  if (confirmed === undefined) return;
  for (const { read, readIndex } of confirmed.followers)
    state.outbox.send(read.from, {
      kind: 'readResponse',
      term: state.term,
      ...read.question,
      readIndex,
    });
  releaseReads(state.outbox, confirmed.own, confirmed.readIndex);
  openReadRound(state, leader);
}
