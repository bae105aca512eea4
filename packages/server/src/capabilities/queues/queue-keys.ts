/**
 * Queues as keys for clients of the keyspace. `/synod.queues/NAME/` lists the messages of a queue. `/synod.queues/HANDLE`
 * exists while the handle is that of its message's latest receive, and a transaction that deletes it deletes the message.
 */

import {
  ALL_AFTER,
  type Caller,
  type CommandResult,
  type KeyRecord,
  type KeySpan,
  key,
  NO_LEASE,
  type RangeQuery,
  type RangeResult,
  type TransactionCommand,
} from '@synod/coordination';
import type { Comparison, TransactionOperation } from '@synod/coordination/keyspace/keyspace-commands.ts';
import type { QueueCommit } from '@synod/coordination/queues/queue-commands.ts';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import type { ServiceFailure } from '@synod/coordination/service/service-api.ts';
import { present } from '@synod/coordination/state/present.ts';
import { StaleCaller } from '../../host/own-calls.ts';
import { demand, type QueueCaller, type QueueMember, type QueueRight } from './actions/action-call.ts';
import { PLACE, peek, peekedOutput } from './actions/peek.ts';
import { MessageCounts } from './broker/message-counts.ts';
import { catchUp } from './broker/service-calls.ts';
import { RESULTS_A_LIST } from './model/limits.ts';
import type { DefinedQueue } from './model/queue-definition.ts';
import { isBesideKeys } from './model/queue-tags.ts';
import { queueIdIn, readHandle } from './model/receipt-handle.ts';
import { SqsError, shown } from './model/sqs-error.ts';

export const KEY_PREFIX = '/synod.queues/';

/** Always shows the present, whatever revision the query names. */
export async function rangeOfQueue(
  member: QueueMember,
  query: RangeQuery,
  caller: Caller | undefined,
): Promise<RangeResult> {
  const who = queueCaller(member, caller);
  const isReceipt = queueIdIn(query.span.from.slice(KEY_PREFIX.length)) !== undefined;
  const { found, more, count } = isReceipt
    ? await findReceipt(who, query.span)
    : await findMessages(who, query);
  const { revision } = member.broker.service;
  const records = (query.countOnly ? [] : found).map(
    ([name, output]): KeyRecord => ({
      key: key(name),
      value: Buffer.from(query.keysOnly ? '' : JSON.stringify(output)),
      createRevision: revision,
      modRevision: revision,
      version: 1,
      lease: NO_LEASE,
    }),
  );
  return { kind: 'range', revision, records, more, count };
}

export function namesQueueKey(operation: TransactionOperation): boolean {
  if (operation.kind === 'put') return operation.key.startsWith(KEY_PREFIX);
  if (operation.kind !== 'transaction')
    return isOurs(operation.kind === 'range' ? operation.query : operation);
  return (
    operation.compares.some(isOurs) ||
    operation.success.some(namesQueueKey) ||
    operation.failure.some(namesQueueKey)
  );
}

/** Every receipt in the transaction is a condition, also one that it only deletes. */
export async function commitWithReceipts(
  member: QueueMember,
  given: TransactionCommand,
  caller: Caller | undefined,
): Promise<CommandResult | ServiceFailure> {
  const transaction = {
    ...given,
    compares: given.compares.filter((one) => !asksForReceipt(one)),
    success: given.success.filter((one) => !deletesReceipt(one)),
  };
  if (namesQueueKey(transaction))
    throw new SqsError(
      'UnsupportedOperation',
      `A transaction can only ask that ${KEY_PREFIX}HANDLE exists, and delete it if the conditions hold.`,
    );
  const who = queueCaller(member, caller);
  const receipts = await Promise.all([
    ...given.compares.filter(asksForReceipt).map(({ span }) => committedReceipt(who, span, false)),
    ...given.success.filter(deletesReceipt).map(({ span }) => committedReceipt(who, span, true)),
  ]);
  const result = await new Promise<CommandResult | ServiceFailure>((complete) =>
    member.broker.service.submitTo(
      queuesModule,
      { module: 'queues', kind: 'commit', receipts, transaction },
      { complete },
      caller,
    ),
  );
  if (result.kind !== 'transaction' || !result.succeeded) return result;
  const others = [...result.results];
  const deletion = { kind: 'deleteRange', revision: result.revision, deleted: 1, previous: [] } as const;
  return {
    ...result,
    results: given.success.map((operation) =>
      deletesReceipt(operation) ? deletion : present(others.shift(), 'each operation has a result'),
    ),
  };
}

