/** Locks and elections: who holds, who waits, and since when. */
import type { ShownLock } from '../api/calls.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Badge, Card, Heading } from '../parts/blocks.tsx';
import { Filter, FilteredList, filterOf } from '../parts/filter.tsx';
import { Remainder, Table } from '../parts/table.tsx';
import { agoText, KeyLink, LeaseLink, Preview } from '../parts/values.tsx';
import { escaped, unescaped } from '../text/byte-text.ts';

export function Locks({ query }: ViewProps) {
  const locks = useAnswer('locks', { filter: unescaped(filterOf(query)) });
  return (
    <>
      <Heading title="Locks and elections" about="Who holds, and who waits in which order.">
        <Filter label="Filter by name" />
      </Heading>
      <FilteredList
        from={locks}
        empty={{ icon: 'lock', title: 'No locks or elections', hint: '`synod lock deploy` takes a lock.' }}
      >
        {(rows) => rows.map((lock) => <Lock {...lock} />)}
      </FilteredList>
    </>
  );
}

function Lock({ name, kind, contenders }: ShownLock) {
  const holding = kind === 'election' ? 'leads' : 'holds';
  return (
    <Card title={<span class="key">{escaped(name)}</span>} tools={<Badge>{kind}</Badge>}>
      <Table
        isAligned
        rows={contenders.rows}
        columns={[
          {
            title: 'State',
            cell: ({ holds }) =>
              holds ? <Badge tone="good">{holding}</Badge> : <Badge tone="warn">waits</Badge>,
          },
          { title: 'Asked', cell: ({ age }) => agoText(age) },
          {
            title: 'Who',
            cell: ({ label }) =>
              label ? <Preview bytes={label} /> : <span class="muted">gave no value</span>,
          },
          { title: 'Lease', cell: ({ lease }) => <LeaseLink id={lease} /> },
          { title: 'Key', kind: 'wide', cell: ({ key }) => <KeyLink name={key} /> },
        ]}
      />
      <Remainder of={contenders} />
    </Card>
  );
}
