/**
 * What a proposer knows about the other members. In phase 1: the promises, by acceptor and chunk, and the value that
 * they imply for each slot (P6). In phase 2: the slots that each member acknowledged, and what is in flight to it.
 */
import type { FollowerProgress } from '../core/core.ts';
import type { Entry } from '../vocabulary/entry.ts';
import { type LogIndex, logIndex, type MemberId, NO_INDEX } from '../vocabulary/numbers.ts';
import type { PromiseChunk, SlotRange } from './messages.ts';
import { SlotSet } from './slots.ts';
import type { PaxosLimits } from './state.ts';

interface Promised {
  /** The first slot that this promise has not covered yet. Rises. */
  nextFrom: number;
  whole: boolean;
  chosenUpTo: LogIndex;
  readonly entries: Map<number, Entry>;
  readonly unknown: SlotRange[];
}

export class Promises {
  private readonly byMember = new Map<MemberId, Promised>();
  /** An arrow function, because quorum functions take it as an argument. */
  readonly isWhole = (member: MemberId): boolean => this.byMember.get(member)?.whole === true;

  /** Adds the next chunk of a promise that was requested from slot `start` on. Returns whether it was new. */
  take(member: MemberId, start: LogIndex, chunk: PromiseChunk): boolean {
    let promised = this.byMember.get(member);
    if (promised === undefined) {
      promised = { nextFrom: start, whole: false, chosenUpTo: NO_INDEX, entries: new Map(), unknown: [] };
      this.byMember.set(member, promised);
    }
    // Ignore a chunk that leaves a gap after the last one: it says nothing about the slots between.
    if (promised.whole || chunk.from > promised.nextFrom || chunk.upTo < promised.nextFrom - 1) return false;
    for (const entry of chunk.entries) promised.entries.set(entry.index, entry);
    promised.unknown.push(...chunk.unknown);
    promised.chosenUpTo = logIndex(Math.max(promised.chosenUpTo, chunk.chosenUpTo));
    promised.nextFrom = chunk.upTo + 1;
    promised.whole = !chunk.more;
    return true;
  }

  /** The slot from which to request the rest of a member's promise. */
  nextFrom(member: MemberId, start: LogIndex): LogIndex {
    return logIndex(this.byMember.get(member)?.nextFrom ?? start);
  }

  /** The highest chosen prefix in any complete promise. The proposer must learn these slots before it proposes. */
  get highestChosen(): LogIndex {
    let highest = NO_INDEX;
    for (const { whole, chosenUpTo } of this.byMember.values())
      if (whole && chosenUpTo > highest) highest = chosenUpTo;
    return highest;
  }

  /** A member that can teach that prefix. */
  get bestInformed(): MemberId | undefined {
    const highest = this.highestChosen;
    for (const [member, { whole, chosenUpTo }] of this.byMember)
      if (whole && chosenUpTo === highest) return member;
    return undefined;
  }

  /** The highest slot in any complete promise, with a known or a lost value. */
  get highestSlot(): number {
    let highest = 0;
    for (const { whole, entries, unknown } of this.byMember.values()) {
      if (!whole) continue;
      for (const slot of entries.keys()) if (slot > highest) highest = slot;
      for (const { last } of unknown) if (last > highest) highest = last;
    }
    return highest;
  }

  /** Whether a member completed its promise and still knows what it accepted in this slot. */
  knows(member: MemberId, slot: number): boolean {
    const promised = this.byMember.get(member);
    return (
      promised?.whole === true && !promised.unknown.some(({ first, last }) => first <= slot && slot <= last)
    );
  }

  /** The value accepted at the highest ballot in this slot. Undefined if the proposer may choose one. */
  valueAt(slot: number): Entry | undefined {
    let best: Entry | undefined;
    for (const { whole, entries } of this.byMember.values()) {
      const entry = whole ? entries.get(slot) : undefined;
      if (entry !== undefined && (best === undefined || entry.epoch > best.epoch)) best = entry;
    }
    return best;
  }
}

