/**
 * etcdserverpb.Watch: many watches on one stream. Requests are translated here. Events come from the hub behind the service, which
 * also lets slow streams fall behind without using more memory.
 */

import { assert, unreachable } from '@synod/consensus';
import {
  type Revision,
  StoredEvents,
  type WatchEvents,
  type WatchSink,
  type WatchSpec,
} from '@synod/coordination';
import type { WatchStream } from '@synod/coordination/service/service-api.ts';
import { MESSAGE_OVERHEAD_BYTES } from '@synod/network/grpc/limits.ts';
import { STATUS, STATUS_NAMES, type StatusCode } from '@synod/network/grpc/status.ts';
import { SYSTEM_CLOCK, type Timer, type TimerClock } from '@synod/network/timers/timer-clock.ts';
import type { StandingMemory } from '../../../base/admission/admission.ts';
import { WATCHES_ENDED_A_JOB } from '../../../base/admission/limits.ts';
import type { Work } from '../../../base/admission/work.ts';
import { ETCD_ERRORS, type EtcdErrorCode } from '../calls/error-table.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import { type Identity, userOf } from '../calls/identity.ts';
import {
  BATCHING_WATCHES_MIN,
  WATCH_ANSWERS_WAITING_BYTES_MAX,
  WATCH_BYTES,
  WATCH_BYTES_AT_ONCE_MAX,
  WATCH_EVENTS_AT_ONCE_MAX,
  WATCHES_PER_STREAM_MAX,
} from '../calls/limits.ts';
import type { ServedMethod, StreamCall, StreamListener } from '../calls/rpc.ts';
import { spanOf } from '../messages/key-request.ts';
import { writeEvent } from '../messages/key-value.ts';
import {
  type DecodedWatchCreate,
  decodeWatchRequest,
  FILTER_NO_DELETE,
  FILTER_NO_PUT,
  WATCH_EVENTS,
  type WatchAnswer,
  writeWatchAnswer,
} from '../messages/watch.ts';
import { EventPace } from './event-pace.ts';
import type { LeaderBoundStream, LeaderRequirement } from './leader-requirement.ts';
import { ANSWER_HEAD_BYTES, LongWatchAnswer } from './long-watch-answer.ts';
import { WatchBatches } from './watch-batches.ts';

interface ProgressStream {
  progressRound(): void;
}

/** Rounds of bookmarks. All streams of a member share one timer, which runs only while a stream wants bookmarks. */
export class WatchProgress {
  private readonly intervalMs: number;
  private readonly clock: TimerClock;
  /** Open streams with at least one watch that asked for bookmarks. */
  private readonly streams = new Set<ProgressStream>();
  private timer: Timer | undefined;

  constructor(intervalMs: number, clock: TimerClock = SYSTEM_CLOCK) {
    this.intervalMs = intervalMs;
    this.clock = clock;
  }

  opened(stream: ProgressStream): void {
    this.streams.add(stream);
    if (this.timer !== undefined) return;
    this.timer = this.clock.setInterval(() => this.round(), this.intervalMs);
    this.timer.unref();
  }

  closed(stream: ProgressStream): void {
    this.streams.delete(stream);
    if (this.streams.size === 0) this.stop();
  }

  stop(): void {
    this.clock.clear(this.timer);
    this.timer = undefined;
  }

  private round(): void {
    for (const stream of [...this.streams]) stream.progressRound();
  }
}

export function watchHandlers(
  context: EtcdContext,
  leaders: LeaderRequirement,
  progress: WatchProgress,
): readonly (readonly [string, ServedMethod])[] {
  return [
    [
      '/etcdserverpb.Watch/Watch',
      { kind: 'stream', open: (...opened) => openWatch(context, leaders, progress, ...opened) },
    ],
  ];
}

function openWatch(
  context: EtcdContext,
  leaders: LeaderRequirement,
  progress: WatchProgress,
  call: StreamCall,
  identity: Identity,
  work: Work,
): StreamListener {
  const stream = new EtcdWatchStream(context, leaders, progress, call, identity, work);
  if (context.refuses(call, false)) stream.finish();
  else leaders.opened(stream);
  return stream;
}

/** Responses with fewer events are not timed, because reading the clock costs as much as sending one event. */
const TIMED_EVENTS_MIN = 16;

/** `watch_id` of a response that is about no single watch. */
const NO_WATCH_ID = -1;

