/**
 * The service that all protocols call, over one member's replica and state machine: commands, reads, watches, leases,
 * members and maintenance. Knows no protocol, no socket and no file.
 */
import {
  assert,
  type MemberId,
  type Proposals,
  type ReadBarrierFailure,
  type ReplicaActivity,
  type ReplicaApi,
} from '@synod/consensus';
import { type Alarm, isNamedCorrupt } from '../alarms/alarm.ts';
import type { Backend } from '../backend/backend.ts';
import type { Keyspace } from '../keyspace/keyspace.ts';
import type {
  PageQuery,
  PageResult,
  RangeQuery,
  RangeResult,
  TransactionCommand,
} from '../keyspace/keyspace-commands.ts';
import { keyspaceModule } from '../keyspace/keyspace-module.ts';
import type { Command, CommandResult, Failure } from '../machine/commands.ts';
import type { Machine } from '../machine/machine-api.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import type { ModuleState, StateCommand, StateModule, StateResult } from '../state/state-module.ts';
import type { Key, KeySpan, LeaseId, Revision } from '../state/values.ts';
import type { WatchSink } from '../watches/watch.ts';
import type { WatchHub } from '../watches/watch-hub.ts';
import type { AttendedSessions } from './attended-sessions.ts';
import { CommandSubmissions, type DiskAdmission, failed } from './command-submissions.ts';
import type { LeaderCalls } from './leader-calls.ts';
import { encodeLeaderMessage } from './leader-message.ts';
import type { LeaderMoves } from './leader-moves.ts';
import {
  decodeRenewAnswer,
  decodeTimeToLiveAnswer,
  encodeRenewQuestion,
  encodeTimeToLiveQuestion,
} from './lease-answers.ts';
import { MeasuredReads, READ_ERRORS } from './measured-reads.ts';
import type { MemberChangeCompletion, MemberChanges } from './member-changes.ts';
import type { MemberMeasurements } from './member-measurements.ts';
import { OrderedSubmissions } from './ordered-submissions.ts';
import { METHOD } from './peer-calls.ts';
import type {
  AccessLevel,
  AlarmList,
  AuthKnown,
  Completion,
  CoordinationService,
  Defragmented,
  DefragmentFailed,
  KeyspaceHashed,
  LeaderListener,
  LeaderMoved,
  LeaderToldAnswer,
  LeaseList,
  LeaseRenewed,
  LeaseTimeToLive,
  MemberList,
  MemberStatus,
  NewMember,
  OrderedRequests,
  PacedCompletion,
  ServiceFailure,
  StateBackup,
  StateHashed,
  TransactionCompletion,
  WatchStream,
} from './service-api.ts';
import type { SpaceGuard } from './space-guard.ts';
import type { StateBackups } from './state-backups.ts';
import type { StateHashes } from './state-hashes.ts';
import { GuardedWatchStream } from './watch-streams.ts';

export interface MemberServiceParts {
  readonly clusterId: string;
  readonly memberId: MemberId;
  readonly machine: Machine;
  readonly replica: ReplicaApi;
  readonly proposals: Proposals<readonly CommandResult[]>;
  readonly hub: WatchHub;
  readonly leaderCalls: LeaderCalls;
  readonly leaderMoves: LeaderMoves;
  readonly isCutOff: () => boolean;
  readonly isStalled?: () => boolean;
  /** Undefined if the state has no tree. */
  readonly sessions: Pick<AttendedSessions, 'connect'> | undefined;
  readonly memberChanges: Pick<MemberChanges, 'add' | 'remove' | 'update' | 'promote'>;
  readonly hashes: StateHashes;
  readonly backups: Pick<StateBackups, 'begin' | 'refusal'>;
  readonly store: Pick<Backend, 'sizes' | 'defragment'>;
  readonly space: Pick<SpaceGuard, 'admits' | 'afterAlarm' | 'storeBytesMax'>;
  readonly admitToDisk?: DiskAdmission | undefined;
  /** Removes all compacted rows, and calls back once that is durable. */
  readonly reclaim: (done: () => void, isPatient?: boolean) => void;
  readonly nowMs: () => number;
  readonly measurements: MemberMeasurements;
  /** An encoded command list may be no larger. */
  readonly commandBytesMax: number;
  /** The hub may have watchers that have to catch up. */
  readonly wakeHub: () => void;
}

