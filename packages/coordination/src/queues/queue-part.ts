/** The messages of one queue in one group, and how they change: delayed, ready, in flight, and gone. */
import { assert } from '@synod/consensus';
import { COUNT, fieldsOf } from '@synod/consensus/bytes/fields.ts';
import type { Backend, BackendReader } from '../backend/backend.ts';
import { SortedPairs } from '../order/sorted-pairs.ts';
import { rowOf } from '../state/field-codec.ts';
import type { LoadSteps } from '../state/load-steps.ts';
import { present } from '../state/present.ts';
import type { JobEvents, LoggedEvent } from './job-events.ts';
import { AGEING_BACKOFF_MS_MAX, IN_FLIGHT_MAX, QUEUE_TIME_MS_MAX, URGENT_RECEIVES_MAX } from './limits.ts';
import { MessageOrder } from './message-order.ts';
import { MessageShelf } from './message-shelf.ts';
import type { MessageState, MessageStatus } from './message-state.ts';
import {
  type Letter,
  MESSAGE_ID_BYTES,
  type MessageStory,
  type NewJob,
  type PartSettings,
} from './queue-commands.ts';
import { FACTS_TABLE, rowKey, SECTION, SETTINGS } from './queue-rows.ts';
import { ReceiveGate } from './receive-gate.ts';
import { EMPTY_STORY, type JobOutcome, type JobRecord, type Stories } from './stories.ts';

/** Durable. The numbers only rise. */
export interface PartFacts {
  readonly queue: number;
  readonly shelf: number;
  settings: PartSettings;
  lastNumber: number;
  /** The last turn in an ordered queue, or else of the messages without a strand; and the highest turn that was received. */
  lastTurn: number;
  servedTurn: number;
  /** Totals of messages, for metrics. */
  sent: number;
  received: number;
  deleted: number;
  deadLettered: number;
  expired: number;
}

export const PART_ROW = rowOf(
  1,
  fieldsOf<PartFacts>({
    queue: COUNT,
    shelf: COUNT,
    settings: SETTINGS,
    lastNumber: COUNT,
    lastTurn: COUNT,
    servedTurn: COUNT,
    sent: COUNT,
    received: COUNT,
    deleted: COUNT,
    deadLettered: COUNT,
    expired: COUNT,
  }),
);

/** The time of a command, as a tick tells it. */
export interface StampTime {
  /** All commands up to this stamp were applied by `atMs` in queue time. */
  readonly seen: number;
  readonly atMs: number;
}

/** What the parts of one group share. */
export interface GroupWideParts {
  readonly backend: Backend;
  readonly stories: Stories;
  readonly events: JobEvents;
  /** Of the current command. */
  readonly stamp: () => number;
  readonly isRevised: () => boolean;
}

export class QueuePart {
  readonly facts: PartFacts;
  readonly shelf: MessageShelf;
  readonly order: MessageOrder;
  readonly counts: Record<MessageStatus, number> = { delayed: 0, ready: 0, inFlight: 0 };
  readonly gate: ReceiveGate;
  /** The numbers of the messages in flight that no receiver holds: they wait for their next attempt. */
  readonly backingOff = new Set<number>();
  /** By the queue in which they failed: how many dead letters are here. */
  readonly deadLetters = new Map<number, number>();
  /** The messages with a story. Only they can have attempts of their own. */
  storyCount = 0;
  private readonly backend: Backend;
  private readonly stories: Stories;
  private readonly events: JobEvents;
  private readonly stamp: () => number;
  private readonly isRevised: () => boolean;
  /** The numbers of messages that await a tick. */
  private readonly awaiting = new Set<number>();
  /** The other hidden messages, by `dueMs`. */
  private readonly deadlines = { delayed: new SortedPairs(), inFlight: new SortedPairs() };
  /** By the time at which their age was 0. */
  private readonly births = new SortedPairs();

  /** It has no messages before `load`. @param rows has the row of its gate */
  constructor(
    { backend, stories, events, stamp, isRevised }: GroupWideParts,
    facts: PartFacts,
    rows: BackendReader,
  ) {
    this.stories = stories;
    this.events = events;
    this.stamp = stamp;
    this.gate = new ReceiveGate(backend, facts.queue, rows);
    this.isRevised = isRevised;
    this.backend = backend;
    this.facts = facts;
    this.shelf = new MessageShelf(backend, facts.shelf);
    this.order = new MessageOrder(this.shelf, facts.settings.isOrdered);
  }

