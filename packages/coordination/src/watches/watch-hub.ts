/**
 * Delivers every change to its watchers in order, once and without gaps (C7 to C9), however slow a client is (C18).
 *
 * New changes come through `publish`, inside `apply`, and go directly to the sinks of watchers that are synced. A
 * watcher is behind if its stream is paused, if it wants earlier revisions, or if the turn had no time left for it. The
 * hub then only stores its next revision, and `catchUp` reads the changes from the keyspace's history in steps, between
 * applies. When a step reaches the current revision, the watcher becomes synced. So no change is lost or delivered twice.
 *
 * For a revision with very many changes, all watchers that may want some of them fall behind. Such revisions are read
 * one at a time, over many steps (large-revision.ts).
 */
import { assert } from '@synod/consensus';
import type { HistoryChunk, WatchHistory } from '../keyspace/history.ts';
import { TURN_IS_OVER, WATCH_LIMITS, type WatchLimits } from '../limits.ts';
import { APPLY_LIMITS } from '../state/apply-meter.ts';
import {
  type Key,
  type KeyEvent,
  type KeySpan,
  type Revision,
  revision as toRevision,
} from '../state/values.ts';
import { addPrevious, Gathering } from './gathering.ts';
import { LargeRevision, spanAround } from './large-revision.ts';
import type { WatchSink, WatchSpec } from './watch.ts';
import { HubStream, type StreamOwner } from './watch-stream.ts';
import { HubWatcher } from './watcher.ts';
import { WatcherIndex } from './watcher-index.ts';

/** The next revision of a watcher that begins before the compact revision. Rows that are kept for others are not for it. */
const TOO_OLD = toRevision(0);

export class WatchHub {
  private readonly history: WatchHistory;
  private readonly limits: WatchLimits;
  /** The last revision that was published, or that the history had at the start or after a restore. Monotonic. */
  private revision: Revision;
  private readonly streams = new Set<HubStream>();
  /** The watchers that get published changes at once. */
  private readonly synced = new WatcherIndex();
  /** The watchers for which the history has to be read. */
  private readonly behind = new WatcherIndex();
  /** The watchers that are behind only because the hub had no time for them. Their streams have not paused since. */
  private readonly delayed = new Set<HubWatcher>();
  /**
   * The streams with watchers that can catch up, in the order of their turns. Not those that are paused, and not those that
   * wait until the large revision is done.
   */
  private readonly ready = new Set<HubStream>();
  /** The large revision that is being read and delivered. The watchers that wait for it are behind. */
  private large: LargeRevision | undefined;
  /** Steps alternate between the large revision and the streams. */
  private isLargesTurn = false;
  /**
   * Rows to read in the next step. Adapted to how many rows steps can deliver, because rows past the limit of
   * deliveries are read again: few for many watchers of all keys, more for watchers of single keys.
   */
  private rowsAStep: number;
  /** What `publish` has delivered to crowds in this turn. `catchUp` begins the next turn. */
  private crowdDeliveries = 0;
  /** Changes are being delivered. If a sink asks for progress meanwhile, the answer waits until the end (C12). */
  private isTelling = false;
  /** Streams that asked for progress during a delivery. */
  private readonly reporting = new Set<HubStream>();
  /** The number of watchers in each state. */
  private readonly counts = { synced: 0, behind: 0 };
  private readonly owner: StreamOwner;

  constructor(history: WatchHistory, limits: WatchLimits = WATCH_LIMITS) {
    this.history = history;
    this.limits = limits;
    this.rowsAStep = limits.rowsAStepMax;
    this.revision = history.revision;
    this.owner = this.ownerOfStreams();
  }

  /** Whether `catchUp` has something to do. */
  get hasWork(): boolean {
    if (this.history.isUnloaded) return false;
    return this.ready.size > 0 || this.large?.hasWork === true || this.crowdDeliveries > 0;
  }

  get streamCount(): number {
    return this.streams.size;
  }

  get watcherCounts(): { readonly synced: number; readonly behind: number } {
    return this.counts;
  }

