/** The rules of sending, receiving and acknowledging messages (docs/internals/spec/queues.md). */

import { ByteReader, ByteWriter, latin1Decode, latin1Encode, unreachable } from '@synod/consensus';
import { COUNT, fieldsOf, LATIN1, listOf, optional } from '@synod/consensus/bytes/fields.ts';
import { rowOf } from '../state/field-codec.ts';
import { present } from '../state/present.ts';
import { DEAD_LETTER_ROUNDS_MAX, FAILURES_KEPT, HIDDEN_MS_MAX } from './limits.ts';
import { turnOf } from './message-order.ts';
import type { MessageState } from './message-state.ts';
import {
  type AcceptedMessage,
  type JobFailure,
  type JobRemoval,
  type JobSend,
  type JobsSend,
  type Letter,
  MESSAGE_ID_BYTES,
  type MessageMove,
  type NewJob,
  type PartAddress,
  type PartCommand,
  type QueueHide,
  type QueueOutcome,
  type QueueSend,
  type QueueTake,
  type Receipt,
  type ReceiptDemand,
  type ReceiptOutcome,
  type TakenMessage,
} from './queue-commands.ts';
import { isHeld, type QueuePart } from './queue-part.ts';
import type { QueueStore } from './queue-store.ts';
import { EMPTY_STORY } from './stories.ts';

type History = Pick<Letter, 'receives' | 'firstReceivedMs' | 'ageMs' | 'source'>;
const NO_HISTORY: History = { receives: 0, firstReceivedMs: 0, ageMs: 0, source: 0 };
const NO_JOB: Omit<NewJob, 'message'> = { id: '', keepMs: 0, sentMs: 0 };
/** The answer to a send, as it is remembered with the invocation. */
const ANSWER = rowOf(1, listOf(fieldsOf<AcceptedMessage>({ number: COUNT, firstId: optional(LATIN1) })));

export class Deliveries {
  private readonly store: QueueStore;

  constructor(store: QueueStore) {
    this.store = store;
  }

  apply(part: QueuePart, command: PartCommand): QueueOutcome {
    switch (command.kind) {
      case 'send':
        return this.send(part, command);
      case 'take':
        return {
          kind: 'queueTaken',
          messages: (this.repeat(part, command) ?? this.take(part, command)).map(takenOf),
        };
      case 'settle':
        return {
          kind: 'queueReceipts',
          outcomes: command.receipts.map((receipt) => this.settle(part, receipt, command.demand)),
        };
      case 'hide':
        return {
          kind: 'queueReceipts',
          outcomes: command.receipts.map((receipt) => this.hide(part, receipt, command.demand)),
        };
      case 'giveBack':
        for (const receipt of command.receipts) this.giveBack(part, receipt);
        return { kind: 'queueDone' };
      case 'purge':
        if (this.isFirstAttempt(command.invocation)) this.store.purge(part);
        return { kind: 'queueDone' };
      case 'move':
        return { kind: 'queueMoved', count: command.moves.filter((move) => this.move(part, move)).length };
      case 'sendJob':
        return this.sendJob(part, command);
      case 'report':
        return outcomeOf(this.report(part, command.receipt, command.progress));
      case 'finish':
        return outcomeOf(this.settle(part, command.receipt, 'latest', command.result));
      case 'fail':
        return outcomeOf(this.fail(part, command));
      case 'hasten':
        return { kind: 'queueMoved', count: hasten(part, command.number) ? 1 : 0 };
      case 'remove':
        return { kind: 'queueMoved', count: this.remove(part, command) };
      case 'sendJobs':
        return this.sendJobs(part, command);
      case 'postpone':
        return outcomeOf(this.postpone(part, command.receipt, command.delayMs));
      case 'follow':
        this.store.events.follow(command.queue, this.stamp, command.roomBytes);
        return { kind: 'queueDone' };
      case 'setRecurring':
        this.store.recurring.set(command.queue, command.recurring, this.stamp);
        return { kind: 'queueDone' };
      case 'removeRecurring':
        return { kind: 'queueMoved', count: this.store.recurring.remove(command.queue, command.id) ? 1 : 0 };
      default:
        return unreachable(command);
    }
  }

  /** The message of a receipt, or why the receipt does not count. */
  find(part: QueuePart, { number, fence }: Receipt, demand: ReceiptDemand): MessageState | 'gone' | 'stale' {
    const message = part.shelf.get(number);
    if (message === undefined || fence > message.fence) return 'gone';
    if (demand !== 'any' && fence < message.fence) return 'stale';
    return demand === 'held' && !isHeld(message) ? 'stale' : message;
  }

  settle(part: QueuePart, receipt: Receipt, demand: ReceiptDemand, result?: string): ReceiptOutcome {
    const message = this.find(part, receipt, demand);
    if (typeof message === 'string') return message;
    part.remove(message, 'done', result);
    part.facts.deleted++;
    return 'done';
  }