/** Why a watch could not be created. These texts are part of the response, not of a status. */
const REFUSALS = {
  duplicateWatchId: 'mvcc: duplicate watch ID provided on the WatchStream',
  emptySpan: 'mvcc: watcher range is empty',
  noMemory:
    "synod: your watches fill your share of this member's memory. Cancel some, watch a prefix instead of many keys, or raise --memory-limit",
} as const;

const OVERTAKEN = 'synod: a compaction has removed the events while they were sent. Watch again';

/** A status as etcd's clients print it. etcd reports a forbidden watch in this form. */
function statusText(code: EtcdErrorCode): string {
  const { grpcCode, text } = ETCD_ERRORS[code];
  return `rpc error: code = ${STATUS_NAMES[grpcCode]} desc = ${text}`;
}

/** The options of a watch that the hub does not know. */
interface OpenWatch {
  /** Large responses may be split. */
  readonly fragment: boolean;
  /** The client wants bookmarks from time to time. */
  readonly progressNotify: boolean;
  /** Events were sent since the last round of bookmarks, so the next round leaves this watch out. */
  hadEvents: boolean;
  readonly isRevoked: (() => boolean) | undefined;
  /** What it takes of its owner's standing memory. */
  readonly bytes: number;
}

export class EtcdWatchStream implements StreamListener, WatchSink, LeaderBoundStream {
  readonly call: StreamCall;
  private readonly context: EtcdContext;
  private readonly leaders: LeaderRequirement;
  private readonly progressRounds: WatchProgress;
  private readonly identity: Identity;
  private readonly work: Work;
  private readonly memory: StandingMemory;
  private readonly hubStream: WatchStream;
  private readonly watches = new Map<number, OpenWatch>();
  private readonly pace: EventPace;
  private readonly batches: WatchBatches;
  /** Nothing may be sent any more. Monotonic. */
  private isOver = false;
  /** False from a `send` that returned false until the client has caught up. */
  private hasRoom = true;
  /** Events in responses that the client has yet to read, and since when. */
  private heldEvents = 0;
  private heldSinceMs = 0;
  /** A response that is being sent in pieces. Meanwhile the hub is paused, and other responses wait in `waiting`. */
  private long: LongWatchAnswer | undefined;
  private waiting: Uint8Array[] = [];
  private waitingBytes = 0;

  constructor(
    context: EtcdContext,
    leaders: LeaderRequirement,
    progress: WatchProgress,
    call: StreamCall,
    identity: Identity,
    work: Work,
  ) {
    this.work = work;
    const user = userOf(identity.caller());
    this.memory = context.admission.standing(call.peerAddress, user);
    this.pace = new EventPace(context.admission, call, user, () => this.hasRoom && this.hubStream.resume());
    this.identity = identity;
    this.context = context;
    this.leaders = leaders;
    this.progressRounds = progress;
    this.call = call;
    this.batches = new WatchBatches(context, (response, eventCount) => {
      this.send(response);
      this.reportSent(eventCount, undefined);
    });
    this.hubStream = context.service.openWatchStream(this);
  }

  onMessage(bytes: Uint8Array): void {
    if (this.isOver) return;
    const request = this.context.decodeStreamed(this, bytes, decodeWatchRequest);
    if (request === undefined) return;
    switch (request.kind) {
      case 'create':
        this.create(request.request);
        return;
      case 'cancel':
        this.cancel(request.watchId);
        return;
      case 'progress':
        this.hubStream.requestProgressOfAll();
        return;
      case 'empty':
        // As in etcd, this does nothing: a newer client may send a kind of request that this version does not know.
        return;
      default:
        unreachable(request);
    }
  }

  private create(request: DecodedWatchCreate): void {
    if (request.startRevision < 0) {
      this.refuse(ETCD_ERRORS.revisionCompacted.text);
      return;
    }
    if (this.watches.size >= WATCHES_PER_STREAM_MAX) {
      this.refuse(ETCD_ERRORS.tooManyRequests.text);
      return;
    }
    const caller = this.identity.caller();
    if (caller === 'invalidAuthToken') {
      this.refuse(statusText(caller));
      return;
    }
    const bytes = WATCH_BYTES + request.key.length + request.rangeEnd.length;
    if (!this.memory.take(bytes)) {
      this.refuse(REFUSALS.noMemory);
      return;
    }
    const creation = this.hubStream.create(specOf(request), caller);
    if (creation.kind === 'forbidden' || creation.kind === 'refused') this.memory.give(bytes);
    if (creation.kind === 'forbidden') {
      this.refuse(statusText(creation.reason.code));
      return;
    }
    if (creation.kind === 'refused') {
      this.refuse(REFUSALS[creation.why]);
      return;
    }
    this.watches.set(creation.id, {
      fragment: request.fragment,
      progressNotify: request.progressNotify,
      hadEvents: false,
      isRevoked: creation.isRevoked,
      bytes,
    });
    if (request.progressNotify) this.progressRounds.opened(this);
    this.respond({ watchId: creation.id, created: true });
  }