  /** About how many watchers wait for a change of this key. Slow readers do not count. */
  watcherCountOf(key: Key): number {
    return this.synced.countOf(key) + Math.min(this.behind.countOf(key), this.delayed.size);
  }

  /**
   * Gives the compacted history to the sweep, unless a watcher that is awaited still needs some of it.
   * @param awaited `prompt`: those that the hub has delayed, or whose client is in the middle of a large revision
   * @returns whether the sweep has all
   */
  releaseHistory(awaited: 'all' | 'prompt' | 'none'): boolean {
    const { keptRevision, compactRevision } = this.history;
    // A watcher at the compact revision may need the previous records.
    const isNeeded = (revision: Revision): boolean => !this.isGone(revision) && revision <= compactRevision;
    if (keptRevision < compactRevision && awaited !== 'none')
      for (const { behind, isPaused, largeRevision } of this.streams) {
        if (largeRevision !== undefined && isNeeded(largeRevision)) return false;
        if (isPaused && awaited === 'prompt') continue;
        for (const { nextRevision } of behind) if (isNeeded(nextRevision)) return false;
      }
    this.history.release();
    return true;
  }

  openStream(sink: WatchSink): HubStream {
    const stream = new HubStream(this.owner, sink);
    this.streams.add(stream);
    return stream;
  }

  /** Delivers all changes of a revision that was just applied. @param deleted spans whose deletions are not among the events */
  publish(revision: Revision, events: readonly KeyEvent[], deleted?: readonly KeySpan[]): void {
    assert(revision > this.revision, 'revisions are published once and in order');
    this.revision = revision;
    if (this.synced.isEmpty) return;
    const first = events[0];
    this.isTelling = true;
    if (deleted !== undefined || events.length > this.limits.changesAtOnceMax)
      this.putOff(revision, events, deleted);
    else if (events.length === 1 && first !== undefined) this.publishOne(revision, first, events);
    else this.publishMany(revision, events);
    this.isTelling = false;
    this.reportPostponed();
  }

  /** More rows of large deletions can be read. */
  rowsWritten(): void {
    if (this.large !== undefined) this.large.awaitsRows = false;
  }

  /** A snapshot replaced the state. The revisions in between were not published, so they are read from the history. */
  restored(): void {
    const nextRevision = toRevision(this.revision + 1);
    assert(this.history.revision >= this.revision, 'a snapshot does not take the state back');
    this.revision = this.history.revision;
    for (const stream of this.streams) {
      for (const watcher of stream.watchers.values()) {
        if (watcher.place !== 'synced') continue;
        if (watcher.nextRevision < nextRevision) watcher.nextRevision = nextRevision;
        if (watcher.nextRevision <= this.revision) this.fallBehind(watcher, watcher.nextRevision);
      }
    }
  }

  /**
   * Reads and delivers about `rowsMax` changes of the history, or fewer if they go to many watchers. The owner calls
   * it between applies as long as `hasWork` is true.
   */
  catchUp(rowsMax: number): void {
    assert(this.history.revision === this.revision, 'every revision is published before the past is read');
    this.crowdDeliveries = 0;
    for (let rows = 0; rows < rowsMax && this.hasWork; ) {
      const { large } = this;
      const stream = this.ready.values().next().value;
      this.isLargesTurn = !this.isLargesTurn;
      if (this.isLargesTurn && large?.hasWork === true) rows += this.stepLarge(large, rowsMax - rows);
      else if (stream !== undefined) rows += this.step(stream, rowsMax - rows);
    }
  }

  /** The common case of a single change: all watchers get the same list, so that nothing is allocated for each of them. */
  private publishOne(revision: Revision, event: KeyEvent, events: readonly KeyEvent[]): void {
    const watching: HubWatcher[] = [];
    this.synced.collect(event.record.key, watching);
    const isNow = this.fitsTurn(watching.length);
    let withPrevious: readonly KeyEvent[] | undefined;
    for (const watcher of watching) {
      // An earlier sink may have cancelled this one meanwhile.
      if (watcher.place !== 'synced' || !watcher.wants(event, revision)) continue;
      if (watcher.previous) withPrevious ??= [addPrevious(this.history, event, revision)];
      const wanted = watcher.previous ? withPrevious! : events;
      if (isNow && watcher.stream.takes(wanted)) watcher.stream.sink.events(watcher.id, revision, wanted);
      else this.delay(watcher, revision);
    }
  }

