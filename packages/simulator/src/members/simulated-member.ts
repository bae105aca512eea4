/**
 * One member over all its lives: its disk, backend and clock, and the life that is running, if any. A life is one run of the
 * process. Everything that happens to the member passes through `run`, so that a pause can hold it back.
 */
import {
  type Clock,
  type ConsensusCore,
  clusterId,
  type JournalOptions,
  type Lane,
  type MemberId,
  openReplica,
  type RecoveredLog,
  type ReplicaEvent,
  type ReplicaOpenResult,
  simpleMembership,
  type Transport,
} from '@synod/consensus';
import { THRIFTY_INTERVAL_MS } from '@synod/consensus/replica/limits.ts';
import {
  AgreedTransport,
  ConnectedOutputs,
  type CoordinationMachine,
  CoordinationMember,
  type CoordinationMemberParts,
  createMachine,
  DEFAULT_LEADER_RANK,
  type MemberFacts,
  MemoryBackend,
  type StateModules,
} from '@synod/coordination';
import type {
  ProtocolChecker,
  ProtocolUnderTest,
  SimulatedCoreOptions,
} from '../checkers/protocol-under-test.ts';
import { HashedMachine, type StateHashCheck } from '../checkers/state-hash-check.ts';
import { WatchedCore } from '../checkers/watched-core.ts';
import type { CommandLog } from '../model/command-log.ts';
import { RuleBroken } from '../model/rule-broken.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import type { EventQueue } from '../world/event-queue.ts';
import type { Network } from '../world/network.ts';
import { SimulatedClock } from '../world/simulated-clock.ts';
import { SimulatedDisk } from '../world/simulated-disk.ts';
import { GROUP_ZERO_NAME, type Trace, type TraceSubject } from '../world/trace.ts';
import type { WorldShape } from '../world/world-shape.ts';
import { describeRole, handleMemberEvent } from './member-events.ts';
import type { Mutant } from './mutant.ts';

/** Everything that the members of a world share. */
export interface WorldParts {
  readonly shape: WorldShape;
  readonly queue: EventQueue;
  readonly trace: Trace;
  readonly network: Network;
  readonly protocol: ProtocolUnderTest;
  readonly checker: ProtocolChecker;
  readonly commandLog: CommandLog;
  readonly stateHashes: StateHashCheck;
  /** Rises with each forced new cluster. */
  readonly generation: number;
  readonly founders: readonly MemberId[];
  /** The initial list of members. Empty if the world changes the membership at the core. */
  readonly listedFounders: readonly MemberFacts[];
  readonly mutant: Mutant | undefined;
  readonly onlooker?: MemberOnlooker | undefined;
  readonly modules: StateModules;
  /** Called when a member's copy of the list of members changes. */
  readonly listChanged: (member: SimulatedMember) => void;
  readonly lifeEnded: (member: SimulatedMember) => void;
}

/** Sees what members do, in order to show it. Must change nothing. */
export interface MemberOnlooker {
  began(place: number, core: ConsensusCore): void;
  reported(place: number, event: ReplicaEvent): void;
  ended(place: number): void;
}

/** The ports of one life. */
interface LifePorts {
  readonly clock: Clock;
  readonly transport: Transport;
  readonly agreedTransport: AgreedTransport;
}

/** - `down`: can be started. - `opening`, `up`: is running. - `broken`: refuses to start and must be replaced. */
export type MemberState = 'down' | 'opening' | 'up' | 'broken';

const CLUSTER_ID = clusterId('00000000000051c1');
/** No simulated client sends so much. */
const COMMAND_BYTES_MAX = 2 * 1024 * 1024;
/** No simulated client signs in. */
const SIMPLE_TOKEN_TTL_MS = 300_000;