  private refuse(reason: string): void {
    this.respond({ watchId: NO_WATCH_ID, created: true, canceled: true, cancelReason: reason });
  }

  /** Cancelling an unknown watch has no response. */
  private cancel(watchId: number, cancelReason = ''): void {
    if (!this.hubStream.cancel(watchId)) return;
    this.forget(watchId);
    this.respond({ watchId, canceled: true, cancelReason });
  }

  /** @returns false if there is no such watch */
  private forget(watchId: number): boolean {
    this.memory.give(this.watches.get(watchId)?.bytes ?? 0);
    return this.watches.delete(watchId);
  }

  /** Responds to a creation or a cancellation. */
  private respond(answer: WatchAnswer): void {
    const startedMs = performance.now();
    this.answer(answer, this.context.service.revision);
    this.context.observer.watchAnswered(performance.now() - startedMs);
  }

  /** Asks for bookmarks for the watches that want them and had no events since the last round. */
  progressRound(): void {
    const startedMs = performance.now();
    for (const [id, watch] of this.watches) {
      if (watch.progressNotify && !watch.hadEvents) this.hubStream.requestProgress(id);
      watch.hadEvents = false;
    }
    this.context.observer.watchProgressTold(performance.now() - startedMs);
  }

  takes(events: WatchEvents): boolean {
    return this.pace.takes(events);
  }

  events(id: number, revision: Revision, events: WatchEvents): void {
    const watch = this.watches.get(id);
    if (watch === undefined) return;
    if (watch.isRevoked?.()) {
      this.cancel(id, statusText('permissionDenied'));
      return;
    }
    watch.hadEvents = true;
    const isHeld = !(events instanceof StoredEvents);
    if (isHeld && this.watches.size >= BATCHING_WATCHES_MIN && this.batches.add(id, revision, events)) return;
    this.batches.flush();
    const startedMs = events.length < TIMED_EVENTS_MIN ? undefined : performance.now();
    const fragmentBytesMax = watch.fragment
      ? this.context.options.requestBytesMax + MESSAGE_OVERHEAD_BYTES
      : undefined;
    if (!isHeld || !this.sendAtOnce(id, revision, events, fragmentBytesMax))
      this.sendInPieces(id, revision, events, fragmentBytesMax);
    this.reportSent(events.length, startedMs);
  }

  /** A response counts as sent when its client has room for it. */
  private reportSent(count: number, startedMs: number | undefined): void {
    const { observer } = this.context;
    if (this.hasRoom) {
      observer.watchEventsSent(count, startedMs === undefined ? 0 : performance.now() - startedMs);
      return;
    }
    if (this.heldEvents === 0) this.heldSinceMs = startedMs ?? performance.now();
    this.heldEvents += count;
    observer.watchEventsHeld(count);
  }

  /** Reports the events that waited for room as sent. */
  private reportHeld(): void {
    if (this.heldEvents === 0) return;
    const { observer } = this.context;
    observer.watchEventsHeld(-this.heldEvents);
    observer.watchEventsSent(this.heldEvents, performance.now() - this.heldSinceMs);
    this.heldEvents = 0;
  }

  /** Returns false, and sends nothing, if the response is too long. A single event is always sent. */
  private sendAtOnce(
    id: number,
    revision: Revision,
    events: WatchEvents,
    fragmentBytesMax = Number.POSITIVE_INFINITY,
  ): boolean {
    if (events.length > WATCH_EVENTS_AT_ONCE_MAX) return false;
    const { writer } = this.context;
    const bytesMax = Math.min(WATCH_BYTES_AT_ONCE_MAX, fragmentBytesMax - ANSWER_HEAD_BYTES);
    this.context.writeHeader(revision);
    writeWatchAnswer(writer, { watchId: id });
    for (const event of events) {
      writeEvent(writer, WATCH_EVENTS, event);
      if (writer.length <= bytesMax || events.length === 1) continue;
      writer.discard();
      return false;
    }
    this.send(writer.finish());
    return true;
  }