  load(rows: BackendReader): LoadSteps {
    return this.shelf.eachIn(rows, (message) => this.index(message));
  }

  /** How many receives of one message each would succeed. */
  get available(): number {
    return Math.min(this.order.offeredCount, this.room);
  }

  /** How many messages receivers have. */
  get held(): number {
    return this.counts.inFlight - this.backingOff.size;
  }

  /** How many more they may get now. */
  get room(): number {
    return Math.max(0, Math.min(Math.min(IN_FLIGHT_MAX, this.gate.runningMax) - this.held, this.gate.room));
  }

  get awaitsTick(): boolean {
    return this.awaiting.size > 0 || this.gate.awaitsTick;
  }

  /** When the next hidden message becomes ready, or the rate limit has room again, in queue time. */
  get nextReadyMs(): number {
    const { delayed, inFlight } = this.deadlines;
    return Math.min(delayed.firstRank + this.sharedDelayMs, inFlight.firstRank, this.gate.nextRoomMs);
  }

  /** When a tick has work here, in queue time: a message awaits its time, becomes ready, or is too old. */
  get nextTickMs(): number {
    if (this.awaitsTick) return 0;
    return Math.min(this.nextReadyMs, this.births.firstRank + this.facts.settings.retentionMs);
  }

  /** The delay that is not part of `dueMs`, so that a change affects all delayed messages at once (Q16). */
  get sharedDelayMs(): number {
    const { isOrdered, delayMs } = this.facts.settings;
    return isOrdered ? delayMs : 0;
  }

  /** When the age of the oldest message was 0, in queue time. */
  get oldestBirthMs(): number {
    return this.births.firstRank;
  }

  /** Undefined if there are only delayed messages, or ones that came since the last tick. */
  get oldest(): MessageState | undefined {
    const first = this.births.first();
    const message = first && this.shelf.get(first.number);
    return message?.status === 'delayed' ? undefined : message;
  }

  storyOf(message: MessageState | undefined): MessageStory | undefined {
    return message && this.stories.of(this.shelf.id, message);
  }

  /** @param source for a dead letter, the queue in which it failed */
  job(id: string, source = 0): JobRecord | undefined {
    return this.stories.job(this.shelf.id, id, source);
  }

  tell(message: MessageState, story: MessageStory): void {
    if (!message.hasStory) this.storyCount++;
    this.stories.write(this.shelf.id, message, story);
    this.shelf.save(message);
  }

  /** Tells the followers of the queue, if it has any. */
  announce(message: MessageState, kind: LoggedEvent['kind'], text = ''): void {
    const { queue } = this.facts;
    if (!this.events.logs.has(queue)) return;
    const content = present(this.shelf.content(message.number), 'a stored message has its content');
    const messageId = content.subarray(0, MESSAGE_ID_BYTES);
    this.events.add(queue, {
      kind,
      id: this.storyOf(message)?.id ?? '',
      messageId,
      attempt: message.receives,
      text,
    });
  }

  /** Adds a message that is new to the cluster. @returns its number */
  send({ message: { content, strand, priority, delayMs }, id, keepMs, sentMs, rules }: NewJob): number {
    const { queue, settings } = this.facts;
    const story =
      id === '' && rules === undefined ? undefined : { ...EMPTY_STORY, id, keepMs, sentMs, rules };
    const letter = {
      queue,
      content,
      strand,
      priority,
      receives: 0,
      firstReceivedMs: 0,
      ageMs: 0,
      source: 0,
      story,
    };
    this.facts.sent++;
    return this.add(letter, this.stamp(), settings.isOrdered ? 0 : delayMs);
  }

  /** The job takes the place of the message with its id. If a receiver holds that message, the job waits for its end (U11). */
  replace(job: NewJob): void {
    const record = this.job(job.id);
    const message =
      record === undefined || record.end !== undefined ? undefined : this.shelf.indexed(record.number);
    if (message !== undefined && isHeld(message)) {
      this.stories.setSuccessor(this.shelf.id, message, job);
      this.shelf.save(message);
      return;
    }
    if (message !== undefined) {
      this.remove(message);
      this.facts.deleted++;
    }
    this.send(job);
  }

