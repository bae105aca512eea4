/**
 * The network between members. Every directed link may delay, lose, duplicate, reorder and replay messages, or be clogged or cut.
 * Messages are bytes, as in production, and their content never changes.
 */
import type { Lane, MemberId } from '@synod/consensus';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { EventQueue } from './event-queue.ts';
import type { Trace } from './trace.ts';

/** Applies to every message on every link. Probabilities are in [0, 1]. */
export interface NetworkConditions {
  readonly delayMinMs: number;
  readonly delayMaxMs: number;
  /** The probability that a message takes up to `lateMaxMs` instead of `delayMaxMs`. */
  readonly lateProbability: number;
  readonly lateMaxMs: number;
  readonly lossProbability: number;
  readonly duplicateProbability: number;
  /** The probability that a message may overtake earlier ones. */
  readonly reorderProbability: number;
  /** The probability that an old message is delivered again together with this one. */
  readonly replayProbability: number;
}

export const CALM_NETWORK: NetworkConditions = {
  delayMinMs: 0.1,
  delayMaxMs: 2,
  lateProbability: 0,
  lateMaxMs: 0,
  lossProbability: 0,
  duplicateProbability: 0,
  reorderProbability: 0,
  replayProbability: 0,
};

interface Packet {
  readonly lane: Lane;
  readonly bytes: Uint8Array;
}

/** A message as it leaves its sender. */
export interface SentPacket extends Packet {
  readonly from: number;
  readonly to: number;
  /** Undefined if it is lost at once. It is also lost if its link is cut at this time. */
  readonly arrivalMs: number | undefined;
}

interface Link {
  /** Number of faults that cut the link now. */
  cuts: number;
  /** Added to the delay of every message. */
  lagMs: number;
  /** Nothing arrives before this time. */
  cloggedUntilMs: number;
  /** Arrival time of the last message sent in order. */
  lastArrivalMs: number;
  /** Earlier messages that may be replayed. */
  readonly memory: Packet[];
}

export type Deliver = (from: number, to: number, lane: Lane, bytes: Uint8Array) => void;

/** Messages that a link keeps for replays. */
const MEMORY_PACKETS = 8;

const LANE_NUMBER: Readonly<Record<Lane, number>> = { consensus: 1, forward: 2, snapshot: 3, call: 4 };

export class Network {
  conditions: NetworkConditions = CALM_NETWORK;
  messages = 0;
  bytes = 0;
  lost = 0;
  /** By this time every message sent so far has arrived or is lost. Never falls. */
  allArrivedMs = 0;
  /** Sees every message, in order to show it. Must change nothing. */
  tap: ((packet: SentPacket) => void) | undefined;
  private readonly queue: EventQueue;
  private readonly random: SeededRandom;
  private readonly trace: Trace;
  private readonly deliver: Deliver;
  private readonly places = new Map<MemberId, number>();
  private readonly links: Link[][] = [];

  constructor(queue: EventQueue, random: SeededRandom, trace: Trace, deliver: Deliver) {
    this.queue = queue;
    this.random = random;
    this.trace = trace;
    this.deliver = deliver;
  }

  /** Gives a new member the next place. */
  join(id: MemberId): void {
    const place = this.places.size;
    this.places.set(id, place);
    for (const row of this.links) row.push(newLink());
    this.links.push(Array.from({ length: place + 1 }, newLink));
  }

  placeOf(id: MemberId): number | undefined {
    return this.places.get(id);
  }

  cut(from: number, to: number): void {
    this.links[from]![to]!.cuts++;
  }

  mend(from: number, to: number): void {
    this.links[from]![to]!.cuts--;
  }

  isCut(from: number, to: number): boolean {
    return this.links[from]![to]!.cuts > 0;
  }

  setLag(from: number, to: number, lagMs: number): void {
    const link = this.links[from]![to]!;
    link.lagMs = lagMs;
    // New messages need not wait for those that left with the earlier lag.
    link.lastArrivalMs = 0;
  }

