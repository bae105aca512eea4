/** Synod's own SendJob and SendJobs. SendJobs takes many jobs, may replace them, and tells which were duplicates. */
import { JOBS_A_SEND_MAX, type SentJob } from '@synod/client/queue-messages.ts';
import {
  type JobRules,
  type JobsSend,
  MESSAGE_ID_BYTES,
  type NewJob,
} from '@synod/coordination/queues/queue-commands.ts';
import { present } from '@synod/coordination/state/present.ts';
import type { QueueBroker } from '../broker/broker.ts';
import { type FoundJob, type JobPlace, jobsWithId } from '../broker/job-search.ts';
import {
  BACKOFF_SECONDS,
  BACKOFFS_MAX,
  KEEP_SECONDS,
  KEEP_SECONDS_DEFAULT,
  RECEIVES_BEFORE_DEAD,
  TIMEOUT_SECONDS,
} from '../model/limits.ts';
import { messageIdOf, messageIdOfJob } from '../model/message-content.ts';
import { RequestParameters, wholeIn } from '../model/parameters.ts';
import { type DefinedQueue, deadLetterName, inletsOf } from '../model/queue-definition.ts';
import { invalidValue, missing, SqsError } from '../model/sqs-error.ts';
import { type ActionCall, demand, invocationOf, isPermitted } from './action-call.ts';
import { singleAction } from './batches.ts';
import { readOutgoing } from './outgoing-message.ts';
import { entranceOf, messageIdsOf, newMessageOf, tooLarge } from './send.ts';

type Entry = JobsSend['jobs'][number];

export const sendJob = singleAction('write', async (call, queue) => {
  const { broker } = call.member;
  broker.demandJobs();
  const id = call.input.token('Id');
  if (id === undefined) throw missing('Id');
  const messageId = messageIdOfJob(queue.id, id);
  const job = readJob(call, queue, call.input, messageId);
  const invocation = invocationOf(call, 'sendJob', queue.id, id);
  if (!(await isElsewhere(broker, queue, id)))
    await broker.run(entranceOf(queue, messageId), queue, {
      kind: 'sendJob',
      queue: queue.id,
      invocation,
      ...job,
    });
  return [{ MessageId: messageIdOf(messageId) }];
});

/** The jobs for one part are one log entry. A wrong entry fails them all. */
export const sendJobs = singleAction('write', async (call, queue) => {
  const { broker } = call.member;
  await broker.demandJobRules(
    'sendMany(), trySend(), or a send with `replace`, `attempts`, `backoffSeconds` or `timeoutSeconds`',
  );
  const given = call.input.list('Entries');
  if (given.length === 0 || given.length > JOBS_A_SEND_MAX)
    throw invalidValue('Entries', `of ${given.length} jobs`, `Must have 1 to ${JOBS_A_SEND_MAX}`);
  const invocation = invocationOf(call, 'sendJobs', queue.id, given.length);
  const ids = messageIdsOf(invocation, given.length);
  const read = given.map((entry, at) =>
    readEntry(
      call,
      queue,
      new RequestParameters(entry, 'Entries'),
      ids.subarray(at * MESSAGE_ID_BYTES, (at + 1) * MESSAGE_ID_BYTES),
    ),
  );
  const entries =
    placesBeside(broker, queue).length === 0
      ? read
      : await Promise.all(read.map((entry) => markedIfElsewhere(broker, queue, entry)));
  const duplicates = new Map<Entry | undefined, string | undefined>();
  const parts = Map.groupBy(entries, ({ job }) =>
    entranceOf(queue, job.id === '' ? ids : job.message.content),
  );
  await Promise.all(
    Array.from(parts, async ([group, jobs]) => {
      const sent = await broker.run(group, queue, { kind: 'sendJobs', queue: queue.id, invocation, jobs });
      for (const { number, firstId } of sent.duplicates) duplicates.set(jobs[number], firstId);
    }),
  );
  await Promise.all(
    entries.flatMap(({ job, mode }) => (mode === 'replace' ? removeDeadLetter(call, queue, job) : [])),
  );
  const Jobs = entries.map((entry): SentJob => {
    const firstId = duplicates.get(entry);
    const id = firstId === undefined ? entry.job.message.content : Buffer.from(firstId, 'latin1');
    return { MessageId: messageIdOf(id), IsDuplicate: duplicates.has(entry) || undefined };
  });
  return [{ Jobs }];
});

/** Reads all of a job but its rules. @throws SqsError */
export function readJob(
  call: ActionCall,
  queue: DefinedQueue,
  entry: RequestParameters,
  messageId: Uint8Array,
): NewJob {
  const outgoing = readOutgoing(entry, queue, call);
  const bytesMax = Number(queue.definition.attributes.MaximumMessageSize);
  if (outgoing.bytes > bytesMax) throw tooLarge(bytesMax);
  return {
    message: newMessageOf(queue, outgoing, messageId),
    id: entry.token('Id') ?? '',
    keepMs: (entry.whole('KeepSeconds', KEEP_SECONDS) ?? KEEP_SECONDS_DEFAULT) * 1000,
    sentMs: outgoing.sentMs,
  };
}

