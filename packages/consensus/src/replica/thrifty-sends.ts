/**
 * Lets a busy leader wake only the followers that it needs, or at which a client waits. The others get their messages once an
 * interval, and sync once for all of them. Their commit notices travel with the next entries.
 *
 * This only delays and drops messages, as any network may, so safety does not depend on it.
 */
import type { PeerMessage } from '../core/messages.ts';
import { isQuorum } from '../quorum/majority.ts';
import type { Entry } from '../vocabulary/entry.ts';
import { isVoter, type Membership } from '../vocabulary/membership.ts';
import type { MemberId } from '../vocabulary/numbers.ts';
import {
  HURRIED_MS,
  THRIFTY_BYTES_MAX,
  THRIFTY_INTERVAL_MS,
  THRIFTY_INTERVALS_MAX,
  THRIFTY_ROUNDS_MIN,
} from './limits.ts';

export interface ThriftyPorts {
  readonly self: MemberId;
  readonly membership: () => Membership;
  readonly send: (to: MemberId, message: PeerMessage) => void;
  readonly nowMs: () => number;
  readonly afterInterval: (job: () => void) => void;
}

/** What a leader of either protocol sends all the time. */
const ROUTINE = new Set(['append', 'accept', 'heartbeat', 'commitNotice']);

interface RoutineMessage extends PeerMessage {
  readonly commitIndex: number;
  readonly entries?: readonly Entry[];
}

interface ThriftyFollower {
  readonly id: MemberId;
  held: PeerMessage[];
  /** The last entry that it has forwarded, until it was told that this is committed. Otherwise 0. */
  awaitedIndex: number;
  /** It has readers, so nothing is held until this time. */
  hurriedUntilMs: number;
}

export class ThriftySends {
  private readonly ports: ThriftyPorts;
  private readonly followers = new Map<MemberId, ThriftyFollower>();
  /** The quorum that gets entries and heartbeats at once in this interval. Undefined: nothing is held. */
  private prompt: readonly MemberId[] | undefined;
  /** Those whose payloads wait for the next proposal. */
  private forwarders: MemberId[] = [];
  /** Replaces `prompt` during a proposal of forwarded payloads only. It prefers the forwarders, which need the entries anyway. */
  private ofProposal: readonly MemberId[] | undefined;
  private isProposing = false;
  /** Members by their last message while all competed, newest first. */
  private heard: readonly MemberId[] = [];
  /** `heard` when a message last completed a round. So it begins with the quorum of that round. */
  private fastest: readonly MemberId[] = [];
  private isReceiving = false;
  /** Rounds completed in this interval. */
  private rounds = 0;
  private lastRoundMs = Number.NEGATIVE_INFINITY;
  private isInInterval = false;
  /** Intervals since all followers last competed. */
  private thriftyIntervals = 0;

  constructor(ports: ThriftyPorts) {
    this.ports = ports;
  }

  send(to: MemberId, message: PeerMessage): void {
    const follower = this.follower(to);
    if (message.kind === 'readResponse') this.hurry(to);
    const mayWait = ROUTINE.has(message.kind) && this.mayWait(follower, message as RoutineMessage);
    const { held } = follower;
    while (held.length > 0 && replaces(message, held.at(-1)!)) held.pop();
    if (mayWait) held.push(message);
    else {
      this.release(follower);
      this.ports.send(to, message);
    }
  }

  /** Clients read or watch this follower's state. */
  hurry(id: MemberId): void {
    const follower = this.follower(id);
    follower.hurriedUntilMs = this.ports.nowMs() + HURRIED_MS;
    this.release(follower);
  }

  forwarded(by: MemberId): void {
    if (!this.forwarders.includes(by)) this.forwarders.push(by);
  }

  /** `handle` passes the waiting payloads to the core. */
  propose(hasOwn: boolean, handle: () => void): void {
    if (this.prompt !== undefined && !hasOwn) this.ofProposal = this.quorumWith(this.forwarders);
    this.isProposing = true;
    handle();
    this.isProposing = false;
    this.ofProposal = undefined;
    this.forwarders = [];
  }

  /** `handle` passes a message of this member to the core. */
  receive(from: MemberId, handle: () => void): void {
    if (this.prompt === undefined && this.heard[0] !== from)
      this.heard = [from, ...this.heard.filter((id) => id !== from)];
    this.isReceiving = true;
    handle();
    this.isReceiving = false;
  }

  /** The leader may apply entries or answer reads. A round that comes alone sets no timer. */
  roundCompleted(): void {
    if (this.prompt === undefined && (this.isReceiving || this.fastest.length === 0))
      this.fastest = this.heard;
    const beforeMs = this.lastRoundMs;
    this.lastRoundMs = this.ports.nowMs();
    if (!this.isInInterval && this.lastRoundMs - beforeMs < THRIFTY_INTERVAL_MS) this.beginInterval();
    this.rounds++;
  }

  /** Sends what is held, and holds nothing for the rest of the interval. */
  pause(): void {
    this.prompt = undefined;
    this.rounds = 0;
    for (const follower of this.followers.values()) this.release(follower);
  }

  private mayWait(follower: ThriftyFollower, { kind, commitIndex, entries }: RoutineMessage): boolean {
    if (this.isProposing && this.forwarders.includes(follower.id))
      follower.awaitedIndex = entries?.at(-1)?.index ?? follower.awaitedIndex;
    if (follower.awaitedIndex > 0) {
      if (commitIndex >= follower.awaitedIndex) follower.awaitedIndex = 0;
      return false;
    }
    if (this.prompt === undefined || this.lastRoundMs < follower.hurriedUntilMs) return false;
    if (kind === 'commitNotice') return true;
    if ((this.ofProposal ?? this.prompt).includes(follower.id)) return false;
    return (entries?.reduce((bytes, { payload }) => bytes + payload.length, 0) ?? 0) <= THRIFTY_BYTES_MAX;
  }

  private follower(id: MemberId): ThriftyFollower {
    let follower = this.followers.get(id);
    if (follower === undefined) {
      follower = { id, held: [], awaitedIndex: 0, hurriedUntilMs: Number.NEGATIVE_INFINITY };
      this.followers.set(id, follower);
    }
    return follower;
  }

  private release(follower: ThriftyFollower): void {
    const { id, held } = follower;
    if (held.length === 0) return;
    follower.held = [];
    for (const message of held) this.ports.send(id, message);
  }

  private beginInterval(): void {
    this.isInInterval = true;
    this.rounds = 0;
    this.ports.afterInterval(() => {
      const goesOn = this.rounds >= THRIFTY_ROUNDS_MIN && this.thriftyIntervals < THRIFTY_INTERVALS_MAX;
      this.pause();
      this.isInInterval = false;
      this.thriftyIntervals = goesOn ? this.thriftyIntervals + 1 : 0;
      if (!goesOn) return;
      this.prompt = this.quorumWith([]);
      this.beginInterval();
    });
  }

  /** The leader, these followers, and as many of the fastest as a quorum needs. */
  private quorumWith(followers: readonly MemberId[]): MemberId[] | undefined {
    const membership = this.ports.membership();
    const members = [this.ports.self, ...followers];
    for (let at = 0; !isQuorum(membership, (voter) => members.includes(voter)); at++) {
      const next = this.fastest[at];
      if (next === undefined) return undefined;
      if (isVoter(membership, next)) members.push(next);
    }
    return members;
  }
}

function replaces(newer: PeerMessage, older: PeerMessage): boolean {
  if (older.kind === 'commitNotice') return ROUTINE.has(newer.kind);
  return older.kind === 'heartbeat' && newer.kind === 'heartbeat';
}
