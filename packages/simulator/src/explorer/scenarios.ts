/** The scenarios that `npm run explore` exhausts. */
import { allPlaces, type ExplorerScenario, type Places, type ScriptedStart } from './model.ts';

type Table = Readonly<Record<string, Omit<ExplorerScenario, 'name' | 'protocol'>>>;

const led = (all: Places = '012'): ScriptedStart => ({
  says: 'm0 leads, and all members follow it.',
  script: `0-campaign ${all}-settle ${all}-lose`,
});
const after = (start: ScriptedStart, script: string, says: string): ScriptedStart => ({
  says,
  script: `${start.script} ${script}`,
});

const LED = led();
const LAGGING = after(
  LED,
  '0-propose 01-settle 012-lose',
  'm0 leads, and has committed a1 with m1. m2 has missed it.',
);
const DEPOSED = after(
  LED,
  '0-propose 012-lose 1-campaign 12-settle 12-lose',
  'm0 took a1 and was cut off, so only m0 has a1. m1 and m2 have elected m1. m0 believes that it still leads.',
);
const CONFLICTING = after(
  DEPOSED,
  '1-propose 12-settle 012-lose',
  'Only the old leader m0 has a1. m1 has taken over, and has committed b1 with m2.',
);
const TRIMMED = after(
  LAGGING,
  '0-trim 1-trim',
  'm0 leads. m2 has missed a1, which the others have only in snapshots.',
);

const WITH_LEARNER = {
  members: 4,
  voters: '012',
  start: after(
    led('0123'),
    '0-propose 03-settle 1-campaign 12-settle 1-propose 12-settle 0123-lose',
    'Only the old leader m0 and the learner m3 have a1. m1 has taken over, and has committed b1 with m2.',
  ),
};

/** Raft with pre-vote: the candidate wins with these votes. Nothing else is delivered. */
function elected(candidate: number, voters: Places): string {
  const round = (kind: string) =>
    [...voters].map((voter) => `${candidate}-${kind}Request-${voter} ${voter}-${kind}Response-${candidate}`);
  return [`${candidate}-campaign`, ...round('preVote'), ...round('vote')].join(' ');
}

/** One entry a message. */
const SMALL_MESSAGES = { appendBytesMax: 1, messageBytesMax: 1 };
/** Duplicates of a follower's request would fill a longer queue. */
const ONE_WAITING_READ = { readsWaitingMax: 1 };
/** A healing takes as long as a few dozen states. */
const TOO_LARGE_TO_HEAL = { heals: [] };

