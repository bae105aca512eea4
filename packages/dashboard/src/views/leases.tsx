/** Leases, their remaining time and their keys. */
import type { ShownLease } from '../api/calls.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Card, Heading } from '../parts/blocks.tsx';
import { Filter, FilteredList, filterOf } from '../parts/filter.tsx';
import { type PageColumn, Remainder, Table } from '../parts/table.tsx';
import { KeyLink } from '../parts/values.tsx';
import { unescaped } from '../text/byte-text.ts';
import { durationText, UNKNOWN } from '../text/quantities.ts';

const COLUMNS: readonly PageColumn<ShownLease>[] = [
  { title: 'Lease', cell: ({ id }) => <code>{id}</code> },
  {
    title: 'Remaining',
    cell: ({ remainingSeconds, ttlSeconds }) => (
      <>
        <progress aria-label="Remaining time" max={ttlSeconds} value={remainingSeconds ?? 0} />
        {durationText(remainingSeconds)} <span class="muted">of {durationText(ttlSeconds)}</span>
      </>
    ),
  },
  {
    title: 'Keys',
    kind: 'wide',
    cell: ({ keys }) => (
      <>
        {keys.total === 0 && UNKNOWN}
        {keys.rows.map((key) => (
          <div>
            <KeyLink name={key} />
          </div>
        ))}
        <Remainder of={keys} />
      </>
    ),
  },
];

export function Leases({ query }: ViewProps) {
  const leases = useAnswer('leases', { filter: unescaped(filterOf(query)) });
  return (
    <>
      <Heading title="Leases" about="When a client stops renewing a lease, its keys are deleted.">
        <Filter label="Filter by id or key" />
      </Heading>
      <FilteredList
        from={leases}
        empty={{ icon: 'clock', title: 'No leases', hint: '`synod lease grant 60` creates one.' }}
      >
        {(rows) => (
          <Card>
            <Table rows={rows} columns={COLUMNS} />
          </Card>
        )}
      </FilteredList>
    </>
  );
}
