/**
 * The watchers of one client connection: their ids, whether the connection is paused, and which progress it has asked
 * for.
 */
import { ALL_AFTER, type KeySpan, type Revision } from '../state/values.ts';
import type { WatchCreation, WatchEvents, WatchSink, WatchSpec } from './watch.ts';
import type { HubWatcher } from './watcher.ts';

/** What a stream needs of its hub. */
export interface StreamOwner {
  readonly revision: Revision;
  /** Creates a watcher. */
  admit(stream: HubStream, id: number, spec: WatchSpec): HubWatcher;
  /** Ends a watcher. It gets no more events. */
  dismiss(watcher: HubWatcher): void;
  paused(stream: HubStream): void;
  resumed(stream: HubStream): void;
  closed(stream: HubStream): void;
  /** Returns true while events are being delivered. The hub then asks the stream for progress afterwards. */
  postponesProgress(stream: HubStream): boolean;
}

export class HubStream {
  /** Receives the events of all watchers of this stream. */
  readonly sink: WatchSink;
  private readonly owner: StreamOwner;
  /** All current watchers, by id. Written by the stream only. */
  readonly watchers = new Map<number, HubWatcher>();
  /** The watchers that are behind. Written by the hub only. */
  readonly behind = new Set<HubWatcher>();
  /** The large revision at which the stream has paused. The sink may still read its events from the history. */
  largeRevision: Revision | undefined;
  /** While true, nothing is delivered. Written by `pause`, `resume` and `close` only. */
  isPaused = false;
  /** The next id to try. Monotonic, so that ids are reused as late as possible. */
  private nextId = 0;
  /** Watchers with an unanswered request for progress. */
  private readonly progressOwed = new Set<HubWatcher>();
  /** There is an unanswered request for the progress of all watchers. */
  private progressOfAllOwed = false;
  /** Watchers that may still wait for their start revision. */
  private readonly early = new Set<HubWatcher>();
  /** The last step began at the watcher with the highest revision (1), or the lowest (-1). */
  private direction = 1;

  constructor(owner: StreamOwner, sink: WatchSink) {
    this.owner = owner;
    this.sink = sink;
  }

  /**
   * For the hub: the watcher at which the next step begins. Not one that waits for a large revision. Steps alternate between the
   * furthest behind, whose reading the others share, and the least behind, which must not wait for a long replay.
   */
  nextToCatchUp(): HubWatcher | undefined {
    this.direction = -this.direction;
    let next: HubWatcher | undefined;
    for (const watcher of this.behind) {
      if (watcher.audience !== undefined) continue;
      if (next === undefined || this.direction * (watcher.nextRevision - next.nextRevision) > 0)
        next = watcher;
    }
    return next;
  }

  /** Creates a watcher. Its first events come after this returns, so that the client can learn the id first. */
  create(spec: WatchSpec): WatchCreation {
    if (isEmptySpan(spec.span)) return { kind: 'refused', why: 'emptySpan' };
    if (spec.id !== undefined && this.watchers.has(spec.id))
      return { kind: 'refused', why: 'duplicateWatchId' };
    const id = spec.id ?? this.freeId();
    const watcher = this.owner.admit(this, id, spec);
    this.watchers.set(id, watcher);
    if (spec.startRevision > this.owner.revision) this.early.add(watcher);
    return { kind: 'created', id };
  }

  /** Ends a watcher. It gets no more events. @returns false if there is no such watcher */
  cancel(id: number): boolean {
    const watcher = this.watchers.get(id);
    if (watcher === undefined) return false;
    this.end(watcher);
    this.reportProgress();
    return true;
  }

  /**
   * Asks for `progress` of one watcher. The sink gets it once the watcher is up to date, unless its start revision is
   * in the future. Ignored if there is no such watcher.
   */
  requestProgress(id: number): void {
    const watcher = this.watchers.get(id);
    if (watcher === undefined) return;
    this.progressOwed.add(watcher);
    this.reportProgress();
  }

  /**
   * Asks for one `progress` of all watchers. The sink gets it once all are up to date, unless a start revision is in
   * the future. Ignored without watchers.
   */
  requestProgressOfAll(): void {
    if (this.watchers.size === 0) return;
    this.progressOfAllOwed = true;
    this.reportProgress();
  }

  /** While paused, the sink gets nothing. The watchers fall behind without using more memory (C18). */
  pause(): void {
    if (this.isPaused) return;
    this.isPaused = true;
    this.owner.paused(this);
  }

  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    this.largeRevision = undefined;
    this.owner.resumed(this);
    this.reportProgress();
  }

  /** Ends all watchers. The stream must not be used again. */
  close(): void {
    this.isPaused = true;
    this.progressOfAllOwed = false;
    for (const watcher of [...this.watchers.values()]) this.end(watcher);
    this.owner.closed(this);
  }

  /** For the hub: whether the sink may get these events now. */
  takes(events: WatchEvents): boolean {
    if (!this.isPaused && this.sink.takes?.(events) === false) this.pause();
    return !this.isPaused;
  }

  /** For the hub and this stream: ends a watcher. */
  end(watcher: HubWatcher): void {
    this.watchers.delete(watcher.id);
    this.progressOwed.delete(watcher);
    this.early.delete(watcher);
    if (this.watchers.size === 0) this.progressOfAllOwed = false;
    this.owner.dismiss(watcher);
  }

  /**
   * For the hub: answers requests for progress where that is possible, after watchers caught up or ended (C12). A
   * client resumes after the reported revision. So a watcher that waits for a later start gets no progress: it would
   * receive changes it did not ask for.
   */
  reportProgress(): void {
    if (this.progressOwed.size === 0 && !this.progressOfAllOwed) return;
    if (this.owner.postponesProgress(this)) return;
    for (const watcher of this.progressOwed) {
      if (this.isPaused) return;
      if (watcher.place !== 'synced') continue;
      this.progressOwed.delete(watcher);
      if (watcher.startRevision <= this.owner.revision) this.sink.progress(watcher.id, this.owner.revision);
    }
    if (!this.progressOfAllOwed || this.isPaused || this.behind.size > 0) return;
    this.progressOfAllOwed = false;
    if (!this.awaitsStart()) this.sink.progress(undefined, this.owner.revision);
  }

  /** Whether a watcher's start revision is in the future. */
  private awaitsStart(): boolean {
    for (const watcher of this.early) {
      if (watcher.startRevision > this.owner.revision) return true;
      this.early.delete(watcher);
    }
    return false;
  }

  private freeId(): number {
    while (this.watchers.has(this.nextId)) this.nextId++;
    return this.nextId++;
  }
}

function isEmptySpan({ from, to }: KeySpan): boolean {
  return to !== undefined && to !== ALL_AFTER && from >= to;
}
