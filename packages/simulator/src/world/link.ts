/** One direction between two members. Its connections keep their own order and share its bandwidth equally, as TCP's do. */
import { type GroupNumber, type Lane, type LinkKind, linkKindOf, type RoundTrip } from '@synod/consensus';
import type { EventQueue } from './event-queue.ts';

export interface Packet {
  readonly lane: Lane;
  readonly group: GroupNumber;
  readonly bytes: Uint8Array;
  readonly connection: Connection;
  readonly sentMs: number;
}

/** A message that is held up for longer than this is a backlog. */
const BACKLOG_MS = 250;
/** Rounding must not leave a part of a byte behind. */
const BYTES_TOLERANCE = 0.01;

export class Connection {
  /** Messages that wait for bandwidth, oldest first. */
  readonly waiting: Packet[] = [];
  /** Their size. */
  queuedBytes = 0;
  /** The part of the oldest one that has left. */
  leftBytes = 0;
  /** Arrival time of the last message sent in order. */
  lastArrivalMs = 0;
  /** Until then it carries nothing, because TCP waits for a segment that never arrives. */
  stuckUntilMs = 0;
  /** During this span, messages that were held up are travelling. */
  private lateFromMs = 0;
  private lateUntilMs = 0;

  /** Notes a message that was held up until `freeMs`, by the bandwidth or by lost segments. */
  noteHoldUp(sentMs: number, freeMs: number, arrivalMs: number): void {
    if (freeMs - sentMs <= BACKLOG_MS) return;
    if (sentMs + BACKLOG_MS > this.lateUntilMs) this.lateFromMs = sentMs + BACKLOG_MS;
    this.lateUntilMs = Math.max(this.lateUntilMs, arrivalMs);
  }

  isBacklogged(nowMs: number): boolean {
    const oldestMs = this.waiting[0]?.sentMs ?? nowMs;
    return nowMs - oldestMs > BACKLOG_MS || (nowMs > this.lateFromMs && nowMs < this.lateUntilMs);
  }
}

export class Link {
  /** Always true between members. */
  isOpen = true;
  isDialling = false;
  /** Number of faults that cut the link now. */
  cuts = 0;
  /** When the first of them struck. */
  cutSinceMs = 0;
  /** Added to the delay of every message. */
  lagMs = 0;
  /** Nothing arrives before this time. */
  cloggedUntilMs = 0;
  /** What the sender has measured. */
  roundTrip: RoundTrip | undefined;
  /** When its connections last broke. */
  brokenMs = Number.NEGATIVE_INFINITY;
  /** Earlier messages that may be replayed. */
  readonly memory: Packet[] = [];
  private readonly connections = new Map<LinkKind, Connection>();
  private readonly queue: EventQueue;
  private readonly depart: (packet: Packet) => void;
  private bytesPerMs = Number.POSITIVE_INFINITY;
  /** The connections with waiting messages. */
  private busy: Connection[] = [];
  /** The bandwidth has been spent up to this time. */
  private spentUntilMs = 0;
  /** Only the newest plan for the next departure counts. */
  private plans = 0;

  /** `depart` is called when the last byte of a message has left. */
  constructor(queue: EventQueue, depart: (packet: Packet) => void) {
    this.queue = queue;
    this.depart = depart;
  }

  connection(kind: LinkKind): Connection {
    let connection = this.connections.get(kind);
    if (connection === undefined) {
      connection = new Connection();
      this.connections.set(kind, connection);
    }
    return connection;
  }

  send(packet: Packet): void {
    if (this.bytesPerMs === Number.POSITIVE_INFINITY) {
      this.depart(packet);
      return;
    }
    this.spend();
    const { connection } = packet;
    if (connection.waiting.push(packet) === 1) this.busy.push(connection);
    connection.queuedBytes += packet.bytes.length;
    this.planDeparture();
  }

  setBandwidth(bytesPerSecond: number): void {
    this.spend();
    this.bytesPerMs = bytesPerSecond / 1000;
    if (bytesPerSecond === Number.POSITIVE_INFINITY)
      for (const packet of this.takeWaiting()) this.depart(packet);
    this.planDeparture();
  }

  /** As `Transport.arrivedBytes` at the receiver. It leaves out the time that the bytes travel. */
  arrivedBytes(group: GroupNumber): number {
    const { nowMs } = this.queue;
    const { waiting, leftBytes } = this.connection(linkKindOf('consensus', group, false));
    const [first] = waiting;
    if (first?.lane !== 'consensus' || first.group !== group) return 0;
    if (this.cuts > 0 || nowMs < this.cloggedUntilMs) return 0;
    return leftBytes + ((nowMs - this.spentUntilMs) * this.bytesPerMs) / this.busy.length;
  }

  /** Removes the messages that have not left yet. */
  takeWaiting(): Packet[] {
    return this.busy.splice(0).flatMap((connection) => {
      connection.queuedBytes = 0;
      connection.leftBytes = 0;
      return connection.waiting.splice(0);
    });
  }

  /** New messages need not wait for those that are travelling. */
  forgetOrder(): void {
    for (const connection of this.connections.values()) connection.lastArrivalMs = 0;
  }

  /** Divides the bandwidth since the last call among the busy connections. */
  private spend(): void {
    const { nowMs } = this.queue;
    const share = ((nowMs - this.spentUntilMs) * this.bytesPerMs) / this.busy.length;
    this.spentUntilMs = nowMs;
    for (const connection of this.busy) {
      const { waiting } = connection;
      connection.leftBytes += share;
      while (waiting.length > 0 && waiting[0]!.bytes.length <= connection.leftBytes + BYTES_TOLERANCE) {
        const packet = waiting.shift()!;
        connection.queuedBytes -= packet.bytes.length;
        connection.leftBytes = 0;
        this.depart(packet);
      }
    }
    this.busy = this.busy.filter(({ waiting }) => waiting.length > 0);
  }

  private planDeparture(): void {
    const plan = ++this.plans;
    if (this.busy.length === 0) return;
    const bytes = Math.min(
      ...this.busy.map(({ waiting, leftBytes }) => waiting[0]!.bytes.length - leftBytes),
    );
    this.queue.after((bytes * this.busy.length) / this.bytesPerMs, () => {
      if (plan !== this.plans) return;
      this.spend();
      this.planDeparture();
    });
  }
}
