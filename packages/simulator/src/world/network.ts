/**
 * The network between members. Every directed link may delay, lose, duplicate, reorder and replay messages, or be thin,
 * clogged or cut. Messages are bytes, as in production, and their content never changes.
 */
import {
  GROUP_ZERO,
  type GroupNumber,
  type Lane,
  type LinkKind,
  linkKindOf,
  type MemberId,
  type Transport,
  withRoundTrip,
} from '@synod/consensus';
import { SeededRandom } from '../random/seeded-random.ts';
import type { EventQueue } from './event-queue.ts';
import { type Connection, Link, type Packet } from './link.ts';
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

export type DescribeFrame = (lane: Lane, bytes: Uint8Array, isToObserver: boolean) => string;

/** A member, as the network sees it. */
export interface NetworkEnd {
  readonly id: MemberId;
  /** Members are always linked to each other. An observer has only the links that it or another observer has dialled. */
  readonly isObserver?: boolean;
  receive(from: MemberId, lane: Lane, bytes: Uint8Array, group: GroupNumber): void;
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
const REDIAL_MS = 250;
/** These two are as in Linux's TCP over Ethernet. */
const SEGMENT_BYTES = 1448;
const RETRANSMISSION_MIN_MS = 200;

/** What passes a path with a wrong MTU. */
const SMALL_PACKET_BYTES = 1_200;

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
  /** Defined if the trace has a listener. */
  describe: DescribeFrame | undefined;
  private readonly queue: EventQueue;
  private readonly random: SeededRandom;
  private readonly pingRandom: SeededRandom;
  private readonly trace: Trace;
  private readonly ends: NetworkEnd[] = [];
  private readonly places = new Map<MemberId, number>();
  private linkMade: ((from: number, to: number) => void) | undefined;
  private readonly memberPlaces: number[] = [];
  /** By the places of sender and receiver. Those of observers are made at their first use. */
  private readonly links: Map<number, Link>[] = [];
  /** By place, the peers to which an observer wants a link. */
  private readonly dialled: (readonly MemberId[])[] = [];

  /** What the machines at some places fail to send. */
  private readonly obstructions = new Set<{
    readonly place: number;
    readonly what: LinkKind | 'largePackets';
  }>();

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

  /** An observer joins again at its place when it has a new id. */
  join(end: NetworkEnd, place = this.memberPlaces.length): void {
    this.ends[place] = end;
    this.places.set(end.id, place);
    this.links[place] ??= new Map();
    if (end.isObserver) return;
    this.memberPlaces.push(place);
    for (const other of this.memberPlaces) this.bothWays(place, other);
  }

  /** Opens links from an observer to these peers, and closes the others that it has opened. */
  dial(place: number, peers: readonly MemberId[]): void {
    const before = this.dialled[place] ?? [];
    this.dialled[place] = peers;
    for (const peer of peers) if (!before.includes(peer)) this.keepOpen(place, this.places.get(peer)!);
    this.queue.after(0, () => {
      for (const other of before.map((peer) => this.places.get(peer)!))
        if (this.link(place, other).isOpen && !this.wants(place, other) && !this.wants(other, place))
          this.reset(place, other);
    });
  }

  isLinkedInTree(place: number, peer: MemberId): boolean {
    const other = this.places.get(peer);
    if (other === undefined || this.ends[other]!.id !== peer || !this.isInTree(place, other)) return false;
    return this.links[place]!.get(other)?.isOpen === true;
  }

  placeOf(id: MemberId): number | undefined {
    return this.places.get(id);
  }

  /** Nothing arrives from now on. Both members notice that when the link has been silent for long enough. */
  cut(from: number, to: number): void {
    const link = this.link(from, to);
    if (link.cuts++ > 0) return;
    const { nowMs } = this.queue;
    link.cutSinceMs = nowMs;
    this.queue.after(SILENT_LINK_MS, () => {
      if (link.cuts > 0 && link.cutSinceMs === nowMs) this.reset(from, to);
    });
  }

  mend(from: number, to: number): void {
    this.link(from, to).cuts--;
  }

  /** Cuts these from all others, also on links that are made later. @returns a function that mends that */
  separate(places: readonly number[]): () => void {
    const inside = new Set(places);
    const cut: Link[] = [];
    this.linkMade = (from, to) => {
      if (inside.has(from) === inside.has(to)) return;
      this.cut(from, to);
      cut.push(this.link(from, to));
    };
    for (const [from, row] of this.links.entries())
      for (const to of row?.keys() ?? []) this.linkMade(from, to);
    return () => {
      this.linkMade = undefined;
      for (const link of cut) link.cuts--;
    };
  }