  /** Ends a message that has a successor, in place of a further attempt. */
  giveWay(message: MessageState): void {
    this.remove(message, 'moved');
    this.facts.deleted++;
  }

  /** @param delayMs besides the shared delay. Undefined: the message is ready at once @returns its number */
  add(letter: Letter, stamp: number, delayMs?: number): number {
    const message: MessageState = {
      number: ++this.facts.lastNumber,
      strand: letter.strand,
      priority: letter.priority,
      turn: this.nextTurn(letter.strand),
      source: letter.source,
      broughtAgeMs: letter.ageMs,
      status: delayMs !== undefined && delayMs + this.sharedDelayMs > 0 ? 'delayed' : 'ready',
      since: 'changed',
      hasStory: false,
      shortStory: undefined,
      hasSuccessor: false,
      receives: letter.receives,
      fence: 0,
      firstReceivedMs: letter.firstReceivedMs,
      awaits: stamp,
      dueMs: delayMs ?? 0,
      bornMs: 0,
      takenMs: 0,
    };
    this.shelf.add(message, letter.content);
    this.index(message);
    if (letter.story !== undefined) this.tell(message, letter.story);
    return message.number;
  }

  /** A job keeps its id with the outcome, if one is given. Without an outcome, its successor goes too. */
  remove(message: MessageState, outcome?: JobOutcome, result?: string): void {
    assert(this.counts[message.status] > 0, 'a removed message was counted');
    if (outcome === 'done' || outcome === 'expired') this.announce(message, outcome, result);
    const successor = outcome && message.hasSuccessor && this.stories.successorOf(this.shelf.id, message);
    this.stories.end(this.shelf.id, message, outcome, result);
    this.countDeadLetter(message, -1);
    if (message.hasStory) this.storyCount--;
    this.forgetDeadline(message);
    this.awaiting.delete(message.number);
    if (message.bornMs !== 0) this.births.delete(birthOf(message), message.number);
    this.counts[message.status]--;
    this.order.removed(message);
    this.shelf.remove(message.number);
    if (successor) this.send(successor);
  }

  /** Hides a message for a time that counts from the command with this stamp. 0 makes it ready (Q6). */
  hide(
    message: MessageState,
    { hiddenMs, stamp }: { readonly hiddenMs: number; readonly stamp: number },
  ): void {
    if (hiddenMs === 0) {
      this.comeBack(message);
      return;
    }
    this.changeStatus(message, 'inFlight');
    message.awaits = stamp;
    message.dueMs = hiddenMs;
    this.awaiting.add(message.number);
    this.shelf.save(message);
  }

  /** Hides a message whose attempt has failed. */
  backOff(message: MessageState, backoffMs: number, stamp: number): void {
    message.since = 'failed';
    this.hide(message, { hiddenMs: backoffMs, stamp });
    if (backoffMs > 0) this.backingOff.add(message.number);
    if (backoffMs <= AGEING_BACKOFF_MS_MAX || message.bornMs === 0) return;
    this.births.delete(birthOf(message), message.number);
    message.bornMs = Math.min(message.bornMs + backoffMs, QUEUE_TIME_MS_MAX);
    this.births.add(birthOf(message), message.number);
  }

  /** The message keeps its place in the order. */
  makeReady(message: MessageState): void {
    this.changeStatus(message, 'ready');
    this.shelf.save(message);
  }

  /** Begins the delays, timeouts and ages that await this time. */
  learnTime({ seen, atMs }: StampTime): void {
    for (const number of this.awaiting) {
      const message = this.shelf.indexed(number);
      if (message.awaits > seen) continue;
      this.awaiting.delete(number);
      message.awaits = 0;
      message.dueMs += atMs;
      if (message.status !== 'ready') this.deadlines[message.status].add(message.dueMs, number);
      if (message.status === 'inFlight' && message.takenMs === 0) message.takenMs = atMs;
      if (message.bornMs === 0) {
        // A message does not age during its own delay, which may be longer than the retention.
        const isLong = this.backingOff.has(number) && message.dueMs - atMs > AGEING_BACKOFF_MS_MAX;
        message.bornMs = message.status === 'delayed' || isLong ? message.dueMs : atMs;
        this.births.add(birthOf(message), number);
      }
      this.shelf.save(message);
    }
  }

