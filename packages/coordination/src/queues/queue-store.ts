/** All parts of queues in one group, with what they share: the clock, remembered ids, the outbox, and old shelves. */

import { COUNT, fieldsOf } from '@synod/consensus/bytes/fields.ts';
import type { Backend, BackendReader } from '../backend/backend.ts';
import { DeadlineHeap, type HeapItem, heapItem } from '../leases/deadline-heap.ts';
import { rowOf } from '../state/field-codec.ts';
import { eachRow, type LoadSteps } from '../state/load-steps.ts';
import { present } from '../state/present.ts';
import { AMOUNT_MAX } from './command-ranges.ts';
import { JobEvents } from './job-events.ts';
import {
  DEDUPLICATION_WINDOW_MS,
  DROPPED_KEPT,
  EARLIER_WINDOWS_MS,
  INVOCATION_WINDOW_MS,
  MESSAGES_A_TICK_MAX,
} from './limits.ts';
import { MessageShelf } from './message-shelf.ts';
import { QueueOutbox } from './outbox.ts';
import {
  type DueRun,
  type GateRules,
  type Letter,
  type PartSettings,
  PUBLISHED,
  type QueueTick,
} from './queue-commands.ts';
import { PART_ROW, type PartFacts, QueuePart } from './queue-part.ts';
import { FACTS_TABLE, rowKey, rowsOf, SECTION, secondOf } from './queue-rows.ts';
import { RecentIds } from './recent-ids.ts';
import { RecurringJobs } from './recurring-jobs.ts';
import { Stories } from './stories.ts';

/** Durable. All numbers only rise. */
export interface QueueClock {
  /** Rises with each command, to at least the log index of its entry. */
  stamp: number;
  /** Queue time. It begins at 1, because 0 stands for a time that is not known yet. */
  nowMs: number;
  ticks: number;
  lastShelf: number;
}

const FIRST_CLOCK: Readonly<QueueClock> = { stamp: 0, nowMs: 1, ticks: 0, lastShelf: 0 };
const CLOCK_ROW = rowOf(
  1,
  fieldsOf<QueueClock>({ stamp: COUNT, nowMs: COUNT, ticks: COUNT, lastShelf: COUNT }),
);
const NUMBER_ROW = rowOf(1, COUNT);
const NEW_PART = {
  lastNumber: 0,
  lastTurn: 0,
  servedTurn: 0,
  sent: 0,
  received: 0,
  deleted: 0,
  deadLettered: 0,
  expired: 0,
};

export class QueueStore {
  clock: QueueClock = { ...FIRST_CLOCK };
  /** By queue. The order differs between members. */
  readonly parts = new Map<number, QueuePart>();
  /** The highest id of a queue that this group has or has dropped. 0: none. */
  highestQueue = 0;
  /** From `unload` until the load. The parts must not be read then. */
  isUnloaded = false;
  readonly deadlines = new PartDeadlines();
  readonly outbox: QueueOutbox;
  readonly stories: Stories;
  readonly events: JobEvents;
  readonly recurring: RecurringJobs;
  readonly stamp = (): number => this.clock.stamp;
  readonly invocations: RecentIds;
  readonly deduplications: RecentIds;
  readonly attempts: RecentIds;
  readonly windows: readonly RecentIds[];
  /** The queues that the current command has touched. */
  readonly touched = new Set<number>();
  /** Whether the cluster version has reached REVISED_IN. */
  readonly isRevised: () => boolean;
  readonly backend: Backend;
  /** The parts that have changed since the last commit. */
  private readonly changed = new Set<QueuePart>();
  /** Shelves of purged and deleted parts that still have rows, lowest first. */
  private oldShelves: number[] = [];
  private storedStamp = 0;

