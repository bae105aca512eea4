/**
 * The pings that one end of a link sends. A ping travels behind the frames before it, so its answer shows that they
 * have arrived. Nothing else shows that: the kernel takes megabytes at once.
 */
import type { FrameQueue } from './frame-queue.ts';
import { BACKLOG_BYTES_MIN, BYTES_BETWEEN_PINGS } from './limits.ts';

const PING_BYTES = 8;

export interface PingEvents {
  roundTrip(milliseconds: number): void;
  /** How long an answer may take on a link that is not backlogged. */
  lateAfterMs(): number;
  backlogChanged(): void;
}

export class Pings {
  private readonly queue: FrameQueue;
  private readonly events: PingEvents;
  /** Bytes sent since the last watched ping. */
  private unwatchedBytes = 0;
  /** The ping that follows many bytes, until it is answered. */
  private watched: { readonly sentMs: number; readonly timer: NodeJS.Timeout; isLate: boolean } | undefined;
  /** Whether the last watched ping was answered late, or is overdue. */
  isBacklogged = false;

  constructor(queue: FrameQueue, events: PingEvents) {
    this.queue = queue;
    this.events = events;
  }

  /** Whether a ping would be watched. */
  get hasManyBytes(): boolean {
    return this.unwatchedBytes >= BACKLOG_BYTES_MIN;
  }

  /** A frame of this size was queued. */
  sent(bytes: number): void {
    this.unwatchedBytes += bytes;
    if (this.unwatchedBytes >= BYTES_BETWEEN_PINGS && this.watched === undefined) this.ping();
  }

  ping(): void {
    const sentMs = performance.now();
    const bytes = Buffer.allocUnsafe(PING_BYTES);
    bytes.writeDoubleBE(sentMs);
    this.queue.put('ping', bytes);
    if (this.watched !== undefined) return;
    if (this.hasManyBytes) {
      const timer = setTimeout(() => this.overdue(), this.events.lateAfterMs()).unref();
      this.watched = { sentMs, timer, isLate: false };
    }
    this.unwatchedBytes = 0;
  }

  /** Takes the bytes of a pong. An empty one is only a sign of life. */
  answered(bytes: Uint8Array): void {
    if (bytes.length !== PING_BYTES) return;
    const sentMs = new DataView(bytes.buffer, bytes.byteOffset).getFloat64(0);
    this.events.roundTrip(performance.now() - sentMs);
    const { watched } = this;
    if (watched === undefined || sentMs < watched.sentMs) return;
    this.stop();
    const hasMore = this.unwatchedBytes >= (watched.isLate ? BACKLOG_BYTES_MIN : BYTES_BETWEEN_PINGS);
    if (hasMore) this.ping();
    this.setBacklogged(hasMore && watched.isLate);
  }

  stop(): void {
    clearTimeout(this.watched?.timer);
    this.watched = undefined;
  }

  private overdue(): void {
    this.watched!.isLate = true;
    this.setBacklogged(true);
  }

  private setBacklogged(isBacklogged: boolean): void {
    if (isBacklogged === this.isBacklogged) return;
    this.isBacklogged = isBacklogged;
    this.events.backlogChanged();
  }
}
