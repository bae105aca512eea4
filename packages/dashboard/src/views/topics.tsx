/** Topics with the queues that they deliver to. */
import type { ShownTopic } from '../api/application.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Badge, Card, Heading } from '../parts/blocks.tsx';
import { Filter, FilteredList, filterOf } from '../parts/filter.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { QueueLink } from './queues.tsx';

const SUBSCRIPTION_COLUMNS: readonly PageColumn<ShownTopic['Subscriptions'][number]>[] = [
  {
    title: 'Queue',
    kind: 'wide',
    cell: ({ Queue, QueueExists }) => (
      <>
        <QueueLink name={Queue} /> {!QueueExists && <Badge tone="bad">does not exist</Badge>}
      </>
    ),
  },
  { title: 'Delivery', cell: ({ IsRaw }) => (IsRaw ? 'the body as it is' : 'in the envelope of SNS') },
  {
    title: 'Filter',
    kind: 'wide',
    cell: ({ FilterPolicy, FilterPolicyScope }) =>
      FilterPolicy ? (
        <>
          {FilterPolicyScope === 'MessageBody' ? 'body' : 'attributes'}: <code>{FilterPolicy}</code>
        </>
      ) : (
        'all messages'
      ),
  },
];

export function Topics({ query }: ViewProps) {
  return (
    <>
      <Heading title="Topics" about="A topic delivers each message to all its queues.">
        <Filter label="Filter by name" />
      </Heading>
      <FilteredList
        from={useAnswer('topics', { filter: filterOf(query) })}
        empty={{
          icon: 'topic',
          title: 'No topics',
          hint: '`synod.topic(name)` of the SDK creates one at its first use.',
        }}
      >
        {(rows) =>
          rows.map(({ Name, Subscriptions }) => (
            <Card title={<span class="key">{Name}</span>}>
              {Subscriptions.length === 0 ? (
                <p class="footnote">No queue is subscribed, so its messages go nowhere.</p>
              ) : (
                <Table isAligned rows={Subscriptions} columns={SUBSCRIPTION_COLUMNS} />
              )}
            </Card>
          ))
        }
      </FilteredList>
    </>
  );
}
