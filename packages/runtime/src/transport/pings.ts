/**
 * The pings that one end of a link sends. A ping travels behind the frames before it, so its answer shows that they
 * have arrived. Nothing else shows that: the kernel takes megabytes at once.
 */
import type { FrameQueue } from './frame-queue.ts';
import type { PeerFrameReader } from './frames.ts';
import { BACKLOG_BYTES_MIN, BYTES_BETWEEN_PINGS } from './limits.ts';

const PING_BYTES = 8;
const SIGN_OF_LIFE_BYTES = 4;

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
  /** No frame that may still be under way is longer. */
  private longestBytes = 0;
  /** An unanswered ping, and the longest frame behind it. Its answer rules out the frames before it. */
  private mark: { readonly sentMs: number; longestBytes: number } | undefined;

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
    this.longestBytes = Math.max(this.longestBytes, bytes);
    if (this.mark !== undefined) this.mark.longestBytes = Math.max(this.mark.longestBytes, bytes);
    this.unwatchedBytes += bytes;
    if (this.unwatchedBytes >= BYTES_BETWEEN_PINGS && this.watched === undefined) this.ping();
  }

  ping(): void {
    const sentMs = performance.now();
    const bytes = Buffer.allocUnsafe(PING_BYTES);
    bytes.writeDoubleBE(sentMs);
    this.queue.put('ping', bytes);
    this.mark ??= { sentMs, longestBytes: 0 };
    if (this.watched !== undefined) return;
    if (this.hasManyBytes) {
      const timer = setTimeout(() => this.overdue(), this.events.lateAfterMs()).unref();
      this.watched = { sentMs, timer, isLate: false };
    }
    this.unwatchedBytes = 0;
  }

  /** Takes the bytes of a pong. Ends the link if the peer waits for a frame that was never sent, since its length was damaged (W1). */
  answered(bytes: Uint8Array): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset);
    if (bytes.length === PING_BYTES) this.pingAnswered(view.getFloat64(0));
    // `sent` does not see the link's own frames, which are small.
    else if (
      bytes.length === SIGN_OF_LIFE_BYTES &&
      view.getUint32(0) > Math.max(this.longestBytes, BACKLOG_BYTES_MIN)
    )
      this.queue.destroy();
  }

  stop(): void {
    clearTimeout(this.watched?.timer);
    this.watched = undefined;
  }

  private pingAnswered(sentMs: number): void {
    this.events.roundTrip(performance.now() - sentMs);
    const { watched, mark } = this;
    if (mark !== undefined && sentMs >= mark.sentMs) {
      this.longestBytes = mark.longestBytes;
      this.mark = undefined;
    }
    if (watched === undefined || sentMs < watched.sentMs) return;
    this.stop();
    const hasMore = this.unwatchedBytes >= (watched.isLate ? BACKLOG_BYTES_MIN : BYTES_BETWEEN_PINGS);
    if (hasMore) this.ping();
    this.setBacklogged(hasMore && watched.isLate);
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

/** A pong that answers no ping. It names the length of the frame that the reader waits for. */
export function signOfLife({ awaitedBytes }: PeerFrameReader): Uint8Array {
  const bytes = Buffer.allocUnsafe(SIGN_OF_LIFE_BYTES);
  bytes.writeUInt32BE(awaitedBytes);
  return bytes;
}
