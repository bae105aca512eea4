/** Queues, their jobs and topics. The queues' own actions answer, and check the visitor's rights. */

import type {
  AnsweredJob,
  AnsweredMessage,
  AnsweredRecurringJob,
  AnsweredStory,
  DescribedQueue,
} from '@synod/client/queue-messages.ts';
import type { DescribedTopic } from '@synod/client/topic-messages.ts';
import type { ShownJob, ShownMessage, ShownPage, ShownTrouble } from '@synod/dashboard/api/application.ts';
import { counted, durationText } from '@synod/dashboard/text/quantities.ts';
import type { DashboardPart } from '../../host/contract/capability.ts';
import type { Host } from '../../host/host.ts';
import { editsOf } from '../../host/page-calls/allowed-actions.ts';
import { INNER_ROWS_MAX, OLD_MESSAGE_MS, ROWS_MAX, TROUBLES_MAX } from '../../host/page-calls/limits.ts';
import { actionsOf, type OwnAction } from '../../host/page-calls/own-action.ts';
import type { PageCall, PageCallTable } from '../../host/page-calls/page-call.ts';
import { PageRefusal } from '../../host/page-calls/page-refusal.ts';
import { firstRows, shortened } from '../../host/page-calls/shown-values.ts';

/** A dead-letter queue that many queues share has pages without a job of this one. A call reads on through so many. */
const EMPTY_PAGES_MAX = 20;

interface JobPage<Job = AnsweredJob> {
  readonly Jobs: readonly Job[];
  readonly NextToken?: string;
}

export function dashboardPart(host: Host): DashboardPart {
  const ask = actionsOf(host.calls, 'queues');
  const askQueue: OwnAction = (call, action, input) =>
    ask(call, action, { QueueUrl: call.fields.text('queue'), ...input });
  const describe = async (call: PageCall, QueueNamePrefix: string) => {
    const { Queues } = await ask<{ Queues: DescribedQueue[] }>(call, 'DescribeQueues', { QueueNamePrefix });
    const rank = ({ Name, Failed }: DescribedQueue) => (Name === QueueNamePrefix ? 2 : Math.sign(Failed));
    return Queues.toSorted((one, other) => rank(other) - rank(one));
  };
  const calls = {
    queues: async (call) => firstRows(await describe(call, call.fields.text('filter')), ROWS_MAX),
    queueTroubles: async (call) =>
      firstRows((await describe(call, '')).flatMap(troublesOfQueue), TROUBLES_MAX),
    messages: (call) => peekAtQueue(call, askQueue),
    failedJobs: (call) => listDeadLetters(call, askQueue),
    async jobs(call) {
      const { Jobs, NextToken } = await askQueue<JobPage>(call, 'ListJobs', {
        State: call.fields.text('state'),
        ...pageAskedBy(call),
      });
      return { rows: Jobs.map(jobRow), next: NextToken };
    },
    async recurringJobs(call) {
      const { Jobs, NextToken } = await askQueue<JobPage<AnsweredRecurringJob>>(
        call,
        'ListRecurringJobs',
        pageAskedBy(call),
      );
      return { rows: Jobs.map((job) => ({ ...job, Body: shortened(job.Body) })), next: NextToken };
    },
    job: async (call) => ({
      job: (await askQueue<{ Job?: AnsweredJob }>(call, 'GetJob', { Id: call.fields.text('id') })).Job,
    }),
    async topics(call) {
      const filter = call.fields.text('filter');
      const { Topics } = await ask<{ Topics: DescribedTopic[] }>(call, 'DescribeTopics');
      return firstRows(
        Topics.filter(({ Name }) => Name.includes(filter)),
        ROWS_MAX,
      );
    },
    ...queueEdits(host, askQueue),
  } satisfies PageCallTable;
  return { calls };
}

