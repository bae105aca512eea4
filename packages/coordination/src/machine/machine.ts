/**
 * The replicated state machine: entries in, results and events out. It opens each entry's envelope, ignores proposals
 * that were applied before, and has the modules apply the commands. An entry makes at most one revision. The entries
 * are its only input (S7).
 *
 * An entry that touches many keys is applied over several turns of the event loop. Until it is complete, reads see
 * the revision before it. "At rest" means that no entry is partly applied, and that no restore has dropped the state.
 * "Settled" means at rest, and that the rows of all large deletions are written (late-tombstones.ts). Commits, images and
 * the sweep wait for that.
 */

import {
  assert,
  type Entry,
  type Envelope,
  type ImageStreams,
  type LogIndex,
  logIndex,
  type StateImage,
  type StateRestore,
} from '@synod/consensus';
import type { Alarm, AlarmKind } from '../alarms/alarm.ts';
import type { Alarms } from '../alarms/alarms.ts';
import { alarmsModule } from '../alarms/alarms-module.ts';
import { authModule } from '../auth/auth-module.ts';
import type { AuthState } from '../auth/auth-state.ts';
import type { Rights } from '../auth/rights.ts';
import { type Backend, type BackendReader, TABLE } from '../backend/backend.ts';
import type { WatchHistory } from '../keyspace/history.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type {
  KeyspaceFailure,
  PageQuery,
  PageResult,
  RangeQuery,
  RangeResult,
} from '../keyspace/keyspace-commands.ts';
import type { HashScope, KeyspaceHash } from '../keyspace/keyspace-hash.ts';
import { keyspaceModule } from '../keyspace/keyspace-module.ts';
import type { KeyspaceTally } from '../keyspace/store.ts';
import type { LeaseFacts } from '../leases/lease-commands.ts';
import type { Leases } from '../leases/leases.ts';
import { leasesModule } from '../leases/leases-module.ts';
import type { MemberDirectory } from '../members/member-directory.ts';
import { membersModule } from '../members/members-module.ts';
import { FIRST_OBSERVER_LIFE, type ObserverRoster, observersModule } from '../observers/observers-module.ts';
import type { ReadonlySortedKeys } from '../order/sorting.ts';
import { APPLY_LIMITS, type ApplyLimits, ApplyMeter } from '../state/apply-meter.ts';
import type { Refusal } from '../state/caller.ts';
import { LaterRelease } from '../state/later-release.ts';
import type { LoadSteps } from '../state/load-steps.ts';
import { encodeMeta, META_KEY, readMeta } from '../state/meta-row.ts';
import type { LeaseChange, StateChanges } from '../state/state-changes.ts';
import { StateHash } from '../state/state-hash.ts';
import type {
  EntryInProgress,
  ModuleState,
  StateCommand,
  StateModule,
  StateResult,
} from '../state/state-module.ts';
import type { FailureOf, Key, LeaseId, MemberFacts, Revision } from '../state/values.ts';
import { type ClusterVersion, STREAMS_VERSION, versionsModule } from '../versions/versions-module.ts';
import { decodeCaller, openEnvelope, readCommands } from './command-codec.ts';
import type { CommandResult, MachineFailure } from './commands.ts';
import { ViewImage } from './image.ts';
import type {
  AuthFacts,
  Machine,
  MachineObserver,
  MachineOutputs,
  StoreBacklog,
  WaitingJob,
} from './machine-api.ts';
import { OpenedModules } from './opened-modules.ts';
import { Origins } from './origins.ts';
import { SHIPPED_MODULES, type StateModules } from './registry.ts';
import { type RestoredMachine, restoreOf, streamsInto } from './restores.ts';

export interface MachineOptions {
  readonly backend: Backend;
  readonly outputs: MachineOutputs;
  readonly observer?: MachineObserver;
  /** The founding members. The list of members has them until each publishes its own name and addresses. */
  readonly founders: readonly MemberFacts[];
  /** Default: APPLY_LIMITS. */
  readonly applyLimits?: ApplyLimits;
  /** Default: SHIPPED_MODULES. All members of a cluster must have the same. */
  readonly modules?: StateModules;
}