export class MemberService implements CoordinationService {
  readonly clusterId: string;
  readonly memberId: string;
  private readonly parts: MemberServiceParts;
  private readonly submissions: CommandSubmissions;
  private readonly reads: MeasuredReads;
  private readonly leaderListeners = new Set<LeaderListener>();
  private leader: MemberId | undefined;
  /** The epoch that the replica reported last. Monotonic. */
  term = 0;
  isLearner = false;
  private wasTakingSnapshot = false;

  constructor(parts: MemberServiceParts) {
    this.parts = parts;
    this.clusterId = parts.clusterId;
    this.memberId = parts.memberId;
    const isCorrupt = (): boolean => this.isCorrupt;
    this.submissions = new CommandSubmissions({ ...parts, isCorrupt });
    this.reads = new MeasuredReads({ ...parts, isCorrupt });
    const status = parts.replica.status();
    this.roleChanged(status.leader, status.epoch, status.role === 'learner');
  }

  get revision(): Revision {
    return this.parts.machine.revision;
  }

  get compactRevision(): Revision {
    return this.parts.machine.compactRevision;
  }

  get hasLeader(): boolean {
    return this.leader !== undefined;
  }

  get isStalled(): boolean {
    return this.parts.isStalled?.() === true;
  }

  get isCutOff(): boolean {
    return !this.hasLeader && this.parts.isCutOff();
  }

  get distanceFactor(): number {
    return this.parts.replica.distanceFactor ?? 1;
  }

  get pendingCount(): number {
    return this.parts.proposals.pendingCount;
  }

  get isTakingSnapshot(): boolean {
    return this.wasTakingSnapshot || this.parts.machine.isUnloaded;
  }

  /** Every call asks for the activity, so it is computed once a tick. */
  tick({ receivingSnapshotFrom, isRestoring }: ReplicaActivity): void {
    this.wasTakingSnapshot = isRestoring || receivingSnapshotFrom !== undefined;
  }

  /** The replica's role, leader or epoch changed. */
  roleChanged(leader: MemberId | undefined, term: number, isLearner: boolean): void {
    const known = leader !== undefined;
    const changes = known !== this.hasLeader;
    this.leader = leader;
    this.term = term;
    this.isLearner = isLearner;
    if (changes) for (const listener of this.leaderListeners) listener.leaderKnown(known);
  }

  addLeaderListener(listener: LeaderListener): void {
    this.leaderListeners.add(listener);
  }

  removeLeaderListener(listener: LeaderListener): void {
    this.leaderListeners.delete(listener);
  }

  get authEnabled(): boolean {
    return this.parts.machine.auth.isEnabled;
  }

  get authRevision(): number {
    return this.parts.machine.auth.revision;
  }

  accessRefusal(caller: Caller | undefined, level: AccessLevel): Refusal | undefined {
    if (!this.authEnabled) return undefined;
    const { rights } = this.parts.machine;
    return level === 'root' ? rights.refusalOfRoot(caller) : rights.refusalOfUser(caller);
  }

  catchUp(done: (failure?: ServiceFailure) => void): void {
    this.parts.replica.read((failure) => done(failure && failed(READ_ERRORS[failure])));
  }

  auth(completion: Completion<AuthKnown | ServiceFailure>): void {
    this.parts.replica.read((failure) => {
      completion.complete(
        failure === undefined
          ? { kind: 'authKnown', facts: this.parts.machine.auth }
          : failed(READ_ERRORS[failure]),
      );
    });
  }

  submit(command: Command, completion: Completion<CommandResult | ServiceFailure>, caller?: Caller): void {
    this.submissions.submit(command, completion, caller);
  }