/** @throws SqsError */
export function readRules(
  call: ActionCall,
  queue: DefinedQueue,
  entry: RequestParameters,
): JobRules | undefined {
  if (!entry.has('Rules')) return undefined;
  const rules = new RequestParameters(entry.get('Rules'), 'Rules');
  const attempts = rules.whole('Attempts', RECEIVES_BEFORE_DEAD) ?? 0;
  if (attempts > 0 && queue.deadLetters === undefined) demandDeadLetterQueue(call, deadLetterName(queue));
  const backoffs = rules.list('BackoffSeconds').map((seconds) => wholeIn(seconds, BACKOFF_SECONDS));
  if (backoffs.length > BACKOFFS_MAX || backoffs.includes(undefined))
    throw invalidValue(
      'BackoffSeconds',
      backoffs,
      `Must be up to ${BACKOFFS_MAX} numbers between 0 and ${BACKOFF_SECONDS.max}`,
    );
  return {
    attempts,
    timeoutMs: (rules.whole('TimeoutSeconds', TIMEOUT_SECONDS) ?? 0) * 1000,
    backoffsMs: backoffs.map((seconds) => present(seconds, 'each backoff was checked') * 1000),
  };
}

/** Whoever sets a redrive policy passes the same checks. */
function demandDeadLetterQueue(call: ActionCall, name: string): void {
  demand(call, name, 'write');
  if (call.member.broker.named(name) === undefined)
    throw new SqsError(
      'QueueDoesNotExist',
      `A job with attempts of its own needs the dead-letter queue ${name}. Run \`synod queue create ${name} MessageRetentionPeriod=1209600\`.`,
    );
}

function readEntry(
  call: ActionCall,
  queue: DefinedQueue,
  entry: RequestParameters,
  spareId: Uint8Array,
): Entry {
  const id = entry.token('Id');
  const replaces = entry.get('Replace') === true;
  if (replaces) {
    if (id === undefined) throw missing('Id');
    if (queue.isFifo)
      throw invalidValue(
        'Replace',
        true,
        'A FIFO queue replaces no job, because that would change its order',
      );
    // Its jobs run in another group than the one that takes their sends.
    if (inletsOf(queue.definition).length > 0)
      throw invalidValue(
        'Replace',
        true,
        'The queue got `withKeys` after its creation. Use a new name, and give `withKeys` wherever it is used',
      );
    demand(call, queue.name, 'readwrite', 'Replacing a job removes the earlier one.');
  }
  const job = readJob(call, queue, entry, id === undefined ? spareId : messageIdOfJob(queue.id, id));
  const rules = readRules(call, queue, entry);
  return { job: rules ? { ...job, rules } : job, mode: replaces ? 'replace' : 'add' };
}

/** A retry would bring the replaced job back, beside its replacement. */
async function removeDeadLetter(
  call: ActionCall,
  source: DefinedQueue,
  { id, sentMs }: NewJob,
): Promise<void> {
  const { broker } = call.member;
  const queue = broker.named(deadLetterName(source));
  if (queue === undefined || !isPermitted(call, queue.name, 'readwrite')) return;
  for (const found of await jobsWithId(broker, [{ queue, source: source.id }], id, 'glance'))
    if (found.end === undefined && (found.story?.sentMs ?? 0) < sentMs)
      await broker.run(found.group, queue, {
        kind: 'remove',
        queue: queue.id,
        numbers: [found.message.number],
        ended: [],
      });
}

async function markedIfElsewhere(broker: QueueBroker, queue: DefinedQueue, entry: Entry): Promise<Entry> {
  const { job, mode } = entry;
  return mode === 'add' && job.id !== '' && (await isElsewhere(broker, queue, job.id))
    ? { job, mode: 'duplicate' }
    : entry;
}

/** The part that takes a job forgets its id after `keepMs`, also if the job lives on as a dead letter, or beyond an inlet. */
function placesBeside(broker: QueueBroker, queue: DefinedQueue): JobPlace[] {
  const dead = broker.named(deadLetterName(queue));
  return [
    ...(inletsOf(queue.definition).length > 0 ? [{ queue, source: 0 }] : []),
    ...(dead === undefined ? [] : [{ queue: dead, source: queue.id }]),
  ];
}

async function isElsewhere(broker: QueueBroker, queue: DefinedQueue, id: string): Promise<boolean> {
  const places = placesBeside(broker, queue);
  const isKnown = (jobs: readonly FoundJob[]): boolean =>
    jobs.some(({ end, queue: at }) => end === undefined || at === queue);
  // Every copy has long had a job that left so long ago. It may not have its removal yet.
  if (places.length === 0 || !isKnown(await jobsWithId(broker, places, id, 'glance'))) return false;
  return isKnown(await jobsWithId(broker, places, id));
}
