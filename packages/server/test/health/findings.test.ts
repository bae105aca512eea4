/** Each state of a cluster gets its finding, and each dangerous removal its objection. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { obstacleToRemoval } from '@synod/coordination/control/departure-rules.ts';
import type { MemberReport, ReplicaReport } from '@synod/coordination/control/member-report.ts';
import { Survey, type SurveyedMember } from '@synod/coordination/control/survey.ts';
import { groupFindings, groupsText } from '../../src/services/health/group-findings.ts';
import { memberFindings } from '../../src/services/health/member-findings.ts';
import { memberVerdicts } from '../../src/services/health/network-verdict.ts';
import { OBSTACLE_WORDS } from '../../src/services/health/obstacle-words.ts';
import { siteFindings } from '../../src/services/health/site-findings.ts';
import { whyLeader } from '../../src/services/health/why-leader.ts';

interface Sketch extends Partial<Pick<SurveyedMember, 'state' | 'isLearner' | 'isLeaving' | 'name'>> {
  readonly report?: Partial<MemberReport>;
  /** Its replicas of group 0 and of the group `q`. */
  readonly zero?: Partial<ReplicaReport>;
  readonly q?: Partial<ReplicaReport> | 'closed';
}

/** Members m1, m2 and so on, with group 0 and the group `q`. m1 leads both. */
function surveyOf(
  sketches: readonly Sketch[],
  q: { voters?: string; outgoing?: string; hosts?: string; copies?: number } = {},
): Survey {
  const ids = sketches.map((_, at) => `m${at + 1}`);
  const listed = (text: string | undefined, otherwise: string[]) => text?.split(' ') ?? otherwise;
  const voters = ids.filter((_, at) => !sketches[at]!.isLearner && !sketches[at]!.isLeaving);
  const replica = (membership: object, changes = {}) => ({
    ...{ leader: 'm1', epoch: 1, commitIndex: 9_000, appliedIndex: 9_000, isCurrent: true, followers: ids },
    membership: { voters, outgoingVoters: [], ...membership },
    ...changes,
  });
  const membership = { voters: listed(q.voters, voters), outgoingVoters: listed(q.outgoing, []) };
  const members = sketches.map(({ report, zero, q: ofQ, state = 'reporting', ...rest }, at) => ({
    ...{ id: ids[at], name: ids[at], peerUrls: [`http://${ids[at]}`], clientUrls: [], state },
    ...{ isLearner: false, isLeaving: false, ...rest },
    report:
      state !== 'reporting'
        ? undefined
        : {
            ...{
              release: '1',
              capabilities: ['keys'],
              flags: {},
              reaches: ids,
              opening: [],
              faults: {},
              disputed: [],
              lastCopiesAt: [],
              findings: [],
            },
            replicas: { 0: replica({}, zero), ...(ofQ !== 'closed' && { q: replica(membership, ofQ) }) },
            ...report,
          },
  }));
  const hosts = listed(q.hosts, ids);
  const placement = q.copies
    ? ({ stage: 'settled', hosts, target: hosts, holders: hosts } as never)
    : undefined;
  return new Survey({
    members: members as SurveyedMember[],
    records: [{ name: 'q', hosts, placement, copies: q.copies }],
  });
}

const DOWN: Sketch = { state: 'down' };
const OLDER: Sketch = { state: 'older' };
const CLOSED: Sketch = { q: 'closed' };
const BEHIND: Sketch = { q: { isCurrent: false, appliedIndex: 1_000 } };
const LEADERLESS: Sketch = { q: { isCurrent: false, leader: undefined } };
const reaching = (...reaches: string[]): Sketch => ({ report: { reaches } });
/** Its own report on the others' reports. */
const hearing = (heard: Record<string, boolean>, reaches = ['m1', 'm2', 'm3']): Sketch => {
  const peers = Object.entries(heard).map(([id, isHeard]) => [id, { isHeard, roundTripMs: 80.04 }]);
  return {
    report: { reaches, network: { rank: 1, raisedTimeoutMs: undefined, peers: Object.fromEntries(peers) } },
  };
};
const ONE_WAY = surveyOf([hearing({ m2: true, m3: true }), hearing({ m1: false }), {}]);
const storing = (usedBytes: number, alarms: object[] = [], isMemoryFull = false) =>
  ({ q: { store: { usedBytes, quotaBytes: 100, alarms, isMemoryFull } } }) as Sketch;
