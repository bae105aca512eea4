/**
 * A watch response with very many events: one WatchResponse, or several if the watch takes fragments. Each is measured first,
 * because a message's size comes before its bytes. Then it is sent in pieces, no faster than the client reads them. So only one
 * encoded piece is in memory.
 */

import type { Revision, WatchEvent, WatchEvents } from '@synod/coordination';
import type { Work } from '../../../base/admission/work.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import { WATCH_BYTES_AT_ONCE_MAX, WATCH_PIECE_BYTES_MAX, WATCH_PIECE_EVENTS_MAX } from '../calls/limits.ts';
import type { StreamCall } from '../calls/rpc.ts';
import { eventSize, writeEvent } from '../messages/key-value.ts';
import { WATCH_EVENTS, writeWatchAnswer } from '../messages/watch.ts';

/** The most bytes that the fields other than the events may take. */
export const ANSWER_HEAD_BYTES = 128;
const UNLOADED_PAUSE_MS = 100;

export interface LongWatchAnswerParts {
  readonly context: EtcdContext;
  readonly work: Work;
  readonly call: StreamCall;
  readonly watchId: number;
  readonly revision: Revision;
  readonly events: WatchEvents;
  /** Messages with several events stay below this size; undefined: all events go in one message. */
  readonly fragmentBytesMax: number | undefined;
  /** Called after each piece. */
  readonly wrote: () => void;
  /** Called once, unless `stop` was called. `hasRoom` is false if the client has yet to read what was sent last. */
  readonly done: (hasRoom: boolean) => void;
  /** Called instead if a compaction has taken the remaining events. */
  readonly overtaken: () => void;
}

export class LongWatchAnswer {
  private readonly parts: LongWatchAnswerParts;
  /** The events of the present message. They are measured, or written once it has begun, up to `position`. */
  private from = 0;
  private to = 0;
  private position = 0;
  /** The size of the events measured. */
  private bytes = 0;
  /** The present message was measured and its head was sent. */
  private isBegun = false;
  /** A piece is planned for a later turn. */
  private isPlanned = false;
  /** Sent completely, or stopped. Monotonic. */
  private isOver = false;

  constructor(parts: LongWatchAnswerParts) {
    this.parts = parts;
  }

  /** Called to begin, and whenever the client can take more. */
  goOn(): void {
    if (this.isPlanned) return;
    this.isPlanned = true;
    this.parts.work.later(() => {
      this.isPlanned = false;
      if (this.isOver) return;
      if (this.parts.events.isCompacted) this.parts.overtaken();
      else if (this.parts.events.isUnloaded) setTimeout(() => this.goOn(), UNLOADED_PAUSE_MS).unref();
      else this.piece();
    });
  }

  /** Sends nothing more. */
  stop(): void {
    this.isOver = true;
  }

  private piece(): void {
    const { events, wrote, done } = this.parts;
    const hasRoom = this.isBegun ? this.write() : this.measure();
    wrote();
    if (this.isBegun && this.position === this.to) {
      if (this.to === events.length) {
        this.isOver = true;
        done(hasRoom);
        return;
      }
      this.from = this.to;
      this.bytes = 0;
      this.isBegun = false;
    }
    if (hasRoom) this.goOn();
  }

  /** Searches the end of the message, and begins the message when it is found. @returns false if the client reads slowly */
  private measure(): boolean {
    const { events, fragmentBytesMax = Number.POSITIVE_INFINITY } = this.parts;
    const pieceBytes = this.bytes + WATCH_BYTES_AT_ONCE_MAX;
    for (const event of this.nextEvents(events.length)) {
      const size = eventSize(event);
      const isPast = ANSWER_HEAD_BYTES + this.bytes + size >= fragmentBytesMax;
      if (isPast && this.position > this.from) return this.begin();
      this.bytes += size;
      this.position++;
      if (this.bytes >= pieceBytes) break;
    }
    return this.position < events.length || this.begin();
  }

  private nextEvents(end: number): Iterable<WatchEvent> {
    return this.parts.events.slice(this.position, Math.min(end, this.position + WATCH_PIECE_EVENTS_MAX));
  }

  private begin(): boolean {
    const { context, call, watchId, revision, events } = this.parts;
    this.to = this.position;
    this.position = this.from;
    this.isBegun = true;
    context.writeHeader(revision);
    writeWatchAnswer(context.writer, { watchId, fragment: this.to < events.length });
    const head = context.writer.finish();
    call.beginMessage(head.length + this.bytes);
    return call.continueMessage(head);
  }

  private write(): boolean {
    const { context, call } = this.parts;
    const { writer } = context;
    for (const event of this.nextEvents(this.to)) {
      writeEvent(writer, WATCH_EVENTS, event);
      this.position++;
      if (writer.length >= WATCH_PIECE_BYTES_MAX) break;
    }
    return call.continueMessage(writer.finish());
  }
}
