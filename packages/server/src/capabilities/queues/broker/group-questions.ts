/**
 * All that an action may want of one group, by name. Each runs at a member with a copy, so inputs and answers are plain data.
 * Names and fields are part of the format of QUESTION_STREAM. `queue` is the definition of a queue, and `part` only its id.
 */
import type { PartCommand } from '@synod/coordination/queues/queue-commands.ts';
import type { Publish } from '@synod/coordination/topics/topic-commands.ts';
import { topicsModule } from '@synod/coordination/topics/topics-module.ts';
import type { WaitingClient } from '../../../host/own-calls.ts';
import type { DefinedQueue, QueueVersion } from '../model/queue-definition.ts';
import type { QueueAddress, QueueBroker } from './broker.ts';
import { awaitEvent, readEvents } from './event-reads.ts';
import { adoptLetters, openSeries } from './letter-routes.ts';
import {
  awaitJob,
  countParts,
  findJob,
  listDeadLetters,
  listJobs,
  listMessages,
  listRecurring,
  searchMessages,
} from './part-reads.ts';
import type { QueueGroup } from './queue-group.ts';
import type { PartReceive } from './receivers.ts';
import { submit } from './service-calls.ts';

export interface AskedCopy {
  readonly broker: QueueBroker;
  readonly group: QueueGroup;
  readonly client: WaitingClient;
}

type OfQueue<Fields> = { readonly queue: DefinedQueue } & Readonly<Fields>;

/** A second run of these does no harm. */
const REPEATABLE = {
  awaitEvent,
  awaitJob,
  countParts,
  findJob,
  listDeadLetters,
  listJobs,
  listMessages,
  listRecurring,
  readEvents,
  searchMessages,

  highestQueue: ({ group }: AskedCopy, _input: object) => group.state.store.highestQueue,

  lastNumber: ({ group }: AskedCopy, { part }: { readonly part: number }) =>
    group.parts.get(part)?.facts.lastNumber ?? 0,

  letterMarks: ({ group }: AskedCopy, _input: object) => group.state.store.outbox.marks,

  adoptedFrom: ({ group }: AskedCopy, { from }: { readonly from: number }) =>
    group.state.store.outbox.adoptedFrom(from),

  /** The ready messages that a receive would get first. */
  nextMessages: ({ group }: AskedCopy, { part, count }: { readonly part: number; readonly count: number }) =>
    (group.parts.get(part)?.order.next(count) ?? []).map(({ number, source }) => ({
      number,
      source,
    })),

  offer({ group }: AskedCopy, { queue, attempt }: OfQueue<{ attempt: string }>) {
    const part = group.partOf(queue);
    const hasAttempt = part !== undefined && group.state.deliveries.takenBy(part, attempt) !== undefined;
    return { hasAttempt, available: part?.available ?? 0, held: part?.held ?? 0 };
  },

  awaitOffer: ({ broker, group, client }: AskedCopy, { queue, ...wanted }: OfQueue<PartReceive>) =>
    broker.receivers.awaitOffer(group, queue, { ...wanted, client }),

  /** Makes the part of a queue follow the directory, which has this version or the queue's deletion. */
  async follow({ broker, group }: AskedCopy, known: QueueVersion): Promise<void> {
    const queue = await broker.atLeast(known);
    if (queue !== undefined) await group.configure(queue);
    else if (broker.directory.wasDeleted(known.id)) await group.submit({ kind: 'drop', queue: known.id });
  },

  prepare: ({ broker, group }: AskedCopy, { to }: { readonly to: QueueAddress }) => broker.prepare(group, to),
};

export const GROUP_QUESTIONS = {
  ...REPEATABLE,
  adoptLetters,
  openSeries,

  run: ({ group }: AskedCopy, { queue, command }: OfQueue<{ command: PartCommand }>) =>
    group.run(queue, command),

  receive: ({ broker, group, client }: AskedCopy, { queue, ...wanted }: OfQueue<PartReceive>) =>
    broker.receivers.receiveFrom(group, queue, { ...wanted, client, checkRights: () => {} }),

  async cancelReceive({ group }: AskedCopy, { queue, attempt }: OfQueue<{ attempt: string }>): Promise<void> {
    const part = group.partOf(queue);
    const messages = part && group.state.deliveries.takenBy(part, attempt);
    const receipts = messages?.map(({ number, fence }) => ({ number, fence }));
    if (receipts !== undefined) await group.run(queue, { kind: 'giveBack', queue: queue.id, receipts });
  },

  /** Frees the ids of jobs, unless they are done. */
  async forgetJobs({ group }: AskedCopy, { queue, ids }: OfQueue<{ ids: readonly string[] }>): Promise<void> {
    const part = group.partOf(queue);
    const ended = ids.filter((id) => part?.job(id)?.end?.outcome !== 'done').map((id) => ({ id, source: 0 }));
    await group.run(queue, { kind: 'remove', queue: queue.id, numbers: [], ended });
  },

  /** @param to all queues that the command names */
  async publish(
    { broker, group }: AskedCopy,
    { command, to }: { readonly command: Publish; readonly to: readonly QueueAddress[] },
  ) {
    await Promise.all(to.map((address) => broker.prepare(group, address)));
    return await submit(group.service, topicsModule, command);
  },
};

export type QuestionName = keyof typeof GROUP_QUESTIONS;
export type GroupQuestionInput<Name extends QuestionName> = Parameters<(typeof GROUP_QUESTIONS)[Name]>[1];
export type AnswerTo<Name extends QuestionName> = Awaited<ReturnType<(typeof GROUP_QUESTIONS)[Name]>>;

export function isRepeatable(name: QuestionName): boolean {
  return name in REPEATABLE;
}
