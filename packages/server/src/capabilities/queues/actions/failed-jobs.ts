/**
 * Synod's own actions on all dead letters of one queue: ListFailedJobs, RetryFailedJobs and RemoveFailedJobs. Each call does
 * a page. The pages end with the last dead letter that the first one saw, so jobs that fail again do not circle.
 */

import type { FoundMessage } from '../broker/job-search.ts';
import { RESULTS_A_LIST } from '../model/limits.ts';
import { type DefinedQueue, deadLetterName } from '../model/queue-definition.ts';
import { invalidValue } from '../model/sqs-error.ts';
import { type ActionCall, demand, permittedName, type QueueRight } from './action-call.ts';
import { jobOutput } from './job-output.ts';

/** For each part that is left: its group, the next number, and the last one. */
const TOKEN = /^\d\d?-\d{1,14}-\d{1,14}(_\d\d?-\d{1,14}-\d{1,14})*$/;

interface FailedPage {
  readonly source: DefinedQueue;
  /** All in one group. */
  readonly jobs: readonly FoundMessage[];
  readonly NextToken: string | undefined;
}

export function listFailedJobs(call: ActionCall): Promise<object> {
  return onPage(call, 'read', ({ jobs, NextToken }) => ({ Jobs: jobs.map(jobOutput), NextToken }));
}

export function retryFailedJobs(call: ActionCall): Promise<object> {
  return changePage(call, async ({ source, jobs }, queue, group) => {
    const to = await call.member.broker.addressOf(source, group);
    const moves = jobs.map(({ message }) => ({ number: message.number, to }));
    return (await call.member.broker.run(group, queue, { kind: 'move', queue: queue.id, moves })).count;
  });
}

export function removeFailedJobs(call: ActionCall): Promise<object> {
  return changePage(call, async ({ source, jobs }, queue, group) => {
    const { broker } = call.member;
    const ids = jobs.flatMap(({ story }) => story?.id || []);
    // The ids first: after a failure in between, the dead letters are still there for the next call.
    for (const own of ids.length === 0 ? [] : source.definition.groups)
      await broker.router.read(own, 'forgetJobs', { queue: source, ids });
    const numbers = jobs.map(({ message }) => message.number);
    return (await broker.run(group, queue, { kind: 'remove', queue: queue.id, numbers, ended: [] })).count;
  });
}

function changePage(
  call: ActionCall,
  change: (page: FailedPage, queue: DefinedQueue, group: number) => Promise<number>,
): Promise<object> {
  return onPage(call, 'readwrite', async (page) => {
    call.member.broker.demandJobs();
    const [first] = page.jobs;
    return { Count: first ? await change(page, first.queue, first.group) : 0, NextToken: page.NextToken };
  });
}

async function onPage<Answer>(
  call: ActionCall,
  right: QueueRight,
  use: (page: FailedPage) => Answer | Promise<Answer>,
): Promise<Answer> {
  const { broker } = call.member;
  const source = await broker.current(permittedName(call, right));
  const queue = broker.named(deadLetterName(source));
  if (queue === undefined) return use({ source, jobs: [], NextToken: undefined });
  demand(call, queue.name, right);
  const [[group = -1, first = 0, last = 0] = [], ...later] = await rangesOf(call, queue);
  const count = call.input.whole('MaxResults', RESULTS_A_LIST);
  const { messages, next } = queue.definition.groups.includes(group)
    ? await broker.router.read(group, 'listDeadLetters', {
        part: queue.id,
        source: source.id,
        first,
        last,
        count,
      })
    : { messages: [], next: undefined };
  const jobs = messages.map((message) => ({ queue, source: source.id, ...message }));
  const left = next === undefined ? later : [[group, next, last], ...later];
  return use({ source, jobs, NextToken: left.map((range) => range.join('-')).join('_') || undefined });
}

async function rangesOf({ input, member }: ActionCall, queue: DefinedQueue): Promise<number[][]> {
  const token = input.text('NextToken');
  if (token === undefined)
    return await Promise.all(
      queue.definition.groups.map(async (group) => [
        group,
        0,
        await member.broker.router.read(group, 'lastNumber', { part: queue.id }),
      ]),
    );
  if (!TOKEN.test(token))
    throw invalidValue('NextToken', token, 'Must be the NextToken of an earlier answer');
  return token.split('_').map((range) => range.split('-').map(Number));
}
