/** The scenarios of one protocol, the deep ones, and the lists that `npm run explore` exhausts. */
import { allPlaces, type ExplorerScenario } from './model.ts';
import {
  after,
  CONFLICTING,
  DEPOSED,
  elected,
  LAGGING,
  LED,
  led,
  ONE_WAITING_READ,
  type ScenarioTable,
  SMALL_MESSAGES,
  TOO_LARGE_TO_HEAL,
  WITH_LEARNER,
} from './scenario-parts.ts';
import { SHARED_SCENARIOS } from './shared-scenarios.ts';

const RAFT: ScenarioTable = {
  'pre-vote': {
    hasPreVote: true,
    budgets: { '0-campaign': 1, '1-campaign': 1 },
    reaches: ['m1 is leader in term 2'],
  },
  timers: {
    hasTimers: true,
    hasPreVote: true,
    start: LED,
    budgets: { '0-tick': 1, '1-tick': 3, '2-tick': 3 },
    caps: { round: 2 },
    reaches: ['m1 is leader'],
  },
  'figure-8': {
    limits: SMALL_MESSAGES,
    start: after(
      LED,
      `0-propose 2-campaign 2-voteRequest-1 1-voteResponse-2 2-stall
      0-campaign 0-campaign 0-voteRequest-1 0-voteRequest-2 12-lose 1-voteResponse-0 0-lose`,
      'Only m0 has a1, from term 1. Only m2 has its own no-op at that index, from term 2. Now m0 leads again, in term 3.',
    ),
    budgets: { '2-campaign': 1 },
    reaches: ['m1 replaces a1', 'm2 applies a1'],
    caps: { round: 4 },
  },
  pull: {
    ...TOO_LARGE_TO_HEAL,
    start: LAGGING,
    hasPreVote: true,
    slowDisks: '2',
    budgets: { '2-campaign': 1, '0-propose': 1, '2-crash': 1 },
    caps: { round: 2 },
    reaches: ['m2 acts on pullResponse', 'm2 is leader'],
  },
  'pull-conflict': {
    start: CONFLICTING,
    limits: SMALL_MESSAGES,
    cutLinks: ['01'],
    slowDisks: '0',
    budgets: { '0-campaign': 2, '1-propose': 1 },
    caps: { round: 6 },
    reaches: ['m0 acts on pullResponse', 'm0 replaces a1', 'm0 is leader'],
    heals: ['02'],
  },
  'pull-acknowledged': {
    ...TOO_LARGE_TO_HEAL,
    members: 5,
    hasPreVote: true,
    limits: SMALL_MESSAGES,
    start: after(
      led('01234'),
      `0-propose ${elected(4, '23')} 4-stall 0-stall 4-voteRequest-0 01234-lose ${elected(0, '23')} 03-settle
      0-append-1 1-appendRejected-0 0-append-1 1-appendResponse-0 01-lose 1-campaign 1-preVoteRequest-2 02-settle`,
      'Figure 8 with five members. m0 leads in term 3, and has committed a1 of term 1. m1 has acknowledged a1, and now campaigns. m4 has a no-op of term 2 at that index.',
    ),
    cutLinks: ['02', '03', '04', '13'],
    budgets: { '0-tick': 1 },
    caps: { round: 4 },
    reaches: ['m1 replaces a1', 'm1 applies a1'],
  },
  'removed-candidate': {
    members: 2,
    start: led('01'),
    budgets: { '0-change-1': 1, '0-crash': 1, '01-campaign': 2 },
    reaches: ['m0 is leader in term 2', 'm1 acts on timeoutNow'],
  },
  'early-change': {
    budgets: { '0-campaign': 1, '0-change-01': 1, '1-campaign': 1 },
    caps: { round: 2 },
    reaches: ['m1 applies voters (m0, m1)'],
  },
  'unaware-voter': {
    voters: '01',
    hasPreVote: true,
    start: after(
      LED,
      '0-change-012 01-settle 012-lose',
      'm0 and m1 have made m2 a voter. m2 has missed it, and takes itself for a learner.',
    ),
    budgets: { '0-stall': 1, '1-campaign': 1 },
    reaches: ['m2 is learner in term 2'],
    heals: ['02'],
  },
  'joint-election': {
    start: after(
      LED,
      '0-change-0 012-lose',
      'm0 has begun to remove both others. Only m0 has the joint membership.',
    ),
    cutLinks: ['01'],
    budgets: { '0-campaign': 1, '1-campaign': 1 },
    reaches: ['m0 is leader', 'm1 is leader'],
  },
  'late-snapshot': {
    start: after(
      LED,
      '0-propose 0-append-1 0-propose 1-appendResponse-0 0-trim',
      'm0 has committed a1 with m1, and has trimmed it. a1 and a2 are under way to m2.',
    ),
    cutLinks: ['01'],
    budgets: { '2-campaign': 1 },
    reaches: ['m2 restores a snapshot', 'm0 applies a2'],
  },
  growing: {
    ...TOO_LARGE_TO_HEAL,
    voters: '0',
    start: LED,
    budgets: { '0-change-012': 1, '01-campaign': 1, '0-crash': 1 },
    reaches: ['m1 is leader'],
  },
};