  private publishMany(revision: Revision, events: readonly KeyEvent[]): void {
    const gathering = new Gathering(this.history, this.synced);
    for (const event of events) gathering.add(event, revision);
    const isNow = this.fitsTurn(gathering.deliveries);
    for (const watcher of gathering.concerned) {
      const gathered = watcher.gathered!;
      watcher.gathered = undefined;
      if (watcher.place !== 'synced') continue;
      if (isNow && watcher.stream.takes(gathered)) watcher.stream.sink.events(watcher.id, revision, gathered);
      else this.delay(watcher, revision);
    }
  }

  /**
   * Whether a new revision is delivered at once. One for few watchers always is, because a turn applies only so many keys. So its
   * watchers do not wait behind a crowd.
   */
  private fitsTurn(deliveries: number): boolean {
    const { deliveriesAStepMax } = this.limits;
    if (deliveries * APPLY_LIMITS.keysATurn <= deliveriesAStepMax) return true;
    if (this.crowdDeliveries >= deliveriesAStepMax) return false;
    this.crowdDeliveries += deliveries;
    return true;
  }

  /** For a large revision: all watchers that may want some of its changes fall behind, to read it from the history. */
  private putOff(revision: Revision, events: readonly KeyEvent[], deleted: readonly KeySpan[] = []): void {
    for (const span of events.length === 0 ? deleted : [spanAround(events), ...deleted])
      for (const watcher of this.synced.overlapping(span))
        if (watcher.nextRevision <= revision) this.delay(watcher, revision);
  }

  /**
   * A stream's turn: reads the next part of the history for one of its watchers, and delivers it to all
   * watchers that need some of it. @returns the rows read, at least 1, or TURN_IS_OVER
   */
  private step(stream: HubStream, rowsMax: number): number {
    // Moves the stream to the end of the queue, so that all streams get their turn.
    this.ready.delete(stream);
    this.ready.add(stream);
    this.endCompacted(stream);
    const first = stream.nextToCatchUp();
    if (stream.isPaused || first === undefined) {
      this.ready.delete(stream);
      stream.reportProgress();
      return 1;
    }
    const from = first.nextRevision;
    const chunk = this.history.eventsFrom(from, {
      rowsMax: Math.min(rowsMax, this.rowsAStep),
      bytesMax: this.limits.bytesAStepMax,
      changesMax: this.limits.changesAtOnceMax,
    });
    if (chunk.isLargeNext && chunk.revisions.length === 0) return this.meetLarge(first, chunk.nextRevision);
    assert(chunk.nextRevision > from, 'reading the past goes forward');
    return this.tell(from, chunk);
  }

  /** Delivers a part of the history to all watchers whose next revision is in it. */
  private tell(from: Revision, chunk: HistoryChunk): number {
    // Collected before any sink is called, because a sink may create new watchers, which do not get this part.
    const waiting: HubWatcher[] = [];
    for (const stream of this.ready) {
      for (const watcher of stream.behind) {
        if (watcher.nextRevision >= from && watcher.nextRevision < chunk.nextRevision) waiting.push(watcher);
      }
    }
    const isWaiting = ({ nextRevision, stream }: HubWatcher): boolean =>
      nextRevision >= from && this.ready.has(stream);
    const gathering = new Gathering(this.history, this.behind);
    let end = chunk.nextRevision;
    let rows = 0;
    let isFull = chunk.bytes >= this.limits.bytesAStepMax;
    this.rowsAStep = Math.min(2 * this.rowsAStep, this.limits.rowsAStepMax);
    for (const { revision, events } of chunk.revisions) {
      for (const event of events) gathering.add(event, revision, isWaiting);
      rows += events.length;
      const { deliveries, previousBytes } = gathering;
      if (deliveries < this.limits.deliveriesAStepMax && previousBytes < this.limits.bytesAStepMax) continue;
      end = toRevision(revision + 1);
      this.rowsAStep = Math.max(rows, 1);
      isFull = true;
      break;
    }
    const streams = new Set<HubStream>();
    this.isTelling = true;
    for (const watcher of waiting) {
      streams.add(watcher.stream);
      this.advance(watcher, end);
    }
    this.isTelling = false;
    for (const stream of streams) this.settle(stream);
    this.reportPostponed();
    return isFull ? TURN_IS_OVER : Math.max(rows + gathering.lookups, 1);
  }

