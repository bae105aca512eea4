/** The cluster at a glance: what is wrong, the members, their links and their load. */

import { useState } from 'preact/hooks';
import { type OverviewFacts, SAMPLE_INTERVAL_MS } from '../api/calls.ts';
import { diagnose } from '../glance/diagnosis.ts';
import { type GlanceMember, roleOf, siteOf } from '../glance/glance.ts';
import { clusterFigures, EPOCH_TITLES, MEMBER_FIGURES } from '../glance/glance-figures.ts';
import { BROKEN, leaderReasons, networkFigures } from '../glance/network-figures.ts';
import { releaseSentences, wayBackSentences } from '../glance/upgrade.ts';
import type { HealthVerdict, MemberVerdict } from '../glance/verdict.ts';
import { linkTo } from '../page/address.ts';
import { useAnswer } from '../page/live-answer.ts';
import type { ViewProps } from '../page/live-overview.ts';
import { Badge, Card, Facts, Heading, Notice } from '../parts/blocks.tsx';
import { Chart, Swatch } from '../parts/chart.tsx';
import { type PageColumn, Table } from '../parts/table.tsx';
import {
  bytesText,
  counted,
  countText,
  decimalText,
  durationText,
  listText,
  millisecondsText,
  percentText,
  UNKNOWN,
} from '../text/quantities.ts';
import { ObserverTallies } from './observers.tsx';

const ROLE_TONES = {
  leader: 'accent',
  follower: 'plain',
  witness: 'plain',
  learner: 'plain',
  unreachable: 'bad',
} as const;
const TROUBLES_INTERVAL_MS = 15_000;
const SPANS_MINUTES = [5, 15, 60];

const CHARTS = [
  { field: 'requestsPerSecond', title: 'Requests per second', text: decimalText },
  { field: 'latencyMs', title: 'Latency, 99th percentile', text: millisecondsText },
  { field: 'syncMs', title: 'Disk sync, mean', text: millisecondsText },
  { field: 'processorShare', title: 'Processor', text: percentText },
  { field: 'memoryBytes', title: 'Memory', text: bytesText, isBinary: true },
  { field: 'storeBytes', title: 'Store', text: bytesText, isBinary: true },
] as const;

export function Overview({ overview }: ViewProps) {
  if (overview === undefined) return <p class="loading muted">Loading …</p>;
  const { clusterId, consensus, clusterVersion, members } = overview;
  const mute = members.filter(({ isReachable, vitals }) => isReachable && !vitals).map(({ name }) => name);
  return (
    <>
      <Heading
        title="Overview"
        about={`Cluster ${clusterId} · ${consensus === 'raft' ? 'Raft' : 'Multi-Paxos'} · cluster\u00a0version\u00a0${countText(clusterVersion)}`}
      />
      {diagnose(overview).map((finding) => (
        <Notice {...finding} />
      ))}
      {overview.health && <Upgrade health={overview.health} />}
      <Troubles name="queueTroubles" view="queues" />
      <Troubles name="scheduleTroubles" view="schedules" />
      <Facts form="tiles" of={clusterFigures(overview)} />
      <Card>
        <Table rows={members} columns={memberColumns(overview)} />
        {mute.length > 0 && (
          <p class="footnote">
            To see the figures of {listText(mute)}, add <code>--listen-dashboard-urls</code> there.
          </p>
        )}
      </Card>
      {overview.health?.observers && (
        <ObserverTallies
          summary={overview.health.observers}
          tools={<a href={linkTo('observers')}>Show the tree</a>}
        />
      )}
      {overview.health && <Network health={overview.health} />}
      <Charts overview={overview} />
    </>
  );
}

function Upgrade({ health }: { readonly health: HealthVerdict }) {
  const [fact, ...more] = wayBackSentences(health.upgrade);
  if (fact === undefined) return null;
  return <Notice tone="good" fact={fact} advice={[...more, ...releaseSentences(health)].join(' ')} />;
}

