/**
 * The world of one seed: members that run the production code, clients, and faults. After the faults everything heals, and the
 * world must make progress. The first broken rule ends it.
 */
import type { MemberId } from '@synod/consensus';
import { memberId } from '@synod/consensus';
import {
  ALL_AFTER,
  type CoordinationMember,
  key,
  type MemberFacts,
  rangeQuery,
  type StateModules,
} from '@synod/coordination';
import { ClientOperations } from '../checkers/client-operations.ts';
import { LeaseTimes } from '../checkers/lease-times.ts';
import type { ProtocolChecker, ProtocolUnderTest } from '../checkers/protocol-under-test.ts';
import { StateHashCheck } from '../checkers/state-hash-check.ts';
import { type Administrator, MEMBERS_MAX } from '../faults/administrator.ts';
import { CoreAdministrator } from '../faults/core-administrator.ts';
import { FAULT_KINDS, type Fault, type FaultKind } from '../faults/fault.ts';
import { Injector } from '../faults/injector.ts';
import { ListAdministrator } from '../faults/list-administrator.ts';
import { CLOCK_DRIFT_MAX, drawFaults, withFaultsOfObservers } from '../faults/swarm.ts';
import { checkHistory } from '../linearizability/checker.ts';
import type { HistoryOperation } from '../linearizability/history.ts';
import type { Mutant } from '../members/mutant.ts';
import { type MemberOnlooker, SimulatedMember, type WorldParts } from '../members/simulated-member.ts';
import { SimulatedObserver } from '../members/simulated-observer.ts';
import { CommandLog } from '../model/command-log.ts';
import { ReferenceMachine } from '../model/reference-machine.ts';
import { RuleBroken, require } from '../model/rule-broken.ts';
import { type SimulatedModule, withCurrentModules, withModules } from '../model/simulated-module.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import { drawErrand } from '../side-by-side/errand.ts';
import { ErrandRunner } from '../side-by-side/errand-runner.ts';
import { Client, LEASE_SECONDS_MAX } from '../workload/client.ts';
import { drawMix, type Mix } from '../workload/mix.ts';
import { ModuleClient } from '../workload/module-client.ts';
import { EventQueue } from '../world/event-queue.ts';
import { Network } from '../world/network.ts';
import { Trace, type TraceListener } from '../world/trace.ts';
import { drawShape, type TimingModel, type WorldShape } from '../world/world-shape.ts';
import { whoLags, whyNotConverged } from './convergence.ts';
import { frameDescriber } from './describe-frame.ts';

export interface WorldOptions {
  readonly seed: number;
  readonly protocol: ProtocolUnderTest;
  readonly members?: number | undefined;
  /** How many members the world may ever have. Default: as many as the administrator adds. */
  readonly membersMax?: number;
  /** Default: none. */
  readonly observers?: number | undefined;
  /** The most children of a parent. Default: as in production. */
  readonly childrenMax?: number | undefined;
  /** Observers take so many zones in turn, and members the first three of them. Default: no zones. */
  readonly zones?: number | undefined;
  readonly timing?: TimingModel | undefined;
  /** Replace what the seed draws. */
  readonly sizes?:
    | Partial<
        Pick<WorldShape, 'segmentBytes' | 'batchMs' | 'trimming' | 'hasTightLimits' | 'corruptionChecks'>
      >
    | undefined;
  /** Number of clients. Default: the seed draws it. */
  readonly clients?: number | undefined;
  /** Kinds of faults that may be drawn. Default: all. */
  readonly faults?: readonly FaultKind[] | undefined;
  /** Only these faults of the schedule strike, by number. Default: all. */
  readonly keep?: readonly number[] | undefined;
  readonly mutant?: Mutant | undefined;
  /** Adds clients with errands, whose results are compared with those of another world. */
  readonly errands?: boolean | undefined;
  /** State modules in addition to the shipped ones. Each gets a client of its own. */
  readonly modules?: readonly SimulatedModule[] | undefined;
  /** False: members run the modules of the first release. Default: they run this release, and raise the cluster version to it. */
  readonly isCurrent?: boolean | undefined;
  /** True: the consensus follows the list of members, whatever the faults. */
  readonly isListed?: boolean | undefined;
  /** Default: a member that takes part in group 0 only. */
  readonly createMember?: (...parts: ConstructorParameters<typeof SimulatedMember>) => SimulatedMember;
  readonly listener?: TraceListener | undefined;
  readonly onlooker?: MemberOnlooker | undefined;
  /** False: a member that is down stays down until the caller starts it. */
  readonly isSupervised?: boolean | undefined;
}

