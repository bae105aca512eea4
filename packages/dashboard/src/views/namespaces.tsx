/** The namespaces, with their ports, hosts and sizes. */
import { type ListedNamespace, NAMESPACE_FIGURES } from '../glance/namespace-list.ts';
import { useAnswer } from '../page/live-answer.ts';
import { Badge, Card, Empty, Heading, Loaded } from '../parts/blocks.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';

const COLUMNS: readonly PageColumn<ListedNamespace>[] = [
  { title: 'Namespace', cell: ({ name, urls }) => <strong title={urls.join()}>{name}</strong> },
  { title: 'Protocol', cell: NAMESPACE_FIGURES.Protocol },
  { title: 'Port', kind: 'number', cell: NAMESPACE_FIGURES.Port },
  { title: 'Hosts', cell: NAMESPACE_FIGURES.Hosts },
  { title: 'Size', kind: 'number', cell: NAMESPACE_FIGURES.Size },
  { title: 'Quota', kind: 'number', cell: NAMESPACE_FIGURES.Quota },
  { title: 'Rate', kind: 'number', cell: NAMESPACE_FIGURES.Rate },
  { title: 'Authentication', cell: NAMESPACE_FIGURES.Auth },
  {
    title: 'State',
    kind: 'wide',
    cell: ({ state, problems }) =>
      problems.length > 0 ? (
        problems.join('; ')
      ) : (
        <Badge tone={state === 'serving' ? 'good' : 'warn'}>{state}</Badge>
      ),
  },
];

export function Namespaces() {
  return (
    <>
      <Heading
        title="Namespaces"
        about="Each has its own log, users and quota, and a port on every member."
      />
      <Loaded from={useAnswer('namespaces', {})}>
        {({ namespaces }) => (
          <Card>
            {namespaces.length > 0 ? (
              <Table rows={namespaces} columns={COLUMNS} />
            ) : (
              <Empty icon="groups" title="No namespaces" hint="Add one with `synod namespace create`." />
            )}
          </Card>
        )}
      </Loaded>
    </>
  );
}
