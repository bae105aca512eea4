/** Schedules with their latest runs. */
import { useState } from 'preact/hooks';
import type { ShownRun, ShownSchedule } from '../api/application.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { call } from '../page/member-calls.ts';
import { ActionButton } from '../parts/action-button.tsx';
import { Badge, Card, Facts, Heading } from '../parts/blocks.tsx';
import { Filter, FilteredList, filterOf } from '../parts/filter.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import { dateText } from '../parts/values.tsx';
import { unescaped } from '../text/byte-text.ts';
import { countText, millisecondsText, UNKNOWN } from '../text/quantities.ts';

const FIRST_RUNS = 5;
const RUN_TONES = {
  waiting: 'plain',
  running: 'accent',
  done: 'good',
  failed: 'bad',
  missed: 'warn',
  interrupted: 'warn',
} as const;

const RUN_COLUMNS: readonly PageColumn<ShownRun>[] = [
  { title: 'State', cell: ({ state }) => <Badge tone={RUN_TONES[state]}>{state}</Badge> },
  { title: 'Due', cell: ({ dueMs, isAskedFor }) => `${dateText(dueMs)}${isAskedFor ? ' (asked for)' : ''}` },
  { title: 'Host', cell: ({ host }) => host || UNKNOWN },
  { title: 'Attempt', kind: 'number', cell: ({ attempt }) => countText(attempt) },
  { title: 'Took', kind: 'number', cell: ({ tookMs }) => millisecondsText(tookMs) },
  {
    title: 'Reason',
    kind: 'wide',
    cell: ({ reason }) => (reason ? <span class="error-text">{reason}</span> : UNKNOWN),
  },
];

export function Schedules({ query, visit }: ViewProps) {
  return (
    <>
      <Heading title="Schedules" about="The applications run them, and the cluster remembers each run.">
        <Filter label="Filter by name" />
      </Heading>
      <FilteredList
        from={useAnswer('schedules', { filter: unescaped(filterOf(query)) })}
        empty={{ icon: 'calendar', title: 'No schedules', hint: '`synod.schedule()` of the SDK starts one.' }}
      >
        {(rows) => rows.map((one) => <ScheduleCard key={one.base} {...one} mayEdit={visit.mayEdit} />)}
      </FilteredList>
    </>
  );
}

function ScheduleCard({
  base,
  name,
  pattern,
  nextDueMs,
  isUnattended,
  runs,
  mayEdit,
}: ShownSchedule & { readonly mayEdit: boolean }) {
  const [showsAll, setShowsAll] = useState(false);
  const asks = {
    question: `Run ${name} now?`,
    effect: 'One of its processes runs it once, besides the due times.',
  };
  return (
    <Card
      title={
        <>
          <span class="key">{name}</span> {isUnattended && <Badge tone="bad">no process runs it</Badge>}
        </>
      }
      tools={
        mayEdit && <ActionButton label="Run now" asks={asks} work={() => call('runSchedule', { base })} />
      }
    >
      <Facts of={{ Pattern: <code>{pattern || UNKNOWN}</code>, Due: dateText(nextDueMs ?? 0) }} />
      {runs.length > 0 && <Table rows={showsAll ? runs : runs.slice(0, FIRST_RUNS)} columns={RUN_COLUMNS} />}
      {!showsAll && runs.length > FIRST_RUNS && (
        <p class="footnote">
          <button type="button" class="link" onClick={() => setShowsAll(true)}>
            Show the last {runs.length} runs
          </button>
        </p>
      )}
    </Card>
  );
}