/** An entry that is being applied. */
interface EntryUnderWay {
  readonly envelope: Envelope;
  readonly commands: readonly StateCommand[];
  /** By index in `commands`, why the caller may not submit the command. Undefined: all are permitted. */
  readonly refusals: readonly (Refusal | undefined)[] | undefined;
  readonly write: ReturnType<Keyspace['begin']>;
  readonly revisionBefore: Revision;
  readonly compactRevisionBefore: Revision;
  /** Of the commands that are complete. */
  readonly results: CommandResult[];
  /** Of the next command, if it has begun. Each step does the work of one turn. */
  steps: Generator<void, StateResult> | undefined;
}

/** Opens the state machine on the backend's rows. @throws MalformedBytes if another version wrote them */
export function createMachine(options: MachineOptions): CoordinationMachine {
  return new CoordinationMachine(options);
}

export class CoordinationMachine implements Machine {
  private readonly backend: Backend;
  private readonly outputs: MachineOutputs;
  private readonly observer: MachineObserver | undefined;
  /** The modules of the state, which also read and write its commands. */
  readonly modules: StateModules;
  private readonly opened: OpenedModules;
  private readonly keyspace: Keyspace;
  private readonly leaseState: Leases;
  private readonly authState: AuthState;
  private readonly alarmState: Alarms;
  readonly directory: MemberDirectory;
  private readonly versions: ClusterVersion;
  private readonly origins: Origins;
  private readonly roster: ObserverRoster | undefined;
  private readonly meter: ApplyMeter;
  private readonly restored: RestoredMachine;
  readonly streams: ImageStreams | undefined;
  private underWay: EntryUnderWay | undefined = undefined;
  /** Jobs that wait until the machine is at rest. */
  private waiting: WaitingJob[] = [];
  /** Jobs that wait until it is settled. */
  private waitingForRows: WaitingJob[] = [];
  private isStopped = false;
  /** Undefined: entries never wait for the store. Written by whoever commits. */
  backlog: StoreBacklog | undefined = undefined;
  private rowsAreDue: (() => void) | undefined = undefined;
  /** Monotonic, except for a restore. */
  private applied: LogIndex = logIndex(0);
  /** Monotonic, except for a restore. Written when a commit of the backend ends. */
  private durable: LogIndex = logIndex(0);
  /** The number of restores. A commit that began before a restore does not raise the durable index. */
  private restores = 0;

  /** As the constructor, for a thread that has other work. */
  static *open(options: MachineOptions): LoadSteps<CoordinationMachine> {
    const machine = new CoordinationMachine(options, 'unloaded');
    const { backend } = options;
    machine.requireKnownVersion(backend);
    machine.load(yield* machine.opened.prepareLoad(backend, backend.cache));
    machine.durable = machine.applied;
    return machine;
  }

  constructor(options: MachineOptions, how?: 'unloaded') {
    this.backend = options.backend;
    this.outputs = options.outputs;
    this.observer = options.observer;
    this.modules = options.modules ?? SHIPPED_MODULES;
    const { backend, founders } = options;
    this.opened = new OpenedModules(this.modules, { backend, founders, changes: this.observedChanges() });
    this.keyspace = this.state(keyspaceModule);
    this.leaseState = this.state(leasesModule);
    this.authState = this.state(authModule);
    this.alarmState = this.state(alarmsModule);
    this.directory = this.state(membersModule);
    this.versions = this.state(versionsModule);
    this.origins = new Origins(options.backend);
    this.roster = this.modules.has(observersModule.name) ? this.state(observersModule) : undefined;
    if (this.roster !== undefined) this.roster.lifeEnded = (id) => this.origins.forget(id);
    this.meter = new ApplyMeter(options.applyLimits ?? APPLY_LIMITS);
    this.restored = {
      modules: this.modules,
      takesStreams: () => this.clusterVersion >= STREAMS_VERSION,
      unload: () => this.opened.unload(),
      prepareLoad: (rows) => {
        this.requireKnownVersion(rows);
        return this.opened.prepareLoad(rows);
      },
      switchTo: (...words) => this.switchTo(...words),
    };
    this.streams = backend.received && streamsInto(this.restored, backend.received);
    if (how === undefined) this.load();
    this.durable = this.applied;
  }

  state<Command extends StateCommand, Result extends StateResult, State extends ModuleState<Command, Result>>(
    module: StateModule<Command, Result, State>,
  ): State {
    return this.opened.state(module);
  }

  /** The observer hears of changes to leases before the member does. */
  private observedChanges(): StateChanges {
    const { observer, outputs } = this;
    return {
      leaseChanged: (change: LeaseChange) => {
        observer?.leaseChanged(change);
        outputs.leaseChanged(change);
      },
      authChanged: (change) => outputs.authChanged(change),
      membersChanged: () => outputs.membersChanged(),
      moduleChanged: (module, change) => outputs.moduleChanged?.(module, change),
    };
  }