  /** The messages of an earlier take with this id. Undefined if there was none, or one of them has changed (Q28). */
  takenBy(part: QueuePart, attempt: string): MessageState[] | undefined {
    const remembered = this.store.attempts.get(attempt);
    if (remembered === undefined) return undefined;
    const [fence, ...numbers] = unpack(remembered);
    const messages = numbers.flatMap((number) => part.shelf.get(number) ?? []);
    const isUntouched = (message: MessageState): boolean =>
      message.fence === fence && (message.since === 'taken' || message.since === 'repeated');
    if (messages.length < numbers.length || !messages.every(isUntouched)) return undefined;
    // U9: if their timeout has ended, other messages may have taken their place.
    const returned = messages.filter((message) => !isHeld(message)).length;
    return returned === 0 || part.held + returned <= part.gate.runningMax ? messages : undefined;
  }

  private get stamp(): number {
    return this.store.clock.stamp;
  }

  private isFirstAttempt(invocation: string): boolean {
    if (invocation === '') return true;
    if (this.store.invocations.get(invocation) !== undefined) return false;
    this.store.invocations.remember({ stamp: this.stamp, id: invocation, value: '' });
    return true;
  }

  private sendJob(part: QueuePart, { invocation, message, id, keepMs, sentMs }: JobSend): QueueOutcome {
    if (part.job(id) !== undefined) return { kind: 'queueSent', messages: [] };
    return this.send(part, { invocation, messages: [message] }, { id, keepMs, sentMs });
  }

  private sendJobs(part: QueuePart, { invocation, jobs }: JobsSend): QueueOutcome {
    const { deduplications, invocations } = this.store;
    const first = invocations.get(invocation);
    if (first !== undefined) return { kind: 'queueJobsSent', duplicates: answerIn(first) };
    if (invocations.isFull || (part.facts.settings.isOrdered && deduplications.isFull))
      return { kind: 'queueBusy' };
    const duplicates: AcceptedMessage[] = [];
    for (const [number, { job, mode }] of jobs.entries()) {
      if (mode === 'replace') part.replace(job);
      else if (mode === 'duplicate' || (job.id !== '' && part.job(job.id) !== undefined))
        duplicates.push({ number, firstId: undefined });
      else {
        const { firstId } = this.accept(part, job);
        if (firstId !== undefined) duplicates.push({ number, firstId });
      }
    }
    const value = duplicates.length === 0 ? '' : latin1Decode(ANSWER.encode(duplicates));
    if (invocation !== '') invocations.remember({ stamp: this.stamp, id: invocation, value });
    return { kind: 'queueJobsSent', duplicates };
  }

  private send(
    part: QueuePart,
    { invocation, messages }: Pick<QueueSend, 'invocation' | 'messages'>,
    job = NO_JOB,
  ): QueueOutcome {
    const { deduplications, invocations } = this.store;
    const { isOrdered } = part.facts.settings;
    if ((isOrdered ? deduplications : invocations).isFull) return { kind: 'queueBusy' };
    const first = invocation === '' ? undefined : invocations.get(invocation);
    if (first !== undefined) return { kind: 'queueSent', messages: answerIn(first) };
    // The answer of a queue without order follows from the invocation alone.
    const keepsAnswer = isOrdered && invocation !== '' && this.store.isRevised();
    if (keepsAnswer && invocations.isFull) return { kind: 'queueBusy' };
    const accepted = messages.map((message) => this.accept(part, { ...job, message }));
    const value = keepsAnswer ? latin1Decode(ANSWER.encode(accepted)) : '';
    if (invocation !== '') invocations.remember({ stamp: this.stamp, id: invocation, value });
    return { kind: 'queueSent', messages: accepted };
  }

  private accept(part: QueuePart, job: NewJob): AcceptedMessage {
    const { message } = job;
    if (message.deduplication === '') return { number: part.send(job), firstId: undefined };
    // With the shelf, so that a purge forgets the ids (Q19).
    const id = pack([part.shelf.id], latin1Encode(message.deduplication));
    const first = this.store.deduplications.get(id);
    if (first !== undefined) {
      const reader = new ByteReader(latin1Encode(first));
      return { number: reader.varint(), firstId: first.slice(reader.offset) };
    }
    const accepted = { number: part.send(job), firstId: undefined };
    const value = pack([accepted.number], message.content.subarray(0, MESSAGE_ID_BYTES));
    this.store.deduplications.remember({ stamp: this.stamp, id, value });
    return accepted;
  }