export class SimulatedMember {
  readonly place: number;
  /** Only that of an observer changes. */
  id: MemberId;
  readonly isObserver: boolean = false;
  readonly disk: SimulatedDisk;
  readonly clock: SimulatedClock;
  state: MemberState = 'down';
  /** The production member of the running life, once it is open. */
  life: CoordinationMember | undefined;
  /** The core of the running life, without the watcher around it. */
  core: ConsensusCore | undefined;
  /** A fault damaged its disk, so it may refuse to start. */
  isDamaged = false;
  /** A fault made its disk fail or fill up, so it may stop by itself. */
  mayStop = false;
  /** Set by `pause`, until `resume` or the end of the life. */
  isPaused = false;
  starts = 0;
  /** The state modules from the next start on. Tests change them to simulate another release. */
  modules: StateModules;
  /** From the next start on. */
  leaderRank = DEFAULT_LEADER_RANK;
  zone = '';
  /** Number of comparisons of its state with other members' that found them equal. */
  comparisons = 0;
  /** False while a forced new cluster has not forgotten its observers. */
  mayFeed = true;
  /** A forced new cluster has other checkers. */
  around: WorldParts;
  protected readonly seed: number;
  protected backend: MemoryBackend;
  /** Rises with each start and each end. Jobs planned under another number do nothing. */
  private lifeNumber = 0;
  private backlog: (() => void)[] = [];
  private tickOwed = false;

  constructor(place: number, id: MemberId, seed: number, around: WorldParts) {
    this.place = place;
    this.id = id;
    this.seed = seed;
    this.around = around;
    this.modules = around.modules;
    const { queue } = around;
    const random = new SeededRandom(seed, `disk of ${place}`);
    this.clock = new SimulatedClock(() => queue.nowMs, random.between(0, 1e7));
    this.disk = new SimulatedDisk({
      random,
      nowMs: () => queue.nowMs,
      later: (delayMs, job) => this.later(delayMs, job),
    });
    this.backend = this.newBackend();
    around.mutant?.disk?.(this.disk);
  }

  get journalOptions(): Omit<JournalOptions, 'clock'> {
    const { protocol, founders, shape } = this.around;
    return {
      disk: this.disk,
      identity: {
        protocol: protocol.name,
        clusterId: CLUSTER_ID,
        memberId: this.id,
        foundingMembership: simpleMembership({ voters: founders, learners: [] }),
      },
      salt: this.seed & 0x7fffffff,
      segmentBytes: shape.segmentBytes,
    };
  }

  /** What it publishes. */
  protected get facts(): Pick<MemberFacts, 'name' | 'peerUrls' | 'clientUrls'> {
    return { name: `m${this.place}`, peerUrls: [this.id], clientUrls: [] };
  }

  start(): void {
    if (this.state !== 'down') return;
    const { around } = this;
    this.lifeNumber++;
    this.starts++;
    this.state = 'opening';
    this.note('starts');
    const outputs = new ConnectedOutputs();
    const { shape } = around;
    const machine = createMachine({
      backend: this.backend,
      founders: around.listedFounders,
      outputs,
      applyLimits: shape.applyLimits,
      modules: this.modules,
    });
    around.mutant?.machine?.(machine);
    this.open(machine, outputs);
  }

  /** Ends the process. With `power`, cuts the power too; each unsynced sector survives with that probability. */
  end(power: { readonly survival: number } | undefined): void {
    if (this.state === 'down' || this.state === 'broken') return;
    this.note(power === undefined ? 'is killed' : 'loses power');
    this.endLife();
    if (power === undefined) this.disk.endProcess();
    else this.disk.cutPower(power.survival);
  }

  /** Destroys the member's data. */
  wipe(): void {
    this.end({ survival: 0 });
    this.disk.wipe();
    this.backend = this.newBackend();
    const keepsId = this.around.mutant?.wipedKeepsName === true;
    this.state = keepsId ? 'down' : 'broken';
    this.isDamaged = !keepsId;
  }

  pause(): void {
    this.isPaused = true;
  }

