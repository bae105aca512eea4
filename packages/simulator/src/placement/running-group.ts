/** One opening of a group at one member: the production replica, member and keeper, wired as the server's `openStateGroup` wires them. */

import {
  type ConsensusCore,
  type GroupNumber,
  groupNumber,
  type Lane,
  type MemberId,
  openReplica,
  type RecoveredLog,
  type Replica,
  type ReplicaEvent,
  simpleMembership,
  type Transport,
} from '@synod/consensus';
import {
  AgreedTransport,
  BASE_MODULES,
  type Command,
  type CommandResult,
  ConnectedOutputs,
  type CoordinationMachine,
  CoordinationMember,
  type CoordinationMemberParts,
  callsWithoutState,
  createMachine,
  GroupKeeper,
  type GroupRecord,
  MEMBER_CALLER,
  type MemoryBackend,
  StateModules,
} from '@synod/coordination';
import type { ControlLog, ControlPorts } from '@synod/coordination/control/ports.ts';
import type { ProtocolChecker } from '../checkers/protocol-under-test.ts';
import { HashedMachine, type StateHashCheck } from '../checkers/state-hash-check.ts';
import { WatchedCore } from '../checkers/watched-core.ts';
import { describeRole, handleMemberEvent } from '../members/member-events.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import type { CommandLog } from '../model/command-log.ts';
import { RuleBroken, require } from '../model/rule-broken.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import type { MoveMutant } from './move-mutants.ts';

/** What checks one group over all members and lives. */
export interface GroupWatch {
  readonly checker: Pick<ProtocolChecker, 'beginLife'>;
  readonly log: Pick<CommandLog, 'applies'>;
  readonly stateHashes: StateHashCheck;
  /** By the id of each member with a store: the highest index that this store has held. */
  readonly stores: Map<string, number>;
  /** A member deletes its store. */
  givenUp(member: string): void;
}

export interface RunningGroupParts {
  readonly name: string;
  readonly host: SimulatedMember & { readonly log: ControlLog };
  readonly ports: ControlPorts;
  readonly settings: CoordinationMemberParts;
  /** Undefined until the group is founded. */
  readonly watch: () => GroupWatch | undefined;
  readonly seed: number;
  readonly store: { readonly backend: MemoryBackend | undefined; isStateAwaited: boolean };
  /** The member has the group's state, and may serve. */
  readonly opened: () => void;
  /** Its disk has failed. */
  readonly failed: () => void;
}

/** Lines of the log, by which worlds count cases. */
export const RETURNS = 'is a host again, and awaits the state';
export const TAKEN_DOWN = 'takes a group down';

export const GROUP_MODULES = new StateModules(BASE_MODULES);

export class RunningGroup {
  /** Undefined until the group is founded. */
  number: GroupNumber | undefined;
  /** Defined while this member takes part. */
  replica: Replica | undefined;
  /** Defined once it has the state too. */
  member: CoordinationMember | undefined;
  private readonly parts: RunningGroupParts;
  private readonly title: string;
  private readonly backend: MemoryBackend;
  private readonly outputs = new ConnectedOutputs();
  private readonly machine: CoordinationMachine;
  private readonly awaitsState: boolean;
  private readonly transport: Transport;
  private readonly agreedTransport: AgreedTransport;
  private readonly hearWithoutState: (from: MemberId, bytes: Uint8Array) => void;
  private keeper: GroupKeeper | undefined;
  /** Waits until the journal is no longer being opened, and stops the replica. */
  private stop: (done: () => void) => void = (done) => done();
  private endMeasuring: (() => void) | undefined;
  private endHindrance: (() => void) | undefined;
  private isClosed = false;

