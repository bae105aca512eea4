/**
 * Reads a revision with too many changes for one turn, such as a deleted range or the end of a lease. A watcher gets
 * all changes of a revision at once (C10), so they are read from the history in parts and gathered until they are
 * complete. The hub then delivers them.
 */

import type { WatchHistory } from '../keyspace/history.ts';
import { TURN_IS_OVER, type WatchLimits } from '../limits.ts';
import { type KeyEvent, type KeySpan, key, type Revision } from '../state/values.ts';
import { addPrevious } from './gathering.ts';
import { isCompactedSince, StoredEvents } from './stored-events.ts';
import type { WatchEvent, WatchEvents } from './watch.ts';
import { Audience, type HubWatcher } from './watcher.ts';
import { WatcherIndex } from './watcher-index.ts';

/** What the objects of an event take in memory, and those of a previous record with its own buffer. */
const EVENT_BYTES = 200;
const PREVIOUS_BYTES = 600;
const POINTER_BYTES = 8;

export class LargeRevision {
  readonly revision: Revision;
  private readonly history: WatchHistory;
  private readonly limits: WatchLimits;
  /** The kept revision when the reading began. */
  private readonly keptRevision: Revision;
  /** In the order in which they joined. */
  private readonly audiences = new Set<Audience>();
  private readonly index = new WatcherIndex<Audience>();
  /** The number of watchers, over all audiences. */
  private waiting = 0;
  /** The size of all events that were gathered. */
  private bytes = 0;
  /** The changes read last. Those from `position` on are not gathered yet. */
  private part: readonly KeyEvent[] = [];
  private position = 0;
  /** The sub-revision of the change at `position`. */
  private sub = 0;
  /** Where the next part begins. Undefined: everything was read. */
  private nextSub: number | undefined = 0;
  /** Other watchers wait until this reading ends. Monotonic. Written by the hub. */
  isWanted = false;
  /** Everything was read and delivered to all watchers that are not paused. Written by the hub. */
  isIdle = false;
  /** The next rows of a large deletion are not written yet. The hub clears it. */
  awaitsRows = false;

  constructor(revision: Revision, history: WatchHistory, limits: WatchLimits) {
    this.revision = revision;
    this.history = history;
    this.limits = limits;
    this.keptRevision = history.keptRevision;
  }

  get hasWork(): boolean {
    return !this.isIdle && !this.awaitsRows;
  }

  get isEmpty(): boolean {
    return this.waiting === 0;
  }

  get isFull(): boolean {
    return this.waiting >= this.limits.watchersAReadingMax;
  }

  /** Whether all changes are gathered. */
  get isWhole(): boolean {
    return this.nextSub === undefined && this.position === this.part.length;
  }

  /** Whether the revision was compacted meanwhile, so that some of its changes may be gone. */
  get isOvertaken(): boolean {
    return isCompactedSince(this.history, this.keptRevision, this.revision);
  }

  /** The watchers that wait for the revision. They may leave during the iteration. */
  *watchers(): Generator<HubWatcher> {
    for (const audience of this.audiences) yield* audience.members;
  }

  /** Adds a watcher. Only before the first `read`. */
  join(watcher: HubWatcher): void {
    let audience: Audience | undefined;
    for (const each of this.index.of(watcher.span) ?? []) if (each.suits(watcher)) audience = each;
    if (audience === undefined) {
      audience = new Audience(watcher);
      this.audiences.add(audience);
      this.index.add(audience);
    }
    audience.members.add(watcher);
    watcher.audience = audience;
    this.waiting++;
  }

  /** Removes a watcher. Drops events that were gathered for it only. */
  leave(watcher: HubWatcher): void {
    const { audience } = watcher;
    if (audience === undefined) return;
    watcher.audience = undefined;
    audience.members.delete(watcher);
    this.waiting--;
    if (audience.members.size > 0) return;
    this.audiences.delete(audience);
    this.index.remove(audience);
  }

  /** Only when the revision is whole. */
  eventsOf({ events, runs, previous }: Audience): WatchEvents {
    return events ?? new StoredEvents(this.history, this.revision, runs, previous);
  }

  /**
   * Gathers up to `rowsMax` changes, or fewer if they are for many watchers or have many bytes.
   * @returns the number of rows read, including those of previous records, or TURN_IS_OVER
   */
  read(rowsMax: number): number {
    const { deliveriesAStepMax, bytesAStepMax } = this.limits;
    const bytesRead = this.position < this.part.length ? 0 : this.readPart(rowsMax);
    const { part, position } = this;
    this.awaitsRows = part.length === 0 && !this.isWhole;
    if (part.length === 0) return TURN_IS_OVER;
    let deliveries = 0;
    let lookups = 0;
    let bytes = 0;
    const audiences: Audience[] = [];
    while (this.position < part.length && deliveries < deliveriesAStepMax && bytes < bytesAStepMax) {
      const event = part[this.position++]!;
      this.index.collect(event.record.key, audiences);
      let withPrevious: WatchEvent | undefined;
      let isHeld = false;
      for (const audience of audiences) {
        deliveries++;
        if (!audience.wants(event)) continue;
        audience.addChange(this.sub);
        if (audience.events === undefined) continue;
        if (audience.previous) withPrevious ??= addPrevious(this.history, event, this.revision);
        this.hold(audience, audience.previous ? withPrevious! : event);
        isHeld = true;
      }
      if (isHeld) this.bytes += bytesOf(withPrevious ?? event);
      if (withPrevious !== undefined) lookups++;
      bytes += withPrevious?.previous?.value.length ?? 0;
      audiences.length = 0;
      this.sub++;
    }
    const isEnough = deliveries >= deliveriesAStepMax || Math.max(bytes, bytesRead) >= bytesAStepMax;
    return isEnough ? TURN_IS_OVER : Math.max(this.position - position + lookups, 1);
  }

  /** @returns its bytes */
  private readPart(rowsMax: number): number {
    const { rowsAStepMax, bytesAStepMax } = this.limits;
    const { events, nextSub, bytes } = this.history.changesOf(this.revision, this.nextSub!, {
      rowsMax: Math.min(rowsMax, rowsAStepMax),
      bytesMax: bytesAStepMax,
    });
    this.part = events;
    this.position = 0;
    this.nextSub = nextSub;
    return bytes;
  }

  /** Past the limit, an audience keeps its events only if they are few. So the total stays below twice the limit. */
  private hold(audience: Audience, event: WatchEvent): void {
    const { bytesHeldMax, watchersAReadingMax } = this.limits;
    audience.events?.push(event);
    audience.bytes += bytesOf(event);
    this.bytes += POINTER_BYTES;
    if (this.bytes > bytesHeldMax && audience.bytes > bytesHeldMax / watchersAReadingMax)
      audience.events = undefined;
  }
}

function bytesOf({ record, previous }: WatchEvent): number {
  const bytes = EVENT_BYTES + record.key.length + record.value.length;
  return previous === undefined
    ? bytes
    : bytes + PREVIOUS_BYTES + previous.key.length + previous.value.length;
}

/** From the first to the last changed key. Used to find concerned watchers, because looking up every key would take too long. */
export function spanAround(events: readonly KeyEvent[]): KeySpan {
  let first = events[0]!.record.key;
  let last = first;
  for (const { record } of events) {
    if (record.key < first) first = record.key;
    else if (record.key > last) last = record.key;
  }
  return { from: first, to: key(`${last}\0`) };
}
