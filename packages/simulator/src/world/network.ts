/**
 * The network between members. Every directed link may delay, lose, duplicate, reorder and replay messages, or be thin,
 * clogged or cut. Messages are bytes, as in production, and their content never changes.
 */
import {
  GROUP_ZERO,
  type Lane,
  type LinkKind,
  linkKindOf,
  type MemberId,
  type Transport,
  withRoundTrip,
} from '@synod/consensus';
import { SeededRandom } from '../random/seeded-random.ts';
import type { EventQueue } from './event-queue.ts';
import { Link, type Packet } from './link.ts';
import type { Trace } from './trace.ts';

/** Applies to every message on every link. Probabilities are in [0, 1]. */
export interface NetworkConditions {
  readonly delayMinMs: number;
  readonly delayMaxMs: number;
  /** The probability that a message takes up to `lateMaxMs` instead of `delayMaxMs`. */
  readonly lateProbability: number;
  readonly lateMaxMs: number;
  readonly lossProbability: number;
  /** The probability that TCP must send a segment again. The message is late, and holds up its connection. Below 1. */
  readonly segmentLossProbability: number;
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
  segmentLossProbability: 0,
  duplicateProbability: 0,
  reorderProbability: 0,
  replayProbability: 0,
};

/** A message as it leaves its sender. */
export interface SentPacket extends Pick<Packet, 'lane' | 'bytes'> {
  readonly from: number;
  readonly to: number;
  /** Undefined if it is lost at once. It is also lost if its link is cut at this time. */
  readonly arrivalMs: number | undefined;
}

/** A member, as the network sees it. */
export interface NetworkEnd {
  readonly id: MemberId;
  receive(from: MemberId, lane: Lane, bytes: Uint8Array): void;
  peerUnreachable(peer: MemberId): void;
  /** Runs the job for a ping or its answer: now, after the member's pause, or never if the member is down. */
  hearPing?(job: () => void): void;
}

/** Messages that a link keeps for replays. */
const MEMORY_PACKETS = 8;
/** These three are as in the server's transport. */
const PING_INTERVAL_MS = 1_000;
const SILENT_LINK_MS = 5_000;
const QUEUED_BYTES_MAX = 16 * 1024 * 1024;
/** These two are as in Linux's TCP over Ethernet. */
const SEGMENT_BYTES = 1448;
const RETRANSMISSION_MIN_MS = 200;

const LANE_NUMBER: Readonly<Record<Lane, number>> = {
  consensus: 1,
  forward: 2,
  snapshot: 3,
  call: 4,
  feed: 5,
};

export class Network {
  conditions: NetworkConditions = CALM_NETWORK;
  messages = 0;
  bytes = 0;
  lost = 0;
  /** By this time every message that has left so far has arrived or is lost. Never falls. */
  allArrivedMs = 0;
  /** Sees every message, in order to show it. Must change nothing. */
  tap: ((packet: SentPacket) => void) | undefined;
  private readonly queue: EventQueue;
  private readonly random: SeededRandom;
  private readonly pingRandom: SeededRandom;
  private readonly trace: Trace;
  private readonly ends: NetworkEnd[] = [];
  private readonly places = new Map<MemberId, number>();
  private readonly links: Link[][] = [];

  constructor(queue: EventQueue, seed: number, trace: Trace) {
    this.queue = queue;
    this.random = new SeededRandom(seed, 'network');
    this.pingRandom = new SeededRandom(seed, 'pings');
    this.trace = trace;
  }

  /** Without pings, no round trip is known. */
  startPings(): void {
    this.queue.after(PING_INTERVAL_MS / 10, () => this.pingAll());
  }

  /** Gives a new member the next place. */
  join(end: NetworkEnd): void {
    const place = this.ends.push(end) - 1;
    this.places.set(end.id, place);
    for (const [from, row] of this.links.entries()) row.push(this.newLink(from, place));
    this.links.push(this.ends.map((_, to) => this.newLink(place, to)));
  }

  placeOf(id: MemberId): number | undefined {
    return this.places.get(id);
  }