  /** Delivers the gathered events of a watcher and moves it to `end`, unless its stream was paused meanwhile. */
  private advance(watcher: HubWatcher, end: Revision): void {
    const { gathered, stream } = watcher;
    watcher.gathered = undefined;
    if (watcher.place !== 'behind' || watcher.nextRevision >= end) return;
    if (gathered !== undefined && !stream.takes(gathered)) return;
    watcher.nextRevision = end;
    if (end > this.revision) this.catchesUp(watcher);
    if (gathered !== undefined) stream.sink.events(watcher.id, this.revision, gathered);
  }

  /** A watcher has reached a large revision. If another one is being read, its stream waits. */
  private meetLarge(first: HubWatcher, revision: Revision): number {
    if (this.large?.isIdle === true) this.dissolveLarge();
    if (this.large === undefined) this.beginLarge(first, revision);
    else {
      // The stream pauses after each long batch. It must not end the reading that its other watchers wait for.
      this.large.isWanted ||= ![...first.stream.behind].some(({ audience }) => audience !== undefined);
      this.ready.delete(first.stream);
    }
    return this.limits.changesAtOnceMax;
  }

  private beginLarge(first: HubWatcher, revision: Revision): void {
    const from = first.nextRevision;
    const large = new LargeRevision(revision, this.history, this.limits);
    this.large = large;
    for (const stream of [first.stream, ...this.ready]) {
      for (const watcher of stream.behind) {
        const { nextRevision, audience } = watcher;
        if (nextRevision < from || nextRevision > revision || audience !== undefined || large.isFull)
          continue;
        watcher.nextRevision = revision;
        large.join(watcher);
      }
    }
  }

  private stepLarge(large: LargeRevision, rowsMax: number): number {
    if (!large.isOvertaken) return large.isWhole ? this.tellLarge(large) : large.read(rowsMax);
    this.dissolveLarge();
    return 1;
  }

  /** Delivers a large revision to as many watchers as one step allows. Those that are paused get it when they resume. */
  private tellLarge(large: LargeRevision): number {
    const { revision } = large;
    const streams = new Set<HubStream>();
    let deliveries = 0;
    large.isIdle = true;
    this.isTelling = true;
    for (const watcher of large.watchers()) {
      const { stream, audience } = watcher;
      if (stream.isPaused) continue;
      large.isIdle = deliveries < this.limits.deliveriesAStepMax;
      if (!large.isIdle) break;
      const events = large.eventsOf(audience!);
      if (events.length > 0 && !stream.takes(events)) continue;
      deliveries += 1 + events.length;
      streams.add(stream);
      large.leave(watcher);
      watcher.nextRevision = toRevision(revision + 1);
      if (revision === this.revision) this.catchesUp(watcher);
      else this.ready.add(stream);
      if (events.length > 0) stream.sink.events(watcher.id, this.revision, events);
      if (stream.isPaused) stream.largeRevision = revision;
    }
    this.isTelling = false;
    if (large.isEmpty || (large.isIdle && large.isWanted)) this.dissolveLarge();
    for (const stream of streams) this.settle(stream);
    this.reportPostponed();
    return deliveries < this.limits.deliveriesAStepMax ? Math.max(deliveries, 1) : TURN_IS_OVER;
  }

  /** Ends the reading of a large revision. Watchers that still wait for it catch up like all others. */
  private dissolveLarge(): void {
    const { large } = this;
    if (large === undefined) return;
    this.large = undefined;
    for (const watcher of large.watchers()) large.leave(watcher);
    for (const stream of this.streams) if (!stream.isPaused && stream.behind.size > 0) this.ready.add(stream);
  }