  private repeat(part: QueuePart, { attempt, hiddenMs }: QueueTake): MessageState[] | undefined {
    const messages = this.takenBy(part, attempt);
    for (const message of messages ?? []) {
      message.since = 'repeated';
      part.hide(message, { hiddenMs, stamp: this.stamp });
    }
    return messages;
  }

  private take(part: QueuePart, command: QueueTake): MessageState[] {
    const { stamp } = this;
    const { attempt, hiddenMs, wallMs } = command;
    const messages = this.nextAlive(part, command);
    for (const message of messages) {
      message.receives++;
      message.fence = stamp;
      message.since = 'taken';
      message.takenMs = 0;
      message.firstReceivedMs ||= wallMs;
      part.facts.servedTurn = Math.max(part.facts.servedTurn, turnOf(message));
      part.hide(message, { hiddenMs, stamp });
    }
    part.facts.received += messages.length;
    part.gate.pass(messages.length, stamp);
    if (attempt !== '' && messages.length > 0 && !this.store.attempts.isFull)
      this.store.attempts.remember({
        stamp,
        id: attempt,
        value: pack([stamp, ...messages.map(({ number }) => number)]),
      });
    return messages;
  }

  /** The next messages, after those that get no further attempt have left: for a successor, or as dead letters (Q20). */
  private nextAlive(part: QueuePart, { count, deadLetters: asked }: QueueTake): MessageState[] {
    const room = Math.min(count, part.room);
    const deadLetters = asked !== undefined && this.reaches(asked.to) ? asked : undefined;
    // Each queue delivers a message once, or it would circle between two queues that name each other.
    const isOver = (message: MessageState): boolean =>
      message.hasSuccessor ||
      (message.fence !== 0 && deadLetters !== undefined && isUsedUp(part, message, deadLetters));
    for (let round = 0; round < DEAD_LETTER_ROUNDS_MAX; round++) {
      const messages = part.order.next(room);
      const over = messages.filter(isOver);
      if (over.length === 0) return messages;
      for (const message of over)
        if (deadLetters === undefined || message.hasSuccessor) part.giveWay(message);
        else this.deadLetter(part, message, deadLetters.to);
    }
    return [];
  }

  /** A dead letter keeps its age, except in an ordered queue (Q21). */
  private deadLetter(part: QueuePart, message: MessageState, to: PartAddress): void {
    const { facts } = part;
    const { receives, firstReceivedMs, bornMs, broughtAgeMs } = message;
    // A hastened message has left its delay before its age began.
    const ownAgeMs = bornMs === 0 ? 0 : Math.max(0, this.store.clock.nowMs - bornMs);
    const ageMs = facts.settings.isOrdered ? 0 : broughtAgeMs + ownAgeMs;
    part.announce(message, 'failed', part.storyOf(message)?.failures.at(-1)?.error);
    this.forward(part, message, to, { receives, firstReceivedMs, ageMs, source: facts.queue });
    facts.deadLettered++;
  }

  private report(part: QueuePart, receipt: Receipt, progress: string): ReceiptOutcome {
    const message = this.find(part, receipt, 'held');
    if (typeof message === 'string') return message;
    part.tell(message, { ...(part.storyOf(message) ?? EMPTY_STORY), progress });
    part.announce(message, 'progress', progress);
    return 'done';
  }

  private fail(part: QueuePart, { receipt, failure, backoffMs, deadLetters }: JobFailure): ReceiptOutcome {
    const message = this.openAttempt(part, receipt);
    if (typeof message === 'string') return message;
    if (failure === undefined) {
      message.since = 'failed';
      message.receives--;
      part.makeReady(message);
      return 'done';
    }
    const story = part.storyOf(message) ?? EMPTY_STORY;
    const kept = story.failures.length < FAILURES_KEPT ? story.failures : story.failures.toSpliced(1, 1);
    part.tell(message, { ...story, failures: [...kept, { ...failure, attempt: message.receives }] });
    if (
      deadLetters &&
      !message.hasSuccessor &&
      isUsedUp(part, message, deadLetters) &&
      this.reaches(deadLetters.to)
    ) {
      this.deadLetter(part, message, deadLetters.to);
      return 'done';
    }
    part.announce(message, 'retrying', failure.error);
    this.backOff(part, message, backoffMs);
    return 'done';
  }

  private postpone(part: QueuePart, receipt: Receipt, delayMs: number): ReceiptOutcome {
    const message = this.openAttempt(part, receipt);
    if (typeof message === 'string') return message;
    message.receives--;
    this.backOff(part, message, delayMs);
    return 'done';
  }

  /** The message of the latest receipt, unless its attempt has ended. */
  private openAttempt(part: QueuePart, receipt: Receipt): MessageState | ReceiptOutcome {
    const message = this.find(part, receipt, 'latest');
    if (typeof message === 'string') return message;
    // The call was repeated, or the receipt is made up.
    return message.since === 'failed' || message.fence === 0 || message.receives === 0 ? 'done' : message;
  }