  lagMs(from: number, to: number): number {
    return this.links[from]![to]!.lagMs;
  }

  /** The other members, with the state of the links as the member at this place knows it. */
  peersOf(place: number): { readonly peer: MemberId; readonly connectedSinceMs: number | undefined }[] {
    const peers: { readonly peer: MemberId; readonly connectedSinceMs: number | undefined }[] = [];
    for (const [peer, other] of this.places)
      if (other !== place) peers.push({ peer, connectedSinceMs: this.isCut(place, other) ? undefined : 0 });
    return peers;
  }

  /** Holds all messages on a link back, then delivers them together. */
  clog(from: number, to: number, forMs: number): void {
    const link = this.links[from]![to]!;
    link.cloggedUntilMs = Math.max(link.cloggedUntilMs, this.queue.nowMs + forMs);
  }

  heal(): void {
    this.conditions = CALM_NETWORK;
    for (const row of this.links)
      for (const link of row) {
        link.cuts = 0;
        link.lagMs = 0;
        link.cloggedUntilMs = 0;
        // New messages need not wait for late ones that are still under way.
        link.lastArrivalMs = 0;
        link.memory.length = 0;
      }
  }

  send(from: number, to: MemberId, lane: Lane, bytes: Uint8Array): void {
    const place = this.places.get(to);
    if (place === undefined || place === from) return;
    const { random, conditions } = this;
    this.messages++;
    this.bytes += bytes.length;
    const link = this.links[from]![place]!;
    this.trace.count(from * 16 + place, LANE_NUMBER[lane], bytes.length);
    if (this.trace.hasListener) this.trace.say(`m${from} → m${place} ${lane} ${bytes.length} bytes`);
    if (link.cuts > 0 || (conditions.lossProbability > 0 && random.chance(conditions.lossProbability))) {
      this.lost++;
      this.tap?.({ from, to: place, lane, bytes, arrivalMs: undefined });
      return;
    }
    const packet: Packet = { lane, bytes };
    this.carry(from, place, link, packet);
    if (conditions.duplicateProbability > 0 && random.chance(conditions.duplicateProbability))
      this.carry(from, place, link, packet);
    if (conditions.replayProbability > 0) {
      if (link.memory.length > 0 && random.chance(conditions.replayProbability))
        this.carry(from, place, link, random.pick(link.memory));
      if (link.memory.length < MEMORY_PACKETS) link.memory.push(packet);
      else link.memory[random.below(MEMORY_PACKETS)] = packet;
    }
  }

  private carry(from: number, to: number, link: Link, packet: Packet): void {
    const { random, conditions, queue } = this;
    const isLate = conditions.lateProbability > 0 && random.chance(conditions.lateProbability);
    let arrivalMs =
      queue.nowMs +
      link.lagMs +
      random.between(conditions.delayMinMs, isLate ? conditions.lateMaxMs : conditions.delayMaxMs);
    if (arrivalMs < link.cloggedUntilMs) arrivalMs = link.cloggedUntilMs;
    const mayOvertake = conditions.reorderProbability > 0 && random.chance(conditions.reorderProbability);
    if (!mayOvertake) {
      if (arrivalMs < link.lastArrivalMs) arrivalMs = link.lastArrivalMs;
      link.lastArrivalMs = arrivalMs;
    }
    if (arrivalMs > this.allArrivedMs) this.allArrivedMs = arrivalMs;
    this.tap?.({ from, to, ...packet, arrivalMs });
    queue.after(Math.max(arrivalMs - queue.nowMs, 0.001), () => {
      if (link.cuts > 0) this.lost++;
      else this.deliver(from, to, packet.lane, packet.bytes);
    });
  }
}

function newLink(): Link {
  return { cuts: 0, lagMs: 0, cloggedUntilMs: 0, lastArrivalMs: 0, memory: [] };
}
