/** Queues with their counts, or one queue with its dead letters and its jobs. */
import type { ShownMessage, ShownQueue } from '../api/application.ts';
import { linkTo } from '../page/address.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { call } from '../page/member-calls.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { Badge, Card, Empty, Facts, Heading, Loaded } from '../parts/blocks.tsx';
import { Filter, FilteredList, filterOf } from '../parts/filter.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { dateText } from '../parts/values.tsx';
import { counted, countText, durationText, millisecondsText, UNKNOWN } from '../text/quantities.ts';
import { JobLists } from './job-lists.tsx';
import { DeadLetters, JobCard, JobFinder, JobSummary } from './jobs.tsx';

/** A cluster of an earlier version cannot list jobs by state, so the page shows its first messages. */
const JOB_LISTS_VERSION = 14;
const TONES = { ready: 'good', inFlight: 'accent', delayed: 'plain' } as const;

const COUNT_COLUMNS: readonly PageColumn<ShownQueue>[] = [
  { title: 'Ready', kind: 'number', cell: ({ Ready }) => countText(Ready) },
  { title: 'Running', kind: 'number', cell: ({ InFlight, Retrying }) => countText(InFlight - Retrying) },
  { title: 'Retrying', kind: 'number', cell: ({ Retrying }) => countText(Retrying) },
  { title: 'Delayed', kind: 'number', cell: ({ Delayed }) => countText(Delayed) },
  {
    title: 'Oldest',
    kind: 'number',
    cell: ({ OldestAgeMs }) => (OldestAgeMs ? durationText(OldestAgeMs / 1000) : UNKNOWN),
  },
];

const QUEUE_COLUMNS: readonly PageColumn<ShownQueue>[] = [
  {
    title: 'Queue',
    kind: 'wide',
    cell: (queue) => (
      <>
        <QueueLink name={queue.Name} /> <QueueBadges {...queue} />
      </>
    ),
  },
  {
    title: 'Dead letters go to',
    kind: 'wide',
    cell: ({ DeadLetterQueue }) => (DeadLetterQueue ? <QueueLink name={DeadLetterQueue} /> : UNKNOWN),
  },
  ...COUNT_COLUMNS,
];

export function Queues({ query, overview, visit: { mayEdit } }: ViewProps) {
  const queue = query.get('queue');
  const id = query.get('job');
  if (queue === null) return <QueueList filter={filterOf(query)} />;
  const from = query.get('from') ?? '';
  const lists =
    (overview?.clusterVersion ?? 0) < JOB_LISTS_VERSION ? (
      <Messages key={`messages ${queue}`} queue={queue} />
    ) : (
      <JobLists queue={queue} query={query} mayEdit={mayEdit} />
    );
  return (
    <>
      <Heading title={`Queue ${queue}`} about="Looking at a message does not receive it.">
        <JobFinder queue={queue} />
      </Heading>
      <QueueCounts key={queue} queue={queue} mayEdit={mayEdit} />
      {id === null ? (
        <>
          <DeadLetters key={`dead ${queue} ${from}`} queue={queue} from={from} mayEdit={mayEdit} />
          {overview && lists}
        </>
      ) : (
        <JobCard key={`job ${queue} ${id}`} queue={queue} id={id} mayEdit={mayEdit} />
      )}
    </>
  );
}

function QueueList({ filter }: { readonly filter: string }) {
  return (
    <>
      <Heading title="Queues" about="Select a queue to see its jobs and dead letters.">
        <Filter label="Filter by prefix" />
      </Heading>
      <FilteredList
        from={useAnswer('queues', { filter })}
        empty={{ icon: 'queue', title: 'No queues', hint: '`synod queue create jobs` creates one.' }}
      >
        {(rows) => (
          <Card>
            <Table rows={rows} columns={QUEUE_COLUMNS} />
          </Card>
        )}
      </FilteredList>
    </>
  );
}

export function QueueLink({ name }: { readonly name: string }) {
  return (
    <a class="key" href={linkTo('queues', { queue: name })}>
      {name}
    </a>
  );
}

function QueueBadges({ Failed, DeadLetters: held, IsPaused, RateLimit, Concurrency }: ShownQueue) {
  return (
    <>
      {Failed > 0 && <Badge tone="bad">{counted(Failed, 'dead letter')}</Badge>}
      {held > 0 && <Badge>holds dead letters</Badge>}
      {IsPaused && <Badge tone="warn">paused</Badge>}
      {RateLimit && (
        <Badge>
          at most {countText(RateLimit.Count)} in {millisecondsText(RateLimit.PeriodMs)}
        </Badge>
      )}
      {Concurrency && <Badge>at most {countText(Concurrency)} running</Badge>}
    </>
  );
}

function QueueCounts({ queue, mayEdit }: { readonly queue: string; readonly mayEdit: boolean }) {
  const shown = useAnswer('queues', { filter: queue }).answer?.rows.find(({ Name }) => Name === queue);
  if (shown === undefined) return null;
  const asks = {
    question: `Pause ${queue}?`,
    effect: 'Workers get no more messages. Senders can still add some.',
  };
  const pause = shown.IsPaused ? (
    <ActionButton label="Resume" work={() => call('resumeQueue', { queue })} />
  ) : (
    <ActionButton label="Pause" asks={asks} work={() => call('pauseQueue', { queue })} />
  );
  return (
    <Card
      title={
        <>
          Now <QueueBadges {...shown} />
        </>
      }
      tools={mayEdit && pause}
    >
      <Facts of={Object.fromEntries(COUNT_COLUMNS.map(({ title, cell }) => [title, cell(shown, 0)]))} />
    </Card>
  );
}

function Messages({ queue }: { readonly queue: string }) {
  const columns: readonly PageColumn<ShownMessage>[] = [
    {
      title: 'State',
      cell: ({ status }) => (
        <Badge tone={TONES[status]}>{status === 'inFlight' ? 'in flight' : status}</Badge>
      ),
    },
    { title: 'Sent', cell: ({ sentUnixMs }) => dateText(sentUnixMs) },
    { title: 'Attempts', kind: 'number', cell: ({ receiveCount }) => countText(receiveCount) },
    {
      title: 'Job',
      kind: 'wide',
      cell: ({ id, body, lastError }) => <JobSummary queue={queue} id={id} body={body} error={lastError} />,
    },
  ];
  return (
    <Loaded from={useAnswer('messages', { queue })}>
      {(messages) => (
        <Card title="The first messages">
          {messages.length === 0 ? (
            <Empty icon="queue" title="No messages" hint="`synod queue send` adds one." />
          ) : (
            <Table rows={messages} columns={columns} />
          )}
        </Card>
      )}
    </Loaded>
  );
}
