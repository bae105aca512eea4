/**
 * How a leader assigns slots and sends them: within each member's window, with retries, and without waiting for its own
 * disk. What is chosen is decided in proposer.ts.
 */

import { decodeMembership } from '../core/membership-codec.ts';
import { assert } from '../vocabulary/assert.ts';
import { ENTRY_OVERHEAD_BYTES, type Entry, type EntryKind, entryBytes } from '../vocabulary/entry.ts';
import { allMembers } from '../vocabulary/membership.ts';
import { type LogIndex, logIndex, type MemberId } from '../vocabulary/numbers.ts';
import { type Accept, FIRST_PROBE_SLOT } from './messages.ts';
import type { PeerProgress } from './progress.ts';
import type { PaxosLeader, PaxosState } from './state.ts';
import { addPeers, writeSlot } from './transitions.ts';

/** Proposes a value in the next slot and accepts it here. Slots are assigned nowhere else (P2). */
export function assign(state: PaxosState, leader: PaxosLeader, kind: EntryKind, payload: Uint8Array): void {
  assert(leader.stopSlot === undefined, 'P13: nothing is assigned above an undecided membership');
  const entry: Entry = { index: leader.nextSlot, epoch: state.promised, kind, payload };
  leader.nextSlot = logIndex(leader.nextSlot + 1);
  leader.uncommittedBytes += entryBytes(entry);
  writeSlot(state, entry);
  if (kind !== 'membership') return;
  const membership = decodeMembership(payload);
  leader.stopSlot = { slot: entry.index, membership };
  addPeers(state, leader, allMembers(membership));
}

/** The number of slots that may be assigned: none above the window or above an undecided membership. */
export function freeSlots(state: PaxosState, leader: PaxosLeader): number {
  if (leader.recovering || leader.stopSlot !== undefined) return 0;
  return state.commitIndex + state.settings.limits.windowSlotsMax + 1 - leader.nextSlot;
}

/**
 * Assigns slots to waiting commands while there are any. The last slot of the window is reserved for a change of
 * membership, which would otherwise never find one under full load.
 */
export function assignBacklog(state: PaxosState, leader: PaxosLeader): void {
  if (leader.backlog.length === 0) return;
  const count = Math.min(leader.backlog.length, freeSlots(state, leader) - 1);
  if (count <= 0) return;
  for (let i = 0; i < count; i++) {
    const payload = leader.backlog[i]!;
    leader.backlogBytes -= payload.length + ENTRY_OVERHEAD_BYTES;
    assign(state, leader, 'command', payload);
  }
  leader.backlog = count === leader.backlog.length ? [] : leader.backlog.slice(count);
}

export function sendToAll(state: PaxosState, leader: PaxosLeader): void {
  for (const peer of leader.peers.values()) sendTo(state, leader, peer);
}

export function sendTo(state: PaxosState, leader: PaxosLeader, peer: PeerProgress): void {
  if (peer.id === state.id) return;
  // The member learns chosen slots by itself. Only open slots must be sent.
  if (peer.nextSlot <= state.commitIndex) peer.nextSlot = state.commitIndex + 1;
  // A silent member gets only heartbeats until it answers one.
  if (peer.silentTicks >= state.timeouts.electionTicks) return;
  while (peer.nextSlot < leader.nextSlot && !peer.isFull(state.settings.limits)) {
    const entries = readAccept(state, leader, peer.nextSlot, leader.nextSlot - 1);
    const last = entries.at(-1)!.index;
    let bytes = 0;
    for (const entry of entries) bytes += entryBytes(entry);
    sendAccept(state, leader, peer, entries);
    peer.sent({ first: peer.nextSlot, last, bytes });
  }
}

/** Returns the entries of the newest Accept if they are the same, so that the message is reused and encoded only once. */
function readAccept(state: PaxosState, leader: PaxosLeader, from: number, to: number): readonly Entry[] {
  const entries = state.slots.read(from, to, state.settings.limits.messageBytesMax);
  const newest = leader.newestAccept?.entries;
  const isSame = newest?.[0]?.index === from && newest.length === entries.length;
  return isSame ? newest : entries;
}