  isCut(from: number, to: number): boolean {
    return this.link(from, to).cuts > 0;
  }

  /** False once a link has been silent for so long that both ends have closed it. */
  isLinked(one: number, other: number): boolean {
    const isSilent = ({ cuts, cutSinceMs }: Link) =>
      cuts > 0 && this.queue.nowMs - cutSinceMs >= SILENT_LINK_MS;
    return !isSilent(this.link(one, other)) && !isSilent(this.link(other, one));
  }

  /** Drops a part of what a machine sends. @returns a function that mends that */
  obstruct(place: number, what: LinkKind | 'largePackets'): () => void {
    const obstruction = { place, what };
    this.obstructions.add(obstruction);
    return () => this.obstructions.delete(obstruction);
  }

  /** Carries bytes on a connection of their own, as a question or its answer. They arrive late rather than get lost. */
  carryStream(from: number, to: number, bytes: number, arrive: () => void): void {
    const { pingRandom: random, queue } = this;
    const link = this.link(from, to);
    if (link.cuts > 0 || this.isObstructed(from, undefined, bytes)) return;
    queue.after(
      this.arrivalMs(link, random) + this.retransmissionsMs(link, bytes, random) - queue.nowMs,
      () => {
        if (link.cuts === 0) arrive();
      },
    );
  }

  /** Breaks the connections between two members. Both are told, and connect again if they can. */
  reset(one: number, other: number): void {
    this.disconnect(one, other);
    this.ends[one]!.peerUnreachable(this.ends[other]!.id);
    this.ends[other]!.peerUnreachable(this.ends[one]!.id);
  }

  /** Drops what waits to be sent to or from a member whose process has ended. */
  leave(place: number): void {
    this.dialled[place] = [];
    for (const other of this.links[place]!.keys()) this.disconnect(place, other);
  }

  setLag(from: number, to: number, lagMs: number): void {
    const link = this.link(from, to);
    link.lagMs = lagMs;
    link.forgetOrder();
  }

  lagMs(from: number, to: number): number {
    return this.link(from, to).lagMs;
  }

  /** Infinity lifts the limit. */
  setBandwidth(from: number, to: number, bytesPerSecond: number): void {
    this.link(from, to).setBandwidth(bytesPerSecond);
  }

  /** The other members, with the state of the links as the member at this place knows it. */
  peersOf(place: number): { readonly peer: MemberId; readonly connectedSinceMs: number | undefined }[] {
    return this.memberPlaces
      .filter((other) => other !== place && !this.isInTree(place, other))
      .map((other) => ({
        peer: this.ends[other]!.id,
        connectedSinceMs: this.isCut(place, other) ? undefined : 0,
      }));
  }

  /** Holds all messages on a link back, then delivers them together. */
  clog(from: number, to: number, forMs: number): void {
    const link = this.link(from, to);
    link.cloggedUntilMs = Math.max(link.cloggedUntilMs, this.queue.nowMs + forMs);
  }

