/**
 * Synod's own actions on all dead letters of one queue: ListFailedJobs, RetryFailedJobs and RemoveFailedJobs. Each call does
 * a page. The pages end with the last dead letter that the first one saw, so jobs that fail again do not circle.
 */

import type { FoundMessage } from '../broker/job-search.ts';
import type { QueueGroup } from '../broker/queue-group.ts';
import { PEEK_BYTES_MAX } from '../model/limits.ts';
import { type DefinedQueue, deadLetterName } from '../model/queue-definition.ts';
import { invalidValue } from '../model/sqs-error.ts';
import { type ActionCall, demand, permittedName, type QueueRight } from './action-call.ts';
import { jobOutput } from './job-output.ts';

/** Messages that one page looks at, also those of other queues, and dead letters that it gives. */
const PAGE = { looked: 2_000, found: 100 } as const;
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
    return (await group.run(queue, { kind: 'move', queue: queue.id, moves })).count;
  });
}

export function removeFailedJobs(call: ActionCall): Promise<object> {
  return changePage(call, async ({ source, jobs }, queue, group) => {
    const { broker } = call.member;
    const ids = jobs.flatMap(({ story }) => story?.id || []);
    // The ids first: after a failure in between, the dead letters are still there for the next call.
    for (const own of ids.length === 0 ? [] : await broker.groupsOf(source)) {
      const part = own.partOf(source);
      const ended = ids
        .filter((id) => part?.job(id)?.end?.outcome !== 'done')
        .map((id) => ({ id, source: 0 }));
      await own.run(source, { kind: 'remove', queue: source.id, numbers: [], ended });
    }
    const numbers = jobs.map(({ message }) => message.number);
    return (await group.run(queue, { kind: 'remove', queue: queue.id, numbers, ended: [] })).count;
  });
}

function changePage(
  call: ActionCall,
  change: (page: FailedPage, queue: DefinedQueue, group: QueueGroup) => Promise<number>,
): Promise<object> {
  return onPage(call, 'readwrite', async (page) => {
    call.member.broker.demandJobs();
    const [first] = page.jobs;
    return { Count: first ? await change(page, first.queue, first.group) : 0, NextToken: page.NextToken };
  });
}

/** Calls `use` in the turn in which it has read the page. */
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
  await broker.catchUpWith([source, queue]);
  const [[number, first = 0, last = 0] = [], ...later] = rangesOf(call, queue);
  const group = broker.openGroupsOf(queue).find((one) => one.number === number);
  const part = group?.partOf(queue);
  const jobs: FoundMessage[] = [];
  const messages = part?.shelf.list(first, PAGE.looked).filter((message) => message.number <= last) ?? [];
  let next = first;
  let bytes = 0;
  for (const message of messages) {
    if (group === undefined || part === undefined || jobs.length === PAGE.found || bytes >= PEEK_BYTES_MAX)
      break;
    next = message.number + 1;
    if (message.source !== source.id) continue;
    bytes += part.shelf.content(message.number)?.length ?? 0;
    jobs.push({ queue, group, message, story: part.storyOf(message.number) });
  }
  const following = part?.shelf.list(next, 1)[0];
  const left = following === undefined || following.number > last ? later : [[number, next, last], ...later];
  return use({ source, jobs, NextToken: left.map((range) => range.join('-')).join('_') || undefined });
}

function rangesOf({ input, member }: ActionCall, queue: DefinedQueue): number[][] {
  const token = input.text('NextToken');
  if (token === undefined)
    return member.broker
      .openGroupsOf(queue)
      .map((group) => [group.number, 0, group.partOf(queue)?.facts.lastNumber ?? 0]);
  if (!TOKEN.test(token))
    throw invalidValue('NextToken', token, 'Must be the NextToken of an earlier answer');
  return token.split('_').map((range) => range.split('-').map(Number));
}