  private sendInPieces(
    watchId: number,
    revision: Revision,
    events: WatchEvents,
    fragmentBytesMax: number | undefined,
  ): void {
    assert(this.long === undefined, 'the hub sends no events to a paused stream');
    const done = (hasRoom: boolean): void => this.sentLong(hasRoom);
    const { context, call } = this;
    this.long = new LongWatchAnswer({
      context,
      work: this.work,
      call,
      watchId,
      revision,
      events,
      fragmentBytesMax,
      wrote: () => this.pace.sent(true),
      done,
      // Clients resume after this status, and then learn of the compaction in the usual way.
      overtaken: () => this.fail(STATUS.unavailable, OVERTAKEN),
    });
    this.hasRoom = false;
    this.hubStream.pause();
    this.long.goOn();
  }

  private sentLong(hasRoom: boolean): void {
    this.long = undefined;
    for (const bytes of this.waiting) hasRoom = this.call.send(bytes);
    this.waiting = [];
    this.waitingBytes = 0;
    this.pace.sent();
    if (hasRoom) this.onDrain();
  }

  /** etcd's only watch response without a revision in its header. The reason is not documented. */
  compacted(id: number, compactRevision: Revision): void {
    if (!this.forget(id)) return;
    this.answer({ watchId: id, canceled: true, compactRevision }, 0);
  }

  progress(id: number | undefined, revision: Revision): void {
    if (!this.isOver) this.answer({ watchId: id ?? NO_WATCH_ID }, revision);
  }

  private answer(answer: WatchAnswer, revision: number): void {
    this.batches.flush();
    this.context.writeHeader(revision);
    writeWatchAnswer(this.context.writer, answer);
    this.send(this.context.writer.finish());
  }

  private send(bytes: Uint8Array): void {
    if (this.long !== undefined) {
      this.waitBehind(bytes);
      return;
    }
    const hasRoom = this.call.send(bytes);
    this.pace.sent();
    if (hasRoom) return;
    this.hasRoom = false;
    this.hubStream.pause();
  }

  /** Limits the memory for a client that sends requests without reading the responses. */
  private waitBehind(bytes: Uint8Array): void {
    this.waitingBytes += bytes.length;
    if (this.waitingBytes <= WATCH_ANSWERS_WAITING_BYTES_MAX) this.waiting.push(bytes);
    else this.fail(STATUS.resourceExhausted, ETCD_ERRORS.tooManyRequests.text);
  }

  onDrain(): void {
    if (this.isOver) return;
    if (this.long !== undefined) {
      this.long.goOn();
      return;
    }
    this.hasRoom = true;
    this.reportHeld();
    this.hubStream.resume();
  }

  /** As in etcd, the stream goes on: many clients create a watch and then send nothing more. */
  onHalfClose(): void {}

  onCancel(): void {
    this.finish();
  }

  leaderLost(): void {
    this.finish();
  }

  /** Called when a message cannot be decoded. */
  fail(code: StatusCode, text: string): void {
    this.finish();
    this.call.fail(code, text);
  }

  finish(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.pace.stop();
    this.batches.drop();
    this.long?.stop();
    this.waiting = [];
    this.reportHeld();
    this.leaders.closed(this);
    this.progressRounds.closed(this);
    this.hubStream.pause();
    this.memory.tearDown(this.endWatches());
  }

  private *endWatches(): Generator<void> {
    let weight = 0;
    for (const [id, { bytes }] of this.watches) {
      this.hubStream.cancel(id);
      this.forget(id);
      weight += Math.ceil(bytes / 1024);
      if (weight < WATCHES_ENDED_A_JOB) continue;
      weight = 0;
      yield;
    }
    this.hubStream.close();
  }
}

function specOf(request: DecodedWatchCreate): WatchSpec {
  return {
    id: request.watchId === 0 ? undefined : request.watchId,
    // An empty key stands for the first possible key.
    span: spanOf(request.key === '' ? '\0' : request.key, request.rangeEnd),
    startRevision: request.startRevision,
    puts: !request.filters.includes(FILTER_NO_PUT),
    deletes: !request.filters.includes(FILTER_NO_DELETE),
    previous: request.previous,
  };
}