  get appliedIndex(): LogIndex {
    return this.applied;
  }

  get durableIndex(): LogIndex {
    return this.durable;
  }

  get revision(): Revision {
    return this.keyspace.revision;
  }

  get compactRevision(): Revision {
    return this.keyspace.compactRevision;
  }

  /** The incarnation of a member's last applied proposal. Undefined: there was none. */
  latestIncarnation(member: string): number | undefined {
    return this.origins.latestIncarnation(member);
  }

  get keyCount(): number {
    return this.keyspace.keyCount;
  }

  /** Counts for metrics. */
  get tally(): Readonly<KeyspaceTally> {
    return this.keyspace.tally;
  }

  get indexSaving(): Keyspace['indexSaving'] {
    return this.keyspace.indexSaving;
  }

  get history(): WatchHistory {
    return this.keyspace.history;
  }

  range(query: RangeQuery): RangeResult | FailureOf<KeyspaceFailure> {
    return this.keyspace.range(query);
  }

  page(query: PageQuery): PageResult | FailureOf<KeyspaceFailure> {
    return this.keyspace.page(query);
  }

  get compactedBefore(): number {
    return this.keyspace.compactedBefore;
  }

  beginHash(revision: Revision, scope?: HashScope): KeyspaceHash | FailureOf<KeyspaceFailure> {
    return this.keyspace.beginHash(revision, scope);
  }

  lease(id: LeaseId): LeaseFacts | undefined {
    return this.leaseState.facts(id);
  }

  leaseKeys(id: LeaseId): Key[] {
    return this.leaseState.keysOf(id);
  }

  attachedKeys(id: LeaseId): ReadonlySortedKeys {
    return this.leaseState.attached(id);
  }

  leases(): LeaseFacts[] {
    return this.leaseState.list();
  }

  leaseIds(): Iterable<LeaseId> {
    return this.leaseState.ids();
  }

  alarms(): Alarm[] {
    return this.alarmState.list();
  }

  hasAlarm(kind: AlarmKind): boolean {
    return this.alarmState.isActive(kind);
  }

  get clusterVersion(): number {
    return this.versions.current;
  }

  get auth(): AuthFacts {
    return this.authState;
  }

  get rights(): Rights {
    return this.authState.rights;
  }

  apply(entries: readonly Entry[]): void {
    this.meter.refill();
    // Only between entries can it wait for the store.
    const stopsAtRest = !this.isAtRest && this.backlog?.isLong === true;
    for (const entry of entries) {
      if (this.meter.isSpent) return;
      assert(
        entry.index === this.applied + 1,
        `entry ${this.applied + 1} is applied next, not ${entry.index}`,
      );
      if (entry.kind === 'command' && !this.applyCommand(entry.payload)) return;
      this.applied = entry.index;
      if (!this.keyspace.tombstones.areWritten) this.rowsAreDue?.();
      if (this.waiting.length > 0) this.tellWaiting();
      if (stopsAtRest) return;
    }
  }

  /** A commit begins only when the state is settled. Until then, waiting for one would never end. */
  waitsForStore(go: () => void): boolean {
    if (!this.isSettled || this.backlog?.isLong !== true) return false;
    this.backlog.whenShorter(go);
    return true;
  }

  get isAtRest(): boolean {
    return this.underWay === undefined && !this.isUnloaded;
  }

  get isUnloaded(): boolean {
    return this.opened.isUnloaded;
  }

  atRest(job: WaitingJob): void {
    if (this.isAtRest) job();
    else if (this.isStopped) job('stopped');
    else this.waiting.push(job);
  }

  get isSettled(): boolean {
    return this.isAtRest && this.keyspace.tombstones.areWritten;
  }

  whenSettled(job: WaitingJob): void {
    this.atRest(() => {
      if (this.isSettled) job();
      else if (this.isStopped) job('stopped');
      else this.waitingForRows.push(job);
    });
  }

  /** No entry, load or deletion goes on from now, so no job may wait for its end. */
  stop(): void {
    this.isStopped = true;
    for (const job of [...this.waiting.splice(0), ...this.waitingForRows.splice(0)]) job('stopped');
  }

