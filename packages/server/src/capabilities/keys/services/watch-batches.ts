/**
 * Collects the events of one turn of the event loop for the watches of a stream, so that each watch gets them in one response.
 * A response costs a client several times as much as one more event in it. So a stream that has just sent many
 * responses collects events for some milliseconds more.
 */
import type { Revision, WatchEvent, WatchEvents } from '@synod/coordination';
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
  /** Encoded events, oldest first. */
  readonly parts: Uint8Array[];
}

/** The hub gives the same events to all their watchers, so each is encoded once. */
const encodedEvents = new WeakMap<WatchEvent, Uint8Array>();

export class WatchBatches {
  private readonly context: EtcdContext;
  private readonly send: (response: Uint8Array, eventCount: number) => void;
  /** By watch id. */
  private batches = new Map<number, WatchBatch>();
  private bytes = 0;
  /** Events are collected until then. */
  private pausedUntilMs = 0;

  constructor(context: EtcdContext, send: (response: Uint8Array, eventCount: number) => void) {
    this.context = context;
    this.send = send;
  }

  /** `false`: the events are too large to wait, and were not taken. */
  add(watchId: number, revision: Revision, events: WatchEvents): boolean {
    let bytes = 0;
    for (const event of events) {
      bytes += encodedEvents.get(event)?.length ?? eventSize(event);
      if (bytes > WATCH_BATCHED_PART_BYTES_MAX) return false;
    }
    if (this.batches.size === 0) this.flushSoon();
    let batch = this.batches.get(watchId);
    if (batch === undefined) {
      batch = { revision, parts: [] };
      this.batches.set(watchId, batch);
    }
    batch.revision = revision;
    for (const event of events) batch.parts.push(encodedEvents.get(event) ?? this.encode(event));
    this.bytes += bytes;
    if (this.bytes >= WATCH_BATCHED_BYTES_MAX) this.flush();
    return true;
  }

  /** Sends what waits. Call it before any other response of the stream, so that none overtakes an event (C7, C12). */
  flush(): void {
    if (this.batches.size === 0) return;
    const { context } = this;
    for (const [watchId, { revision, parts }] of this.batches) {
      context.writeHeader(revision);
      writeWatchAnswer(context.writer, { watchId });
      for (const part of parts) context.writer.raw(part);
      this.send(context.writer.finish(), parts.length);
    }
    const pauseMs = Math.min(this.batches.size / WATCH_RESPONSES_A_MS, WATCH_PAUSE_MS_MAX);
    this.pausedUntilMs = context.clock.nowMs() + pauseMs;
    this.drop();
  }

  drop(): void {
    this.batches = new Map();
    this.bytes = 0;
  }

  private flushSoon(): void {
    const { clock } = this.context;
    const waitMs = this.pausedUntilMs - clock.nowMs();
    // Timers count whole milliseconds.
    if (waitMs < 1) clock.defer(() => this.flush());
    else clock.setTimeout(() => this.flush(), waitMs);
  }

  private encode(event: WatchEvent): Uint8Array {
    const { writer } = this.context;
    writeEvent(writer, WATCH_EVENTS, event);
    const bytes = writer.finish();
    encodedEvents.set(event, bytes);
    return bytes;
  }
}
