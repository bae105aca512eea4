/** Health checks, their sessions and blocking reads under faults, and a planted bug for each rule (docs/use/consul-discovery.md). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type Catalogue,
  type CatalogueCommand,
  type CheckRun,
  catalogueModule,
  encodeCheckRenewalAnswer,
  type LeaderWork,
  type StateModule,
} from '@synod/coordination';
import { SILENT_AFTER_MS, superviseChecks } from '@synod/coordination/catalogue/check-supervision.ts';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import { type ProtocolUnderTest, paxosUnderTest, raftUnderTest, World } from '@synod/simulator';
import { CLOCK_DRIFT_MAX } from '../../src/faults/swarm.ts';
import { require } from '../../src/model/rule-broken.ts';
import { CheckClients, TTL_CHECKS } from './check-clients.ts';
import { ReferenceCatalogue } from './reference-catalogue.ts';

const SEEDS = Number(process.env['SEEDS'] ?? 4);
/** How many seeds may pass before one shows a planted bug. */
const HUNT_SEEDS = 25;
/** Enough for an election, and for what was on its way. */
const REST_MS = 15_000;

interface Bug {
  readonly rule: string;
  readonly what: string;
  readonly inState?: (catalogue: Catalogue) => void;
  readonly inLeader?: (work: LeaderWork) => void;
}

function makeWorld(seed: number, protocol: ProtocolUnderTest, bug: Bug | undefined) {
  const reference = new ReferenceCatalogue({
    nowMs: () => world.queue.nowMs,
    jumpedMs: () => world.members.reduce((sum, { clock }) => sum + clock.jumpedMs, 0),
    driftMax: 2 * CLOCK_DRIFT_MAX,
  });
  const module: typeof catalogueModule = {
    ...catalogueModule,
    open: (parts) => {
      const catalogue = catalogueModule.open(parts);
      // These worlds keep no list of members.
      catalogue.nodesOfRemovedMembers = () => [];
      bug?.inState?.(catalogue);
      return catalogue;
    },
    lead: (catalogue, host) => {
      const work = superviseChecks(catalogue, host);
      bug?.inLeader?.(work);
      return work;
    },
  };
  const world: World = new World({
    seed,
    protocol,
    members: 3,
    clients: 0,
    faults: ['crash', 'pause', 'cut', 'clog', 'network', 'transfer', 'slowDisk', 'clockRate', 'clockJump'],
    modules: [
      {
        module: sessionsModule as unknown as StateModule,
        createReference: () => ({ apply: reference.createSession.bind(reference) }),
      },
      { module: module as unknown as StateModule, createReference: () => reference },
    ],
  });
  return { world, reference, clients: new CheckClients(world, reference, seed) };
}

/** @throws RuleBroken */
function runWorld(seed: number, protocol: ProtocolUnderTest, bug?: Bug): ReferenceCatalogue {
  const made = makeWorld(seed, protocol, bug);
  const { world, reference, clients } = made;
  clients.start();
  world.queue.after(world.shape.faultsMs, () => {
    clients.habit = 'steady';
    clients.finding = () => 'passing';
  });
  world.run();
  world.advance(REST_MS);
  const { clientReports } = reference;
  world.advance(3_000);
  require(reference.clientReports === clientReports, 'Q6', () => 'words without news enter the log');
  const sessions = world.leader()!.life!.machine.state(sessionsModule);
  for (const [id, { endedAt }] of reference.sessions)
    require(Number.isFinite(endedAt) || sessions.has(id), 'Q8', () =>
      `session ${id} ended with a healthy check`);
  clients.habit = 'silent';
  isolateMember(made, seed % world.members.length);
  for (const id of TTL_CHECKS) {
    const status = reference.checks.get(id)?.status;
    require(status === undefined, status === 'critical' ? 'Q3' : 'Q2', () =>
      `the silent ${id} stays ${status}`);
  }
  for (const { answer } of clients.readers)
    require(answer === reference.history.at(-1), 'Q7', () => `a blocking read still waits with "${answer}"`);
  return reference;
}