const PAXOS: ScenarioTable = {
  polls: {
    hasTimers: true,
    budgets: { '0-tick': 3, '1-tick': 3 },
    reaches: ['m0 is leader', 'm1 is leader'],
  },
  'polls-teach': {
    hasTimers: true,
    start: after(LAGGING, '0-crash 2-crash', 'm2 has missed a1, which is chosen. m0 and m2 have restarted.'),
    budgets: { '2-tick': 3, '1-unreachable-0': 1 },
    reaches: ['m2 applies a1', 'm2 is leader'],
    heals: ['12'],
  },
  'highest-ballot': {
    ...TOO_LARGE_TO_HEAL,
    start: after(
      DEPOSED,
      '1-propose 1-accept-2 2-accepted-1 012-lose',
      'm0 has accepted a1 at its own ballot. m1 and m2 have accepted b1 in that slot at a higher ballot. Only m1 knows that b1 is chosen.',
    ),
    budgets: { '0-campaign': 2, '2-campaign': 1 },
    reaches: ['m0 applies b1'],
  },
  gap: {
    start: after(
      LED,
      '0-propose 012-lose 0-propose 0-accept-1 012-lose',
      'm0 has a1 and a2. m1 has a2, and a gap before it.',
    ),
    cutLinks: ['01'],
    budgets: { '1-campaign': 1, '1-propose': 1, '0-campaign': 2 },
    reaches: ['m0 replaces a1 by no-op', 'm0 applies a1'],
  },
  chunks: {
    limits: SMALL_MESSAGES,
    start: after(
      LED,
      '0-propose 0-accept-1 0-propose 0-accept-1 12-lose',
      'm0 and m1 have accepted a1 and a2. Each message has room for one value.',
    ),
    cutLinks: ['02'],
    budgets: { '2-campaign': 1, '2-propose': 1 },
    reaches: ['m2 applies a2'],
  },
  'late-promises': {
    start: {
      script: '0-campaign 012-settle 1-campaign 12-settle 1-propose 12-settle 12-lose',
      says: 'm1 has taken over from m0, and b1 is chosen. m0 has missed both. The promises for its old ballot may arrive again.',
    },
    cutLinks: ['01'],
    budgets: { '0-campaign': 2, '01-propose': 2 },
    reaches: ['m0 applies b1'],
  },
  'two-voters': {
    members: 2,
    start: led('01'),
    budgets: { '01-propose': 2, '1-campaign': 1 },
    reaches: ['m1 applies a1'],
  },
  flexible: {
    quorum: { phase1: 3, phase2: 1 },
    start: LED,
    budgets: { '01-propose': 1, '1-campaign': 1 },
    reaches: ['m1 applies a1'],
  },
  retirement: {
    voters: '01',
    start: LAGGING,
    slowDisks: '2',
    budgets: { '0-change-2-0': 1, '0-tick': 2, '2-tick': 1 },
    reaches: ['m2 is leader'],
  },
  'inherited-change': {
    ...TOO_LARGE_TO_HEAL,
    voters: '01',
    start: LED,
    cutLinks: ['02'],
    budgets: { '0-change-12': 1, '1-campaign': 1, '1-propose': 1, '1-tick': 1 },
    reaches: ['m2 applies b1'],
  },
  'second-change': {
    start: after(
      LED,
      '0-change-01 01-settle 0-tick 01-settle 0-tick 0-change-012 0-accept-1 012-lose',
      'm0 and m1 have removed m2, which has missed it. m0 has then proposed to add m2 again, and m1 has accepted that.',
    ),
    budgets: { '12-campaign': 1, '1-tick': 1 },
    reaches: ['m1 applies voters (m0, m1, m2)', 'm2 applies voters (m0, m1)'],
  },
  'stale-proposer': {
    ...WITH_LEARNER,
    hasTimers: true,
    cutLinks: ['02'],
    budgets: { '0-tick': 2, '1-trim': 1, '0-propose': 1 },
    reaches: ['m0 acts on learnResponse', 'm0 restores a snapshot'],
  },
  probes: {
    start: LED,
    budgets: { '0-propose': 1, '0-tick': 2 },
    reaches: ['m0 acts on promise'],
    heals: ['01'],
  },
};

