/** Each trouble of a cluster gets its sentence, and the load follows from the metrics. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnose } from '../src/glance/diagnosis.ts';
import type { DatabaseVitals, MemberVitals } from '../src/glance/glance.ts';
import {
  GLANCE_METRICS,
  loadBetween,
  type MemberLoad,
  type MetricReading,
} from '../src/glance/member-load.ts';

const HEALTHY: MemberVitals = {
  leader: 'm1',
  term: 2,
  commitIndex: 9_000,
  appliedIndex: 9_000,
  revision: 1,
  storeBytesUsed: 1,
  storeBytesMax: 100,
  version: '1',
  connectedTo: ['m1', 'm2', 'm3'],
  load: undefined,
};
const LOST = { leader: undefined };
const ALONE = { ...LOST, connectedTo: [] };
const WITHOUT_M3 = { connectedTo: ['m1', 'm2'] };
const SLOW = { load: { syncMs: 900 } as MemberLoad };
const FOLLOWER = { leads: false, term: 1, commitIndex: 0, appliedIndex: 0 };

/** How m1, m2 and m3 differ from healthy members, and the first finding. */
const CASES: readonly (readonly [
  members: readonly (Partial<MemberVitals> | 'down' | 'mute')[],
  finding: RegExp,
])[] = [
  [[{}, {}, {}], /^good .*m1 leads.*loss of 1 member/],
  [['mute', {}, 'mute'], /^good .*m1 leads/],
  [[WITHOUT_M3, WITHOUT_M3, 'down'], /^warn m3 cannot be reached.*stops if.*Start m3/],
  [['down', {}, 'down'], /^warn m1 and m3 cannot be reached from here, but other members are connected/],
  [['down', 'down', 'down'], /^bad No member answers/],
  [[{ connectedTo: [] }, 'down', 'down'], /^bad .*no leader.*needs 2 of 3 voters. Start m2 and m3/],
  [['down', { connectedTo: ['m3'] }, { connectedTo: ['m2'] }], /^bad .*election is under way/],
  [[ALONE, ALONE, ALONE], /^bad .*cannot reach each other/],
  [[LOST, LOST, { ...LOST, ...SLOW }], /^bad .*slow disk on m3/],
  [[{}, { leader: 'm2', term: 3 }, { leader: 'm2', term: 3 }], /m2 leads/],
  [[{}, {}, LOST], /^warn m3 does not hear the leader/],
  [[{}, { appliedIndex: 1_000 }, {}], /^warn m2 is 8,000 entries behind/],
  [[{}, { storeBytesUsed: 90 }, {}], /^warn .*m2 is at 90 % of its quota/],
  [[{}, { diskBytesFree: 2 ** 20 }, {}], /^warn .*m2 has 1 MiB left/],
  [[{ database: { role: 'promoting' } as DatabaseVitals }, {}, {}], /^bad PostgreSQL has no primary/],
  [[SLOW, {}, {}], /^warn .*m1 takes 900 ms/],
  [[{}, {}, { version: '2' }], /^warn .*versions: 1 and 2/],
  [
    [{ groups: [{ name: 'q', replica: FOLLOWER }] }, {}, {}],
    /^bad The group q has no leader.*Start m2 and m3/,
  ],
];

for (const [states, expected] of CASES)
  test(`diagnosis ${expected.source}`, () => {
    const members = states.map((state, at) => ({
      id: `m${at + 1}`,
      name: `m${at + 1}`,
      isLearner: false,
      peerUrls: [],
      isReachable: state !== 'down',
      vitals: typeof state === 'string' ? undefined : { ...HEALTHY, ...state },
    }));
    const { tone, fact, advice } = diagnose({ members, alarms: [] })[0]!;
    assert.match(`${tone} ${fact} ${advice}`, expected);
  });

test('the load counts only what happened between two readings', () => {
  const { requests } = GLANCE_METRICS;
  const reading = (atMs: number, fast: number, all: number): MetricReading => ({
    atMs,
    rows: [
      { name: `${requests}_bucket`, labels: { le: 1 }, value: fast },
      { name: `${requests}_bucket`, labels: { le: '2' }, value: all },
      { name: `${requests}_bucket`, labels: { le: '+Inf' }, value: all },
      { name: `${requests}_count`, labels: {}, value: all },
    ],
  });
  const load = loadBetween(reading(0, 1_000, 1_000), reading(2_000, 1_098, 1_100));
  assert.deepEqual([load?.requestsPerSecond, load?.latencyMs, load?.syncMs], [50, 1_500, undefined]);
  assert.equal(loadBetween(reading(0, 9, 9), reading(1, 0, 0)), undefined, 'a restart');
});