  constructor(parts: RunningGroupParts) {
    const { name, host, store } = parts;
    this.parts = parts;
    this.title = `m${host.place} in ${name}`;
    this.backend = store.backend!;
    const { backend, outputs } = this;
    this.machine = createMachine({ backend, outputs, modules: GROUP_MODULES, founders: [] });
    this.awaitsState = store.isStateAwaited && this.machine.appliedIndex === 0;
    const link = host.around.network.transportOf(host.place);
    this.transport = {
      send: (to, lane, bytes, _group, isUrgent) => {
        if (this.replica !== undefined) link.send(to, lane, bytes, this.number, isUrgent);
      },
      queuedBytes: (to, lane) => link.queuedBytes(to, lane, this.number),
      roundTrip: link.roundTrip,
      isBacklogged: (peer, _group, lane) => link.isBacklogged(peer, this.number, lane),
      arrivedBytes: (peer) => link.arrivedBytes(peer, this.number),
    };
    this.agreedTransport = new AgreedTransport(this.transport);
    this.hearWithoutState = callsWithoutState(GROUP_MODULES.version, (to, bytes) =>
      this.transport.send(to, 'call', bytes),
    );
    this.insist(parts.ports.cluster, { module: 'groups', kind: 'found', name }, (result) => {
      if (result.kind === 'groupKnown' && result.group.founders.length > 0) this.openJournal(result.group);
    });
  }

  tick(): void {
    (this.member ?? this.replica)?.tick();
    this.keeper?.tick();
    this.noteState();
  }

  receive(from: MemberId, lane: Lane, bytes: Uint8Array): void {
    if (this.member === undefined && lane === 'call') this.hearWithoutState(from, bytes);
    else (this.member ?? this.replica)?.receive(from, lane, bytes);
  }

  peerUnreachable(peer: MemberId): void {
    (this.member ?? this.replica)?.peerUnreachable(peer);
  }

  /** Tells the ledger how far this member's store has come. */
  noteState(): void {
    if (this.member === undefined) return;
    const { stores } = this.watch;
    const { id } = this.parts.host;
    stores.set(id, Math.max(stores.get(id) ?? 0, this.machine.appliedIndex));
  }

  close(done: () => void): void {
    this.isClosed = true;
    this.replica = undefined;
    this.member = undefined;
    this.keeper = undefined;
    this.endMeasuring?.();
    this.endHindrance?.();
    this.stop(() => {
      this.backend.crash();
      done();
    });
  }

  private get watch(): GroupWatch {
    return this.parts.watch()!;
  }

  private openJournal({ number, founders, hosts }: GroupRecord): void {
    const {
      name,
      host,
      ports: { cluster },
      settings,
    } = this.parts;
    const { journalOptions, around } = host;
    const mutant: MoveMutant | undefined = around.mutant;
    const foundingMembership = simpleMembership({ voters: founders as MemberId[], learners: [] });
    const known = hosts.find(({ member }) => member === host.id);
    let stopping: (() => void) | undefined;
    this.stop = (done) => {
      stopping = done;
    };
    this.number = groupNumber(number);
    around.trace.groupNames.set(number, name);
    openReplica(
      {
        ...journalOptions,
        identity: { ...journalOptions.identity, foundingMembership },
        group: this.number,
        knownLife: mutant?.deletesJournal ? undefined : known?.life,
        awaitsState: this.awaitsState,
        clock: settings.clock,
        transport: this.agreedTransport,
        machine: new HashedMachine(this.machine, this.watch.stateHashes, host.place),
        observer: { observe: (event) => this.observe(event) },
        electionTimeoutTicks: settings.electionTimeoutTicks,
        tickMs: settings.tickMs,
        trimming: around.shape.trimming,
        makeCore: (recovered, incarnation) => this.createCore(recovered, incarnation),
      },
      (result) => {
        this.stop = (done) => (result.ok ? result.replica.stop(done) : done());
        if (stopping !== undefined) return this.stop(stopping);
        if (!result.ok) {
          require(result.error.kind === 'disk', 'H3', () =>
            `${this.title} cannot open: ${JSON.stringify(result.error)}`);
          return this.fail(result.error.kind);
        }
        const entered = { member: host.id, life: result.replica.status().life };
        this.insist(cluster, { module: 'groups', kind: 'enter', name, host: entered }, () =>
          this.takePart(result.replica),
        );
      },
    );
  }

