/**
 * Lets a busy leader wake only the followers that it needs. The fastest quorum gets entries and heartbeats at once. The
 * others get them once an interval, and sync once for all of them. A commit notice waits for the next message.
 *
 * This only delays and drops messages, as any network may, so safety does not depend on it.
 */
import type { PeerMessage } from '../core/messages.ts';
import { isQuorum } from '../quorum/majority.ts';
import { isVoter, type Membership } from '../vocabulary/membership.ts';
import type { MemberId } from '../vocabulary/numbers.ts';
import { THRIFTY_INTERVALS_MAX, THRIFTY_ROUNDS_MIN } from './limits.ts';

export interface ThriftyPorts {
  readonly self: MemberId;
  readonly membership: () => Membership;
  readonly send: (to: MemberId, message: PeerMessage) => void;
  readonly afterInterval: (job: () => void) => void;
}

/** What a leader of either protocol sends all the time. Each has the commit index. */
const ROUTINE = new Set(['append', 'accept', 'heartbeat', 'commitNotice']);

export class ThriftySends {
  private readonly ports: ThriftyPorts;
  private readonly held = new Map<MemberId, PeerMessage[]>();
  /** The followers that get messages at once in this interval. Undefined: nothing is held. */
  private prompt: readonly MemberId[] | undefined;
  /** Members by their last message, newest first. */
  private heard: readonly MemberId[] = [];
  /** `heard` when a message last completed a round. So it begins with the quorum of that round. */
  private fastest: readonly MemberId[] = [];
  private isReceiving = false;
  /** Rounds completed in this interval. The first one begins it. */
  private rounds = 0;
  private isInInterval = false;
  /** Intervals since all followers last got messages at once. */
  private thriftyIntervals = 0;

  constructor(ports: ThriftyPorts) {
    this.ports = ports;
  }

  send(to: MemberId, message: PeerMessage): void {
    if (this.prompt === undefined) {
      this.ports.send(to, message);
      return;
    }
    const messages = (this.held.get(to) ?? []).filter((older) => !replaces(message, older));
    messages.push(message);
    this.held.set(to, messages);
    const mayWait = this.prompt.includes(to) ? message.kind === 'commitNotice' : ROUTINE.has(message.kind);
    if (!mayWait) this.release(to);
  }

  /** `handle` passes a message of this member to the core. */
  receive(from: MemberId, handle: () => void): void {
    if (this.heard[0] !== from) this.heard = [from, ...this.heard.filter((id) => id !== from)];
    this.isReceiving = true;
    handle();
    this.isReceiving = false;
  }

  /** The leader may apply entries or answer reads. */
  roundCompleted(): void {
    if (this.isReceiving) this.fastest = this.heard;
    this.rounds++;
    if (!this.isInInterval) this.beginInterval();
  }

  /** Sends what is held, and holds nothing for the rest of the interval. */
  pause(): void {
    this.prompt = undefined;
    this.rounds = 0;
    for (const to of this.held.keys()) this.release(to);
  }

  private release(to: MemberId): void {
    for (const message of this.held.get(to)!) this.ports.send(to, message);
    this.held.delete(to);
  }

  private beginInterval(): void {
    this.isInInterval = true;
    this.ports.afterInterval(() => {
      const goesOn = this.rounds >= THRIFTY_ROUNDS_MIN && this.thriftyIntervals < THRIFTY_INTERVALS_MAX;
      this.pause();
      this.isInInterval = false;
      this.thriftyIntervals = goesOn ? this.thriftyIntervals + 1 : 0;
      if (!goesOn) return;
      this.prompt = this.fastestQuorum();
      this.beginInterval();
    });
  }

  private fastestQuorum(): MemberId[] | undefined {
    const membership = this.ports.membership();
    const members = [this.ports.self];
    for (const id of this.fastest) {
      if (isVoter(membership, id)) members.push(id);
      if (isQuorum(membership, (voter) => members.includes(voter))) return members;
    }
    return undefined;
  }
}

function replaces(newer: PeerMessage, older: PeerMessage): boolean {
  if (older.kind === 'commitNotice') return ROUTINE.has(newer.kind);
  return older.kind === 'heartbeat' && newer.kind === 'heartbeat';
}