/** Yields times. The world must have run until each of them before the course continues. */
export type WorldCourse = Generator<number, void, void>;

/** Faults that change the membership. */
const CHANGES_MEMBERS: ReadonlySet<FaultKind> = new Set(['membership', 'rot', 'misdirect', 'wipe']);
const MEMBER_ZONES = 3;
const BY_LIST_CHANCE = 0.1;
const CLIENTS_WITH_ERRANDS = 3;
/** A healed world must have a leader within so many election timeouts. A randomised timeout lasts up to two of them. */
const LEADER_ELECTION_TIMEOUTS = 8;
const CONVERGENCE_MS = 60_000;
const SUPERVISOR_RESTART_MS = 700;
/** Time for an expiry to go through the log, and to be tried again once. */
const LEASE_EXPIRY_SLACK_MS = 5_000;
/** The linearizability checker gives up on a key after so many states. */
export const REGISTER_STATES_MAX = 50_000;
/** A world that has not ended after so many events hangs. */
const EVENTS_MAX = 20_000_000;
const EVENTS_AN_OBSERVER_MAX = 200_000;

export class World {
  readonly shape: WorldShape;
  readonly mix: Mix;
  readonly faults: readonly Fault[];
  readonly queue = new EventQueue();
  readonly trace: Trace;
  readonly network: Network;
  readonly checker: ProtocolChecker;
  readonly commandLog: CommandLog;
  readonly reference: ReferenceMachine;
  readonly operations: ClientOperations;
  readonly leaseTimes: LeaseTimes;
  readonly members: SimulatedMember[] = [];
  readonly observers: SimulatedObserver[] = [];
  /** Members and observers, which both serve clients. */
  readonly servers: SimulatedMember[] = [];
  readonly clients: Client[];
  readonly errands: ErrandRunner[];
  private readonly moduleClients: ModuleClient[];
  readonly injector: Injector;
  readonly administrator: Administrator;
  /** Histories on which the linearizability checker gave up. */
  undecided = 0;
  private readonly options: WorldOptions;
  private readonly random: SeededRandom;
  /** A forced new cluster replaces them. */
  parts: WorldParts;