const WITNESS: Sketch = { report: { isWitness: true, capabilities: [] } };
const inZones = (zones: string): Sketch[] => zones.split(' ').map((zone) => ({ report: { zone } }));
const ranked = (...ranks: number[]): Sketch[] =>
  ranks.map((rank) => ({ report: { network: { rank, raisedTimeoutMs: undefined, peers: {} } } }));
const ALL = surveyOf([{}, {}, {}]);
const COPYING = surveyOf([{}, {}, BEHIND], { voters: 'm1 m2' });

/** The cluster, the members to do without, and all findings. */
const CASES: readonly (readonly [Survey, without: string, ...findings: RegExp[]])[] = [
  [ALL, ''],
  [surveyOf([{}, {}, {}, CLOSED], { voters: 'm1 m2 m3', hosts: 'm1 m2 m3', copies: 3 }), ''],
  [
    surveyOf([{}, {}, CLOSED], { voters: 'm1 m2', hosts: 'm1 m2', copies: 3 }),
    '',
    /^degraded In group q, only 2 of 3 copies/,
  ],
  [ALL, 'm1'],
  [
    surveyOf([{}, { q: { store: { usedBytes: 0, quotaBytes: 0, alarms: [], committingMs: 31_000 } } }, {}]),
    '',
    /^degraded m2 has not finished a write to the store of group q/,
  ],
  [
    surveyOf([{ q: { isStuck: true } }, {}, {}]),
    '',
    /^failure In group q, writes fail: the leader m1 .* MTU/,
  ],
  [
    surveyOf([
      { report: { reaches: ['m1', 'm2'], refusals: { m3: 'its certificate has expired' } } },
      reaching('m1', 'm2'),
      DOWN,
    ]),
    '',
    /^degraded m3 answers at .* m1 gets no link to it: its certificate has expired.* clock/,
  ],
  [surveyOf([...inZones('a a b b'), WITNESS]), 'm1 m2'],
  [surveyOf([{}, {}, WITNESS]), ''],
  [
    surveyOf([{}, WITNESS, WITNESS, CLOSED, CLOSED], { voters: 'm1 m2 m3', hosts: 'm1 m2 m3', copies: 3 }),
    'm1',
    /^failure In group q, only witnesses would be left without m1/,
    /^warning `--zone` is missing/,
  ],
  [
    surveyOf([...inZones('a b'), { report: { ...WITNESS.report, zone: 'a' } }]),
    '',
    /^warning Zone a has 2 of 3 .* The witness m3 is in zone a\. Move it/,
  ],
  [surveyOf([...inZones('a a b'), WITNESS]), '', /^warning Zone a has 2 of 4 .* keep the witness/],
  [surveyOf(ranked(0, 0, 0)), '', /^warning All voters have rank 0.* without `--leader-rank 0`/],
  [surveyOf(ranked(0, 0, 1)), ''],
  [surveyOf([...ranked(0, 0), DOWN]), '', /^degraded m3 cannot be reached/],
  [surveyOf(inZones('a a b')), '', /^warning Zone a has 2 of 3 voters, so the cluster stops/],
  [
    surveyOf([...inZones('a a b b'), { isLearner: true, report: { zone: 'c' } }]),
    '',
    /Zone a has 2 of 4/,
    /Zone b/,
  ],
  [surveyOf([...inZones('a b'), {}]), '', /^warning `--zone` is missing at m3/],
  [surveyOf([{}, {}, {}, {}, WITNESS]), '', /^warning `--zone` is missing at m1, m2, m3 and m4/],
  [
    surveyOf([CLOSED, CLOSED, { ...WITNESS, ...LEADERLESS }]),
    '',
    /^warning In group q, there is data that no member serves/,
  ],
  [ONE_WAY, '', /^degraded The messages of m1 do not arrive at m2, although .* from m1 to http:..m2/],
  // m1 has only just started.
  [surveyOf([hearing({}), hearing({ m1: false }), {}]), ''],
  [
    surveyOf([hearing({ m3: false }, ['m1', 'm2']), hearing({ m3: true }), DOWN]),
    '',
    /^degraded m3 cannot be reached from m1, only from m2. Check the network/,
  ],
  [ALL, 'm1 m2', /^failure In groups 0 and q, no majority .* m1 and m2: 1 of 3 voters.*Leave more/],
  [surveyOf([{}, {}, DOWN]), '', /^degraded m3 cannot be reached. Start m3/],
  [surveyOf([{}, {}, DOWN]), 'm3', /^degraded m3 cannot/],
  [surveyOf([{}, {}, DOWN]), 'm2', /^failure In groups 0 and q, .*First m3 must/, /^degraded/],
  [surveyOf([{}, {}, { state: 'silent' }]), 'm2', /^failure/, /^degraded m3 has a link, but does not answer/],
  [COPYING, '', /^degraded m3 has not caught up with group q: it is 8,000 entries behind/],
  [COPYING, 'm2', /^failure In group q, .*1 of 2 voters.*First m3 must/, /^degraded/],
  [surveyOf([{}, {}, BEHIND]), 'm2', /^failure In group q, .*1 of 3 voters/, /^degraded/],
  [surveyOf([{}, {}, {}], { voters: 'm1 m2' }), '', /^degraded m3 does not vote yet in group q/],
  [surveyOf([{}, {}, {}], { outgoing: 'm1 m2' }), 'm2', /^failure In group q/, /m3 does not vote yet/],
  [surveyOf([{}, {}, {}, { isLearner: true }]), ''],
  [surveyOf([{}, {}, {}, { isLearner: true }]), 'm1 m2', /^failure/],
  [
    surveyOf([{}, {}, {}, { ...DOWN, name: '' }], { voters: 'm1 m2 m3' }),
    '',
    /at http:..m4 was added, and has not joined/,
  ],
  [surveyOf([{}, {}, { isLeaving: true }]), '', /^degraded m3 was removed, and still hands over/],
  [surveyOf([{}, {}, { ...DOWN, isLeaving: true }]), ''],
  [surveyOf([{}, {}, { ...CLOSED, ...reaching('m1') }]), '', /^degraded m3 has not caught up with group q/],
  [
    surveyOf([{}, {}, { ...CLOSED, zero: { isCurrent: false } }]),
    '',
    /^degraded m3 has not caught up with groups 0 and q/,
  ],
  [surveyOf([{}, {}, CLOSED]), '', /^degraded m3 does not host group q.*same `--listen/],
  [
    surveyOf([LEADERLESS, CLOSED, CLOSED]),
    '',
    /^failure In group q, .*needs 2 of 3 voters.*findings on m2 and m3/,
    /m2 does not host/,
    /m3 does not host/,
  ],
  [
    surveyOf([LEADERLESS, DOWN, DOWN]),
    '',
    /^failure In group q, .*m2 and m3 are missing.*`synod recover`/,
    /m2 cannot/,
    /m3 cannot/,
  ],
  [
    surveyOf([LEADERLESS, LEADERLESS, LEADERLESS]),
    '',
    /^failure In group q, there is no leader that answers in time/,
  ],
  [
    surveyOf(['m1', 'm2', 'm3'].map((id) => ({ ...LEADERLESS, ...reaching(id) }))),
    '',
    /^failure .*cannot reach each other.*firewall/,
    /link/,
    /link/,
    /link/,
  ],
  [
    surveyOf([{}, reaching('m1', 'm2'), reaching('m1', 'm3')]),
    'm1',
    /^failure/,
    /m2 has no link to m3/,
    /m3 has no link to m2/,
  ],
  [
    surveyOf([{}, {}, { q: 'closed', report: { faults: { q: 'EIO' } } }]),
    '',
    /^degraded m3 has taken group q down: EIO/,
  ],
  [surveyOf([CLOSED, CLOSED, CLOSED]), 'm1', /^warning In group q, there is data that no member serves/],
  [
    surveyOf([CLOSED, CLOSED, CLOSED], { hosts: 'm1 m2' }),
    'm1',
    /^failure .*too few would have it without m1/,
  ],
  [surveyOf([{}, storing(90), {}]), '', /^warning The store of group q is at 90 % of its quota at m2/],
  [
    surveyOf([storing(100, [{ member: 'm1', kind: 'noSpace' }]), {}, {}]),
    '',
    /^failure Alarm NOSPACE: the store of group q is full at m1/,
  ],
  [
    // What filled the store is not committed yet.
    surveyOf([storing(1, [{ member: 'm1', kind: 'noSpace', isAutomatic: true }]), {}, {}]),
    '',
    /^failure Alarm NOSPACE: the store of group q is full at m1, or that member's memory was full/,
  ],
  [
    surveyOf([storing(60, [{ member: 'm1', kind: 'noSpace', isAutomatic: true }], true), {}, {}]),
    '',
    /^failure Alarm NOSPACE: the memory of m1 is full/,
  ],
  [surveyOf([{}, {}, { report: { release: '0.1.0' } }]), '', /^warning .*; pre-0.8 at m3/],
  [surveyOf([{}, OLDER, OLDER]), 'm2', /^warning .*releases: 1 at m1; an older one at m2 and m3/],
  [
    surveyOf([{ q: { followers: ['m2'] } }, OLDER, OLDER]),
    'm2',
    /^failure In group q/,
    /m3 has not caught up/,
    /releases/,
  ],
  [
    surveyOf([{ report: { flags: { a: '1' } } }, { report: { flags: { a: '' } } }, {}]),
    '',
    /^warning `--a` is 1 at m1; empty at m2\./,
  ],
  [
    surveyOf([{}, { report: { capabilities: ['keys', 'toy'] } }, {}]),
    '',
    /^warning The capability toy is off at m1 and m3; on at m2/,
  ],
];

for (const [at, [survey, without, ...expected]] of CASES.entries())
  test(`findings ${at}: ${expected[0]?.source ?? 'none'}`, () => {
    const lines = [
      ...groupFindings(survey, without.split(' ').filter(Boolean)),
      ...memberFindings(survey),
      ...siteFindings(survey),
    ].map(({ severity, problem, remedy }) => `${severity} ${problem} ${remedy}`);
    assert.equal(lines.length, expected.length, lines.join('\n'));
    for (const [row, line] of lines.entries()) assert.match(line, expected[row]!);
  });

const REMOVALS: readonly (readonly [Survey, member: string, objection?: RegExp])[] = [
  [ALL, 'm1'],
  [surveyOf([{}, {}]), 'm2'],
  [surveyOf([{}, WITNESS]), 'm1', /only witnesses would vote/],
  [COPYING, 'm3'],
  [COPYING, 'm2', /without m2, group q would have no majority. First m3 must/],
  [surveyOf([{}, {}, {}], { voters: 'm1 m2' }), 'm2', /First m3 must/],
  [surveyOf([{}, {}, CLOSED]), 'm3'],
  [surveyOf([{}, {}, CLOSED]), 'm2', /First m3 must run with the same capabilities/],
  [surveyOf([CLOSED, LEADERLESS]), 'm1', /m1 is a voter of group q, where there is no quorum/],
  [surveyOf([LEADERLESS, DOWN, CLOSED]), 'm2'],
  [surveyOf([{ report: { lastCopiesAt: ['m2'] } }, {}, {}]), 'm2', /m2 has the only copy/],
  [surveyOf([{ report: { lastCopiesAt: ['m2'] } }, DOWN, {}]), 'm2'],
  [surveyOf([CLOSED, CLOSED, CLOSED]), 'm2', /which no member serves.*stop m2 first/],
];

for (const [at, [survey, member, expected]] of REMOVALS.entries())
  test(`removal ${at}: ${expected?.source ?? 'is allowed'}`, () => {
    const obstacle = obstacleToRemoval(survey, member);
    assert.match(
      obstacle ? OBSTACLE_WORDS.ofRemoval(obstacle, survey, member) : 'none',
      expected ?? /^none$/,
    );
  });

test('the leader of a group without a store follows the primary', () => {
  assert.match(whyLeader(ALL, ALL.groups[1]!) ?? '', /^m1 leads.* follows the primary/);
  const withStore = surveyOf([storing(0), {}, {}]);
  assert.equal(whyLeader(withStore, withStore.groups[1]!), undefined);
});

test('a finding names ten groups at most', () => {
  const named = (count: number) =>
    groupsText(Array.from({ length: count }, (_, at) => ({ name: `g${at + 1}` })));
  assert.equal(named(1), 'group g1');
  assert.match(named(10), /^groups g1, .* g9 and g10$/);
  assert.match(named(11), /^groups g1, .* g9 and 2 more$/);
});

test('a broken direction has no round trip, and the other one has', () => {
  const [m1, m2] = memberVerdicts(ONE_WAY);
  assert.deepEqual([m1?.brokenTo, m1?.roundTripsMs], [['m2'], { m3: 80 }]);
  assert.deepEqual([m2?.brokenTo, m2?.roundTripsMs], [[], { m1: 80 }]);
});