  constructor(backend: Backend, isRevised: () => boolean, sharesRows: () => boolean) {
    this.isRevised = isRevised;
    this.backend = backend;
    this.outbox = new QueueOutbox(backend);
    this.stories = new Stories(backend, this.stamp, sharesRows);
    this.events = new JobEvents(backend);
    this.recurring = new RecurringJobs(backend);
    const callsOf = (name: keyof typeof EARLIER_WINDOWS_MS) =>
      new RecentIds(backend, {
        section: SECTION[name],
        windowMs: () => (isRevised() ? INVOCATION_WINDOW_MS : EARLIER_WINDOWS_MS[name]),
      });
    this.invocations = callsOf('invocations');
    this.deduplications = new RecentIds(backend, {
      section: SECTION.deduplications,
      windowMs: () => DEDUPLICATION_WINDOW_MS,
    });
    this.attempts = callsOf('attempts');
    this.windows = [this.invocations, this.deduplications, this.attempts];
  }

  /** Whether rows of purged or deleted queues wait for ticks to remove them. */
  get hasGarbage(): boolean {
    return this.oldShelves.length > 0 || this.recurring.hasDropped;
  }

  /** Lets go of all that grows with the messages. Only a load may follow. */
  unload(): void {
    this.isUnloaded = true;
    this.changed.clear();
    this.parts.clear();
    this.deadlines.reset([]);
    for (const window of this.windows) window.clear();
  }

  *prepareLoad(rows: BackendReader): LoadSteps<() => void> {
    const parts = yield* this.readParts(rows);
    const oldShelves: number[] = [];
    yield* eachRow(rows, FACTS_TABLE, ({ key }) => oldShelves.push(secondOf(key)), rowsOf(SECTION.garbage));
    const windowLoads: (() => void)[] = [];
    for (const window of this.windows) windowLoads.push(yield* window.prepareLoad(rows));
    return () => {
      this.unload();
      this.isUnloaded = false;
      for (const part of parts) this.parts.set(part.facts.queue, part);
      this.deadlines.reset(parts);
      this.oldShelves = oldShelves;
      for (const load of windowLoads) load();
      this.loadFacts();
    };
  }

  private *readParts(rows: BackendReader): LoadSteps<QueuePart[]> {
    const facts: PartFacts[] = [];
    yield* eachRow(
      rows,
      FACTS_TABLE,
      ({ value }) => facts.push(PART_ROW.decode(value)),
      rowsOf(SECTION.parts),
    );
    const parts: QueuePart[] = [];
    for (const one of facts) {
      const part = new QueuePart(this, one, rows);
      parts.push(part);
      yield* part.load(rows);
      yield;
    }
    return parts;
  }

  /** Reads a few rows, however many messages there are. */
  private loadFacts(): void {
    const { backend } = this;
    const clock = backend.get(FACTS_TABLE, rowKey(SECTION.clock, 0));
    this.clock = clock === undefined ? { ...FIRST_CLOCK } : CLOCK_ROW.decode(clock);
    this.storedStamp = this.clock.stamp;
    const [dropped] = backend.scan(FACTS_TABLE, { ...rowsOf(SECTION.dropped), reverse: true, limit: 1 });
    this.highestQueue = Math.max(dropped === undefined ? 0 : secondOf(dropped.key), ...this.parts.keys());
    this.outbox.load();
    this.stories.timers.load();
    this.events.load();
    this.recurring.load();
  }

  /** Writes nothing before the first command, so a cluster without queues has the rows of older releases. */
  store(): void {
    if (this.storedStamp === this.clock.stamp) return;
    this.storedStamp = this.clock.stamp;
    this.backend.put(FACTS_TABLE, rowKey(SECTION.clock, 0), CLOCK_ROW.encode(this.clock));
    this.storeParts(Number.POSITIVE_INFINITY);
    this.stories.timers.store();
    this.events.store();
    for (const window of this.windows) window.store();
  }

  /** Call it between commands. @returns how many changed parts are left */
  storeParts(countMax: number): number {
    const leftMin = this.changed.size - countMax;
    for (const part of this.changed) {
      if (this.changed.size <= leftMin) break;
      part.store();
      this.changed.delete(part);
    }
    return this.changed.size;
  }