  /** Lets later entries go on before the rows of a large deletion are written. After `due`, the caller calls `writeRows` until they are. */
  deferRows(due: () => void): void {
    this.rowsAreDue = due;
    this.keyspace.deferRows();
  }

  /** Writes about `rowsMax` rows of large deletions. @returns whether there is more to do */
  writeRows(rowsMax: number): boolean {
    const { tombstones } = this.keyspace;
    tombstones.write(rowsMax);
    if (!tombstones.areWritten) return true;
    for (const job of this.waitingForRows.splice(0)) this.whenSettled(job);
    return false;
  }

  /** Removes about `rowsMax` compacted rows. Only when settled. @returns whether there is more to do */
  sweep(rowsMax: number): boolean {
    assert(
      this.isSettled,
      'a partly applied entry or a large deletion may need rows that a sweep would remove',
    );
    return this.keyspace.sweep(rowsMax);
  }

  /**
   * A hash of everything that clients can see of the state. At the same log index it is equal on all members (S1).
   * Reads every row, so use it for checks only.
   */
  stateHash(): string {
    assert(this.isAtRest, 'no entry is partly applied when the state is hashed');
    this.keyspace.tombstones.write(Number.POSITIVE_INFINITY);
    const hash = new StateHash();
    hash.number(this.applied);
    this.opened.hashInto(hash);
    this.origins.store();
    hash.rows(this.backend, TABLE.origins);
    return hash.digest();
  }

  /** Shortens the turn of the next `persist`. @returns how many pieces of work are left */
  prepareCommit(): number {
    return this.isAtRest ? this.opened.prepareCommit() : 0;
  }

  /** Does not call back if the machine stops before it is settled. */
  persist(done: (error: Error | undefined) => void): void {
    this.whenSettled((failure) => {
      if (failure === undefined) this.commit(done);
    });
  }

  /** Begins an image of the state. Only when settled. */
  capture(): StateImage {
    assert(this.isSettled, 'no entry is partly applied or lacks rows when an image begins');
    this.store();
    return new ViewImage(this.applied, this.backend.view(), this.modules);
  }

  beginRestore(index: LogIndex): StateRestore {
    return restoreOf(this.restored, this.backend.beginReplace(), index);
  }

  private switchTo(...[store, index, loadModules, done]: Parameters<RestoredMachine['switchTo']>): void {
    assert(this.underWay === undefined, 'no entry is partly applied when the state is replaced');
    store.finish((error) => {
      if (error === undefined && this.applied === index) this.durable = index;
      done(error);
    });
    this.restores++;
    this.load(loadModules);
    assert(this.applied === index, `an image of ${index} holds the state at ${index}`);
    this.outputs.restored();
    this.tellWaiting();
  }

  private load(loadModules = () => this.opened.load()): void {
    this.requireKnownVersion(this.backend);
    this.applied = logIndex(readMeta(this.backend)?.appliedIndex ?? 0);
    loadModules();
    this.origins.load();
  }

  private requireKnownVersion(rows: BackendReader): void {
    const { clusterVersion = 1 } = readMeta(rows) ?? {};
    if (clusterVersion > this.modules.version) throw new LaterRelease({ clusterVersion });
  }

  private tellWaiting(): void {
    const jobs = this.waiting;
    this.waiting = [];
    for (const job of jobs) job();
  }

  private commit(done: (error: Error | undefined) => void): void {
    const index = this.applied;
    const { restores } = this;
    this.store();
    this.backend.commit((error) => {
      if (error === undefined && restores === this.restores && index > this.durable) this.durable = index;
      done(error);
    });
  }

  /** Writes to the backend what is only in memory between commits. */
  private store(): void {
    this.opened.beforeCommit();
    this.origins.store();
    const { revision, compactedTo } = this.keyspace;
    this.backend.put(
      TABLE.meta,
      META_KEY,
      encodeMeta({ appliedIndex: this.applied, revision, compactedTo, clusterVersion: this.clusterVersion }),
    );
  }

