/** Synod's own actions on recurring jobs: SetRecurringJob, RemoveRecurringJob and ListRecurringJobs. */
import type { AnsweredRecurringJob, RecurringSchedule } from '@synod/client/queue-messages.ts';
import type { Recurrence } from '@synod/coordination/queues/queue-commands.ts';
import { byBytes } from '@synod/coordination/state/values.ts';
import { nextDueMs } from '../model/calendar.ts';
import {
  EVERY_SECONDS,
  JOBS_A_LIST_DEFAULT,
  PATTERN_LENGTH_MAX,
  RECURRING_ID_LENGTH_MAX,
  RESULTS_A_LIST,
} from '../model/limits.ts';
import { decodeContent, messageIdOfJob } from '../model/message-content.ts';
import type { RequestParameters } from '../model/parameters.ts';
import { entrancesOf } from '../model/queue-definition.ts';
import { invalidValue, missing, SqsError } from '../model/sqs-error.ts';
import { type ActionCall, permittedName } from './action-call.ts';
import { singleAction } from './batches.ts';
import { entranceOf } from './send.ts';
import { readJob, readRules } from './send-jobs.ts';

const FEATURE = 'A recurring job';

export const setRecurringJob = singleAction('readwrite', async (call, queue) => {
  const { input } = call;
  const { broker } = call.member;
  await broker.demandJobRules(FEATURE);
  const messageId = messageIdOfJob(queue.id, idIn(input));
  const { schedule, dueMs } = readSchedule(input, broker.time.nowMs());
  const job = { ...readJob(call, queue, input, messageId), rules: readRules(call, queue, input) };
  const recurring = { job, schedule: JSON.stringify(schedule), dueMs };
  await broker.run(entranceOf(queue, messageId), queue, { kind: 'setRecurring', queue: queue.id, recurring });
  return [{}];
});

export const removeRecurringJob = singleAction('readwrite', async ({ input, member: { broker } }, queue) => {
  await broker.demandJobRules(FEATURE);
  const id = idIn(input);
  const group = entranceOf(queue, messageIdOfJob(queue.id, id));
  return [
    { Count: (await broker.run(group, queue, { kind: 'removeRecurring', queue: queue.id, id })).count },
  ];
});

/** In the order of their ids. The token is the id at which a page begins. */
export async function listRecurringJobs(call: ActionCall): Promise<object> {
  const { broker } = call.member;
  const queue = await broker.current(permittedName(call, 'read'));
  await broker.demandJobRules(FEATURE);
  const count = call.input.whole('MaxResults', RESULTS_A_LIST) ?? JOBS_A_LIST_DEFAULT;
  const question = { part: queue.id, from: call.input.token('NextToken') ?? '', count };
  const pages = await Promise.all(
    entrancesOf(queue.definition).map((group) => broker.router.read(group, 'listRecurring', question)),
  );
  const found = pages.flatMap((page) => page.found).sort((one, other) => byBytes(one.job.id, other.job.id));
  // The page ends before the first id that a part has held back.
  const [NextToken] = [found[count]?.job.id, ...pages.map(({ next }) => next)]
    .filter((id) => id !== undefined)
    .sort(byBytes);
  const Jobs = found.filter(({ job }) => NextToken === undefined || job.id < NextToken).map(recurringOutput);
  return { Jobs, NextToken };
}

function recurringOutput({ job, schedule, dueMs }: Recurrence): AnsweredRecurringJob {
  return {
    Id: job.id,
    ...JSON.parse(schedule),
    DueMs: dueMs,
    Body: decodeContent(job.message.content).body.toString(),
  };
}

function idIn(input: RequestParameters): string {
  const id = input.token('Id');
  if (id === undefined) throw missing('Id');
  if (id.length > RECURRING_ID_LENGTH_MAX)
    throw invalidValue(
      'Id',
      id,
      `The id of a recurring job has at most ${RECURRING_ID_LENGTH_MAX} characters`,
    );
  return id;
}

function readSchedule(
  input: RequestParameters,
  nowMs: number,
): { readonly schedule: RecurringSchedule; readonly dueMs: number } {
  const EverySeconds = input.whole('EverySeconds', EVERY_SECONDS);
  const Pattern = input.text('Pattern')?.trim();
  if (
    (Pattern === undefined) === (EverySeconds === undefined) ||
    (input.has('TimeZone') && Pattern === undefined)
  )
    throw new SqsError(
      'InvalidParameterValue',
      'A recurring job needs either a pattern, which may have a time zone, or a period.',
    );
  const schedule =
    Pattern === undefined ? { EverySeconds } : { Pattern, TimeZone: input.text('TimeZone') || 'UTC' };
  try {
    if (JSON.stringify(schedule).length > PATTERN_LENGTH_MAX) throw new Error('It is too long');
    const dueMs = nextDueMs(schedule, nowMs);
    if (dueMs === undefined) throw new Error('It is never due');
    return { schedule, dueMs };
  } catch (error) {
    throw invalidValue(
      'Pattern',
      `'${Pattern}' in ${schedule.TimeZone}`,
      `${(error as Error).message.replace(/\.$/, '')}. A pattern has five fields, as in '0 3 * * *' (minute, hour, day, month, weekday). A time zone is a name such as Europe/Berlin`,
    );
  }
}