function sendAccept(
  state: PaxosState,
  leader: PaxosLeader,
  peer: PeerProgress,
  entries: readonly Entry[],
): void {
  const commitIndex = commitFor(state, leader, peer);
  const newest = leader.newestAccept;
  const message: Accept =
    newest !== undefined && newest.entries === entries && newest.commitIndex === commitIndex
      ? newest
      : { kind: 'accept', ballot: state.promised, commitIndex, entries };
  leader.newestAccept = message;
  peer.commitSent = commitIndex;
  state.outbox.send(peer.id, message);
}

/** Probes members whose answers are overdue. Their Accepts may be lost, or wait for a slow link or disk (W2). */
export function tickPeers(state: PaxosState, leader: PaxosLeader): void {
  const { retryTicks, electionTicks } = state.timeouts;
  for (const peer of leader.peers.values()) {
    if (peer.id === state.id) continue;
    peer.silentTicks++;
    if (
      peer.inflight.length > 0 &&
      ++peer.unansweredTicks >= retryTicks &&
      peer.silentTicks < electionTicks
    ) {
      peer.unansweredTicks = 0;
      const from = logIndex(FIRST_PROBE_SLOT + ++peer.probes);
      state.outbox.send(peer.id, { kind: 'prepare', ballot: state.promised, from });
    }
    sendTo(state, leader, peer);
  }
}

export function receiveProbeAnswer(
  state: PaxosState,
  leader: PaxosLeader,
  from: MemberId,
  probe: number,
): void {
  const peer = leader.peers.get(from);
  if (peer === undefined) return;
  for (const { first, last } of peer.lostBefore(probe, state.commitIndex)) {
    const entries = state.slots.read(Math.max(first, state.commitIndex + 1), last, Number.POSITIVE_INFINITY);
    sendAccept(state, leader, peer, entries);
  }
  sendTo(state, leader, peer);
  sendCommitNotice(state, leader, peer);
}

/** The commit index to tell a member. A removed member learns of its removal last (P17). */
function commitFor(state: PaxosState, leader: PaxosLeader, peer: PeerProgress): LogIndex {
  const { retirement } = leader;
  if (retirement === undefined || !retirement.members.includes(peer.id)) return state.commitIndex;
  return logIndex(Math.min(state.commitIndex, retirement.slot - 1));
}

/** Sends every member a heartbeat with the newest read round. */
export function sendHeartbeats(state: PaxosState, leader: PaxosLeader): void {
  for (const peer of leader.peers.values()) {
    if (peer.id === state.id) continue;
    // A heartbeat overtakes Accepts. A member that heard of their slots would ask for second copies (W2).
    const arrivedUpTo = (peer.inflight[0]?.first ?? Number.POSITIVE_INFINITY) - 1;
    const commitIndex = logIndex(Math.min(commitFor(state, leader, peer), arrivedUpTo));
    if (commitIndex > peer.commitSent) peer.commitSent = commitIndex;
    state.outbox.send(peer.id, {
      kind: 'heartbeat',
      ballot: state.promised,
      commitIndex,
      readRound: state.readRound,
    });
  }
}

/**
 * Tells a member that the commit index rose, if nothing is in flight to it. An idle cluster so applies entries
 * everywhere at once.
 */
export function sendCommitNotice(state: PaxosState, leader: PaxosLeader, peer: PeerProgress): void {
  if (peer.id === state.id || peer.inflight.length > 0) return;
  const commitIndex = commitFor(state, leader, peer);
  if (commitIndex <= peer.commitSent) return;
  peer.commitSent = commitIndex;
  const { promised: ballot, readRound } = state;
  if (leader.stopSlot === undefined)
    state.outbox.send(peer.id, { kind: 'commitNotice', ballot, commitIndex });
  // P17: a change of membership waits until the members confirm the earlier slots. A notice gets no answer.
  else state.outbox.send(peer.id, { kind: 'heartbeat', ballot, commitIndex, readRound });
}

export function sendCommitNotices(state: PaxosState, leader: PaxosLeader): void {
  for (const peer of leader.peers.values()) sendCommitNotice(state, leader, peer);
}
