/** The dead letters of a queue, and one job with its story. */
import type { JobName, ShownJob } from '../api/application.ts';
import { linkTo } from '../page/address.ts';
import { useAnswer } from '../page/live-answer.ts';
import { call } from '../page/member-calls.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { Badge, Card, Empty, Facts, Loaded } from '../parts/blocks.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { dateText, TextBlock } from '../parts/values.tsx';
import { countText, periodText } from '../text/quantities.ts';

const STATE_TONES = {
  delayed: 'plain',
  waiting: 'plain',
  running: 'accent',
  retrying: 'warn',
  done: 'good',
  failed: 'bad',
  expired: 'bad',
} as const;

export function JobFinder({ queue }: { readonly queue: string }) {
  const find = (event: Event): void => {
    event.preventDefault();
    const job = String(new FormData(event.currentTarget as HTMLFormElement).get('job')).trim();
    location.assign(linkTo('queues', { queue, job }));
  };
  return (
    <form class="tools" onSubmit={find}>
      <input type="search" name="job" aria-label="Id of a job" placeholder="Id of a job" spellcheck={false} />
      <button type="submit">Find</button>
    </form>
  );
}

export function JobSummary({
  queue,
  id,
  body,
  error,
}: JobName & { readonly body: string; readonly error: string | undefined }) {
  return (
    <>
      <a class="key" href={linkTo('queues', { queue, job: id })}>
        {id}
      </a>
      <code class="preview">{body}</code>
      {error && <span class="preview error-text">{error.split('\n', 1)[0]}</span>}
    </>
  );
}

export function DeadLetters({
  queue,
  from,
  mayEdit,
}: {
  readonly queue: string;
  readonly from: string;
  readonly mayEdit: boolean;
}) {
  const page = useAnswer('failedJobs', { queue, from });
  const columns: readonly PageColumn<ShownJob>[] = [
    { title: 'Failed', cell: ({ Failures }) => dateText(Failures.at(-1)?.AtMs ?? 0) },
    {
      title: 'Job and last error',
      kind: 'wide',
      cell: ({ Id, Body = '', Failures }) => (
        <JobSummary queue={queue} id={Id} body={Body} error={Failures.at(-1)?.Error} />
      ),
    },
    { title: '', kind: 'actions', cell: (job) => mayEdit && <JobActions queue={queue} job={job} /> },
  ];
  return (
    <Loaded from={page}>
      {({ rows, next }) =>
        (rows.length > 0 || next || from) && (
          <Card
            title="Dead letters"
            tools={
              <>
                {from && <a href={linkTo('queues', { queue })}>First page</a>}
                {next && <a href={linkTo('queues', { queue, from: next })}>Next page</a>}
                {mayEdit && <BulkActions queue={queue} />}
              </>
            }
          >
            <Table rows={rows} columns={columns} keyOf={({ Id }) => Id} />
          </Card>
        )
      }
    </Loaded>
  );
}

function BulkActions({ queue }: { readonly queue: string }) {
  const onAll = (name: 'retryFailedJobs' | 'removeFailedJobs') => async () => {
    for (let from: string | undefined = ''; from !== undefined; )
      from = (await call(name, { queue, from })).next;
  };
  return (
    <>
      <ActionButton
        label="Retry all"
        asks={{
          question: `Retry all dead letters of ${queue}?`,
          effect: 'They go back to the queue, and workers run them again.',
        }}
        work={onAll('retryFailedJobs')}
      />
      <ActionButton
        label="Delete all"
        isDangerous
        asks={{ question: `Delete all dead letters of ${queue}?`, effect: 'This cannot be undone.' }}
        work={onAll('removeFailedJobs')}
      />
    </>
  );
}

export function JobActions({
  queue,
  job: { Id: id, State },
}: {
  readonly queue: string;
  readonly job: ShownJob;
}) {
  const retry = () => call('retryJob', { queue, id });
  return (
    <>
      {State === 'failed' && <ActionButton label="Retry" work={retry} />}
      {(State === 'delayed' || State === 'retrying') && <ActionButton label="Run now" work={retry} />}
      <ActionButton
        label="Delete"
        isDangerous
        asks={{ question: `Delete the job ${id}?`, effect: 'This cannot be undone.' }}
        work={() => call('removeJob', { queue, id })}
      />
    </>
  );
}

export function JobCard({ queue, id, mayEdit }: JobName & { readonly mayEdit: boolean }) {
  return (
    <Loaded from={useAnswer('job', { queue, id })}>
      {({ job }) => (
        <Card
          title={<span class="key">{id}</span>}
          tools={
            <>
              <a href={linkTo('queues', { queue })}>Back to the queue</a>
              {job && mayEdit && <JobActions queue={queue} job={job} />}
            </>
          }
        >
          {job ? (
            <JobStory {...job} />
          ) : (
            <Empty
              icon="queue"
              title="No such job"
              hint="A job that has ended is remembered only if its sender gave it an `id`."
            />
          )}
        </Card>
      )}
    </Loaded>
  );
}

function JobStory({ State, Attempts, SentMs, Body, Progress, Result, Failures, Rules }: ShownJob) {
  const errors = Failures.toReversed().map((one) => [
    `Error of attempt ${one.Attempt}, ${dateText(one.AtMs)}`,
    one.Error,
  ]);
  return (
    <>
      <Facts
        of={{
          State: <Badge tone={STATE_TONES[State]}>{State}</Badge>,
          Attempts: countText(Attempts),
          Sent: dateText(SentMs),
          ...(Rules?.Attempts && { 'Attempts allowed': countText(Rules.Attempts) }),
          ...(Rules?.BackoffSeconds && { Backoff: Rules.BackoffSeconds.map(periodText).join(', ') }),
          ...(Rules?.TimeoutSeconds && { Timeout: periodText(Rules.TimeoutSeconds) }),
        }}
      />
      {[...Object.entries({ Body, Progress, Result }), ...errors].map(
        ([title, text]) =>
          text !== undefined && (
            <>
              <h3>{title}</h3>
              <TextBlock text={text} />
            </>
          ),
      )}
    </>
  );
}