  submitTo<Command extends StateCommand, Result extends StateResult>(
    _module: StateModule<Command, Result, ModuleState<Command, Result>>,
    command: Command,
    completion: Completion<Result | Failure | ServiceFailure>,
    caller?: Caller,
  ): void {
    // The machine answers a module's command with that module's result.
    this.submissions.submit(command, completion as Completion<StateResult | ServiceFailure>, caller);
  }

  ask<
    Command extends StateCommand,
    Result extends StateResult,
    State extends ModuleState<Command, Result>,
    Answer,
  >(
    module: StateModule<Command, Result, State>,
    linearizable: boolean,
    ask: (state: State) => Answer,
    completion: PacedCompletion<Answer | ServiceFailure>,
  ): void {
    this.reads.ofModule(linearizable, completion, () => ask(this.parts.machine.state(module)));
  }

  connectSession(...request: Parameters<CoordinationService['connectSession']>): void {
    const { sessions } = this.parts;
    assert(sessions !== undefined, 'only a state with a tree has sessions');
    sessions.connect(...request);
  }

  tellLeader(
    { name }: Pick<StateModule, 'name'>,
    content: Uint8Array,
    completion: Completion<LeaderToldAnswer | ServiceFailure>,
  ): void {
    const message = encodeLeaderMessage({ module: name, content });
    const read = (payload: Uint8Array): LeaderToldAnswer => ({ kind: 'leaderTold', content: payload });
    this.parts.leaderCalls.ask(METHOD.leaderMessage, message, read, (told) =>
      completion.complete(typeof told === 'string' ? failed(told) : told),
    );
  }

  hurry(): void {
    this.parts.replica.hurry?.();
  }

  openOrderedRequests(gather?: (propose: () => void) => void): OrderedRequests {
    return new OrderedSubmissions(this.submissions, gather);
  }

  range(
    query: RangeQuery,
    linearizable: boolean,
    completion: PacedCompletion<RangeResult | Failure | ServiceFailure>,
    caller?: Caller,
  ): void {
    this.reads.range(linearizable, completion, () => this.rangeNow(query, caller));
  }

  page(
    query: PageQuery,
    linearizable: boolean,
    completion: PacedCompletion<PageResult | Failure | ServiceFailure>,
    caller?: Caller,
  ): void {
    this.reads.range(linearizable, completion, () => this.pageNow(query, caller), !query.isGlance);
  }

  readTransaction(
    command: TransactionCommand,
    linearizable: boolean,
    completion: TransactionCompletion,
    caller?: Caller,
  ): void {
    const { measurements, nowMs } = this.parts;
    const startedMs = nowMs();
    const read = (keyspace: Keyspace): CommandResult | undefined => {
      const refusal = this.authEnabled ? keyspace.refusal(caller, command) : undefined;
      return refusal === undefined ? keyspace.readTransaction(command) : this.refused(refusal);
    };
    const complete = (result: CommandResult | ServiceFailure | undefined): void => {
      if (result === undefined) {
        // It is too much work for one turn. Through the log it runs over many turns.
        const submit = (): void => this.submit(command, completion, caller);
        if (completion.admitToLog === undefined) submit();
        else completion.admitToLog(submit);
        return;
      }
      measurements.commandEnded(command, nowMs() - startedMs, result.kind === 'transaction');
      completion.complete(result);
    };
    const paced = { complete, postpone: (again: () => void) => completion.postpone?.(again) === true };
    this.ask(keyspaceModule, linearizable, read, paced);
  }

  /** Checks the rights and reads in one turn, so that both see the same state (A4). */
  private rangeNow(query: RangeQuery, caller: Caller | undefined): RangeResult | Failure {
    const refusal = this.refusalToRead(caller, query.span);
    return refusal === undefined ? this.parts.machine.range(query) : this.refused(refusal);
  }