function queueEdits(host: Host, ask: OwnAction): PageCallTable {
  const [editQueue, editJob] = [editsOf(host, 'queue'), editsOf(host, 'queue', 'id')];
  const onJob = (action: string) => async (call: PageCall) => {
    const { Count } = await ask<{ Count: number }>(call, action, { Id: call.fields.text('id') });
    if (Count === 0) throw new PageRefusal(409, 'The job has moved on meanwhile. Nothing was changed.');
    return {};
  };
  const onPage = (action: string) => async (call: PageCall) => {
    const input = { NextToken: call.fields.text('from') || undefined };
    return { next: (await ask<{ NextToken?: string }>(call, action, input)).NextToken };
  };
  const regulate = (IsPaused: string) => (call: PageCall) =>
    ask(call, 'RegulateQueue', { IsPaused }).then(() => ({}));
  return {
    retryJob: editJob('a job was retried', onJob('RetryJob')),
    removeJob: editJob('a job was deleted', onJob('RemoveJob')),
    removeRecurringJob: editJob('a recurring job was deleted', onJob('RemoveRecurringJob')),
    retryFailedJobs: editQueue('dead letters were retried', onPage('RetryFailedJobs')),
    removeFailedJobs: editQueue('dead letters were deleted', onPage('RemoveFailedJobs')),
    pauseQueue: editQueue('a queue was paused', regulate('true')),
    resumeQueue: editQueue('a queue was resumed', regulate('false')),
  };
}

function troublesOfQueue(queue: DescribedQueue): ShownTrouble[] {
  const { Name, Failed, Ready, DeadLetters, IsPaused, OldestAgeMs } = queue;
  const trouble = (tone: ShownTrouble['tone'], fact: string, advice: string): ShownTrouble => ({
    tone,
    fact: `The queue ${Name} ${fact}.`,
    advice,
    place: { queue: Name },
  });
  const troubles: ShownTrouble[] = [];
  if (Failed > 0)
    troubles.push(
      trouble('bad', `has ${counted(Failed, 'dead letter')}`, 'Read the errors, then retry or delete.'),
    );
  if (IsPaused && Ready > 0)
    troubles.push(
      trouble('warn', `is paused with ${counted(Ready, 'message')}`, 'Workers get none until you resume it.'),
    );
  // Dead letters are meant to lie, and the queue in which they failed tells of them.
  else if (Ready > DeadLetters && OldestAgeMs > OLD_MESSAGE_MS)
    troubles.push(
      trouble(
        'warn',
        `has a message that is ${durationText(OldestAgeMs / 1000)} old`,
        'Check that its workers run and keep up.',
      ),
    );
  return troubles;
}

async function peekAtQueue(call: PageCall, ask: OwnAction): Promise<ShownMessage[]> {
  const { Messages } = await ask<{ Messages: AnsweredMessage[] }>(call, 'PeekMessages', {
    MaxResults: INNER_ROWS_MAX,
  });
  return Messages.map(({ MessageId, Status, Body, Attributes }) => {
    const story: Partial<AnsweredStory> = JSON.parse(Attributes.SynodStory ?? '{}');
    return {
      id: story.Id ?? MessageId,
      status: Status,
      sentUnixMs: Number(Attributes.SentTimestamp),
      receiveCount: Number(Attributes.ApproximateReceiveCount),
      body: shortened(Body),
      lastError: story.Failures?.at(-1)?.Error,
    };
  });
}

async function listDeadLetters(call: PageCall, ask: OwnAction): Promise<ShownPage<ShownJob>> {
  let next = call.fields.text('from') || undefined;
  for (let pages = 1; ; pages++) {
    const { Jobs, NextToken } = await ask<JobPage>(call, 'ListFailedJobs', { NextToken: next });
    next = NextToken;
    if (Jobs.length > 0 || next === undefined || pages === EMPTY_PAGES_MAX)
      return { rows: Jobs.map(jobRow), next };
  }
}

function pageAskedBy({ fields }: PageCall): object {
  return { MaxResults: ROWS_MAX, NextToken: fields.text('from') || undefined };
}

/** Without the long texts, which the job's own page has. */
function jobRow({ Body, Result, Progress, Failures, ...job }: AnsweredJob): ShownJob {
  return {
    ...job,
    Body: Body && shortened(Body),
    Result: Result && shortened(Result),
    Failures: Failures.slice(-1),
  };
}