  /** The part of a queue, for a command that may change it. */
  edit(queue: number): QueuePart | undefined {
    const part = this.parts.get(queue);
    if (part === undefined) return undefined;
    this.changed.add(part);
    this.deadlines.outdate(part);
    this.touched.add(queue);
    return part;
  }

  /** A letter for a deleted queue ends with that queue. A published one counts as sent, and waits for the queue's delay. */
  deliver(letter: Letter): void {
    const part = this.edit(letter.queue);
    if (part === undefined || letter.source !== PUBLISHED) {
      part?.add(letter, this.clock.stamp);
      return;
    }
    const { isOrdered, delayMs } = part.facts.settings;
    part.facts.sent++;
    part.add({ ...letter, source: 0 }, this.clock.stamp, isOrdered ? 0 : Math.min(delayMs, AMOUNT_MAX));
  }

  /** @returns whether the run has sent its job. It sends none if the queue knows the job's id. */
  recur(run: DueRun): boolean {
    const part = this.recurring.advance(run, this.clock.stamp) ? this.edit(run.queue) : undefined;
    if (part === undefined || part.job(run.job.id) !== undefined) return false;
    part.send(run.job);
    return true;
  }

  hasDropped(queue: number): boolean {
    return this.backend.get(FACTS_TABLE, rowKey(SECTION.dropped, queue)) !== undefined;
  }

  /** @returns false if the queue was deleted */
  configure(queue: number, settings: PartSettings, gate?: GateRules): boolean {
    if (this.hasDropped(queue)) return false;
    const facts = this.edit(queue)?.facts;
    if (facts === undefined) this.openPart({ ...NEW_PART, queue, settings });
    else if (settings.version > facts.settings.version)
      facts.settings = { ...settings, isOrdered: facts.settings.isOrdered };
    else return true;
    this.parts.get(queue)?.gate.set(gate);
    return true;
  }

  /** Takes the same time however many messages there are. Their numbers are not used again. */
  purge(part: QueuePart): void {
    this.closePart(part);
    this.openPart(part.facts);
  }

  drop(queue: number): void {
    const part = this.edit(queue);
    part?.gate.set(undefined);
    if (part !== undefined) this.closePart(part);
    this.recurring.drop(queue);
    this.events.drop(queue);
    this.backend.remove(FACTS_TABLE, rowKey(SECTION.parts, queue));
    this.backend.put(FACTS_TABLE, rowKey(SECTION.dropped, queue), NUMBER_ROW.encode(this.clock.stamp));
    this.highestQueue = Math.max(this.highestQueue, queue);
    if (this.isRevised()) this.forgetDropped(queue - DROPPED_KEPT.queues);
  }

  /** @returns how many messages it made ready or removed */
  tick({ elapsedMs, seen, seenAgoMs }: QueueTick): number {
    this.clock.ticks++;
    this.clock.nowMs += elapsedMs;
    const { nowMs } = this.clock;
    const time = { seen, atMs: nowMs - Math.min(seenAgoMs, elapsedMs) };
    for (const window of this.windows) {
      window.learnTime(time);
      window.passTime(nowMs, MESSAGES_A_TICK_MAX);
    }
    const busy = this.deadlines.due(nowMs);
    // Equal shares: a queue with many due messages does not delay the others.
    const share = Math.ceil(MESSAGES_A_TICK_MAX / busy.length);
    let count = this.sweep() + this.stories.passTime(time, nowMs, MESSAGES_A_TICK_MAX);
    count +=
      this.recurring.sweep(MESSAGES_A_TICK_MAX) + this.events.passTime(time, nowMs, MESSAGES_A_TICK_MAX);
    for (const part of busy) {
      this.edit(part.facts.queue);
      part.learnTime(time);
      part.gate.passTime(time, nowMs);
      count += part.passTime(nowMs, share);
    }
    return count;
  }

  /** Removes more rows than a deletion adds, so they do not pile up. */
  private forgetDropped(belowQueue: number): void {
    const rows = [...this.backend.scan(FACTS_TABLE, { ...rowsOf(SECTION.dropped), limit: 2 })];
    for (const { key, value } of rows)
      if (secondOf(key) < belowQueue && NUMBER_ROW.decode(value) + DROPPED_KEPT.commands < this.clock.stamp)
        this.backend.remove(FACTS_TABLE, key);
  }

