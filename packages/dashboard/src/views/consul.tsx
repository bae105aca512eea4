/** Services with their instances and health checks, and the nodes of members and agents. */
import type { ShownInstance, ShownNode } from '../api/calls.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Badge, Card, Heading } from '../parts/blocks.tsx';
import { Filter, FilteredList, filterOf } from '../parts/filter.tsx';
import { type PageColumn, Remainder, Table } from '../parts/table.tsx';
import { counted, UNKNOWN } from '../text/quantities.ts';

const TONES = { passing: 'good', warning: 'warn', critical: 'bad' } as const;

const COLUMNS: readonly PageColumn<ShownInstance>[] = [
  { title: 'Health', cell: ({ health }) => <Badge tone={TONES[health]}>{health}</Badge> },
  {
    title: 'Address',
    cell: ({ address, id }) => (
      <>
        <code>{address}</code>
        {id && <p class="footnote">{id}</p>}
      </>
    ),
  },
  { title: 'Node', cell: ({ node }) => node || UNKNOWN },
  { title: 'Tags', cell: ({ tags }) => tags.join(', ') || UNKNOWN },
  { title: 'Checks', kind: 'wide', cell: (instance) => <Checks {...instance} /> },
];

const NODE_COLUMNS: readonly PageColumn<ShownNode>[] = [
  { title: 'Health', cell: ({ health }) => <Badge tone={TONES[health]}>{health}</Badge> },
  { title: 'Address', cell: ({ address }) => <code>{address}</code> },
  { title: 'Node', cell: ({ name }) => name },
  { title: 'Runs', cell: ({ runs }) => runs },
  { title: 'Checks', kind: 'wide', cell: ({ checks, name }) => <Checks checks={checks} node={name} /> },
];

export function Services({ query }: ViewProps) {
  const services = useAnswer('services', { filter: filterOf(query) });
  const nodes = useAnswer('nodes', { filter: filterOf(query) }).answer;
  return (
    <>
      <Heading title="Services" about="Registered instances, the least healthy first.">
        <Filter label="Name, address, node or tag" />
      </Heading>
      <FilteredList
        from={services}
        empty={{
          icon: 'services',
          title: 'No services',
          hint: 'Register one with `synod.register()` or a client of Consul.',
        }}
      >
        {(rows) =>
          rows.map(({ name, health, passingCount, instanceCount, instances }) => (
            <Card
              title={name}
              tools={
                <Badge tone={TONES[health]}>
                  {passingCount} of {instanceCount} passing
                </Badge>
              }
            >
              <Table isAligned rows={instances.rows} columns={COLUMNS} />
              <Remainder of={instances} />
            </Card>
          ))
        }
      </FilteredList>
      {nodes !== undefined && nodes.total > 0 && (
        <Card title="Nodes">
          <Table isAligned rows={nodes.rows} columns={NODE_COLUMNS} />
          <Remainder of={nodes} />
        </Card>
      )}
    </>
  );
}

function Checks({ checks, node }: Pick<ShownInstance, 'checks' | 'node'>) {
  if (checks.length === 0)
    return <span class="muted">{node === '' ? 'The instance checks itself' : 'No checks'}</span>;
  const failing = checks.filter(({ status }) => status !== 'passing');
  if (failing.length === 0) return <span class="muted">{counted(checks.length, 'check')} passing</span>;
  return (
    <>
      {failing.map(({ name, output }) => (
        <div class="check">
          <strong>{name}</strong> <span class="muted">{output}</span>
        </div>
      ))}
    </>
  );
}