  /** Nothing arrives from now on. Both members notice that when the link has been silent for long enough. */
  cut(from: number, to: number): void {
    const link = this.links[from]![to]!;
    if (link.cuts++ > 0) return;
    const { nowMs } = this.queue;
    link.cutSinceMs = nowMs;
    this.queue.after(SILENT_LINK_MS, () => {
      if (link.cuts > 0 && link.cutSinceMs === nowMs) this.reset(from, to);
    });
  }

  mend(from: number, to: number): void {
    this.links[from]![to]!.cuts--;
  }

  isCut(from: number, to: number): boolean {
    return this.links[from]![to]!.cuts > 0;
  }

  /** Breaks the connections between two members. Both are told, and connect again if they can. */
  reset(one: number, other: number): void {
    this.disconnect(one, other);
    this.ends[one]!.peerUnreachable(this.ends[other]!.id);
    this.ends[other]!.peerUnreachable(this.ends[one]!.id);
  }

  /** Drops what waits to be sent to or from a member whose process has ended. */
  leave(place: number): void {
    for (const other of this.ends.keys()) this.disconnect(place, other);
  }

  setLag(from: number, to: number, lagMs: number): void {
    const link = this.links[from]![to]!;
    link.lagMs = lagMs;
    link.forgetOrder();
  }

  lagMs(from: number, to: number): number {
    return this.links[from]![to]!.lagMs;
  }

  /** Infinity lifts the limit. */
  setBandwidth(from: number, to: number, bytesPerSecond: number): void {
    this.links[from]![to]!.setBandwidth(bytesPerSecond);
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
    for (const link of this.links.flat()) {
      link.cuts = 0;
      link.lagMs = 0;
      link.cloggedUntilMs = 0;
      link.forgetOrder();
      link.setBandwidth(Number.POSITIVE_INFINITY);
      link.memory.length = 0;
    }
  }

  /** The transport of the member at this place. */
  transportOf(place: number): Required<Omit<Transport, 'sendPieces'>> {
    const outgoing = (peer: MemberId) => this.links[place]![this.places.get(peer) ?? place]!;
    const incoming = (peer: MemberId) => this.links[this.places.get(peer) ?? place]![place]!;
    const isOpen = (peer: MemberId) => outgoing(peer).cuts === 0 && incoming(peer).cuts === 0;
    return {
      send: (to, lane, bytes, group = GROUP_ZERO, isUrgent = false) =>
        this.send(place, to, lane, bytes, linkKindOf(lane, group, isUrgent)),
      queuedBytes: (to, lane, group = GROUP_ZERO) =>
        outgoing(to).connection(linkKindOf(lane, group, false)).queuedBytes,
      roundTrip: (peer) => (isOpen(peer) ? outgoing(peer).roundTrip : undefined),
      isBacklogged: (peer, group = GROUP_ZERO, lane = 'consensus') => {
        const kind = linkKindOf(lane, group, false);
        const isLate = (link: Link) => link.connection(kind).isBacklogged(this.queue.nowMs);
        return isOpen(peer) && (isLate(outgoing(peer)) || isLate(incoming(peer)));
      },
    };
  }

  private send(from: number, to: MemberId, lane: Lane, bytes: Uint8Array, kind: LinkKind): void {
    const place = this.places.get(to);
    if (place === undefined || place === from) return;
    const { random, conditions } = this;
    this.messages++;
    this.bytes += bytes.length;
    const link = this.links[from]![place]!;
    const connection = link.connection(kind);
    this.trace.count(from * 16 + place, LANE_NUMBER[lane], bytes.length);
    if (this.trace.hasListener) this.trace.say(`m${from} → m${place} ${lane} ${bytes.length} bytes`);
    if (this.loses(link, random) || connection.queuedBytes > QUEUED_BYTES_MAX) {
      this.lost++;
      this.tap?.({ from, to: place, lane, bytes, arrivalMs: undefined });
      return;
    }
    const packet: Packet = { lane, bytes, connection, sentMs: this.queue.nowMs };
    link.send(packet);
    if (conditions.duplicateProbability > 0 && random.chance(conditions.duplicateProbability))
      link.send(packet);
    if (conditions.replayProbability > 0) {
      if (link.memory.length > 0 && random.chance(conditions.replayProbability))
        link.send({ ...random.pick(link.memory), sentMs: packet.sentMs });
      if (link.memory.length < MEMORY_PACKETS) link.memory.push(packet);
      else link.memory[random.below(MEMORY_PACKETS)] = packet;
    }
  }