  private openPart(facts: Omit<PartFacts, 'shelf'>): void {
    this.parts.set(
      facts.queue,
      new QueuePart(this, { ...facts, shelf: ++this.clock.lastShelf }, this.backend),
    );
    this.highestQueue = Math.max(this.highestQueue, facts.queue);
    this.edit(facts.queue);
  }

  private closePart(part: QueuePart): void {
    const { shelf, counts } = part;
    shelf.store();
    this.changed.delete(part);
    this.deadlines.remove(part);
    this.parts.delete(part.facts.queue);
    if (counts.delayed + counts.ready + counts.inFlight === 0) return;
    this.oldShelves = [...this.oldShelves, shelf.id].sort((one, other) => one - other);
    this.backend.put(FACTS_TABLE, rowKey(SECTION.garbage, shelf.id), NUMBER_ROW.encode(0));
  }

  /** Removes messages from the first old shelf. Its row says where to go on. @returns how many */
  private sweep(): number {
    const [id] = this.oldShelves;
    if (id === undefined) return 0;
    const key = rowKey(SECTION.garbage, id);
    const shelf = new MessageShelf(this.backend, id);
    const messages = shelf.list(
      NUMBER_ROW.decode(
        present(this.backend.get(FACTS_TABLE, key), 'the messages of a purged queue have a row of progress'),
      ),
      MESSAGES_A_TICK_MAX,
    );
    for (const message of messages) {
      this.stories.end(id, message);
      shelf.remove(message.number);
    }
    shelf.store();
    if (messages.length === MESSAGES_A_TICK_MAX)
      this.backend.put(
        FACTS_TABLE,
        key,
        NUMBER_ROW.encode(present(messages.at(-1), 'a full batch has a last message').number),
      );
    else {
      this.backend.remove(FACTS_TABLE, key);
      this.oldShelves.shift();
    }
    return messages.length;
  }
}

/** Finds the parts that need a tick, without visiting the others. Do not ask while a part is being changed. */
class PartDeadlines {
  private readonly heap = new DeadlineHeap<QueuePart>();
  private readonly items = new WeakMap<QueuePart, HeapItem<QueuePart>>();
  private readonly hiding = new Set<QueuePart>();
  /** They may have changed since the heap and `hiding` took note of them. */
  private outdated = new Set<QueuePart>();

  /** The earliest `nextTickMs`. */
  get nextMs(): number {
    this.update();
    return this.heap.first()?.atMs ?? Number.POSITIVE_INFINITY;
  }

  /** Whether a part has a `nextReadyMs`. */
  get isAnyHiding(): boolean {
    this.update();
    return this.hiding.size > 0;
  }

  /** S7: sorted by queue. The heap's order differs between members, and the ends of jobs share rows in the order of this list. */
  due(nowMs: number): QueuePart[] {
    this.update();
    for (let item = this.heap.first(); item && item.atMs <= nowMs; item = this.heap.first()) {
      this.heap.remove(item);
      this.outdate(item.value);
    }
    return [...this.outdated].sort((one, other) => one.facts.queue - other.facts.queue);
  }

  outdate(part: QueuePart): void {
    this.outdated.add(part);
  }

  remove(part: QueuePart): void {
    const item = this.items.get(part);
    if (item !== undefined) this.heap.remove(item);
    this.hiding.delete(part);
    this.outdated.delete(part);
  }

  reset(parts: Iterable<QueuePart>): void {
    this.heap.clear();
    this.hiding.clear();
    this.outdated = new Set(parts);
  }

  private update(): void {
    for (const part of this.outdated) {
      const item = this.items.get(part) ?? heapItem(part);
      this.items.set(part, item);
      this.heap.place(item, part.nextTickMs);
      if (Number.isFinite(part.nextReadyMs)) this.hiding.add(part);
      else this.hiding.delete(part);
    }
    this.outdated.clear();
  }
}