  /** Makes due messages ready, and removes those that are too old (Q22). @returns how many, at most `countMax` */
  passTime(nowMs: number, countMax: number): number {
    const due = this.deadlines.inFlight.numbers(countMax, { to: nowMs });
    due.push(...this.deadlines.delayed.numbers(countMax - due.length, { to: nowMs - this.sharedDelayMs }));
    for (const message of due.map((number) => this.shelf.indexed(number)))
      if (message.status === 'inFlight') this.comeBack(message);
      else this.makeReady(message);
    const old = this.births.numbers(countMax - due.length, { to: nowMs - this.facts.settings.retentionMs });
    for (const number of old) this.remove(this.shelf.indexed(number), 'expired');
    this.facts.expired += old.length;
    return due.length + old.length;
  }

  store(): void {
    this.shelf.store();
    this.backend.put(FACTS_TABLE, rowKey(SECTION.parts, this.facts.queue), PART_ROW.encode(this.facts));
  }

  /** A message that was received and not deleted lines up as if it were sent now, so that it starves no other (Q30). */
  private comeBack(message: MessageState): void {
    if (this.isRevised()) {
      // After a receive with a timeout of 0 it is still offered, under its old turn.
      if (message.status === 'ready') this.order.withdraw(message);
      // One turn later, so that the first message of each other strand comes before it.
      const turn = this.nextTurn(message.strand, this.facts.servedTurn + 1);
      this.order.reassign(message, turn, message.receives < URGENT_RECEIVES_MAX);
      if (message.status === 'ready') this.order.offer(message);
    }
    this.makeReady(message);
  }

  /** In a queue without order, strands take turns: the backlog of one does not delay the others. */
  private nextTurn(strand: number, after = this.facts.servedTurn): number {
    const { facts } = this;
    if (facts.settings.isOrdered) return this.isRevised() ? ++facts.lastTurn : 0;
    const turn = Math.max(after, strand === 0 ? facts.lastTurn : this.order.lastTurnOf(strand)) + 1;
    if (strand === 0) facts.lastTurn = turn;
    return turn;
  }

  private index(message: MessageState): void {
    this.counts[message.status]++;
    this.order.added(message);
    this.countDeadLetter(message, 1);
    if (message.hasStory) this.storyCount++;
    if (message.status === 'inFlight' && message.since === 'failed') this.backingOff.add(message.number);
    if (message.bornMs !== 0) this.births.add(birthOf(message), message.number);
    if (message.awaits !== 0) this.awaiting.add(message.number);
    else if (message.status !== 'ready') this.deadlines[message.status].add(message.dueMs, message.number);
  }

  private changeStatus(message: MessageState, status: MessageStatus): void {
    this.forgetDeadline(message);
    if (message.status === status) return;
    assert(this.counts[message.status] > 0, 'a changed message was counted');
    if (message.status === 'ready') this.order.withdraw(message);
    this.counts[message.status]--;
    message.status = status;
    this.counts[status]++;
    if (status === 'ready') this.order.offer(message);
  }

  private countDeadLetter({ source }: MessageState, change: 1 | -1): void {
    if (source === 0) return;
    const count = (this.deadLetters.get(source) ?? 0) + change;
    if (count === 0) this.deadLetters.delete(source);
    else this.deadLetters.set(source, count);
  }

  private forgetDeadline({ status, awaits, dueMs, number }: MessageState): void {
    this.backingOff.delete(number);
    if (status !== 'ready' && awaits === 0) this.deadlines[status].delete(dueMs, number);
  }
}

/** Whether a receiver has the message. */
export function isHeld({ status, since }: MessageState): boolean {
  return status === 'inFlight' && since !== 'failed';
}

function birthOf({ bornMs, broughtAgeMs }: MessageState): number {
  return bornMs - broughtAgeMs;
}
