/**
 * Linearizable reads. The leader notes its commit index, confirms by a round of heartbeats that no higher ballot had
 * completed phase 1, and then releases the reads for that index (P15). One round covers all reads that wait when it
 * begins. Followers ask the leader.
 */

import { meetsEveryPhase1Quorum } from '../quorum/flexible.ts';
import { failReads, releaseReads, type WaitingRead } from '../reads/leader-reads.ts';
import { assert } from '../vocabulary/assert.ts';
import type { MemberId } from '../vocabulary/numbers.ts';
import type { PaxosReadRequest, PaxosReadResponse } from './messages.ts';
import { sendHeartbeats } from './replicate.ts';
import type { PaxosLeader, PaxosState } from './state.ts';

/** Handles a read of this replica's owner. */
export function requestRead(state: PaxosState, token: number): void {
  if (state.role.kind === 'leader') admitRead(state, state.role, { kind: 'own', token });
  else if (state.leader === undefined) failReads(state.outbox, [token]);
  else askLeader(state, state.leader, [token]);
}

function askLeader(state: PaxosState, leader: MemberId, tokens: readonly number[]): void {
  state.outbox.send(leader, { kind: 'readRequest', ...state.forwardedReads.ask(tokens) });
}

/** Advances one tick at a follower. Unanswered reads are requested again, together. */
export function retryReads(state: PaxosState): void {
  const overdue = state.forwardedReads.tick(state.timeouts.retryTicks);
  if (overdue.length === 0) return;
  assert(state.leader !== undefined, 'forwarded reads wait only while a leader is known');
  askLeader(state, state.leader, overdue);
}

/** Handles a read that a follower forwards. */
export function receiveReadRequest(
  state: PaxosState,
  leader: PaxosLeader,
  from: MemberId,
  { life, request }: PaxosReadRequest,
): void {
  admitRead(state, leader, { kind: 'follower', from, question: { life, request } });
}

/** Handles the leader's answer at a follower. */
export function receiveReadResponse(state: PaxosState, message: PaxosReadResponse): void {
  releaseReads(state.outbox, state.forwardedReads.answered(message), message.readIndex);
}

function admitRead(state: PaxosState, leader: PaxosLeader, read: WaitingRead): void {
  if (leader.reads.admit(read)) openReadRound(state, leader);
  // A follower repeats its request.
  else if (read.kind === 'own') failReads(state.outbox, [read.token]);
}

/** Whether the commit index covers every slot that an earlier leader may have answered reads from. */
function mayRead(state: PaxosState, leader: PaxosLeader): boolean {
  return !leader.recovering && state.commitIndex >= leader.recoveredTop;
}

/** Begins a round for all waiting reads, unless enough rounds are open or the leader is still recovering slots. */
export function openReadRound(state: PaxosState, leader: PaxosLeader): void {
  if (!leader.reads.wantsRound || !mayRead(state, leader)) return;
  state.readRound++;
  leader.reads.open(state.readRound, state.commitIndex);
  sendHeartbeats(state, leader);
  confirmReadRounds(state, leader);
}

/** Answers the reads of every round whose confirmations intersect each phase-1 quorum. */
export function confirmReadRounds(state: PaxosState, leader: PaxosLeader): void {
  const { membership } = state.memberships.latest;
  const confirmed = leader.reads.takeConfirmed((round) =>
    meetsEveryPhase1Quorum(
      membership,
      (id) => id === state.id || (leader.peers.get(id)?.confirmedRound ?? 0) >= round,
    ),
  );
  if (confirmed === undefined) return;
  for (const { read, readIndex } of confirmed.followers)
    state.outbox.send(read.from, {
      kind: 'readResponse',
      ...read.question,
      readIndex,
    });
  releaseReads(state.outbox, confirmed.own, confirmed.readIndex);
  openReadRound(state, leader);
}
