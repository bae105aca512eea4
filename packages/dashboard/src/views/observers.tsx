/** The observers: their numbers, and the tree through which they are fed. */
import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import {
  type ListedObserver,
  OBSERVER_FIGURES,
  type ObserverState,
  type ObserverSummary,
  shownTallies,
  summaryOf,
  summaryText,
  TALLY_FIGURES,
  worstFirst,
} from '../glance/observer-tree.ts';
import { useAddress } from '../page/address.ts';
import { useAnswer } from '../page/live-answer.ts';
import { Badge, type BadgeTone, Card, Empty, Heading, Loaded, Prose } from '../parts/blocks.tsx';
import { Filter, filterOf } from '../parts/filter.tsx';
import { Remainder, Table } from '../parts/table.tsx';
import { countText } from '../text/quantities.ts';

const ROWS_MAX = { found: 100, unwell: 10 };
const TONES: Partial<Record<ObserverState, BadgeTone>> = {
  current: 'good',
  joining: 'plain',
  unknown: 'plain',
};

interface ListProps {
  readonly observers: readonly ListedObserver[];
}

export function Observers() {
  const filter = filterOf(useAddress().query).trim().toLowerCase();
  const matches = ({ name, zone, state, parent }: ListedObserver): boolean =>
    [name, zone, state, parent].some((text) => text?.toLowerCase().includes(filter));
  return (
    <>
      <Heading title="Observers" about="They serve clients from a copy of the keys, and do not vote.">
        <Filter label="Name, zone, state or parent" />
      </Heading>
      <Loaded from={useAnswer('observers', {})}>
        {({ observers }) => {
          const found = observers.filter(matches);
          if (found.length === 0) return <Nothing isFiltered={observers.length > 0} />;
          return filter === '' ? (
            <Whole observers={observers} />
          ) : (
            <Rows observers={found} max={ROWS_MAX.found} />
          );
        }}
      </Loaded>
    </>
  );
}

export function ObserverTallies({
  summary,
  tools,
}: {
  readonly summary: ObserverSummary;
  readonly tools?: ComponentChildren;
}) {
  const figures = Object.entries(TALLY_FIGURES).map(([title, cell]) => ({
    title,
    cell,
    kind: 'number' as const,
  }));
  const rows = shownTallies(summary);
  return (
    <Card title={summaryText(summary)} tools={tools}>
      {rows.length > 0 && (
        <Table
          rows={rows}
          columns={[{ title: 'Observers', cell: ({ name }) => <strong>{name}</strong> }, ...figures]}
        />
      )}
    </Card>
  );
}

function Nothing({ isFiltered }: { readonly isFiltered: boolean }) {
  return (
    <Card>
      <Empty
        icon="tree"
        title={isFiltered ? 'Nothing matches' : 'No observers'}
        hint={
          isFiltered
            ? 'Try a shorter filter.'
            : 'Add one with `synod token create --role observer`, or with `synod start --observe`.'
        }
      />
    </Card>
  );
}

function Whole({ observers }: ListProps) {
  const summary = summaryOf(observers);
  const unwell = observers.filter(({ state }) => state !== 'current');
  const tree = Map.groupBy(observers, ({ parent }) => parent);
  return (
    <>
      <ObserverTallies summary={summary} />
      {unwell.length > 0 && <Rows title="Not current" observers={unwell} max={ROWS_MAX.unwell} />}
      {summary.byMember.length > 0 && (
        <Card title="Tree">
          <div class="feed">
            {summary.byMember.map(({ name }) => (
              <Branch key={name} name={name} tree={tree} />
            ))}
          </div>
        </Card>
      )}
    </>
  );
}

function Rows({ observers, title, max }: ListProps & { readonly title?: string; readonly max: number }) {
  const rows = worstFirst(observers).slice(0, max);
  return (
    <Card title={title}>
      <Table
        rows={rows}
        columns={[
          {
            title: 'Observer',
            cell: ({ name, clientUrls }) => <strong title={clientUrls.join()}>{name}</strong>,
          },
          { title: 'State', cell: ({ state }) => <State state={state} /> },
          { title: 'Zone', cell: OBSERVER_FIGURES.Zone },
          { title: 'Parent', cell: OBSERVER_FIGURES.Parent },
          { title: 'Level', kind: 'number', cell: OBSERVER_FIGURES.Level },
          { title: 'Lag', kind: 'number', cell: OBSERVER_FIGURES.Lag },
          {
            title: 'Trouble',
            kind: 'wide',
            cell: ({ trouble }) => trouble && <Prose text={`${trouble.problem} ${trouble.remedy}`} />,
          },
        ]}
      />
      <Remainder of={{ rows, total: observers.length }} />
    </Card>
  );
}

function State({ state }: Pick<ListedObserver, 'state'>) {
  return <Badge tone={TONES[state] ?? 'warn'}>{state}</Badge>;
}

interface BranchProps {
  readonly name: string;
  /** Undefined: it is a member. */
  readonly observer?: ListedObserver;
  /** By the name of their parent. */
  readonly tree: ReadonlyMap<string | undefined, readonly ListedObserver[]>;
}

function Branch({ name, observer, tree }: BranchProps) {
  const [isOpen, setOpen] = useState(false);
  const below = new Set(tree.get(name));
  for (const one of below) for (const child of tree.get(one.name) ?? []) below.add(child);
  const unwellCount = [...below].filter(({ state }) => state !== 'current').length;
  const facts = [
    observer?.zone,
    observer && `lag ${countText(observer.lag)}`,
    below.size > 0 && `${countText(below.size)} below`,
  ];
  const line = (
    <>
      <strong>{name}</strong>
      {observer ? <State state={observer.state} /> : <Badge tone="accent">member</Badge>}
      <span class="muted">{facts.filter(Boolean).join(' · ')}</span>
      {unwellCount > 0 && <Badge tone="warn">{countText(unwellCount)} not current</Badge>}
    </>
  );
  if (below.size === 0) return <p>{line}</p>;
  return (
    <details onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{line}</summary>
      {isOpen &&
        tree
          .get(name)!
          .map((child) => <Branch key={child.id} name={child.name} observer={child} tree={tree} />)}
    </details>
  );
}