/** The member finds its target dead while it is cut off, and comes back with that result. */
function isolateMember({ world, reference, clients }: ReturnType<typeof makeWorld>, place: number): void {
  for (const other of world.members.filter((member) => member.place !== place)) {
    world.network.cut(place, other.place);
    world.network.cut(other.place, place);
  }
  clients.finding = (member) => (member.place === place ? 'critical' : 'warning');
  world.advance(SILENT_AFTER_MS + REST_MS);
  const status = reference.checks.get(world.members[place]!.id)?.status;
  require(status === 'warning', 'Q4', () => `the check of a silent member stays ${status}`);
  world.network.heal();
  clients.finding = () => 'warning';
  world.advance(REST_MS);
}

for (const protocol of [raftUnderTest, paxosUnderTest])
  test(`Q1 to Q8 hold under faults, on ${protocol.name}`, () => {
    const tallies = Array.from({ length: SEEDS }, (_, at) => runWorld(at + 1, protocol).tally);
    for (const name of ['expiries', 'removals', 'voidReports', 'endedSessions'] as const)
      assert.ok(
        tallies.some((tally) => tally[name] > 0),
        `no world had ${name}`,
      );
  });

/** The leader sees other times than the checks have. */
const withTimes =
  (times: Partial<CheckRun>) =>
  (catalogue: Catalogue): void => {
    const timed = catalogue.timedChecks.bind(catalogue);
    catalogue.timedChecks = () =>
      timed().map((one) => ({ ...one, facts: { ...one.facts, run: { ...one.facts.run!, ...times } } }));
  };

const withCommands =
  (change: (command: CatalogueCommand) => CatalogueCommand) =>
  (catalogue: Catalogue): void => {
    const apply = catalogue.applyInSteps.bind(catalogue);
    catalogue.applyInSteps = (entry, command) => apply(entry, change(command));
  };

const alwaysAnswers =
  (said: 'renewed' | 'reportNeeded') =>
  (work: LeaderWork): void => {
    const hear = work.hear!.bind(work);
    work.hear = (word, answer) => hear(word, (bytes) => answer(bytes && encodeCheckRenewalAnswer(said)));
  };

const BUGS: readonly Bug[] = [
  { rule: 'Q1', what: 'a TTL counts half', inState: withTimes({ ttlMs: 1_000 }) },
  {
    rule: 'Q1',
    what: 'a word for an expired check only restarts its clock',
    inLeader: alwaysAnswers('renewed'),
  },
  { rule: 'Q2', what: 'a TTL never ends', inState: withTimes({ ttlMs: 0 }) },
  {
    rule: 'Q3',
    what: 'a critical service is removed early',
    inState: withTimes({ deregisterAfterMs: 1_000 }),
  },
  { rule: 'Q3', what: 'a critical service is never removed', inState: withTimes({ deregisterAfterMs: 0 }) },
  {
    rule: 'Q4',
    what: 'checks stay with a silent member',
    inState: (catalogue) => {
      catalogue.runners = () => (check) => check.run?.home;
    },
  },
  {
    rule: 'Q5',
    what: 'results of an older assignment count',
    inState: withCommands((command) => (command.kind === 'report' ? { ...command, assignment: 0 } : command)),
  },
  { rule: 'Q6', what: 'every word enters the log', inLeader: alwaysAnswers('reportNeeded') },
  {
    rule: 'Q7',
    what: 'a change of a service wakes no reader',
    inState: ({ waiters }) => {
      waiters.changed = () => {};
    },
  },
  {
    rule: 'Q7',
    what: 'the index of a service ignores its checks',
    inState: (catalogue) => {
      catalogue.serviceIndex = () => catalogue.indexes.services;
    },
  },
  {
    rule: 'Q8',
    what: 'a session outlives its critical check',
    inState: (catalogue) => Object.assign(catalogue, { sessions: { endOfCheck: () => [] } }),
  },
];

for (const bug of BUGS)
  test(`${bug.rule} its checker finds this bug: ${bug.what}`, () => {
    const hunt = (): void => {
      for (let seed = 1; seed <= HUNT_SEEDS; seed++)
        runWorld(seed, seed % 2 === 0 ? raftUnderTest : paxosUnderTest, bug);
    };
    assert.throws(hunt, { rule: bug.rule });
  });
