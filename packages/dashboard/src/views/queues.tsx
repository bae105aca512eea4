/** Queues with their counts, and the first messages of the selected one. */
import type { ShownMessage, ShownQueue } from '../api/calls.ts';
import { linkTo } from '../page/address.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Badge, Card, Empty, Heading, Loaded } from '../parts/blocks.tsx';
import { Filter, FilteredList, filterOf } from '../parts/filter.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { dateText } from '../parts/values.tsx';
import { countText, durationText, UNKNOWN } from '../text/quantities.ts';

const TONES = { ready: 'good', inFlight: 'accent', delayed: 'plain' } as const;

const QUEUE_COLUMNS: readonly PageColumn<ShownQueue>[] = [
  { title: 'Queue', kind: 'wide', cell: ({ Name }) => <QueueLink name={Name} /> },
  {
    title: 'Dead letters go to',
    kind: 'wide',
    cell: ({ DeadLetterQueue }) => (DeadLetterQueue ? <QueueLink name={DeadLetterQueue} /> : UNKNOWN),
  },
  { title: 'Ready', kind: 'number', cell: ({ Ready }) => countText(Ready) },
  { title: 'In flight', kind: 'number', cell: ({ InFlight }) => countText(InFlight) },
  { title: 'Delayed', kind: 'number', cell: ({ Delayed }) => countText(Delayed) },
  {
    title: 'Oldest',
    kind: 'number',
    cell: ({ OldestAgeMs }) => (OldestAgeMs ? durationText(OldestAgeMs / 1000) : UNKNOWN),
  },
];

const MESSAGE_COLUMNS: readonly PageColumn<ShownMessage>[] = [
  {
    title: 'State',
    cell: ({ status }) => <Badge tone={TONES[status]}>{status === 'inFlight' ? 'in flight' : status}</Badge>,
  },
  { title: 'Sent', cell: ({ sentUnixMs }) => dateText(sentUnixMs) },
  { title: 'Receives', kind: 'number', cell: ({ receiveCount }) => countText(receiveCount) },
  { title: 'Body', kind: 'wide', cell: ({ id, body }) => <code title={id}>{body}</code> },
];

export function Queues({ query }: ViewProps) {
  const queues = useAnswer('queues', { filter: filterOf(query) });
  const selected = query.get('queue');
  return (
    <>
      <Heading title="Queues" about="Select a queue to see messages without receiving them.">
        <Filter label="Filter by prefix" />
      </Heading>
      <FilteredList
        from={queues}
        empty={{ icon: 'queue', title: 'No queues', hint: '`synod queue create jobs` creates one.' }}
      >
        {(rows) => (
          <Card>
            <Table rows={rows} columns={QUEUE_COLUMNS} />
          </Card>
        )}
      </FilteredList>
      {selected && <Messages key={selected} queue={selected} />}
    </>
  );
}

function QueueLink({ name }: { readonly name: string }) {
  return (
    <a class="key" href={linkTo('queues', { filter: name, queue: name })}>
      {name}
    </a>
  );
}

function Messages({ queue }: { readonly queue: string }) {
  return (
    <Loaded from={useAnswer('messages', { queue })}>
      {(messages) => (
        <Card title={`The first messages of ${queue}`} tools={<a href={linkTo('queues')}>Close</a>}>
          {messages.length === 0 ? (
            <Empty icon="queue" title="No messages" hint="`synod queue send` adds one." />
          ) : (
            <Table rows={messages} columns={MESSAGE_COLUMNS} />
          )}
        </Card>
      )}
    </Loaded>
  );
}