const BOTH: Table = {
  'first-write': {
    budgets: { '012-campaign': 1, '012-propose': 1 },
    reaches: ['m2 applies a1', 'm0 applies c1'],
    heals: ['012', '12'],
  },
  elections: {
    ...TOO_LARGE_TO_HEAL,
    budgets: { '01-campaign': 2, '012-propose': 1 },
    caps: { round: 2 },
    reaches: ['m2 applies a1', 'm0 applies b1'],
  },
  rivals: {
    ...TOO_LARGE_TO_HEAL,
    budgets: { '0-campaign': 1, '1-campaign': 1, '012-crash': 1 },
    caps: { round: 2 },
    reaches: ['m0 is leader', 'm1 is leader'],
  },
  'late-votes': {
    start: {
      script: '0-campaign 012-settle 12-lose',
      says: 'm0 leads. The answers that elected it may arrive again.',
    },
    budgets: { '0-campaign': 1, '1-campaign': 1 },
    caps: { round: 2 },
    reaches: ['m0 is leader', 'm1 is leader'],
  },
  'swing-vote': {
    cutLinks: ['01'],
    budgets: { '0-campaign': 1, '1-campaign': 1, '0-propose': 1, '1-propose': 1, '2-crash': 2 },
    reaches: ['m2 applies a1', 'm2 applies b1'],
  },
  unsynced: {
    ...TOO_LARGE_TO_HEAL,
    slowDisks: '012',
    budgets: { '0-campaign': 1, '0-propose': 1, '012-crash': 1 },
    reaches: ['m0 loses unsynced writes', 'm2 applies a1'],
  },
  pipeline: {
    start: LED,
    slowDisks: '01',
    cutLinks: ['02'],
    budgets: { '0-propose': 2, '0-tick': 1 },
    reaches: ['m1 applies a2'],
  },
  windows: {
    start: LED,
    limits: { inflightMessagesMax: 1, windowSlotsMax: 2 },
    cutLinks: ['02'],
    budgets: { '0-propose': 3, '0-tick': 1 },
    reaches: ['m1 applies a3'],
  },
  takeover: {
    start: LED,
    cutLinks: ['02'],
    budgets: { '0-propose': 1, '2-campaign': 1, '2-propose': 1, '012-crash': 1 },
    reaches: ['m2 applies a1', 'm1 applies c1'],
  },
  'unsynced-takeover': {
    ...TOO_LARGE_TO_HEAL,
    start: LED,
    slowDisks: '1',
    budgets: { '0-propose': 1, '2-campaign': 1, '1-crash': 1 },
    reaches: ['m1 loses unsynced writes', 'm2 applies a1'],
  },
  deposed: {
    start: DEPOSED,
    budgets: { '1-propose': 1, '1-tick': 1, '0-tick': 1 },
    caps: { round: 3 },
    reaches: ['m0 replaces a1', 'm0 applies b1'],
  },
  'unsynced-conflict': {
    start: DEPOSED,
    slowDisks: '0',
    cutLinks: ['12'],
    budgets: { '1-propose': 1, '0-crash': 1 },
    reaches: ['m0 replaces a1', 'm0 loses unsynced writes', 'm1 applies b1'],
  },
  conflicts: {
    start: CONFLICTING,
    budgets: { '2-campaign': 1, '2-tick': 1, '0-tick': 1 },
    reaches: ['m0 replaces a1', 'm0 applies b1'],
  },
  'late-acknowledgements': {
    ...TOO_LARGE_TO_HEAL,
    slowDisks: '0',
    start: after(
      LED,
      '0-propose 01-deliver 0-crash 12-lose',
      'The leader m0 has lost a1 in a crash. m1 has a1, and its acknowledgement may arrive again.',
    ),
    budgets: { '0-campaign': 1, '0-propose': 1 },
    reaches: ['m1 replaces a1', 'm0 applies a2'],
  },
  restarts: {
    start: LAGGING,
    budgets: { '01-restart': 2, '12-campaign': 1 },
    reaches: ['m2 applies a1'],
  },
  'stale-reads': {
    start: DEPOSED,
    budgets: { '1-propose': 1, '0-read': 1 },
    caps: { readRound: 1 },
    limits: ONE_WAITING_READ,
    reaches: ['m0 fails a read'],
  },
  reads: {
    ...TOO_LARGE_TO_HEAL,
    start: LED,
    budgets: { '0-propose': 1, '1-campaign': 1, '01-read': 1 },
    caps: { round: 2, readRound: 1 },
    limits: ONE_WAITING_READ,
    reaches: ['m0 answers a read', 'm1 answers a read'],
  },
  'late-confirmations': {
    ...TOO_LARGE_TO_HEAL,
    start: after(
      LED,
      '0-read 01-settle 1-campaign 12-settle 12-lose',
      'm0 has answered a read, whose confirmation may arrive again. Since then, m1 and m2 have elected m1.',
    ),
    budgets: { '1-propose': 1, '0-read': 1 },
    caps: { readRound: 2 },
    limits: ONE_WAITING_READ,
    reaches: ['m0 fails a read'],
  },
  'past-life-confirmations': {
    start: after(
      LED,
      '0-read 0-heartbeat-1 0-crash 0-campaign 012-settle 1-campaign 12-settle 1-propose 12-settle 12-lose',
      'm0 began a read, crashed and was elected again. The confirmation of that read may still arrive. m1 has since committed b1 with m2.',
    ),
    cutLinks: ['12'],
    caps: { readRound: 1 },
    limits: ONE_WAITING_READ,
    budgets: { '0-read': 1 },
    reaches: ['m0 fails a read'],
  },
  'learner-reads': {
    ...WITH_LEARNER,
    budgets: { '03-read': 2 },
    caps: { readRound: 2 },
    limits: ONE_WAITING_READ,
    cutLinks: ['02'],
    reaches: ['m0 fails a read'],
  },
  'follower-reads': {
    cutLinks: ['02'],
    start: LED,
    budgets: { '0-propose': 1, '1-read': 2, '1-crash': 1 },
    caps: { readRound: 2 },
    limits: ONE_WAITING_READ,
    reaches: ['m1 answers a read'],
  },
  'hand-over': {
    start: LED,
    budgets: { '0-transfer-1': 1, '01-propose': 1 },
    reaches: ['m1 acts on timeoutNow', 'm0 applies b1'],
  },
  'late-hand-over': {
    start: after(
      LED,
      `0-transfer-1 ${'0-tick '.repeat(10)} 0-propose 02-settle 02-lose`,
      'm0 gave up a hand-over to m1, and has committed a1 with m2. Its messages to m1 are still under way.',
    ),
    budgets: {},
    reaches: ['m1 acts on timeoutNow', 'm1 is leader'],
  },
  'hanging-disk': {
    hasTimers: true,
    slowDisks: '0',
    start: after(
      LED,
      '0-propose 012-deliver 012-lose',
      'm0 leads, and has committed a1. Its own disk has not synced a1 yet.',
    ),
    cutLinks: ['02'],
    budgets: { '0-tick': 3 },
    reaches: ['m1 acts on timeoutNow'],
  },
  'broken-link': {
    hasTimers: true,
    hasPreVote: true,
    start: LED,
    cutLinks: ['01'],
    budgets: { '12-unreachable-0': 2, '1-tick': 2, '0-propose': 1 },
    reaches: ['m1 is leader'],
  },
  'repeated-read': {
    start: LED,
    cutLinks: ['02'],
    limits: ONE_WAITING_READ,
    budgets: { '1-read': 1, '1-tick': 2, '0-propose': 1 },
    caps: { readRound: 2 },
    reaches: ['m1 answers a read'],
  },
  alone: {
    members: 2,
    voters: '0',
    slowDisks: '0',
    budgets: { '0-campaign': 1, '0-propose': 1, '0-change-01': 1, '0-crash': 1 },
    reaches: ['m1 applies voters (m0, m1)'],
  },
  promotion: {
    voters: '01',
    start: LED,
    budgets: { '0-change-012': 1, '12-campaign': 1 },
    reaches: ['m2 is leader'],
  },
  'two-changes': {
    voters: '01',
    start: LED,
    budgets: { '0-change-0': 1, '0-change-02': 1, '0-tick': 1 },
    reaches: ['m0 applies voters (m0)', 'm2 applies voters (m0, m2)'],
  },
  'leader-leaves': {
    start: LED,
    budgets: { '0-change-12': 1, '0-tick': 2 },
    reaches: ['m1 acts on timeoutNow'],
  },
  shrinking: {
    ...TOO_LARGE_TO_HEAL,
    start: LED,
    cutLinks: ['01'],
    budgets: { '0-change-0': 1, '01-propose': 2, '1-campaign': 1 },
    reaches: ['m0 applies voters (m0)', 'm1 is leader'],
  },
  snapshots: {
    start: TRIMMED,
    slowMachines: '2',
    slowDisks: '2',
    budgets: { '0-propose': 1, '2-tick': 1, '2-crash': 1 },
    reaches: ['m2 restores a snapshot', 'm2 loses unsynced writes'],
  },
  'candidate-snapshot': {
    start: TRIMMED,
    slowMachines: '2',
    budgets: { '2-campaign': 1, '2-crash': 1 },
    reaches: ['m2 restores a snapshot', 'm2 is leader'],
    heals: ['12'],
  },
  'snapshot-conflict': {
    start: after(
      LED,
      '0-propose 0-propose 0-propose 012-lose 1-campaign 12-settle 1-propose 12-settle 1-trim 2-trim 012-lose',
      'Only the old leader m0 has a1 to a3, so its log is the longest. The others have b1, only in snapshots.',
    ),
    cutLinks: ['02', '12'],
    budgets: { '1-tick': 1, '0-campaign': 2 },
    caps: { round: 3 },
    reaches: ['m0 restores a snapshot'],
  },
  'snapshot-members': {
    start: LAGGING,
    slowMachines: '0',
    budgets: { '0-change-01-2': 1, '0-trim': 1, '2-tick': 1 },
    reaches: ['m2 restores a snapshot', 'm0 applies voters (m0, m1)'],
  },
  'second-voter': {
    members: 2,
    voters: '0',
    start: after(
      led('01'),
      '0-propose 0-trim 0-propose 1-lose',
      'm0 is the only voter. The learner m1 has missed a2, and a1, which is only in a snapshot.',
    ),
    budgets: { '0-change-01': 1, '0-restart': 1, '0-campaign': 1, '1-tick': 1 },
    reaches: ['m1 restores a snapshot'],
  },
  trims: {
    start: LAGGING,
    budgets: { '0-propose': 1, '0-trim': 2, '2-tick': 1, '0-unreachable-2': 1 },
    reaches: ['m2 restores a snapshot'],
  },
};

