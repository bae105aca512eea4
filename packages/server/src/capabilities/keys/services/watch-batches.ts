/**
 * Collects the events of one turn of the event loop for the watches of a stream, so that each watch gets them in one response.
 * A response costs a client several times as much as one more event in it. So a stream that has just sent many
 * responses collects events for some milliseconds more.
 */
import type { Revision, WatchEvent } from '@synod/coordination';
import type { EtcdContext } from '../calls/etcd-context.ts';
import {
  WATCH_BATCHED_BYTES_MAX,
  WATCH_BATCHED_PART_BYTES_MAX,
  WATCH_PAUSE_MS_MAX,
  WATCH_RESPONSES_A_MS,
} from '../calls/limits.ts';
import { eventSize, writeEvent } from '../messages/key-value.ts';
import { WATCH_EVENTS, writeWatchAnswer } from '../messages/watch.ts';

interface WatchBatch {
  /** For the header: the revision of the last delivery. */
  revision: Revision;
  eventCount: number;
  /** Encoded events, oldest first. */
  readonly parts: Uint8Array[];
}

/** The hub gives the same list to all watchers of a change, one after the other, so it is encoded once. */
let last: { readonly events: readonly WatchEvent[]; readonly bytes: Uint8Array } | undefined;

export class WatchBatches {
  private readonly context: EtcdContext;
  private readonly send: (response: Uint8Array, eventCount: number) => void;
  /** By watch id. */
  private readonly batches = new Map<number, WatchBatch>();
  private bytes = 0;
  /** Events are collected until then. */
  private pausedUntilMs = 0;

  constructor(context: EtcdContext, send: (response: Uint8Array, eventCount: number) => void) {
    this.context = context;
    this.send = send;
  }

  /** `false`: the events are too large to wait, and were not taken. */
  add(watchId: number, revision: Revision, events: readonly WatchEvent[]): boolean {
    const part = this.encoded(events);
    if (part === undefined) return false;
    if (this.batches.size === 0) this.flushSoon();
    const batch = this.batches.get(watchId);
    if (batch === undefined)
      this.batches.set(watchId, { revision, eventCount: events.length, parts: [part] });
    else {
      batch.revision = revision;
      batch.eventCount += events.length;
      batch.parts.push(part);
    }
    this.bytes += part.length;
    if (this.bytes >= WATCH_BATCHED_BYTES_MAX) this.flush();
    return true;
  }

  /** Sends what waits. Call it before any other response of the stream, so that none overtakes an event (C7, C12). */
  flush(): void {
    if (this.batches.size === 0) return;
    const { context } = this;
    for (const [watchId, { revision, eventCount, parts }] of this.batches) {
      context.writeHeader(revision);
      writeWatchAnswer(context.writer, { watchId });
      for (const part of parts) context.writer.raw(part);
      this.send(context.writer.finish(), eventCount);
    }
    const pauseMs = Math.min(this.batches.size / WATCH_RESPONSES_A_MS, WATCH_PAUSE_MS_MAX);
    this.pausedUntilMs = context.clock.nowMs() + pauseMs;
    this.drop();
  }

  drop(): void {
    this.batches.clear();
    this.bytes = 0;
  }

  private flushSoon(): void {
    const { clock } = this.context;
    const waitMs = this.pausedUntilMs - clock.nowMs();
    // Timers count whole milliseconds.
    if (waitMs < 1) clock.defer(() => this.flush());
    else clock.setTimeout(() => this.flush(), waitMs);
  }

  private encoded(events: readonly WatchEvent[]): Uint8Array | undefined {
    if (last?.events === events) return last.bytes;
    let size = 0;
    for (const event of events) {
      size += eventSize(event);
      if (size > WATCH_BATCHED_PART_BYTES_MAX) return undefined;
    }
    const { writer } = this.context;
    for (const event of events) writeEvent(writer, WATCH_EVENTS, event);
    last = { events, bytes: writer.finish() };
    return last.bytes;
  }
}