/** @throws StaleCaller */
export function queueCaller(member: QueueMember, caller: Caller | undefined): QueueCaller {
  if (caller?.kind !== 'user') return { member, user: undefined };
  if (member.auth.rights.isOutdated(caller)) throw new StaleCaller();
  return { member, user: caller.name };
}

interface Found extends Pick<RangeResult, 'more' | 'count'> {
  readonly found: readonly (readonly [key: string, output: object])[];
}

async function findReceipt(caller: QueueCaller, span: KeySpan): Promise<Found> {
  const { broker } = caller.member;
  const { queue, receipt } = await receiptIn(caller, span, 'read');
  const input = { part: queue.id, from: receipt.number, count: 1, bytesMax: 1 };
  const [stored] = (await broker.router.read(receipt.group, 'listMessages', input)).messages;
  if (stored?.message.number !== receipt.number || stored.message.fence !== receipt.fence)
    return { found: [], more: false, count: 0 };
  const output = peekedOutput(caller.member, queue, stored);
  return { found: [[span.from, output]], more: false, count: 1 };
}

async function findMessages(caller: QueueCaller, { span, limit }: RangeQuery): Promise<Found> {
  const { broker } = caller.member;
  // Clients ask for the next page with a zero byte after the last key.
  const [, name, from = ''] = /^([\w.-]+)\/([\d-]*)\0?$/.exec(span.from.slice(KEY_PREFIX.length)) ?? [];
  if (name === undefined || (from !== '' && !PLACE.test(from)))
    throw new SqsError(
      'InvalidAddress',
      `Ask for the prefix ${KEY_PREFIX}NAME/ to see the messages of a queue.`,
    );
  demand(caller, name, 'read');
  const queue = await broker.current(name);
  const keyAt = (place: string): string => `${KEY_PREFIX}${name}/${place}`;
  const count = Math.min(limit || RESULTS_A_LIST.max, RESULTS_A_LIST.max);
  const { messages, next } = await peek(caller.member, queue, { from, count: count + 1 });
  const found = messages
    .map(({ place, output }) => [keyAt(place), output] as const)
    .filter(([one]) => isInSpan(one, span));
  const more = found.length > count || (next !== undefined && isInSpan(keyAt(next), span));
  return {
    found: found.slice(0, count),
    more,
    count: more ? await totalOf(caller.member, queue) : found.length,
  };
}

async function committedReceipt(
  caller: QueueCaller,
  span: KeySpan,
  settles: boolean,
): Promise<QueueCommit['receipts'][number]> {
  const { queue, receipt } = await receiptIn(caller, span, 'readwrite');
  if (receipt.group !== 0 || !isBesideKeys(queue.definition.tags))
    throw new SqsError(
      'UnsupportedOperation',
      `The queue ${queue.name} is not in the log of the keys. Create it with the tag synod:group=0 (in the SDK: withKeys).`,
    );
  return { ...receipt, queue: queue.id, settles };
}

async function receiptIn(caller: QueueCaller, { from }: KeySpan, right: QueueRight) {
  const { broker } = caller.member;
  const handle = from.slice(KEY_PREFIX.length);
  const id = queueIdIn(handle) ?? 0;
  if (broker.withId(id) === undefined) await catchUp(broker.service);
  const queue = broker.withId(id);
  if (queue === undefined)
    throw new SqsError('ReceiptHandleIsInvalid', `${shown(handle)} is not a receipt handle of any queue.`);
  demand(caller, queue.name, right);
  return { queue, receipt: readHandle(queue, handle) };
}

async function totalOf({ broker }: QueueMember, queue: DefinedQueue): Promise<number> {
  const counts = await MessageCounts.of(broker, [queue]);
  return counts.sum(queue, 'ready') + counts.sum(queue, 'inFlight') + counts.sum(queue, 'delayed');
}

function isInSpan(name: string, { from, to }: KeySpan): boolean {
  return to === undefined ? name === from : name >= from && (to === ALL_AFTER || name < to);
}

function isOurs({ span }: { readonly span: KeySpan }): boolean {
  return span.from.startsWith(KEY_PREFIX);
}

/** A key exists if its version or one of its revisions is not 0. */
function asksForReceipt(comparison: Comparison): boolean {
  const { span, result } = comparison;
  const meansExists =
    'number' in comparison && comparison.number === 0 && (result === 'greater' || result === 'notEqual');
  return meansExists && span.to === undefined && isOurs(comparison);
}

function deletesReceipt(
  operation: TransactionOperation,
): operation is Extract<TransactionOperation, { kind: 'deleteRange' }> {
  return operation.kind === 'deleteRange' && operation.span.to === undefined && isOurs(operation);
}
