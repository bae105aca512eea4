/** The heaviest users, addresses and kinds of request, and the largest prefixes. */
import { type HeaviestTable, heaviestTables, missingText } from '../glance/heaviest.ts';
import { useAnswer } from '../page/live-answer.ts';
import { Card, Heading, Loaded, Notice } from '../parts/blocks.tsx';
import { Table } from '../parts/table.tsx';

export function Load() {
  return (
    <>
      <Heading
        title="Load"
        about="Requests of the last 10 to 20 seconds, at all members. Busy is the share of one thread’s time."
      />
      <Loaded from={useAnswer('load', {})}>
        {(heaviest) => {
          const missing = missingText(heaviest);
          return (
            <>
              {missing && <Notice tone="warn" fact={missing} advice="The overview shows the members." />}
              {heaviestTables(heaviest).map(cardOf)}
            </>
          );
        }}
      </Loaded>
    </>
  );
}

function cardOf({ caption, titles, rows }: HeaviestTable) {
  const columns = titles.map((title, at) => ({
    title,
    kind: at === 0 ? ('wide' as const) : ('number' as const),
    cell: (row: readonly string[]) => row[at],
  }));
  return (
    <Card key={caption} title={caption}>
      {rows.length > 0 ? <Table rows={rows} columns={columns} /> : <p class="footnote">None.</p>}
    </Card>
  );
}