const RAFT: Table = {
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

const PAXOS: Table = {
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

const SINGLE_DECREE: Table = {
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
const deepCrashes = (campaigns: ExplorerScenario['budgets']): Table => ({
  'deep-crashes': {
    slowDisks: '012',
    budgets: { ...campaigns, '012-propose': 1, '012-crash': 2 },
    caps: { round: 2 },
    reaches: ['m2 loses unsynced writes', 'm1 applies a1', 'm0 applies b1'],
  },
});

const DEEP_BOTH: Table = {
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

const DEEP_SINGLE_DECREE: Table = {
  'deep-rivals': {
    cutLinks: ['02'],
    budgets: { '0-campaign': 2, '1-campaign': 1, '2-campaign': 1, '012-crash': 1 },
    reaches: ['m2 learns a1', 'm2 learns b1', 'm2 learns c1'],
  },
};

/** By default all members heal together. */
function named(protocol: ExplorerScenario['protocol'], table: Table): ExplorerScenario[] {
  return Object.entries(table).map(([name, bounds]) => ({
    name: `${protocol}/${name}`,
    protocol,
    heals: [allPlaces(bounds)],
    ...bounds,
  }));
}

export const SCENARIOS = [
  ...named('raft', { ...BOTH, ...RAFT }),
  ...named('paxos', { ...BOTH, ...PAXOS }),
  ...named('single-decree', SINGLE_DECREE),
];

/** For `--deep`. */
export const DEEP_SCENARIOS = [
  ...named('raft', deepCrashes({ '0-campaign': 1, '1-campaign': 1 })),
  ...named('paxos', deepCrashes({ '01-campaign': 2 })),
  ...named('single-decree', DEEP_SINGLE_DECREE),
  ...named('paxos', DEEP_BOTH),
  ...named('raft', DEEP_BOTH),
].map((scenario): ExplorerScenario => ({ ...scenario, ...TOO_LARGE_TO_HEAL }));

export function scenarioNamed(name: string): ExplorerScenario | undefined {
  return [...SCENARIOS, ...DEEP_SCENARIOS].find((scenario) => scenario.name === name);
}