interface Inflight {
  readonly first: number;
  readonly last: number;
  readonly bytes: number;
  /** The number of the last probe that was sent before its newest copy. */
  afterProbe: number;
}

export class PeerProgress {
  readonly id: MemberId;
  /** Slots that the member holds durably at the leader's ballot, or knows to be chosen. Only grows. */
  readonly acked: SlotSet;
  /**
   * The commit index when tracking began. Slots up to here were never sent, so no acknowledgement proves that the
   * member holds them.
   */
  private readonly assumedUpTo: LogIndex;
  /** The first slot not sent yet. Monotonic. */
  nextSlot: number;
  /** Unacknowledged Accepts, in the order in which they were first sent. */
  inflight: Inflight[] = [];
  inflightBytes = 0;
  /** Ticks for which the oldest of them has been the oldest, since the last probe. */
  unansweredTicks = 0;
  /** The number of the last probe. Monotonic. */
  probes = 0;
  /** The member knows slots up to here to be chosen, and holds them durably. Monotonic. */
  chosenUpTo: LogIndex = NO_INDEX;
  /** The highest commit index sent to the member. Monotonic. */
  commitSent: LogIndex = NO_INDEX;
  /** The newest read round that the member confirmed. Monotonic. */
  confirmedRound = 0;
  /** Ticks since the last message from the member. */
  silentTicks = 0;

  constructor(id: MemberId, commitIndex: LogIndex) {
    this.id = id;
    this.assumedUpTo = commitIndex;
    this.acked = new SlotSet(commitIndex);
    this.nextSlot = commitIndex + 1;
  }

  isFull({ inflightMessagesMax, inflightBytesMax }: PaxosLimits): boolean {
    return this.inflight.length >= inflightMessagesMax || this.inflightBytes >= inflightBytesMax;
  }

  sent(sending: { first: number; last: number; bytes: number }): void {
    this.inflight.push({ ...sending, afterProbe: this.probes });
    this.inflightBytes += sending.bytes;
    this.nextSlot = sending.last + 1;
  }

  acknowledged(first: number, last: number): void {
    this.acked.add(first, last);
    this.dropWhere((sending) => {
      for (let slot = sending.first; slot <= sending.last; slot++) if (!this.acked.has(slot)) return false;
      return true;
    });
  }

  /**
   * The member answered a probe, so the unanswered Accepts before it are lost. Returns those to send again. Chosen slots
   * leave the window instead, since the member can learn them from anyone.
   */
  lostBefore(probe: number, commitIndex: LogIndex): Inflight[] {
    this.dropWhere(({ last, afterProbe }) => afterProbe < probe && last <= commitIndex);
    const lost = this.inflight.filter(({ afterProbe }) => afterProbe < probe);
    for (const sending of lost) sending.afterProbe = this.probes;
    return lost;
  }

  private dropWhere(isDone: (sending: Inflight) => boolean): void {
    if (!this.inflight.some(isDone)) return;
    if (isDone(this.inflight[0]!)) this.unansweredTicks = 0;
    this.inflight = this.inflight.filter((sending) => {
      if (!isDone(sending)) return true;
      this.inflightBytes -= sending.bytes;
      return false;
    });
  }

  view(electionTimeoutTicks: number): FollowerProgress {
    const holdsAssumed = this.chosenUpTo >= this.assumedUpTo;
    return {
      id: this.id,
      matchIndex: holdsAssumed ? logIndex(Math.max(this.chosenUpTo, this.acked.prefix)) : this.chosenUpTo,
      nextIndex: logIndex(this.nextSlot),
      inflightMessages: this.inflight.length,
      inflightBytes: this.inflightBytes,
      state: 'replicate',
      recentlyActive: this.silentTicks < electionTimeoutTicks,
    };
  }
}