  heal(): void {
    this.conditions = CALM_NETWORK;
    this.obstructions.clear();
    for (const link of this.links.flatMap((row) => [...row.values()])) {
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
    const outgoing = (peer: MemberId) => this.link(place, this.places.get(peer) ?? place);
    const incoming = (peer: MemberId) => this.link(this.places.get(peer) ?? place, place);
    const isOpen = (peer: MemberId) => outgoing(peer).cuts === 0 && incoming(peer).cuts === 0;
    return {
      send: (to, lane, bytes, group = GROUP_ZERO, isUrgent = false) =>
        this.send(place, to, lane, bytes, group, isUrgent),
      queuedBytes: (to, lane, group = GROUP_ZERO) =>
        outgoing(to).connection(linkKindOf(lane, group, false)).queuedBytes,
      roundTrip: (peer) => (isOpen(peer) ? outgoing(peer).roundTrip : undefined),
      isBacklogged: (peer, group = GROUP_ZERO, lane = 'consensus') => {
        const kind = linkKindOf(lane, group, false);
        const isLate = (link: Link) => link.connection(kind).isBacklogged(this.queue.nowMs);
        return isOpen(peer) && (isLate(outgoing(peer)) || isLate(incoming(peer)));
      },
      arrivedBytes: (peer, group = GROUP_ZERO) => incoming(peer).arrivedBytes(group),
    };
  }

  private send(
    from: number,
    to: MemberId,
    lane: Lane,
    bytes: Uint8Array,
    group: GroupNumber,
    isUrgent: boolean,
  ): void {
    const place = this.places.get(to);
    if (place === undefined || place === from) return;
    if (this.isInTree(from, place) && !this.isLinkedInTree(from, to)) return;
    const { random, conditions } = this;
    this.messages++;
    this.bytes += bytes.length;
    const link = this.link(from, place);
    const kind = linkKindOf(lane, group, isUrgent);
    const connection = link.connection(kind);
    if (this.isObstructed(from, kind, bytes.length)) this.jam(from, place, connection);
    this.trace.count(from * 16 + place, LANE_NUMBER[lane], bytes.length);
    const isStuck = this.queue.nowMs < connection.stuckUntilMs;
    const isLost = isStuck || this.loses(link, random) || connection.queuedBytes > QUEUED_BYTES_MAX;
    if (this.describe !== undefined) {
      const name = this.trace.groupNames.get(group) ?? String(group);
      const route = `m${from} → m${place}${group === GROUP_ZERO ? '' : ` in ${name}`}${isLost ? ' (lost)' : ''}`;
      const text = this.describe(lane, bytes, this.ends[place]!.isObserver === true);
      this.trace.say(`${route} ${text}`, { members: [from, place], group: name });
    }
    if (isLost) {
      this.lost++;
      this.tap?.({ from, to: place, lane, bytes, arrivalMs: undefined });
      return;
    }
    const packet: Packet = { lane, group, bytes, connection, sentMs: this.queue.nowMs };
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

  private isObstructed(from: number, kind: LinkKind | undefined, bytes: number): boolean {
    for (const { place, what } of this.obstructions)
      if (place === from && (what === 'largePackets' ? bytes > SMALL_PACKET_BYTES : what === kind))
        return true;
    return false;
  }

  /** The sender closes the connection when it has been silent for long enough, and opens a new one. */
  private jam(from: number, to: number, connection: Connection): void {
    if (this.queue.nowMs < connection.stuckUntilMs) return;
    connection.stuckUntilMs = this.queue.nowMs + SILENT_LINK_MS;
    this.queue.after(SILENT_LINK_MS, () => this.ends[from]!.peerUnreachable(this.ends[to]!.id));
  }

  private link(from: number, to: number): Link {
    const known = this.links[from]!.get(to);
    if (known !== undefined) return known;
    const link: Link = new Link(this.queue, (packet) => this.carry(from, to, link, packet));
    link.isOpen = !this.isInTree(from, to);
    this.links[from]!.set(to, link);
    this.linkMade?.(from, to);
    return link;
  }

  private bothWays(one: number, other: number): Link[] {
    return [this.link(one, other), this.link(other, one)];
  }

  private isInTree(one: number, other: number): boolean {
    return this.ends[one]!.isObserver === true || this.ends[other]!.isObserver === true;
  }

  private wants(from: number, to: number): boolean {
    return this.dialled[from]?.includes(this.ends[to]!.id) === true;
  }

  /** Opening takes two round trips: TCP's handshake and the transport's. */
  private keepOpen(from: number, to: number): void {
    const link = this.link(from, to);
    if (link.isOpen || link.isDialling || !this.wants(from, to)) return;
    const thereAndBack = (then: () => void): void =>
      this.carryPing(from, to, () => this.carryPing(to, from, then));
    thereAndBack(() =>
      thereAndBack(() => {
        if (this.wants(from, to)) for (const way of this.bothWays(from, to)) way.isOpen = true;
      }),
    );
    link.isDialling = true;
    this.queue.after(REDIAL_MS, () => {
      link.isDialling = false;
      this.keepOpen(from, to);
    });
  }

  private carry(
    from: number,
    to: number,
    link: Link,
    { lane, group, bytes, connection, sentMs }: Packet,
  ): void {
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
    const [sender, receiver] = [this.ends[from]!.id, this.ends[to]!.id];
    queue.after(Math.max(arrivalMs - queue.nowMs, 0.001), () => {
      if (link.cuts > 0 || !link.isOpen || this.ends[to]!.id !== receiver) this.lost++;
      else this.ends[to]!.receive(sender, lane, bytes, group);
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
    for (const link of this.bothWays(one, other)) {
      this.lost += link.takeWaiting().length;
      link.roundTrip = undefined;
      link.brokenMs = this.queue.nowMs;
      link.isOpen = !this.isInTree(one, other);
    }
    this.keepOpen(one, other);
    this.keepOpen(other, one);
  }

  private pingAll(): void {
    const sentMs = this.queue.nowMs;
    for (const [from, row] of this.links.entries())
      for (const [to, link] of row ?? []) {
        if (from === to || !link.isOpen) continue;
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
    const link = this.link(from, to);
    if (this.loses(link, random)) return;
    queue.after(this.arrivalMs(link, random) + this.retransmissionsMs(link, 1, random) - queue.nowMs, () => {
      if (link.cuts === 0) ends[to]!.hearPing?.(arrive);
    });
  }
}