  private newLink(from: number, to: number): Link {
    const link: Link = new Link(this.queue, (packet) => this.carry(from, to, link, packet));
    return link;
  }

  private carry(from: number, to: number, link: Link, { lane, bytes, connection, sentMs }: Packet): void {
    const { random, conditions, queue } = this;
    const heldMs = this.retransmissionsMs(link, bytes.length, random);
    let arrivalMs = this.arrivalMs(link, random) + heldMs;
    const mayOvertake = conditions.reorderProbability > 0 && random.chance(conditions.reorderProbability);
    if (!mayOvertake) {
      if (arrivalMs < connection.lastArrivalMs) arrivalMs = connection.lastArrivalMs;
      connection.lastArrivalMs = arrivalMs;
    }
    connection.noteHoldUp(sentMs, queue.nowMs + heldMs, arrivalMs);
    if (arrivalMs > this.allArrivedMs) this.allArrivedMs = arrivalMs;
    this.tap?.({ from, to, lane, bytes, arrivalMs });
    queue.after(Math.max(arrivalMs - queue.nowMs, 0.001), () => {
      if (link.cuts > 0) this.lost++;
      else this.ends[to]!.receive(this.ends[from]!.id, lane, bytes);
    });
  }

  private loses(link: Link, random: SeededRandom): boolean {
    const { lossProbability } = this.conditions;
    return link.cuts > 0 || (lossProbability > 0 && random.chance(lossProbability));
  }

  /** When a message arrives that leaves now. */
  private arrivalMs(link: Link, random: SeededRandom): number {
    const { lateProbability, lateMaxMs, delayMinMs, delayMaxMs } = this.conditions;
    const isLate = lateProbability > 0 && random.chance(lateProbability);
    const delayMs = link.lagMs + random.between(delayMinMs, isLate ? lateMaxMs : delayMaxMs);
    return Math.max(this.queue.nowMs + delayMs, link.cloggedUntilMs);
  }

  /** The time that TCP needs to send the lost segments of a message again, and those of them that are lost again. */
  private retransmissionsMs(link: Link, bytes: number, random: SeededRandom): number {
    const { segmentLossProbability, delayMaxMs } = this.conditions;
    if (segmentLossProbability === 0) return 0;
    let rounds = 0;
    for (let sent = 0; sent < bytes; sent += SEGMENT_BYTES) {
      let losses = 0;
      while (random.chance(segmentLossProbability)) losses++;
      rounds = Math.max(rounds, losses);
    }
    return rounds * (RETRANSMISSION_MIN_MS + 2 * (link.lagMs + delayMaxMs));
  }

  private disconnect(one: number, other: number): void {
    for (const link of [this.links[one]![other]!, this.links[other]![one]!]) {
      this.lost += link.takeWaiting().length;
      link.roundTrip = undefined;
      link.brokenMs = this.queue.nowMs;
    }
  }

  private pingAll(): void {
    const sentMs = this.queue.nowMs;
    for (const [from, row] of this.links.entries())
      for (const [to, link] of row.entries()) {
        if (from === to) continue;
        const measure = (): void => {
          if (link.brokenMs < sentMs)
            link.roundTrip = withRoundTrip(link.roundTrip, this.queue.nowMs - sentMs);
        };
        this.carryPing(from, to, () => this.carryPing(to, from, measure));
      }
    this.queue.after(PING_INTERVAL_MS, () => this.pingAll());
  }

  /** A ping or its answer is too small to wait for bandwidth. It does wait for a member that is paused. */
  private carryPing(from: number, to: number, arrive: () => void): void {
    const { pingRandom: random, queue, ends } = this;
    const link = this.links[from]![to]!;
    if (this.loses(link, random)) return;
    queue.after(this.arrivalMs(link, random) + this.retransmissionsMs(link, 1, random) - queue.nowMs, () => {
      if (link.cuts === 0) ends[to]!.hearPing?.(arrive);
    });
  }
}