  private isGone(revision: Revision): boolean {
    return revision === TOO_OLD || revision < this.history.keptRevision;
  }

  /** Ends the watchers of a stream whose next revision is gone. */
  private endCompacted(stream: HubStream): void {
    const { compactRevision } = this.history;
    const gone = [...stream.behind].filter((watcher) => this.isGone(watcher.nextRevision));
    for (const watcher of gone) {
      if (stream.isPaused) return;
      // The sink may have cancelled this watcher in an earlier call.
      if (watcher.place !== 'behind') continue;
      stream.end(watcher);
      stream.sink.compacted(watcher.id, compactRevision, this.revision);
    }
  }

  /** After a step: a stream that has caught up leaves the queue and gets the progress that it asked for. */
  private settle(stream: HubStream): void {
    if (stream.behind.size === 0) this.ready.delete(stream);
    stream.reportProgress();
  }

  private reportPostponed(): void {
    if (this.reporting.size === 0) return;
    const streams = [...this.reporting];
    this.reporting.clear();
    for (const stream of streams) stream.reportProgress();
  }

  private delay(watcher: HubWatcher, revision: Revision): void {
    this.fallBehind(watcher, revision);
    if (!watcher.stream.isPaused) this.delayed.add(watcher);
  }

  private fallBehind(watcher: HubWatcher, nextRevision: Revision): void {
    this.leavePlace(watcher);
    watcher.nextRevision = nextRevision;
    this.enter(watcher, 'behind');
  }

  private catchesUp(watcher: HubWatcher): void {
    this.leavePlace(watcher);
    this.enter(watcher, 'synced');
  }

  private enter(watcher: HubWatcher, place: 'synced' | 'behind'): void {
    watcher.place = place;
    this[place].add(watcher);
    this.counts[place]++;
    if (place === 'synced') return;
    watcher.stream.behind.add(watcher);
    if (!watcher.stream.isPaused) this.ready.add(watcher.stream);
  }

  private leavePlace(watcher: HubWatcher): void {
    const { place } = watcher;
    if (place === 'over') return;
    watcher.place = 'over';
    this[place].remove(watcher);
    this.counts[place]--;
    watcher.stream.behind.delete(watcher);
    this.delayed.delete(watcher);
    if (watcher.audience === undefined) return;
    this.large?.leave(watcher);
    // The stream's other watchers may have waited for this watcher in `meetLarge`.
    if (!watcher.stream.isPaused && watcher.stream.behind.size > 0) this.ready.add(watcher.stream);
    if (this.large?.isEmpty) this.dissolveLarge();
  }

  private admit(stream: HubStream, id: number, spec: WatchSpec): HubWatcher {
    const isPast = spec.startRevision > 0 && spec.startRevision <= this.revision;
    // A watcher with a start in the future gets nothing before it (C16).
    const from = isPast ? spec.startRevision : Math.max(spec.startRevision, this.revision + 1);
    const nextRevision = from < this.history.compactRevision ? TOO_OLD : toRevision(from);
    const watcher = new HubWatcher({ stream, id, spec, place: 'over', nextRevision });
    this.enter(watcher, isPast ? 'behind' : 'synced');
    return watcher;
  }

  private ownerOfStreams(): StreamOwner {
    const hub = this;
    return {
      get revision(): Revision {
        return hub.revision;
      },
      admit: (stream, id, spec) => this.admit(stream, id, spec),
      dismiss: (watcher) => this.leavePlace(watcher),
      paused: (stream) => {
        this.ready.delete(stream);
        if (this.delayed.size > 0) for (const watcher of stream.behind) this.delayed.delete(watcher);
      },
      resumed: (stream) => {
        if (stream.behind.size === 0) return;
        this.ready.add(stream);
        if (this.large !== undefined) this.large.isIdle = false;
      },
      postponesProgress: (stream) => {
        if (this.isTelling) this.reporting.add(stream);
        return this.isTelling;
      },
      closed: (stream) => {
        this.ready.delete(stream);
        this.reporting.delete(stream);
        this.streams.delete(stream);
      },
    };
  }
}