  /**
   * Handles everything that arrived during the pause, in order. Then ticks once, however many ticks were missed, as timers do.
   */
  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    const waiting = this.backlog;
    this.backlog = [];
    for (const job of waiting) this.run(job);
    if (!this.tickOwed) return;
    this.tickOwed = false;
    this.deferOfThisLife()(() => this.tick());
  }

  receive(from: MemberId, lane: Lane, bytes: Uint8Array): void {
    if (this.life === undefined) return;
    const { life } = this;
    // Most events of a world pass here, so the usual case makes no closure.
    if (!this.isPaused) life.receive(from, lane, bytes);
    else
      this.backlog.push(() => {
        if (this.life === life) life.receive(from, lane, bytes);
      });
  }

  peerUnreachable(peer: MemberId): void {
    const { life } = this;
    this.run(() => {
      if (life !== undefined && this.life === life) life.peerUnreachable(peer);
    });
  }

  hearPing(job: () => void): void {
    if (this.state === 'up') this.run(job);
  }

  /** Runs the job now, or after the pause. */
  run(job: () => void): void {
    if (this.isPaused) this.backlog.push(job);
    else job();
  }

  protected open(machine: CoordinationMachine, outputs: ConnectedOutputs): void {
    const { around, clock } = this;
    const { shape } = around;
    const transport = around.network.transportOf(this.place);
    const ports: LifePorts = {
      clock: { nowMs: () => clock.nowMs(), defer: this.deferOfThisLife(machine) },
      transport,
      agreedTransport: new AgreedTransport(transport),
    };
    const { lifeNumber } = this;
    openReplica(
      {
        ...this.journalOptions,
        clock: ports.clock,
        transport: ports.agreedTransport,
        machine: new HashedMachine(machine, around.stateHashes, this.place),
        observer: { observe: (event) => this.observe(event) },
        electionTimeoutTicks: shape.electionTimeoutTicks,
        tickMs: shape.tickMs,
        trimming: shape.trimming,
        mayHoldTwoStates: () => this.place % 2 === 0,
        thriftyTimer: (job) => this.later(shape.batchMs ?? THRIFTY_INTERVAL_MS, job),
        makeCore: (found, incarnation) => {
          const { mutant } = around;
          const random = new SeededRandom(this.seed, `core of ${this.place} in life ${incarnation}`);
          const recovered = mutant?.recovered?.(found) ?? found;
          const options: SimulatedCoreOptions = {
            id: this.id,
            recovered,
            incarnation,
            electionTimeoutTicks: shape.electionTimeoutTicks,
            hasTightLimits: shape.hasTightLimits,
            random: () => random.next(),
          };
          const core = this.createCore(options);
          mutant?.core?.(core);
          this.core = core;
          around.onlooker?.began(this.place, core);
          return this.watched(core, found);
        },
      },
      (result) => {
        // The member may have stopped by itself while opening.
        if (lifeNumber === this.lifeNumber) this.opened(result, machine, outputs, ports);
      },
    );
  }

  protected createCore(options: SimulatedCoreOptions): ConsensusCore {
    return this.around.protocol.createCore(options);
  }

  protected watched(core: ConsensusCore, found: RecoveredLog): ConsensusCore {
    const { checker, commandLog } = this.around;
    const watcher = checker.beginLife(this.place, core, found);
    return new WatchedCore(core, watcher, (entries) => commandLog.applies(this.place, entries));
  }

  protected createLife(parts: CoordinationMemberParts): CoordinationMember {
    return new CoordinationMember(parts);
  }

  /** This life has applied all that the earlier ones had. Only in worlds with a list of members. */
  protected published(): void {}

  private opened(
    result: ReplicaOpenResult,
    machine: CoordinationMachine,
    outputs: ConnectedOutputs,
    ports: LifePorts,
  ): void {
    const { around } = this;
    const { shape, network, mutant } = around;
    if (!result.ok) {
      const { kind } = result.error;
      this.note(`does not start: ${kind}`);
      const isExpected = kind === 'disk' ? this.mayStop : this.isDamaged;
      if (!isExpected)
        throw new RuleBroken('C4', `m${this.place} refuses to start: ${JSON.stringify(result.error)}`);
      this.endLife();
      this.disk.endProcess();
      this.state = kind === 'disk' ? 'down' : 'broken';
      return;
    }
    this.state = 'up';
    const life = this.createLife({
      id: this.id,
      clusterId: CLUSTER_ID,
      replica: result.replica,
      machine,
      backend: this.backend,
      ...ports,
      peers: () => network.peersOf(this.place),
      isLinkedInTree: (peer) => network.isLinkedInTree(this.place, peer as MemberId),
      mayFeed: () => this.mayFeed,
      zone: this.zone,
      tickMs: shape.tickMs,
      electionTimeoutTicks: shape.electionTimeoutTicks,
      leaseExtensionMs: shape.electionTimeoutTicks * shape.tickMs,
      commandBytesMax: COMMAND_BYTES_MAX,
      storeBytesMax: Number.POSITIVE_INFINITY,
      strictReconfiguration: false,
      learnersMax: 1,
      leaderRank: this.leaderRank,
      membersChanged: () => around.listChanged(this),
      autoCompaction: undefined,
      corruptionChecks: shape.corruptionChecks,
      simpleTokenTtlMs: SIMPLE_TOKEN_TTL_MS,
      paces: shape.paces,
      observe: (event) =>
        handleMemberEvent(`m${this.place}`, event, {
          note: (text) => around.trace.note(text, this.inGroup(GROUP_ZERO_NAME)),
          compared: () => this.comparisons++,
        }),
    });
    mutant?.life?.(life);
    this.life = life;
    outputs.connect(life);
    life.begin();
    // Only worlds that change the membership by the list use the list.
    if (around.listedFounders.length > 0 || this.isObserver) life.publish(this.facts, () => this.published());
    this.planTick(shape.tickMs * new SeededRandom(this.seed, `tick of ${this.place}.${this.starts}`).next());
  }

  protected endLife(): void {
    this.lifeNumber++;
    this.state = 'down';
    this.life = undefined;
    this.core = undefined;
    this.isPaused = false;
    this.backlog = [];
    this.tickOwed = false;
    this.backend.crash();
    this.around.network.leave(this.place);
    this.around.onlooker?.ended(this.place);
    this.around.lifeEnded(this);
  }

  protected tick(): void {
    this.life?.tick();
  }

  private planTick(localMs: number): void {
    const { lifeNumber } = this;
    this.around.queue.after(this.clock.trueSpanMs(localMs), () => {
      if (lifeNumber !== this.lifeNumber) return;
      if (this.isPaused) this.tickOwed = true;
      // The tick comes after messages that have arrived already, so that a stall does not look like a silent leader (pitfall 37).
      else this.deferOfThisLife()(() => this.tick());
      this.planTick(this.around.shape.tickMs);
    });
  }

  /** Plans jobs as turns of the event loop. In a long entry or load a turn takes time, so that other members get theirs. */
  protected deferOfThisLife(machine?: CoordinationMachine): (job: () => void) => void {
    const { lifeNumber } = this;
    const { queue, shape } = this.around;
    const turnMs = (): number => (machine?.isUnloaded ? 10 : 1) * shape.entryTurnMs;
    return (job) =>
      queue.after(machine?.isAtRest === false ? turnMs() : 0, () => {
        if (lifeNumber !== this.lifeNumber) return;
        if (this.isPaused) this.backlog.push(job);
        else job();
      });
  }

  /** Runs the job after a delay, unless the present life has ended by then. */
  later(delayMs: number, job: () => void): void {
    const { lifeNumber } = this;
    this.around.queue.after(delayMs, () => {
      if (lifeNumber === this.lifeNumber) this.run(job);
    });
  }

  /** Adds an event of the whole member to the trace. The text follows its name. */
  note(text: string): void {
    this.around.trace.note(`m${this.place} ${text}`, { members: [this.place] });
  }

  inGroup(group: string): TraceSubject {
    return { members: [this.place], group };
  }

  protected newBackend(): MemoryBackend {
    return new MemoryBackend((job) => this.later(5, job), this.around.shape.commitRowsMax);
  }

  protected observe(event: ReplicaEvent): void {
    const { trace, onlooker, protocol } = this.around;
    onlooker?.reported(this.place, event);
    switch (event.kind) {
      case 'roleChanged':
        trace.note(`m${this.place} ${describeRole(event, protocol)}`, this.inGroup(GROUP_ZERO_NAME));
        this.life?.roleChanged();
        return;
      case 'fatal':
        this.note(`stops: ${event.reason}`);
        if (!this.mayStop) throw new RuleBroken('S10', `m${this.place} stops by itself: ${event.reason}`);
        this.endLife();
        this.disk.endProcess();
        return;
      case 'malformedMessage':
        throw new RuleBroken('S10', `m${this.place} cannot read a message: ${event.detail}`);
      case 'synced':
        return;
      default:
        if (trace.hasListener)
          trace.say(`m${this.place} ${JSON.stringify(event)}`, this.inGroup(GROUP_ZERO_NAME));
    }
  }
}
