/**
 * The proposer. In phase 1 it collects complete promises, learns what is chosen, and proposes again what earlier
 * ballots may have chosen (P6). In phase 2 it leads and counts acceptances: a value is chosen when a quorum of the
 * slot's own membership holds it durably at the leader's ballot. A change of membership found on the way leads back to
 * phase 1, to collect the promises of the new members.
 */
import { isPhase1Quorum, isPhase2Quorum } from '../quorum/flexible.ts';
import type { EntryKind } from '../vocabulary/entry.ts';
import { isVoter } from '../vocabulary/membership.ts';
import { type LogIndex, logIndex, type MemberId, type Ticket } from '../vocabulary/numbers.ts';
import { promiseChunk } from './acceptor.ts';
import { commitUpTo, learnNow } from './learner.ts';
import type { PromiseChunk, Refused } from './messages.ts';
import type { Promises } from './progress.ts';
import { openReadRound } from './reads.ts';
import { assign, assignBacklog, sendCommitNotices, sendHeartbeats, sendToAll } from './replicate.ts';
import type { PaxosCandidate, PaxosLeader, PaxosState } from './state.ts';
import { becomeCandidate, becomeLeader, stepDown } from './transitions.ts';

const EMPTY = new Uint8Array(0);

/** Election timeouts without any answer after which a candidate gives up. */
const CAMPAIGN_ELECTION_TIMEOUTS = 1;

/** Opens a ballot and campaigns. Its own promise is durable before it asks others. */
export function campaign(state: PaxosState): void {
  const candidate = becomeCandidate(state);
  prepareOthers(state, candidate.promises, candidate.from);
}

/** Asks every voter with an incomplete promise for the next chunk. */
function prepareOthers(
  state: PaxosState,
  promises: Promises,
  from: LogIndex,
  mayAsk: (member: MemberId) => boolean = () => true,
): void {
  for (const id of state.memberships.latest.membership.voters)
    if (id !== state.id && !promises.isWhole(id) && mayAsk(id))
      state.outbox.send(id, {
        kind: 'prepare',
        ballot: state.promised,
        from: promises.nextFrom(id, from),
      });
}

/** Called when a write became durable: a candidate's own promise counts from then on. */
export function countOwnPromise(state: PaxosState, durable: Ticket): void {
  const { role } = state;
  if (role.kind !== 'candidate' || role.promises.isWhole(state.id) || durable < role.ownPromise) return;
  const chunk = promiseChunk(state, state.promised, role.from, Number.POSITIVE_INFINITY);
  role.promises.take(state.id, role.from, chunk);
  continuePhase1(state);
}

export function receivePromise(state: PaxosState, from: MemberId, message: PromiseChunk): void {
  const { role } = state;
  if (role.kind === 'follower' || message.ballot !== state.promised) return;
  const start = role.kind === 'candidate' ? role.from : role.promisesFrom;
  if (!role.promises.take(from, start, message)) return;
  if (role.kind === 'candidate') role.idleTicks = 0;
  if (message.more)
    state.outbox.send(from, {
      kind: 'prepare',
      ballot: state.promised,
      from: role.promises.nextFrom(from, start),
    });
  else continuePhase1(state);
}

/** A higher ballot is promised somewhere, so this one is over. The next goes above it. */
export function receiveRefused(state: PaxosState, message: Refused): void {
  state.sawBallot(message.promised);
  if (state.role.kind !== 'follower' && message.ballot === state.promised) stepDown(state);
}

export function tickCandidate(state: PaxosState, candidate: PaxosCandidate): void {
  if (!awaitsBacklog(state, candidate.promises)) candidate.idleTicks++;
  if (candidate.idleTicks > CAMPAIGN_ELECTION_TIMEOUTS * state.timeouts.electionTicks) stepDown(state);
  else prepareAgain(state, candidate, candidate.from);
}

/** Whether a promise or chosen values may be under way on a slow link. */
function awaitsBacklog({ timeouts, learning, memberships }: PaxosState, promises: Promises): boolean {
  const isAwaited = (id: MemberId): boolean => !promises.isWhole(id) || id === learning.asked;
  return memberships.latest.membership.voters.some((id) => isAwaited(id) && timeouts.isBacklogged(id));
}

/** Advances one tick. Asks again for the promises that are overdue. */
function prepareAgain(state: PaxosState, proposer: PaxosCandidate | PaxosLeader, from: LogIndex): void {
  if (++proposer.askedTicks < state.timeouts.fetchRetryTicks) return;
  proposer.askedTicks = 0;
  // W2: a backlogged link may still carry the promise.
  prepareOthers(state, proposer.promises, from, (id) => !state.timeouts.isBacklogged(id));
}

/** Continues as far as the promises and learned slots allow. */
export function continuePhase1(state: PaxosState): void {
  const { role } = state;
  if (role.kind === 'leader') recoverSlots(state, role);
  else if (role.kind === 'candidate') {
    role.idleTicks = 0;
    if (!isVoter(state.memberships.latest.membership, state.id)) stepDown(state);
    else if (phase1IsComplete(state, role.promises)) {
      const leader = becomeLeader(state, role);
      sendHeartbeats(state, leader);
      recoverSlots(state, leader);
    }
  }
}

