/** Synod's own actions on one job, which is named by its sender's id or its message id: GetJob, RetryJob and RemoveJob. */
import { hasEnded } from '@synod/client/queue-messages.ts';
import type { PartAddress } from '@synod/coordination/queues/queue-commands.ts';
import {
  type FoundJob,
  type FoundMessage,
  type JobPlace,
  jobsWithId,
  latestJob,
  searchMessage,
  untilJobLeaves,
} from '../broker/job-search.ts';
import { WAIT_SECONDS } from '../model/limits.ts';
import { deadLetterName } from '../model/queue-definition.ts';
import { missing, SqsError } from '../model/sqs-error.ts';
import { type ActionCall, demand, isPermitted, permittedName, type QueueRight } from './action-call.ts';
import { jobOutput, stateOf } from './job-output.ts';

/** With `WaitTimeSeconds`, it finds only a job with a sender's id, and waits for its end. */
export async function getJob(call: ActionCall): Promise<object> {
  const { member, input, client } = call;
  const { broker } = member;
  const endMs = broker.clock.nowMs() + (input.whole('WaitTimeSeconds', WAIT_SECONDS) ?? 0) * 1000;
  let { id, queue, places } = await readJobCall(call, 'read');
  for (;;) {
    const known = await jobsWithId(broker, places, id);
    let found = await latestJob(broker, places, known);
    if (!input.has('WaitTimeSeconds')) found ??= await searchMessage(broker, places, id, client);
    const waitMs = client.isGone || broker.receivers.isStopping ? 0 : endMs - broker.clock.nowMs();
    if (found === undefined || hasEnded(stateOf(found)) || waitMs <= 0)
      return { Job: found && jobOutput(found) };
    await untilJobLeaves(broker, { queue, places, id, known }, client, waitMs);
    if (broker.withId(queue.id) !== queue) ({ queue, places } = await readJobCall(call, 'read'));
  }
}

/** A dead letter goes back to its queue. A job that waits for its time, or for its next attempt, is ready at once. */
export async function retryJob(call: ActionCall): Promise<object> {
  const { id, places } = await readJobCall(call, 'readwrite');
  const found = (await find(call, places, id)).find((one) => one.end === undefined);
  if (found === undefined) return { Count: 0 };
  const { queue, group, message } = found;
  demand(call, queue.name, 'readwrite');
  const { number } = message;
  const command =
    message.source === 0
      ? ({ kind: 'hasten', queue: queue.id, number } as const)
      : ({ kind: 'move', queue: queue.id, moves: [{ number, to: await wayBack(call, found) }] } as const);
  return { Count: (await call.member.broker.run(group, queue, command)).count };
}

/** Removes the job in any state, and frees its id. */
export async function removeJob(call: ActionCall): Promise<object> {
  const { id, places } = await readJobCall(call, 'readwrite');
  const found = await find(call, places, id);
  for (const { queue } of found) demand(call, queue.name, 'readwrite');
  let count = 0;
  for (const job of found) {
    const { queue, group } = job;
    const numbers = job.end === undefined ? [job.message.number] : [];
    // Also for a job that ends before this command is applied.
    const ended = [{ id, source: job.end === undefined ? job.message.source : job.source }];
    const command = { kind: 'remove', queue: queue.id, numbers, ended } as const;
    count += (await call.member.broker.run(group, queue, command)).count;
  }
  return { Count: Math.min(1, count) };
}

async function readJobCall(call: ActionCall, right: QueueRight) {
  const { broker } = call.member;
  const name = permittedName(call, right);
  const id = call.input.token('Id');
  if (id === undefined) throw missing('Id');
  const queue = await broker.current(name);
  if (right !== 'read') broker.demandJobs();
  const dead = broker.named(deadLetterName(queue));
  const places: JobPlace[] = [{ queue, source: 0 }];
  if (dead !== undefined && isPermitted(call, dead.name, 'read'))
    places.push({ queue: dead, source: queue.id });
  return { id, queue, places };
}

async function find(
  { member, client }: ActionCall,
  places: readonly JobPlace[],
  id: string,
): Promise<FoundJob[]> {
  const jobs = await jobsWithId(member.broker, places, id);
  if (jobs.length > 0) return jobs;
  const message = await searchMessage(member.broker, places, id, client);
  return message === undefined ? [] : [message];
}

function wayBack(call: ActionCall, { group, message }: FoundMessage): Promise<PartAddress> {
  const source = call.member.broker.withId(message.source);
  if (source === undefined)
    throw new SqsError(
      'UnsupportedOperation',
      'The queue in which this message failed was deleted. Move it to another with `synod queue redrive --to`.',
    );
  demand(call, source.name, 'write');
  return call.member.broker.addressOf(source, group);
}