  private backOff(part: QueuePart, message: MessageState, backoffMs: number): void {
    if (message.hasSuccessor) part.giveWay(message);
    else part.backOff(message, backoffMs, this.stamp);
  }

  private remove(part: QueuePart, { numbers, ended }: JobRemoval): number {
    let count = ended.filter(({ id, source }) => this.store.stories.forget(part.shelf.id, id, source)).length;
    for (const number of numbers) {
      const message = part.shelf.get(number);
      if (message === undefined) continue;
      part.remove(message);
      part.facts.deleted++;
      count++;
    }
    return count;
  }

  private hide(
    part: QueuePart,
    receipt: QueueHide['receipts'][number],
    demand: ReceiptDemand,
  ): ReceiptOutcome {
    const message = this.find(part, receipt, demand);
    if (typeof message === 'string') return message;
    if (message.status !== 'inFlight') return 'done';
    // U9: a new timeout would make a message that backs off count as held.
    if (receipt.hiddenMs > 0 && !isHeld(message) && part.held >= part.gate.runningMax) return 'stale';
    const heldMs = message.takenMs === 0 ? 0 : this.store.clock.nowMs - message.takenMs;
    // Clients count in whole seconds.
    if (heldMs - (heldMs % 1000) + receipt.hiddenMs > HIDDEN_MS_MAX) return 'tooLong';
    message.since = 'changed';
    part.hide(message, { hiddenMs: receipt.hiddenMs, stamp: this.stamp });
    return 'done';
  }

  private giveBack(part: QueuePart, receipt: Receipt): void {
    const message = this.find(part, receipt, 'latest');
    // After a repetition, another connection of the client may have the message.
    if (typeof message === 'string' || message.since !== 'taken') return;
    message.since = 'changed';
    if (--message.receives === 0) message.firstReceivedMs = 0;
    part.makeReady(message);
  }

  private move(part: QueuePart, { number, to }: MessageMove): boolean {
    const message = part.shelf.get(number);
    if (message?.status !== 'ready' || !this.reaches(to)) return false;
    // U11: it would get a further attempt there.
    if (message.hasSuccessor) part.giveWay(message);
    else this.forward(part, message, to, NO_HISTORY);
    return true;
  }

  private reaches({ queue, group }: PartAddress): boolean {
    return group !== undefined || this.store.parts.has(queue);
  }

  private forward(
    part: QueuePart,
    message: MessageState,
    { queue, group }: PartAddress,
    history: History,
  ): void {
    const { number, strand, priority } = message;
    const story = part.storyOf(message);
    const letter = {
      queue,
      content: present(part.shelf.content(number), 'a stored message has its content'),
      strand,
      priority,
      ...history,
      story: story && { ...story, moves: story.moves + 1 },
    };
    part.remove(message, history.source === 0 ? 'moved' : 'failed');
    if (group === undefined)
      present(this.store.edit(queue), 'a message is forwarded only to a queue that exists').add(
        letter,
        this.stamp,
      );
    else this.store.outbox.post(group, letter);
  }
}

/** A limit of 0 means that the worker wants no further attempt. Otherwise the job's own limit beats that of its queue. */
function isUsedUp(
  part: QueuePart,
  message: MessageState,
  { receivesMax }: { readonly receivesMax: number },
): boolean {
  return receivesMax === 0 || message.receives >= (part.storyOf(message)?.rules?.attempts || receivesMax);
}

function answerIn(remembered: string): readonly AcceptedMessage[] {
  return remembered === '' ? [] : ANSWER.decode(latin1Encode(remembered));
}

function hasten(part: QueuePart, number: number): boolean {
  const message = part.shelf.get(number);
  if (message === undefined || (message.status !== 'delayed' && !part.backingOff.has(number))) return false;
  part.makeReady(message);
  return true;
}

function outcomeOf(outcome: ReceiptOutcome): QueueOutcome {
  return { kind: 'queueReceipts', outcomes: [outcome] };
}

function takenOf({ number, fence, receives, firstReceivedMs, source }: MessageState): TakenMessage {
  return { number, fence, receives, firstReceivedMs, source };
}

const packer = new ByteWriter();

/** Numbers and bytes as one text, which is how ids and their values are remembered. */
function pack(numbers: readonly number[], bytes?: Uint8Array): string {
  packer.reset();
  for (const number of numbers) packer.varint(number);
  if (bytes !== undefined) packer.raw(bytes);
  return latin1Decode(packer.finish());
}

function unpack(text: string): number[] {
  const reader = new ByteReader(latin1Encode(text));
  const numbers: number[] = [];
  while (reader.remaining > 0) numbers.push(reader.varint());
  return numbers;
}