  /**
   * @returns whether the entry is complete. Otherwise the work of this turn is done, and the next call continues the
   * entry
   */
  private applyCommand(payload: Uint8Array): boolean {
    if (this.underWay === undefined) {
      const envelope = openEnvelope(payload);
      // Without an envelope, no request waits for the result.
      if (envelope === undefined) return true;
      this.observer?.entryBegins();
      const begun = this.begin(envelope);
      if (Array.isArray(begun)) {
        this.outputs.result(envelope, begun);
        return true;
      }
      this.underWay = begun;
    }
    if (!this.runCommands(this.underWay)) return false;
    const { envelope, commands, write, revisionBefore, compactRevisionBefore, results } = this.underWay;
    write.finish();
    if (this.revision !== revisionBefore)
      this.outputs.events(this.revision, write.events, write.deletedRanges);
    if (this.compactRevision !== compactRevisionBefore) this.outputs.compacted(this.compactRevision);
    this.observer?.entryApplied(commands, results);
    this.underWay = undefined;
    this.outputs.result(envelope, results);
    return true;
  }

  /** @returns the failures, if no command of the entry may run */
  private begin(envelope: Envelope): EntryUnderWay | CommandResult[] {
    const { member, incarnation } = envelope;
    const hasEnded =
      incarnation >= FIRST_OBSERVER_LIFE && this.roster?.isEnrolled(member, incarnation) === false;
    if (hasEnded || !this.origins.admit(envelope)) return [this.failure({ code: 'duplicateProposal' })];
    const commands = readCommands(envelope.body, this.modules);
    if (typeof commands === 'string') return [this.failure({ code: 'unknownCommand', detail: commands })];
    const tooNew = this.tooNew(commands);
    if (tooNew !== undefined) {
      const failures = commands.map(() => this.failure(tooNew));
      this.observer?.entryApplied(commands, failures);
      return failures;
    }
    return {
      envelope,
      commands,
      refusals: this.refusalsOf(envelope.body, commands),
      write: this.keyspace.begin(logIndex(this.applied + 1), this.meter),
      revisionBefore: this.revision,
      compactRevisionBefore: this.compactRevision,
      results: [],
      steps: undefined,
    };
  }

  /** @returns whether all commands are complete */
  private runCommands(entry: EntryUnderWay): boolean {
    const { commands, refusals, write, results } = entry;
    while (results.length < commands.length) {
      const step = entry.steps?.next();
      if (step === undefined) {
        const refusal = refusals?.[results.length];
        const result =
          refusal === undefined ? this.run(write, commands[results.length]!) : this.failure(refusal);
        if ('next' in result) entry.steps = result;
        else results.push(result as CommandResult);
      } else if (step.done === true) {
        entry.steps = undefined;
        results.push(step.value as CommandResult);
      }
      // A list that is applied as a unit does not pause. No client sends such a list.
      else if (this.areSeparate(commands)) return false;
    }
    return true;
  }

  /** @returns the result, or steps to it if the command may be much work */
  private run(entry: EntryInProgress, command: StateCommand): StateResult | Generator<void, StateResult> {
    const { module, state } = this.opened.named(command.module);
    const reason = this.alarmState.stops(command, module);
    if (reason !== undefined) return { kind: 'failure', reason, revision: entry.current } as StateResult;
    return state.applyInSteps?.(entry, command) ?? state.apply(entry, command);
  }

  /** Whether each command is permitted and fails by itself. Otherwise the list is a unit. */
  private areSeparate(commands: readonly StateCommand[]): boolean {
    return (
      commands.length === 1 ||
      commands.every(({ module }) => this.modules.named(module).sharesEntries === true)
    );
  }

  /**
   * A member of an older release cannot read a list with a newer command, so no member applies any command of such a
   * list (S9).
   */
  private tooNew(commands: readonly StateCommand[]): MachineFailure | undefined {
    const { clusterVersion } = this;
    if (this.modules.version <= clusterVersion) return undefined;
    const needed = Math.max(...commands.map((command) => this.modules.versionOf(command)));
    return needed > clusterVersion ? { code: 'clusterVersionTooLow', needed, clusterVersion } : undefined;
  }

  /** In a list that is a unit, one refusal counts for all commands (A3). */
  private refusalsOf(
    body: Uint8Array,
    commands: readonly StateCommand[],
  ): readonly (Refusal | undefined)[] | undefined {
    if (!this.authState.isEnabled) return undefined;
    const caller = decodeCaller(body);
    const refusals = this.rights.ofEntry(() =>
      commands.map((command) => this.opened.named(command.module).state.refusal(caller, command)),
    );
    if (this.areSeparate(commands)) return refusals;
    const first = refusals.find((refusal) => refusal !== undefined);
    return refusals.fill(first);
  }

  private failure(reason: MachineFailure): FailureOf<MachineFailure> {
    return { kind: 'failure', reason, revision: this.keyspace.revision };
  }
}