  /** As `rangeNow`. The rights are checked for every page. */
  private pageNow(query: PageQuery, caller: Caller | undefined): PageResult | Failure {
    const refusal = this.refusalToRead(caller, query.span);
    return refusal === undefined ? this.parts.machine.page(query) : this.refused(refusal);
  }

  private refusalToRead(caller: Caller | undefined, span: KeySpan): Refusal | undefined {
    const { auth, rights } = this.parts.machine;
    return auth.isEnabled ? rights.refusalOfSpan(caller, span, 'read') : undefined;
  }

  keepAlive(
    id: LeaseId,
    completion: Completion<LeaseRenewed | Failure | ServiceFailure>,
    caller?: Caller,
  ): void {
    if (this.isCorrupt) {
      completion.complete(failed('corrupt'));
      return;
    }
    const question = encodeRenewQuestion({ id, caller });
    this.parts.leaderCalls.ask(METHOD.leaseRenew, question, decodeRenewAnswer, (told) => {
      if (typeof told === 'string') completion.complete(failed(told));
      else if (told.kind === 'notFound') completion.complete(this.leaseNotFound(id));
      else if (told.kind === 'refused') completion.complete(this.refused(told.reason));
      else completion.complete({ kind: 'leaseRenewed', id, ttlSeconds: told.ttlSeconds });
    });
  }

  timeToLive(
    id: LeaseId,
    withKeys: boolean,
    completion: Completion<LeaseTimeToLive | Failure | ServiceFailure>,
    caller?: Caller,
  ): void {
    if (this.isCorrupt) {
      completion.complete(failed('corrupt'));
      return;
    }
    const question = encodeTimeToLiveQuestion({ id, withKeys, caller });
    this.parts.leaderCalls.ask(METHOD.leaseTimeToLive, question, decodeTimeToLiveAnswer, (told) => {
      if (typeof told === 'string') completion.complete(failed(told));
      else if (told.kind === 'notFound') completion.complete(this.leaseNotFound(id));
      else if (told.kind === 'refused') completion.complete(this.refused(told.reason));
      else {
        const { remainingSeconds, grantedSeconds, keys } = told;
        completion.complete({ kind: 'leaseTimeToLive', id, remainingSeconds, grantedSeconds, keys });
      }
    });
  }

  leases(completion: Completion<LeaseList | Failure | ServiceFailure>, caller?: Caller): void {
    this.reads.ofModule(true, completion, () => this.leasesNow(caller));
  }

  /** The caller needs read permission for the keys of all leases, because the list reveals something about them (A11). */
  private leasesNow(caller: Caller | undefined): LeaseList | Failure {
    const { machine } = this.parts;
    const ids = [...machine.leaseIds()];
    if (!machine.auth.isEnabled) return { kind: 'leaseList', ids };
    let refusal = machine.rights.refusalOfUser(caller);
    for (const id of ids) refusal ??= machine.rights.refusalOfKeys(caller, machine.attachedKeys(id), 'read');
    return refusal === undefined ? { kind: 'leaseList', ids } : this.refused(refusal);
  }

  members(linearizable: boolean, completion: Completion<MemberList | ServiceFailure>): void {
    const answer = (failure: ReadBarrierFailure | undefined): void =>
      completion.complete(
        failure === undefined
          ? { kind: 'memberList', members: this.parts.machine.directory.list() }
          : failed(READ_ERRORS[failure]),
      );
    if (linearizable) this.parts.replica.read(answer);
    else answer(undefined);
  }

  addMember(member: NewMember, completion: MemberChangeCompletion, caller?: Caller): void {
    this.parts.memberChanges.add(member, completion, caller);
  }

  removeMember(id: string, completion: MemberChangeCompletion, caller?: Caller): void {
    this.parts.memberChanges.remove(id, completion, caller);
  }

  updateMember(
    id: string,
    peerUrls: readonly string[],
    completion: MemberChangeCompletion,
    caller?: Caller,
  ): void {
    this.parts.memberChanges.update(id, peerUrls, completion, caller);
  }