/** What is wrong with applications. If the cluster cannot say, its own findings above tell why. */
function Troubles({
  name,
  view,
}: {
  readonly name: 'queueTroubles' | 'scheduleTroubles';
  readonly view: string;
}) {
  const { answer, problem } = useAnswer(name, {}, TROUBLES_INTERVAL_MS);
  if (answer === undefined || problem) return null;
  const more = answer.total - answer.rows.length;
  return (
    <>
      {answer.rows.map(({ place, ...finding }) => (
        <Notice {...finding}>
          <a href={linkTo(view, place)}>Show</a>
        </Notice>
      ))}
      {more > 0 && (
        <Notice tone="warn" fact={`The ${view} have ${counted(more, 'more problem')}.`}>
          <a href={linkTo(view)}>Show</a>
        </Notice>
      )}
    </>
  );
}

function memberColumns(overview: OverviewFacts): PageColumn<GlanceMember>[] {
  const figures: typeof MEMBER_FIGURES = {
    [EPOCH_TITLES[overview.consensus]]: ({ vitals }) => countText(vitals?.term),
    ...MEMBER_FIGURES,
    'Disk free': ({ vitals }) => bytesText(vitals?.diskBytesFree),
    Uptime: ({ vitals }) => durationText(vitals?.uptimeSeconds),
    Version: ({ vitals }) => vitals?.version ?? UNKNOWN,
  };
  return [
    {
      title: 'Member',
      cell: ({ id, name, peerUrls }, at) => (
        <strong title={`${id} at ${listText(peerUrls)}`}>
          <Swatch at={at} />
          {name}
        </strong>
      ),
    },
    {
      title: 'Role',
      cell: (member) => {
        const role = roleOf(member, overview);
        return <Badge tone={ROLE_TONES[role]}>{role}</Badge>;
      },
    },
    ...(overview.health?.sites?.some(({ zone }) => zone !== undefined)
      ? [{ title: 'Zone', cell: (member: GlanceMember) => siteOf(member, overview)?.zone ?? '' }]
      : []),
    ...Object.entries(figures).map(
      ([title, text]): PageColumn<GlanceMember> => ({
        title,
        kind: 'number',
        cell: (member) => text(member, overview),
      }),
    ),
  ];
}

function Network({ health }: { readonly health: HealthVerdict }) {
  const { members = [] } = health;
  if (members.length < 2) return null;
  const figures = networkFigures(members).map(
    ([title, text]): PageColumn<MemberVerdict> => ({
      title,
      kind: 'number',
      cell: (member) => (text(member) === BROKEN ? <Badge tone="bad">{BROKEN}</Badge> : text(member)),
    }),
  );
  return (
    <Card title="Round trips and leaders">
      <Table
        rows={members}
        columns={[{ title: 'From', cell: ({ name }) => <strong>{name}</strong> }, ...figures]}
      />
      {leaderReasons(health).map((reason) => (
        <p class="footnote">{reason}</p>
      ))}
    </Card>
  );
}

function Charts({ overview: { members, samples } }: { readonly overview: OverviewFacts }) {
  const [chosen, choose] = useState<number>();
  const byTime = members.map(({ id }) => new Map(samples[id]?.map((sample) => [sample.unixMs, sample])));
  const known = byTime.flatMap((own) => [...own.keys()]);
  const lastMs = known.length === 0 ? Date.now() : Math.max(...known);
  const knownMinutes = (lastMs - Math.min(lastMs, ...known)) / 60_000;
  const minutes = chosen ?? SPANS_MINUTES.find((span) => span >= knownMinutes) ?? SPANS_MINUTES.at(-1)!;
  // The lines of a young cluster fill the width.
  const shownMinutes = chosen ?? Math.min(minutes, Math.max(1, knownMinutes));
  const length = Math.round((shownMinutes * 60_000) / SAMPLE_INTERVAL_MS) + 1;
  const times = Array.from({ length }, (_, at) => lastMs - (length - 1 - at) * SAMPLE_INTERVAL_MS);
  return (
    <>
      <header class="heading">
        <h2>Load</h2>
        <div class="segments">
          {SPANS_MINUTES.map((span) => (
            <button type="button" aria-pressed={span === minutes} onClick={() => choose(span)}>
              {span} min
            </button>
          ))}
        </div>
      </header>
      <div class="charts">
        {CHARTS.map(({ field, ...chart }) => (
          <Chart
            {...chart}
            names={members.map(({ name }) => name)}
            unixSeconds={times.map((ms) => ms / 1000)}
            lines={byTime.map((own) => times.map((ms) => own.get(ms)?.[field] ?? null))}
          />
        ))}
      </div>
    </>
  );
}
