/** The actions that find queues. A list has only those that the caller has a right to. */

import type { DescribedQueue } from '@synod/client/queue-messages.ts';
import { present } from '@synod/coordination/state/present.ts';
import { MessageCounts } from '../broker/message-counts.ts';
import { catchUp } from '../broker/service-calls.ts';
import { QUEUES_A_STEP, RESULTS_A_LIST } from '../model/limits.ts';
import { type DefinedQueue, deadLetterName } from '../model/queue-definition.ts';
import { invalidValue } from '../model/sqs-error.ts';
import { type ActionCall, demand, isPermitted, permittedName, urlOf } from './action-call.ts';

/** A token is this and the last name of its page. */
const TOKEN_PREFIX = 'after.';

export async function getQueueUrl(call: ActionCall): Promise<object> {
  const name = call.input.requiredText('QueueName');
  demand(call, name, 'read or write');
  await call.member.broker.current(name);
  return { QueueUrl: urlOf(call, name) };
}

export async function listQueues(call: ActionCall): Promise<object> {
  const { urls, NextToken } = pageOf(call, await matchingQueues(call));
  return urls.length === 0 ? {} : { QueueUrls: urls, NextToken };
}

export async function listDeadLetterSourceQueues(call: ActionCall): Promise<object> {
  const { name } = await call.member.broker.current(permittedName(call, 'read or write'));
  const sources = (await matchingQueues(call)).filter(({ deadLetters }) => deadLetters?.name === name);
  const { urls, NextToken } = pageOf(call, sources);
  return { queueUrls: urls, NextToken };
}

/** Synod's own action: all queues with their counts, in one call. */
export async function describeQueues(call: ActionCall): Promise<object> {
  const { broker } = call.member;
  const queues = (await matchingQueues(call)).filter(({ name }) => isPermitted(call, name, 'read or write'));
  const described: DescribedQueue[] = [];
  for (let from = 0; from < queues.length; from += QUEUES_A_STEP) {
    const some = queues.slice(from, from + QUEUES_A_STEP);
    const dead = some.flatMap((queue) => broker.named(deadLetterName(queue)) ?? []);
    const counts = await MessageCounts.of(broker, [...some, ...dead]);
    await call.work?.turn();
    described.push(...some.map((queue) => describe(call, queue, counts)));
  }
  return { Queues: described };
}

function describe(call: ActionCall, queue: DefinedQueue, counts: MessageCounts): DescribedQueue {
  const { broker } = call.member;
  const dead = broker.named(deadLetterName(queue));
  const { isPaused = false, limit, runningMax } = queue.definition.gate ?? {};
  return {
    Name: queue.name,
    Id: queue.id,
    Ready: counts.sum(queue, 'ready'),
    InFlight: counts.sum(queue, 'inFlight'),
    Delayed: counts.sum(queue, 'delayed'),
    Retrying: counts.sum(queue, 'retrying'),
    Failed: dead && isPermitted(call, dead.name, 'read or write') ? counts.deadLetters(dead, queue) : 0,
    DeadLetters: counts.deadLetters(queue),
    OldestAgeMs: counts.oldestAgeMs(queue),
    DeadLetterQueue: queue.deadLetters?.name,
    Groups: queue.definition.groups,
    IsPaused: isPaused,
    RateLimit: limit && { Count: limit.count, PeriodMs: limit.perMs },
    Concurrency: runningMax,
  };
}

/** By name. The caller checks the rights. */
async function matchingQueues(call: ActionCall): Promise<DefinedQueue[]> {
  const { broker } = call.member;
  const prefix = call.input.text('QueueNamePrefix') ?? '';
  await catchUp(broker.service);
  await call.work?.turn();
  const all = broker.byName();
  const first = firstWhere(all, (name) => name >= prefix);
  return all.slice(
    first,
    firstWhere(all, (name) => name > prefix && !name.startsWith(prefix)),
  );
}

/** The position of the first queue whose name passes the test, or the list's length. All later names must pass too. */
function firstWhere(queues: readonly DefinedQueue[], passes: (name: string) => boolean): number {
  let first = 0;
  for (let end = queues.length; first < end; ) {
    const middle = (first + end) >>> 1;
    if (passes(present(queues[middle], 'the middle is in the list').name)) end = middle;
    else first = middle + 1;
  }
  return first;
}

function pageOf(
  call: ActionCall,
  queues: readonly DefinedQueue[],
): { readonly urls: string[]; readonly NextToken: string | undefined } {
  const count = call.input.whole('MaxResults', RESULTS_A_LIST);
  const token = call.input.text('NextToken') || TOKEN_PREFIX;
  if (!token.startsWith(TOKEN_PREFIX))
    throw invalidValue('NextToken', token, 'Must be the NextToken of an earlier answer');
  const after = token.slice(TOKEN_PREFIX.length);
  const size = count ?? RESULTS_A_LIST.max;
  const rest: DefinedQueue[] = [];
  for (const queue of queues.slice(firstWhere(queues, (name) => name > after))) {
    if (isPermitted(call, queue.name, 'read or write')) rest.push(queue);
    if (rest.length > size) break;
  }
  const page = rest.slice(0, size);
  const last = count !== undefined && rest.length > count ? page.at(-1) : undefined;
  return {
    urls: page.map(({ name }) => urlOf(call, name)),
    NextToken: last && TOKEN_PREFIX + last.name,
  };
}
