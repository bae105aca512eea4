/** The jobs of a queue in one state, or its recurring jobs, in pages. Dead letters have their own card. */
import type { ShownJob, ShownPage, ShownRecurringJob } from '../api/application.ts';
import { linkTo } from '../page/address.ts';
import { type LiveAnswer, useAnswer } from '../page/live-answer.ts';
import { call } from '../page/member-calls.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { Card, Empty, Loaded } from '../parts/blocks.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { dateText } from '../parts/values.tsx';
import { countText, periodText } from '../text/quantities.ts';
import { JobActions, JobSummary } from './jobs.tsx';

/** Each list, with the hint that it shows when it is empty. */
const HINTS = {
  waiting: '`synod queue send` adds one.',
  running: 'A job runs while a worker holds it.',
  retrying: 'A job waits here after a failed attempt.',
  delayed: '`synod queue send --delay` adds one.',
  done: 'Only jobs with an `id` are kept.',
  expired: 'Only jobs with an `id` are kept.',
  recurring: '`synod queue set-recurring` adds one.',
};
type ListName = keyof typeof HINTS;
const LISTS = Object.keys(HINTS) as ListName[];

interface ListPlace<Name = ListName> {
  readonly queue: string;
  readonly list: Name;
  /** The `next` of the previous page, or empty. */
  readonly page: string;
  readonly mayEdit: boolean;
}

export function JobLists({
  query,
  ...shared
}: Pick<ListPlace, 'queue' | 'mayEdit'> & { readonly query: URLSearchParams }) {
  const { queue } = shared;
  const list = LISTS.find((name) => name === query.get('list')) ?? 'waiting';
  const page = query.get('page') ?? '';
  const key = `${queue} ${list} ${page}`;
  const tabs = LISTS.map((name) => (
    <button
      type="button"
      aria-pressed={name === list}
      onClick={() => location.assign(linkTo('queues', { queue, list: name }))}
    >
      {name}
    </button>
  ));
  return (
    <Card title="Jobs" tools={<div class="segments">{tabs}</div>}>
      {list === 'recurring' ? (
        <RecurringJobs key={key} {...shared} list={list} page={page} />
      ) : (
        <JobsInState key={key} {...shared} list={list} page={page} />
      )}
    </Card>
  );
}

function JobsInState(place: ListPlace<Exclude<ListName, 'recurring'>>) {
  const { queue, list, page, mayEdit } = place;
  const columns: readonly PageColumn<ShownJob>[] = [
    { title: 'Sent', cell: ({ SentMs }) => dateText(SentMs) },
    { title: 'Attempts', kind: 'number', cell: ({ Attempts }) => countText(Attempts) },
    {
      title: list === 'done' ? 'Job and result' : 'Job',
      kind: 'wide',
      cell: ({ Id, Body, Result, Failures }) => (
        <JobSummary queue={queue} id={Id} body={Body ?? Result ?? ''} error={Failures.at(-1)?.Error} />
      ),
    },
    { title: '', kind: 'actions', cell: (job) => mayEdit && <JobActions queue={queue} job={job} /> },
  ];
  return (
    <ListPage {...place} from={useAnswer('jobs', { queue, state: list, from: page })} columns={columns} />
  );
}

function RecurringJobs(place: ListPlace) {
  const { queue, page, mayEdit } = place;
  const remove = (id: string) => (
    <ActionButton
      label="Delete"
      isDangerous
      asks={{ question: `Delete the recurring job ${id}?`, effect: 'The jobs that it has sent stay.' }}
      work={() => call('removeRecurringJob', { queue, id })}
    />
  );
  const columns: readonly PageColumn<ShownRecurringJob>[] = [
    { title: 'Due', cell: ({ DueMs }) => dateText(DueMs) },
    {
      title: 'Schedule',
      cell: ({ Pattern, TimeZone, EverySeconds }) =>
        Pattern === undefined ? `every ${periodText(EverySeconds)}` : <code>{`${Pattern} ${TimeZone}`}</code>,
    },
    {
      title: 'Job',
      kind: 'wide',
      cell: ({ Id, Body }) => (
        <>
          <span class="key">{Id}</span>
          <code class="preview">{Body}</code>
        </>
      ),
    },
    { title: '', kind: 'actions', cell: ({ Id }) => mayEdit && remove(Id) },
  ];
  return <ListPage {...place} from={useAnswer('recurringJobs', { queue, from: page })} columns={columns} />;
}

/** A page may be empty, and not be the last. */
function ListPage<Row extends { readonly Id: string }>({
  queue,
  list,
  page,
  from,
  columns,
}: ListPlace & { readonly from: LiveAnswer<ShownPage<Row>>; readonly columns: readonly PageColumn<Row>[] }) {
  return (
    <Loaded from={from}>
      {({ rows, next }) => (
        <>
          {rows.length > 0 ? (
            <Table rows={rows} columns={columns} keyOf={({ Id }) => Id} />
          ) : (
            <Empty
              icon="queue"
              title={`No ${list} jobs${page || next ? ' on this page' : ''}`}
              hint={HINTS[list]}
            />
          )}
          {(page || next) && (
            <p class="footnote tools">
              {page && <a href={linkTo('queues', { queue, list })}>First page</a>}
              {next && <a href={linkTo('queues', { queue, list, page: next })}>Next page</a>}
            </p>
          )}
        </>
      )}
    </Loaded>
  );
}