  promoteMember(id: string, completion: MemberChangeCompletion, caller?: Caller): void {
    this.parts.memberChanges.promote(id, completion, caller);
  }

  alarms(completion: Completion<AlarmList | ServiceFailure>): void {
    this.parts.replica.read((failure) => {
      completion.complete(
        failure === undefined
          ? { kind: 'alarmList', alarms: this.activeAlarms() }
          : failed(READ_ERRORS[failure]),
      );
    });
  }

  activeAlarms(): readonly Alarm[] {
    return this.parts.machine.alarms();
  }

  status(): MemberStatus {
    const { leader, epoch, commitIndex, appliedIndex } = this.parts.replica.status();
    const { totalBytes, usedBytes } = this.parts.store.sizes();
    const { storeBytesMax } = this.parts.space;
    return {
      leader,
      term: epoch,
      commitIndex,
      appliedIndex,
      isLearner: this.parts.machine.directory.member(this.memberId)?.isLearner ?? this.isLearner,
      storeBytes: totalBytes,
      storeBytesUsed: usedBytes,
      storeBytesMax: Number.isFinite(storeBytesMax) ? storeBytesMax : 0,
      errors: [],
    };
  }

  followers(): readonly string[] {
    const { progress } = this.parts.replica.status();
    return progress
      .filter(({ recentlyActive, state }) => recentlyActive && state !== 'snapshot')
      .map(({ id }) => id);
  }

  reclaim(done: () => void, isPatient?: boolean): void {
    this.parts.reclaim(done, isPatient);
  }

  defragment(completion: Completion<Defragmented | DefragmentFailed>): void {
    const { store } = this.parts;
    const bytesBefore = store.sizes().totalBytes;
    // Removes compacted rows first. Otherwise the new store would contain them.
    this.reclaim(() =>
      store.defragment((error) =>
        completion.complete(
          error === undefined
            ? { kind: 'defragmented', bytesBefore, bytesAfter: store.sizes().totalBytes }
            : { kind: 'defragmentFailed', detail: error.message },
        ),
      ),
    );
  }

  backup(completion: Completion<StateBackup | ServiceFailure>, leavesRoom?: boolean): void {
    if (this.isCorrupt) completion.complete(failed('corrupt'));
    else this.parts.backups.begin(completion, leavesRoom);
  }

  backupObstacle(): ReturnType<CoordinationService['backupObstacle']> {
    if (this.isCorrupt) return 'corrupt';
    return this.parts.machine.isSettled ? this.parts.backups.refusal : 'busy';
  }

  moveLeader(to: string, completion: Completion<LeaderMoved | ServiceFailure>): void {
    this.parts.leaderMoves.move(to, completion);
  }

  hashKeyspace(revision: Revision, completion: Completion<KeyspaceHashed | Failure | ServiceFailure>): void {
    this.parts.hashes.ofKeyspace(revision, completion, 'state');
  }

  hashState(completion: Completion<StateHashed | ServiceFailure>): void {
    this.parts.hashes.ofEverything(completion);
  }

  watcherCountOf(key: Key): number {
    return this.parts.hub.watcherCountOf(key);
  }

  openWatchStream(sink: WatchSink): WatchStream {
    const stream = this.parts.hub.openStream(sink);
    const isCorrupt = (): boolean => this.isCorrupt;
    return new GuardedWatchStream(stream, this.parts.machine, isCorrupt, this.parts.wakeHub);
  }

  /**
   * Whether an alarm says that this member's data is damaged. It answers no reads until it is rebuilt and the alarm
   * is cleared.
   */
  private get isCorrupt(): boolean {
    return isNamedCorrupt(this.parts.machine, this.memberId);
  }

  private leaseNotFound(id: LeaseId): Failure {
    return { kind: 'failure', reason: { code: 'leaseNotFound', id }, revision: this.revision };
  }

  private refused(reason: Refusal): Failure {
    return { kind: 'failure', reason, revision: this.revision };
  }
}
