/** Each trouble of a cluster gets its sentence, and the load follows from the metrics. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { diagnose } from '../src/glance/diagnosis.ts';
import type { MemberVitals } from '../src/glance/glance.ts';
import {
  GLANCE_METRICS,
  loadBetween,
  type MemberLoad,
  type MetricReading,
} from '../src/glance/member-load.ts';
import type { HealthFinding, HealthVerdict } from '../src/glance/verdict.ts';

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
const WITHOUT_M3 = { connectedTo: ['m1', 'm2'] };
const SLOW = { load: { syncMs: 900 } as MemberLoad };

/** How m1, m2 and m3 differ from healthy members, and the findings if no member gives a verdict. */
const CASES: readonly (readonly [
  members: readonly (Partial<MemberVitals> | 'down' | 'mute')[],
  finding: RegExp,
])[] = [
  [[{}, {}, {}], /^good .*m1 leads.*loss of 1 member/],
  [['mute', {}, 'mute'], /^good .*m1 leads/],
  [[WITHOUT_M3, WITHOUT_M3, 'down'], /^warn m3 cannot be reached.*stops if.*Start m3/],
  [['down', {}, 'down'], /^warn m1 and m3 cannot be reached from here, but other members are connected/m],
  [['down', 'down', 'down'], /^bad No member answers/],
  [[{ connectedTo: [] }, 'down', 'down'], /^bad There is no leader.*\nwarn m2 and m3 cannot be reached/],
  [['down', { connectedTo: ['m3'] }, { connectedTo: ['m2'] }], /^bad There is no leader/],
  [[LOST, LOST, { ...LOST, ...SLOW }], /^bad There is no leader.*\nwarn The disk of m3 takes 900 ms/],
  [[{}, { leader: 'm2', term: 3 }, { leader: 'm2', term: 3 }], /m2 leads/],
];

function diagnosisOf(states: (typeof CASES)[number][0], health?: HealthVerdict): string {
  const members = states.map((state, at) => ({
    id: `m${at + 1}`,
    name: `m${at + 1}`,
    isLearner: false,
    peerUrls: [],
    isReachable: state !== 'down',
    vitals: typeof state === 'string' ? undefined : { ...HEALTHY, ...state },
  }));
  return diagnose({ members, alarms: [], health })
    .map(({ tone, fact, advice }) => `${tone} ${fact} ${advice}`)
    .join('\n');
}

for (const [states, expected] of CASES)
  test(`diagnosis ${expected.source}`, () => assert.match(diagnosisOf(states), expected));

test('the verdict of the members comes first, although all of them look well', () => {
  const withFinding = (severity: HealthFinding['severity']): string =>
    diagnosisOf([{}, {}, {}], {
      version: 1,
      isOk: severity === 'warning',
      without: [],
      findings: [{ severity, problem: 'Problem.', remedy: 'Remedy.' }],
      spare: 0,
      groups: [],
    });
  assert.equal(withFinding('failure'), 'bad Problem. Remedy.');
  assert.equal(withFinding('degraded'), 'warn Problem. Remedy.');
  assert.match(withFinding('warning'), /^good .*stops if a voting member fails.\nwarn Problem/);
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
