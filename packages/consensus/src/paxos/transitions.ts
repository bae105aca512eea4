/**
 * Changes of state that several roles share: role, ballot and polling round, and writing a slot. Nothing here sends
 * messages or decides when to change.
 */

import { decodeMembership } from '../core/membership-codec.ts';
import { failReads, LeaderReads } from '../reads/leader-reads.ts';
import { assert } from '../vocabulary/assert.ts';
import type { Entry } from '../vocabulary/entry.ts';
import { allMembers } from '../vocabulary/membership.ts';
import {
  type Epoch,
  epoch,
  type LogIndex,
  logIndex,
  type MemberId,
  NO_INDEX,
} from '../vocabulary/numbers.ts';
import type { SlotRange } from './messages.ts';
import { PeerProgress, Promises } from './progress.ts';
import { FOLLOWER, type PaxosCandidate, type PaxosLeader, type PaxosState } from './state.ts';

const TAG_COUNT = 2 ** 16;

/** Lower than any ballot of a proposer. */
export const NO_BALLOT: Epoch = epoch(0);

/** Identifies one start of a member in all its ballots (P3). */
export function ballotTag(id: MemberId, incarnation: number): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < id.length; i++) hash = Math.imul(hash ^ id.charCodeAt(i), 0x01000193);
  hash = Math.imul(hash ^ incarnation, 0x9e3779b1);
  return ((hash ^ (hash >>> 15)) >>> 0) % TAG_COUNT;
}

export function roundOf(ballot: Epoch): number {
  return Math.floor(ballot / TAG_COUNT);
}

/** The ballot with this tag in the round after that of `ballot`. */
export function ballotAbove(ballot: Epoch, tag: number): Epoch {
  const next = (roundOf(ballot) + 1) * TAG_COUNT + tag;
  assert(Number.isSafeInteger(next), 'ballots stay below 2^53');
  return epoch(next);
}

/** Stops proposing and follows `leader`, if one is known at the promised ballot. */
export function becomeFollower(state: PaxosState, leader: MemberId | undefined): void {
  leaveRole(state);
  setLeader(state, leader);
}

/** Stops leading or campaigning. The replica is not content until it sees another leader. */
export function stepDown(state: PaxosState): void {
  becomeFollower(state, undefined);
  state.content = false;
}

/** Opens a ballot above every known one. Its own promise counts once it is durable. */
export function becomeCandidate(state: PaxosState): PaxosCandidate {
  leaveRole(state);
  setLeader(state, undefined);
  state.setPromise(ballotAbove(state.highestSeen, state.settings.ballotTag), state.id);
  state.content = true;
  const role: PaxosCandidate = {
    kind: 'candidate',
    promises: new Promises(),
    from: logIndex(state.commitIndex + 1),
    ownPromise: state.outbox.hardStateTicket,
    idleTicks: 0,
    askedTicks: 0,
  };
  state.role = role;
  return role;
}

export function becomeLeader(state: PaxosState, candidate: PaxosCandidate): PaxosLeader {
  assert(state.owner === state.id, 'a leader owns the ballot that it has promised');
  const { membership, index } = state.memberships.latest;
  const leader: PaxosLeader = {
    kind: 'leader',
    promises: candidate.promises,
    promisesFrom: candidate.from,
    askedTicks: 0,
    nextSlot: logIndex(state.commitIndex + 1),
    recovering: true,
    recoveredTop: NO_INDEX,
    stopSlot: undefined,
    // An earlier leader may have crashed before enough members knew of its change.
    retirement: index === NO_INDEX ? undefined : { slot: index, members: [], ageTicks: 0 },
    peers: new Map(),
    backlog: [],
    backlogBytes: 0,
    uncommittedBytes: 0,
    heartbeatElapsedTicks: 0,
    transfer: undefined,
    reads: new LeaderReads(state.settings.limits),
    newestAccept: undefined,
  };
  addPeers(state, leader, [state.id, ...allMembers(membership)]);
  state.role = leader;
  setLeader(state, state.id);
  state.timeouts.diskWorked();
  return leader;
}

export function addPeers(state: PaxosState, leader: PaxosLeader, members: readonly MemberId[]): void {
  for (const id of members)
    if (!leader.peers.has(id)) leader.peers.set(id, new PeerProgress(id, state.commitIndex));
}

/** Ends the current role. A leader's own reads fail, since no later leader answers them (pitfall 21). */
function leaveRole(state: PaxosState): void {
  const role = state.role;
  state.role = FOLLOWER;
  if (role.kind === 'leader') failReads(state.outbox, role.reads.ownTokens);
}

/** Reads forwarded to the old leader fail, since the new one does not answer them (pitfall 21). */
export function setLeader(state: PaxosState, leader: MemberId | undefined): void {
  if (leader === state.leader) return;
  state.leader = leader;
  failReads(state.outbox, state.forwardedReads.clear());
}

/** Stores a value in its slot and in the journal. */
export function writeSlot(state: PaxosState, entry: Entry): void {
  state.slots.put(entry);
  if (entry.kind === 'membership')
    state.pendingMembership = { index: entry.index, membership: decodeMembership(entry.payload) };
  const ticket = state.outbox.writeLog({ kind: 'entry', entry });
  state.writes.began(ticket, { first: entry.index, last: entry.index });
  if (state.unknown.length > 0) state.unknown = without(state.unknown, entry.index);
}

function without(ranges: readonly SlotRange[], slot: LogIndex): SlotRange[] {
  return ranges.flatMap(({ first, last }) => {
    if (slot < first || slot > last) return [{ first, last }];
    const parts: SlotRange[] = [];
    if (first < slot) parts.push({ first, last: logIndex(slot - 1) });
    if (slot < last) parts.push({ first: logIndex(slot + 1), last });
    return parts;
  });
}

/** Restarts polling with a round of random length, so that replicas that campaign at the same time do not do so forever. */
export function restartRound(state: PaxosState, firstTicks: number = shortestRoundTicks(state)): void {
  const { poll } = state;
  poll.number++;
  poll.replies.clear();
  poll.elapsedTicks = 0;
  poll.deadlineTicks = firstTicks + Math.floor(state.settings.random() * shortestRoundTicks(state));
}

export function shortestRoundTicks(state: PaxosState): number {
  return Math.max(2, Math.ceil(state.timeouts.electionTicks / 2));
}