/** Whether a phase-1 quorum has completed its promises, and everything it knows to be chosen is learned. */
function phase1IsComplete(state: PaxosState, promises: Promises): boolean {
  if (!promises.isWhole(state.id)) return false;
  if (!isPhase1Quorum(state.memberships.latest.membership, promises.isWhole)) return false;
  const chosen = promises.highestChosen;
  if (chosen <= state.commitIndex) return true;
  const source = promises.bestInformed;
  if (source !== undefined) learnNow(state, source, chosen);
  return false;
}

/**
 * Proposes the values in the promises again, slot by slot, up to the first change of membership. Slots above that are
 * decided by the new members, so their promises are needed first. A change waits until the previous one is finished
 * (P17). New slots are assigned when no recovered slot is left.
 */
function recoverSlots(state: PaxosState, leader: PaxosLeader): void {
  if (!leader.recovering || leader.stopSlot !== undefined) return;
  const { promises } = leader;
  if (!phase1IsComplete(state, promises)) {
    if (leader.promisesFrom === leader.nextSlot) return;
    leader.promisesFrom = leader.nextSlot;
    prepareOthers(state, promises, leader.promisesFrom);
    return;
  }
  const top = Math.max(promises.highestSlot, state.commitIndex);
  while (leader.nextSlot <= top) {
    const slot = leader.nextSlot;
    const { membership } = state.memberships.latest;
    if (!isPhase1Quorum(membership, (id) => promises.knows(id, slot))) break;
    const value = promises.valueAt(slot);
    const kind: EntryKind = value?.kind ?? 'noop';
    if (kind === 'membership' && leader.retirement !== undefined) break;
    assign(state, leader, kind, value?.payload ?? EMPTY);
    if (kind === 'membership') break;
  }
  leader.recoveredTop = logIndex(Math.max(leader.recoveredTop, top));
  leader.recovering = leader.nextSlot <= top || leader.stopSlot !== undefined;
  sendToAll(state, leader);
  if (!leader.recovering) recoveryEnded(state, leader);
  advanceCommit(state, leader);
}

/** Everything that earlier ballots may have chosen is proposed again, so new values may follow. */
function recoveryEnded(state: PaxosState, leader: PaxosLeader): void {
  assignBacklog(state, leader);
  sendToAll(state, leader);
  openReadRound(state, leader);
}

/** Asks again for promises that the leader still lacks. */
export function tickRecovery(state: PaxosState, leader: PaxosLeader): void {
  if (leader.recovering && leader.stopSlot === undefined) prepareAgain(state, leader, leader.promisesFrom);
}

/** Raises the commit index as far as acknowledgements allow. */
export function advanceCommit(state: PaxosState, leader: PaxosLeader): void {
  const before = state.commitIndex;
  while (state.commitIndex + 1 < leader.nextSlot && isChosen(state, leader, state.commitIndex + 1))
    commitUpTo(state, logIndex(state.commitIndex + 1));
  if (state.commitIndex === before) return;
  commitAdvanced(state, leader);
}

/** What a leader does after the commit index rose. */
function commitAdvanced(state: PaxosState, leader: PaxosLeader): void {
  recoverSlots(state, leader);
  assignBacklog(state, leader);
  sendToAll(state, leader);
  sendCommitNotices(state, leader);
  openReadRound(state, leader);
}

function isChosen(state: PaxosState, leader: PaxosLeader, slot: number): boolean {
  const holds = (id: MemberId): boolean => leader.peers.get(id)?.acked.has(slot) === true;
  if (!isPhase2Quorum(state.memberships.latest.membership, holds)) return false;
  const { stopSlot } = leader;
  if (stopSlot?.slot !== slot) return true;
  // P17: the old members may leave once the change is chosen, so by then the new ones must hold every earlier slot.
  return isPhase2Quorum(stopSlot.membership, (id) => holds(id) && chosenAt(state, leader, id) >= slot - 1);
}

/** The member holds chosen slots durably up to here. */
function chosenAt(state: PaxosState, leader: PaxosLeader, id: MemberId): number {
  return id === state.id ? state.durableCommit : (leader.peers.get(id)?.chosenUpTo ?? 0);
}

/**
 * Tells removed members about their removal once enough new members know durably of the change. Then forgets them. A
 * leader that was itself removed steps down.
 */
export function tickRetirement(state: PaxosState, leader: PaxosLeader): void {
  const { retirement } = leader;
  if (retirement === undefined) return;
  const { membership } = state.memberships.latest;
  if (!isPhase2Quorum(membership, (id) => chosenAt(state, leader, id) >= retirement.slot)) return;
  if (retirement.ageTicks++ === 0) {
    for (const id of retirement.members)
      state.outbox.send(id, { kind: 'commitNotice', ballot: state.promised, commitIndex: state.commitIndex });
  }
  if (retirement.ageTicks < state.settings.heartbeatTicks) return;
  for (const id of retirement.members) leader.peers.delete(id);
  leader.retirement = undefined;
  if (!isVoter(membership, state.id)) stepDownForSuccessor(state, leader);
  // A change left by an earlier ballot may have been waiting for this one.
  else recoverSlots(state, leader);
}

/** A leader that is removed, stuck or has a hanging disk names the best informed voter. That saves an election timeout. */
export function stepDownForSuccessor(state: PaxosState, leader: PaxosLeader): void {
  let successor: MemberId | undefined;
  for (const id of state.memberships.latest.membership.voters)
    if (
      id !== state.id &&
      (successor === undefined || chosenAt(state, leader, id) > chosenAt(state, leader, successor))
    )
      successor = id;
  if (successor !== undefined) state.outbox.send(successor, { kind: 'timeoutNow', ballot: state.promised });
  stepDown(state);
}