const SINGLE_DECREE: ScenarioTable = {
  rivals: {
    budgets: { '0-campaign': 1, '1-campaign': 1 },
    reaches: ['m1 learns a1', 'm1 learns b1'],
  },
  crash: {
    start: {
      script: '0-campaign 0-prepare-0 0-prepare-1 0-promise-0 1-promise-0 0-crash',
      says: 'm0 has proposed a1 and crashed. Its messages are still under way.',
    },
    budgets: { '0-campaign': 1 },
    reaches: ['m0 learns a1', 'm0 learns a2'],
  },
};

/** The protocols get different campaigns, so that both searches have a similar size. */
const deepCrashes = (campaigns: ExplorerScenario['budgets']): ScenarioTable => ({
  'deep-crashes': {
    slowDisks: '012',
    budgets: { ...campaigns, '012-propose': 1, '012-crash': 2 },
    caps: { round: 2 },
    reaches: ['m2 loses unsynced writes', 'm1 applies a1', 'm0 applies b1'],
  },
});

const DEEP_SHARED: ScenarioTable = {
  'deep-writes': {
    budgets: { '0-campaign': 1, '1-campaign': 1, '01-propose': 2 },
    caps: { round: 2 },
    reaches: ['m0 replaces a1', 'm2 applies a2', 'm2 applies b2'],
  },
  'deep-members': {
    start: LED,
    budgets: { '0-change-12': 1, '012-campaign': 1, '012-propose': 1, '012-crash': 1 },
    reaches: ['m1 applies voters (m1, m2)', 'm1 applies c1'],
  },
  'deep-reads': {
    start: LED,
    limits: ONE_WAITING_READ,
    budgets: { '01-propose': 1, '1-campaign': 1, '012-read': 1, '012-crash': 1 },
    caps: { round: 2, readRound: 1 },
    reaches: ['m2 answers a read'],
  },
  'deep-snapshots': {
    start: LAGGING,
    slowMachines: '2',
    budgets: { '01-trim': 1, '12-campaign': 1, '012-propose': 1, '2-tick': 1 },
    reaches: ['m2 restores a snapshot', 'm0 applies c1'],
  },
};

const DEEP_SINGLE_DECREE: ScenarioTable = {
  'deep-rivals': {
    cutLinks: ['02'],
    budgets: { '0-campaign': 2, '1-campaign': 1, '2-campaign': 1, '012-crash': 1 },
    reaches: ['m2 learns a1', 'm2 learns b1', 'm2 learns c1'],
  },
};

/** By default all members heal together. */
function named(protocol: ExplorerScenario['protocol'], table: ScenarioTable): ExplorerScenario[] {
  return Object.entries(table).map(([name, bounds]) => ({
    name: `${protocol}/${name}`,
    protocol,
    heals: [allPlaces(bounds)],
    ...bounds,
  }));
}

export const SCENARIOS = [
  ...named('raft', { ...SHARED_SCENARIOS, ...RAFT }),
  ...named('paxos', { ...SHARED_SCENARIOS, ...PAXOS }),
  ...named('single-decree', SINGLE_DECREE),
];

/** For `--deep`. */
export const DEEP_SCENARIOS = [
  ...named('raft', deepCrashes({ '0-campaign': 1, '1-campaign': 1 })),
  ...named('paxos', deepCrashes({ '01-campaign': 2 })),
  ...named('single-decree', DEEP_SINGLE_DECREE),
  ...named('paxos', DEEP_SHARED),
  ...named('raft', DEEP_SHARED),
].map((scenario): ExplorerScenario => ({ ...scenario, ...TOO_LARGE_TO_HEAL }));

export function scenarioNamed(name: string): ExplorerScenario | undefined {
  return [...SCENARIOS, ...DEEP_SCENARIOS].find((scenario) => scenario.name === name);
}