  constructor(options: WorldOptions) {
    const { seed, protocol, modules = [], keep } = options;
    const { queue } = this;
    this.options = options;
    this.random = new SeededRandom(seed, 'world');
    const { members, timing = options.mutant?.timing } = options;
    const shape = drawShape(new SeededRandom(seed, 'shape'), { members, timing });
    this.shape = { ...shape, paces: { ...shape.paces, childrenMax: options.childrenMax }, ...options.sizes };
    this.mix = drawMix(new SeededRandom(seed, 'mix'));
    const drawn = this.drawFaults();
    this.faults = keep === undefined ? drawn : drawn.filter(({ number }) => keep.includes(number));
    this.trace = new Trace(() => queue.nowMs, options.listener && this.namingMembers(options.listener));
    this.network = new Network(queue, seed, this.trace);
    this.network.startPings();
    this.leaseTimes = new LeaseTimes({
      nowMs: () => queue.nowMs,
      jumpedMs: () => this.members.reduce((sum, { clock }) => sum + clock.jumpedMs, 0),
      driftMax: 2 * CLOCK_DRIFT_MAX,
      extensionMs: this.shape.electionTimeoutTicks * this.shape.tickMs,
    });
    const listedFounders = options.isListed || this.changesMembersByList() ? this.listedFounders() : [];
    const stateModules = options.isCurrent === false ? withModules(modules) : withCurrentModules(modules);
    if (this.trace.hasListener) this.network.describe = frameDescriber(protocol, stateModules);
    this.reference = new ReferenceMachine(
      (id, expired) => this.leaseTimes.ended(id, expired),
      listedFounders,
      modules,
      stateModules,
    );
    this.commandLog = new CommandLog((entry) => this.reference.apply(entry));
    this.operations = new ClientOperations(this.commandLog, this.reference);
    this.checker = protocol.createChecker(this.shape);
    this.parts = this.makeParts(listedFounders, stateModules);
    for (let place = 0; place < this.shape.members; place++) this.addMember();
    this.addObservers(options.membersMax ?? (drawn.length > 0 ? MEMBERS_MAX : this.shape.members));
    this.administrator = this.makeAdministrator(listedFounders.length > 0);
    this.injector = this.makeInjector();
    const numbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);
    this.clients = numbers(options.clients ?? this.mix.clients).map((number) => this.makeClient(number));
    this.moduleClients = modules
      .filter(({ drawCommand }) => drawCommand !== undefined)
      .map((subject) => this.makeModuleClient(subject));
    this.errands = numbers(options.errands === true ? CLIENTS_WITH_ERRANDS : 0).map((number) =>
      this.makeErrandRunner(number),
    );
  }

  /** Lets time pass, for scenarios written by hand. @throws RuleBroken */
  advance(milliseconds: number): void {
    this.runUntil(this.queue.nowMs + milliseconds);
  }

  /** Runs the world from the first start to the last check. @throws RuleBroken for the first rule that breaks */
  run(): void {
    for (const untilMs of this.course()) this.runUntil(untilMs);
  }

  /** The same as `run`, for a caller that lets the time pass itself, in pieces of any size. */
  *course(): WorldCourse {
    for (const member of this.servers) member.start();
    for (const client of this.clients) client.start();
    for (const errand of this.errands) errand.start();
    for (const client of this.moduleClients) client.start();
    this.injector.plan(this.faults);
    yield this.shape.faultsMs;
    this.heal();
    yield* this.demandLeader();
    // Clients go on for a while without faults.
    yield this.queue.nowMs + 2_000;
    for (const client of this.clients) client.stop();
    for (const client of this.moduleClients) client.stop();
    yield* this.demandConvergence();
    yield* this.concludeErrands();
    // The leases of errands outlive the world on purpose.
    if (this.shape.outlivesLeases && this.errands.length === 0) yield* this.demandLeasesEnd();
    yield* this.checkAtRest();
  }

  /** The clients' operations on registers, for the linearizability checker. */
  get history(): HistoryOperation[] {
    return this.clients.flatMap(({ registers }) => registers.history);
  }

  /** Of the members that believe they lead, the one with the newest epoch. */
  leader(): SimulatedMember | undefined {
    let best: SimulatedMember | undefined;
    let bestEpoch = -1;
    for (const member of this.members) {
      const status = member.core?.status();
      if (member.life === undefined || status?.role !== 'leader' || status.epoch <= bestEpoch) continue;
      best = member;
      bestEpoch = status.epoch;
    }
    return best;
  }

  /** The leader of a world that has healed. @throws RuleBroken if there is none */
  settledLeader(): CoordinationMember {
    const life = this.leader()?.life;
    if (life === undefined) throw new RuleBroken('R21', 'no leader after everything healed');
    return life;
  }

  /** Starts a new member with an empty disk. It belongs to no membership yet. */
  recruit(): SimulatedMember {
    const member = this.addMember();
    member.start();
    return member;
  }

  private drawFaults(): readonly Fault[] {
    const { seed, faults = FAULT_KINDS, observers } = this.options;
    const drawn = drawFaults(new SeededRandom(seed, 'faults'), this.shape, faults);
    if (!observers) return drawn;
    return withFaultsOfObservers(drawn, new SeededRandom(seed, 'faults of observers'), this.shape, faults);
  }

  /** True in a share of the worlds whose membership changes: there clients change the list of members. */
  private changesMembersByList(): boolean {
    const changes = this.faults.some(({ action }) => CHANGES_MEMBERS.has(action.kind));
    const random = new SeededRandom(this.options.seed, 'members by list');
    return changes && random.chance(BY_LIST_CHANCE);
  }

  private listedFounders(): MemberFacts[] {
    return Array.from({ length: this.shape.members }, (_, place) => ({
      id: idOf(place),
      name: `m${place}`,
      peerUrls: [idOf(place)],
      clientUrls: [],
      isLearner: false,
    }));
  }

  /** Replaces the ids of members by the names that the rest of the trace uses. */
  private namingMembers(listener: TraceListener): TraceListener {
    const nameOf = (id: string): string => {
      const place = this.network.placeOf(id as MemberId);
      return place === undefined ? id : `m${place}`;
    };
    return (atMs, text, subject) => listener(atMs, text.replace(/\b[\da-f]{16}\b/g, nameOf), subject);
  }

  private makeParts(listedFounders: readonly MemberFacts[], modules: StateModules): WorldParts {
    const { shape, queue, trace, network, checker, commandLog, options } = this;
    return {
      shape,
      queue,
      trace,
      network,
      protocol: options.protocol,
      checker,
      commandLog,
      generation: 0,
      stateHashes: new StateHashCheck(),
      founders: Array.from({ length: shape.members }, (_, place) => idOf(place)),
      listedFounders,
      mutant: options.mutant,
      onlooker: options.onlooker,
      modules,
      listChanged: (member) => {
        if (this.administrator instanceof ListAdministrator) this.administrator.listChanged(member);
      },
      lifeEnded: (member) => this.lifeEnded(member),
    };
  }

  private makeAdministrator(changesList: boolean): Administrator {
    const AdministratorClass = changesList ? ListAdministrator : CoreAdministrator;
    return new AdministratorClass({
      queue: this.queue,
      trace: this.trace,
      random: new SeededRandom(this.options.seed, 'administrator'),
      members: this.members,
      leader: () => this.leader(),
      recruit: () => this.recruit(),
    });
  }

  private makeInjector(): Injector {
    const { queue, network, trace, administrator, members, observers } = this;
    const random = new SeededRandom(this.options.seed, 'injector');
    const leaderPlace = (): number | undefined => this.leader()?.place;
    return new Injector({ queue, network, trace, random, administrator, members, observers, leaderPlace });
  }

  private makeModuleClient(subject: SimulatedModule): ModuleClient {
    const { queue, members, operations } = this;
    const random = new SeededRandom(this.options.seed, `client of ${subject.module.name}`);
    return new ModuleClient({ subject, queue, random, members, operations });
  }

  /** Adds a machine with an empty disk, and does not start it. */
  addMember(id = idOf(this.members.length)): SimulatedMember {
    const place = this.members.length;
    const { seed, createMember = (...parts) => new SimulatedMember(...parts) } = this.options;
    const member = createMember(place, id, seed, this.parts);
    this.members.push(member);
    this.addServer(member, place % MEMBER_ZONES);
    return member;
  }

  /** The places before `firstPlace` are for members, also for those that faults add. */
  private addObservers(firstPlace: number): void {
    const { seed, observers = 0 } = this.options;
    for (let number = 0; number < observers; number++) {
      const observer = new SimulatedObserver(firstPlace + number, seed, this);
      this.observers.push(observer);
      this.addServer(observer, number);
    }
  }

  private addServer(server: SimulatedMember, turn: number): void {
    const { zones } = this.options;
    if (zones) server.zone = `z${turn % zones}`;
    this.servers.push(server);
    this.network.join(server, server.place);
  }

  private makeClient(number: number): Client {
    const { queue, trace, mix, servers: members, operations, leaseTimes } = this;
    const random = new SeededRandom(this.options.seed, `client ${number}`);
    const { keyspace } = this.reference;
    return new Client({ number, queue, trace, random, mix, members, operations, leaseTimes, keyspace });
  }

  private makeErrandRunner(number: number): ErrandRunner {
    const { queue, members, operations, shape } = this;
    const { seed } = this.options;
    const errand = drawErrand(new SeededRandom(seed, `errand ${number}`), number, shape.faultsMs / 2);
    const random = new SeededRandom(seed, `way of errand ${number}`);
    const { keyspace } = this.reference;
    const leaderPlace = (): number | undefined => this.leader()?.place;
    return new ErrandRunner(errand, { queue, random, members, leaderPlace, operations, keyspace });
  }

  /** The supervisor restarts a member that is down, at the earliest when its outage ends. */
  private lifeEnded(member: SimulatedMember): void {
    for (const client of this.clients) client.memberEnded(member.place);
    for (const errand of this.errands) errand.memberEnded(member.place);
    if (this.options.isSupervised === false) return;
    const waitMs = Math.max(
      SUPERVISOR_RESTART_MS * this.random.next(),
      (this.injector.downUntilMs[member.place] ?? 0) - this.queue.nowMs,
    );
    this.queue.after(Math.max(waitMs, 0.01), () => member.start());
  }

  private heal(): void {
    this.trace.note('everything heals');
    this.injector.heal();
    for (const member of this.servers) member.start();
    for (const errand of this.errands) errand.hurry();
  }

  private *demandLeader(): WorldCourse {
    const { electionTimeoutTicks, tickMs } = this.shape;
    // A sync that began on a thin disk outlasts the healing.
    const healedMs = Math.max(this.queue.nowMs, ...this.members.map(({ disk }) => disk.busyUntilMs));
    const deadline = healedMs + LEADER_ELECTION_TIMEOUTS * electionTimeoutTicks * tickMs;
    yield* this.runWhile(() => this.leader() === undefined, deadline);
    require(this.leader() !== undefined, 'R21', () => 'no leader after everything healed');
  }

  private *demandConvergence(): WorldCourse {
    const missing = (): string | undefined => {
      if (this.administrator.isBusy) return 'a replacement or a change of the membership is not finished';
      if (this.clients.some(({ isIdle }) => !isIdle)) return 'a client still waits for an answer';
      if (this.errands.some(({ isDone }) => !isDone)) return 'an errand is not done';
      return (
        whyNotConverged(this.members) ??
        whoLags(this.observers, this.commandLog.last) ??
        this.watchesMissing()
      );
    };
    yield* this.runWhile(() => missing() !== undefined, this.queue.nowMs + CONVERGENCE_MS);
    const what = missing();
    require(what === undefined, 'R21', () => `after everything healed: ${what}`);
  }

  /** The other half of C19: a lease without keep-alives ends, with its keys, however often the leader changed. */
  private *demandLeasesEnd(): WorldCourse {
    const { leases } = this.reference.leases;
    const { electionTimeoutTicks, tickMs, paces } = this.shape;
    // A new leader restarts every lease with its whole TTL, so all may expire together; each tick ends a limited number.
    const queuedMs = Math.ceil(leases.size / paces.leaseExpiriesABatch) * tickMs;
    const longestMs =
      LEASE_SECONDS_MAX * 1000 + electionTimeoutTicks * tickMs + queuedMs + LEASE_EXPIRY_SLACK_MS;
    // A keep-alive that was sent before the healing may arrive only now, and it counts.
    const lastRenewalMs = Math.max(this.queue.nowMs, this.network.allArrivedMs);
    yield* this.runWhile(() => leases.size > 0, lastRenewalMs + longestMs);
    require(leases.size === 0, 'C19', () => `lease ${[...leases.keys()][0]} does not end`);
    yield* this.demandConvergence();
  }

  /** C17: every watch on a member of the cluster gets every change. */
  private watchesMissing(): string | undefined {
    for (const { watching } of this.clients) {
      const missing = watching.missing(this.reference.keyspace.revision);
      if (missing !== undefined) return missing;
    }
    for (const { watch } of this.errands) {
      const missing = watch.missing(this.reference.keyspace.revision, this.leader()!);
      if (missing !== undefined) return missing;
    }
    return undefined;
  }

  private *concludeErrands(): WorldCourse {
    for (const errand of this.errands) errand.conclude();
    const areConcluded = (): boolean => this.errands.every(({ isConcluded }) => isConcluded);
    yield* this.runWhile(() => !areConcluded(), this.queue.nowMs + CONVERGENCE_MS);
    require(areConcluded(), 'R21', () => 'a client with an errand cannot read its final state');
  }

  private *checkAtRest(): WorldCourse {
    yield this.queue.nowMs + 1_000;
    const cores = this.members.flatMap(({ core, life }) =>
      core === undefined || life === undefined ? [] : [core],
    );
    // Leases still expire, so a message may be in flight at this very moment.
    yield* this.runWhile(() => this.checker.unrest(cores) !== undefined, this.queue.nowMs + 2_000);
    const unrest = this.checker.unrest(cores);
    require(unrest === undefined, 'R19', () => `at rest ${unrest}`);
    this.checkRegisters();
    const last = this.commandLog.last;
    for (const { place, life } of this.servers) {
      if (life === undefined || life.machine.appliedIndex !== last) continue;
      this.parts.stateHashes.compare(place, life.machine);
      this.operations.read(EVERYTHING, life.machine.range(EVERYTHING), last, undefined);
    }
  }

  /** C1, judged by a checker that does not use the log. */
  private checkRegisters(): void {
    const verdict = checkHistory(this.history, REGISTER_STATES_MAX);
    if (verdict.kind === 'undecided') this.undecided++;
    else
      require(verdict.kind === 'linearizable', 'C1', () =>
        `the history of key ${verdict.kind === 'notLinearizable' ? verdict.key : ''} is not linearizable`);
  }

  /** Runs all events up to this time. @throws RuleBroken */
  runUntil(untilMs: number): void {
    while (this.queue.runNext(untilMs));
    require(this.queue.count < EVENTS_MAX + this.observers.length * EVENTS_AN_OBSERVER_MAX, 'R19', () =>
      'the world hangs: too many events');
  }

  private *runWhile(condition: () => boolean, untilMs: number): WorldCourse {
    while (this.queue.nowMs < untilMs && condition()) yield Math.min(untilMs, this.queue.nowMs + 20);
  }
}

const EVERYTHING = rangeQuery({ from: key('\0'), to: ALL_AFTER });

function idOf(place: number) {
  return memberId((0xa1 + place).toString(16).padStart(16, '0'));
}