  private createCore(recovered: RecoveredLog, incarnation: number): ConsensusCore {
    const { host, seed } = this.parts;
    const { protocol, shape, mutant } = host.around;
    const random = new SeededRandom(seed, `core of ${this.title} in life ${incarnation}`);
    const core = protocol.createCore({
      ...shape,
      id: host.id,
      recovered,
      incarnation,
      random: () => random.next(),
    });
    mutant?.core?.(core);
    const { checker, log } = this.watch;
    try {
      const watcher = checker.beginLife(host.place, core, recovered);
      return new WatchedCore(core, watcher, (entries) => log.applies(host.place, entries));
    } catch (error) {
      if (!(error instanceof RuleBroken)) throw error;
      throw new RuleBroken('H3', `${this.title} returns without its journal (${error.message})`);
    }
  }

  private takePart(replica: Replica): void {
    const {
      name,
      host,
      ports: { cluster },
      settings,
    } = this.parts;
    this.replica = replica;
    this.keeper = new GroupKeeper({
      name,
      replica,
      cluster,
      submit: (command, complete) => cluster.service.submit(command, { complete }, MEMBER_CALLER),
      electionTimeoutTicks: settings.electionTimeoutTicks,
    });
    const mutant: MoveMutant | undefined = host.around.mutant;
    mutant?.keeper?.(this.keeper);
    this.endMeasuring = cluster.voterReports.measure(replica);
    if (this.awaitsState) {
      host.log.info(RETURNS, { group: name });
      this.endHindrance = cluster.voterReports.hinder('awaitsState');
    } else this.serve(replica);
  }

  private serve(replica: Replica): void {
    const {
      host,
      ports: { cluster },
      settings,
      store,
      opened,
    } = this.parts;
    const { machine, backend, transport, agreedTransport } = this;
    const note = (text: string): void => host.around.trace.note(text, host.inGroup(this.parts.name));
    store.isStateAwaited = false;
    const member = new CoordinationMember({
      ...settings,
      replica,
      machine,
      backend,
      transport,
      agreedTransport,
      voterReports: cluster.voterReports,
      membersChanged: () => {},
      observe: (event) => handleMemberEvent(this.title, event, { note, compared: () => {} }),
    });
    this.member = member;
    this.stop = (done) => member.stop(done);
    this.outputs.connect(member);
    member.begin();
    this.noteState();
    const version = GROUP_MODULES.versionAt(cluster.machine.clusterVersion);
    this.insist(member, { module: 'versions', kind: 'raise', version }, opened);
  }

  /** Submits a command until it succeeds or the group closes. */
  private insist(at: CoordinationMember, command: Command, done: (result: CommandResult) => void): void {
    const { host, settings } = this.parts;
    if (this.isClosed) return;
    at.service.submit(
      command,
      {
        complete: (result) =>
          result.kind === 'failure' || result.kind === 'serviceFailure'
            ? host.later(settings.tickMs, () => this.insist(at, command, done))
            : host.later(0, () => this.isClosed || done(result)),
      },
      MEMBER_CALLER,
    );
  }

  private observe(event: ReplicaEvent): void {
    const { host, name } = this.parts;
    const { trace, protocol } = host.around;
    if (this.isClosed) return;
    if (event.kind === 'roleChanged') {
      trace.note(`${this.title} ${describeRole(event, protocol)}`, host.inGroup(name));
      this.member?.roleChanged();
    } else if (event.kind === 'stateRegained')
      host.later(0, () => {
        if (this.isClosed) return;
        this.endHindrance?.();
        this.serve(this.replica!);
      });
    else if (event.kind === 'fatal') this.fail(event.reason);
    else if (event.kind === 'malformedMessage')
      throw new RuleBroken('S10', `${this.title} cannot read a message: ${event.detail}`);
    else if (event.kind !== 'synced' && trace.hasListener)
      trace.say(`${this.title} ${JSON.stringify(event)}`, host.inGroup(name));
  }

  private fail(reason: string): void {
    const { host, failed } = this.parts;
    require(host.mayStop, 'S10', () => `${this.title} stops by itself: ${reason}`);
    host.log.error(TAKEN_DOWN, { group: this.parts.name, reason });
    failed();
  }
}
