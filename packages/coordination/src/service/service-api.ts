/**
 * The interface between protocols and this member. Protocols translate their requests to these types and call nothing
 * else. Each request is answered exactly once by a call of `complete`, possibly before the request returns. Promises
 * would be too slow for puts and ranges.
 */
import type { Alarm } from '../alarms/alarm.ts';
import type {
  PageQuery,
  PageResult,
  RangeQuery,
  RangeResult,
  TransactionCommand,
} from '../keyspace/keyspace-commands.ts';
import type { Command, CommandResult, Failure } from '../machine/commands.ts';
import type { AuthFacts } from '../machine/machine-api.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import type { ModuleState, StateCommand, StateModule, StateResult } from '../state/state-module.ts';
import type { Key, LeaseId, MemberFacts, Revision } from '../state/values.ts';
import type { ConnectedSession, ConnectSessionCommand, SessionOwner } from '../tree/session-connection.ts';
import type { TreeResult } from '../tree/tree-commands.ts';
import type { WatchCreation, WatchSink, WatchSpec } from '../watches/watch.ts';

export type { WatchCreation, WatchEvent, WatchSink, WatchSpec } from '../watches/watch.ts';

export interface Completion<Result> {
  complete(result: Result): void;
}

/** Takes a result that may be large. */
export interface PacedCompletion<Result> extends Completion<Result> {
  /** Asked just before the state is read. To read it later, return true and call `read` then. It stays linearizable. */
  postpone?(read: () => void): boolean;
}

export interface TransactionCompletion extends PacedCompletion<CommandResult | ServiceFailure> {
  /** A read that is too long for one turn goes through the log. Calls `submit` when it may enter. */
  admitToLog?(submit: () => void): void;
}

/** Why a request did not reach the state machine, or its answer did not come back. */
export type ServiceErrorCode =
  /** No leader is known. The request had no effect. */
  | 'noLeader'
  /** Only the leader can answer this, and this member does not lead. */
  | 'notLeader'
  /** The leader changed while the request waited. A command may or may not take effect. */
  | 'leaderChanged'
  /** This member is stopping. */
  | 'stopped'
  /** No answer in time. A command may or may not take effect. The next two codes name the likely cause. */
  | 'timeout'
  | 'timeoutLeaderFailed'
  | 'timeoutConnectionLost'
  /** This member did not apply the necessary entries in time. */
  | 'timeoutWaitingForApply'
  /** The requested new leader is not a voter. */
  | 'badLeaderTransferee'
  /** Leadership was to be transferred to a member that never leads for long. */
  | 'transfereeOfRankZero'
  /** The transfer of leadership did not succeed in time. */
  | 'leaderTransferFailed'
  /** A queue is full. The request had no effect. */
  | 'tooManyRequests'
  /** The command is too large for the log. It had no effect. */
  | 'requestTooLarge'
  /** This member is a learner, which does not serve such requests. */
  | 'learner'
  /**
   * By etcd's strict rules for reconfiguration: a quorum would need members that never started, or that are not
   * connected.
   */
  | 'notEnoughStarted'
  | 'unhealthy'
  /** The learner lags too far behind the leader to get a vote. */
  | 'learnerNotReady'
  /** The store has reached its quota, or a disk its floor. */
  | 'noSpace'
  /** An alarm says that this member's data is damaged. */
  | 'corrupt';

export interface ServiceFailure {
  readonly kind: 'serviceFailure';
  readonly code: ServiceErrorCode;
  /** The cause and the remedy, where the code alone does not give them. `noSpace` has one if a disk is too full. */
  readonly detail?: string;
}

/** The rights that a request needs, if they do not depend on keys. */
export type AccessLevel = 'user' | 'root';

/** Users and roles, read after a quorum round. */
export interface AuthKnown {
  readonly kind: 'authKnown';
  readonly facts: AuthFacts;
}

export interface WatchRefused {
  readonly kind: 'forbidden';
  readonly reason: Refusal | { readonly code: 'corrupt' };
}

/** What the leader's work for a module answered to a message. */
export interface LeaderToldAnswer {
  readonly kind: 'leaderTold';
  readonly content: Uint8Array;
}

export interface LeaseRenewed {
  readonly kind: 'leaseRenewed';
  readonly id: LeaseId;
  /** The TTL of the lease, which has just restarted. */
  readonly ttlSeconds: number;
}

/** Keys in byte order. There may be very many, so process them in pieces. */
export interface KeyList extends Iterable<string> {
  readonly length: number;
}

export interface LeaseTimeToLive {
  readonly kind: 'leaseTimeToLive';
  readonly id: LeaseId;
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
  /** Empty if the request did not ask for keys. */
  readonly keys: KeyList;
}

export interface LeaseList {
  readonly kind: 'leaseList';
  readonly ids: readonly LeaseId[];
}

export interface MemberList {
  readonly kind: 'memberList';
  readonly members: readonly MemberFacts[];
}

export interface NewMember {
  /** 16 hex digits. Ids of former members cannot be used again. */
  readonly id: string;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
}

export type MembersChanged = Extract<CommandResult, { kind: 'membersChanged' }>;

export interface AlarmList {
  readonly kind: 'alarmList';
  readonly alarms: readonly Alarm[];
}

/** The size of the store on disk, before and after. */
export interface Defragmented {
  readonly kind: 'defragmented';
  readonly bytesBefore: number;
  readonly bytesAfter: number;
}

/** The store was not changed. */
export interface DefragmentFailed {
  readonly kind: 'defragmentFailed';
  readonly detail: string;
}

/** An image of this member's whole state at one log index. Later entries do not change it. The receiver closes it. */
export interface StateBackup {
  readonly kind: 'stateBackup';
  readonly index: number;
  readonly revision: Revision;
  /** The size of the store when the backup began, which is about the size of the backup. */
  readonly storedBytes: number;
  /** The next piece, up to about 64 KiB plus one row. Undefined at the end. */
  next(): Uint8Array | undefined;
  close(): void;
  /** A service that stops closes its backups, and `next` then ends early. */
  isClosed(): boolean;
}

export interface LeaderMoved {
  readonly kind: 'leaderMoved';
}

/** A hash of the keyspace at a revision. */
export interface KeyspaceHashed {
  readonly kind: 'keyspaceHashed';
  readonly sum: number;
  /** The last compaction. If the hash is of that revision, the one before. -1: there was none. */
  readonly compactedTo: number;
  readonly hashRevision: Revision;
  /** The current revision. */
  readonly revision: Revision;
}

/** A hash of everything in a snapshot of this member. */
export interface StateHashed {
  readonly kind: 'stateHashed';
  readonly sum: number;
  readonly revision: Revision;
}

export interface MemberStatus {
  /** As 16 hex digits. Undefined: no leader is known. */
  readonly leader: string | undefined;
  readonly term: number;
  /** The highest index known committed. */
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly isLearner: boolean;
  /** The size of the store on disk, and how much of it is in use. */
  readonly storeBytes: number;
  readonly storeBytesUsed: number;
  /** 0: no quota. */
  readonly storeBytesMax: number;
  /** What is wrong with this member, as messages for operators. */
  readonly errors: readonly string[];
}

/** Watches of one client connection. */
export interface WatchStream {
  create(spec: WatchSpec, caller?: Caller): GuardedCreation | WatchRefused;
  /** Ends a watch. The sink gets nothing more of it. @returns false if there is no such watch */
  cancel(id: number): boolean;
  /** Asks for `progress` of one watch. The sink gets it only if the watch is up to date. */
  requestProgress(id: number): void;
  /** Asks for one `progress` of all watches. The sink gets it once all of them are up to date. */
  requestProgressOfAll(): void;
  /** While paused, the sink gets nothing. The watches fall behind without using more memory (C18). */
  pause(): void;
  resume(): void;
  close(): void;
}

export type GuardedCreation = WatchCreation & {
  /** Whether the user has lost the right to read since. Ask before passing events on (A12). Absent: the watch has no user. */
  readonly isRevoked?: () => boolean;
};

/** The command did not take effect, because the outcome of an earlier one is unknown or the order was closed. */
export interface RequestAbandoned {
  readonly kind: 'abandoned';
}

/**
 * Commands that take effect in the order in which they are submitted, such as those of one connection. They are answered in
 * that order, too. Once the outcome of one is unknown, all later ones are abandoned.
 */
export interface OrderedRequests {
  /** As `CoordinationService.submitTo`. */
  submitTo<Command extends StateCommand, Result extends StateResult>(
    module: StateModule<Command, Result, ModuleState<Command, Result>>,
    command: Command,
    completion: Completion<Result | Failure | ServiceFailure | RequestAbandoned>,
    caller?: Caller,
  ): void;
  /** Abandons the commands that still wait, and all later ones. What was proposed already may take effect. */
  close(): void;
}

/** Hears when a leader becomes known or unknown. */
export interface LeaderListener {
  leaderKnown(known: boolean): void;
}

export interface CoordinationService {
  /** The ids of the cluster and of this member, as 16 hex digits. Constant. */
  readonly clusterId: string;
  readonly memberId: string;
  /** The current revision of this member's keyspace. */
  readonly revision: Revision;
  readonly term: number;
  /** It refuses most requests. False for a spare, which only `status` calls a learner. */
  readonly isLearner: boolean;
  readonly hasLeader: boolean;
  /** It has had no leader for longer than an election takes. */
  readonly isCutOff: boolean;
  /** Writes at this member have lately waited for seconds, and no entry was applied. */
  readonly isStalled?: boolean;
  /** The state is dropped, or at the last tick a snapshot was arriving or being restored. A transfer whose sender has died may still count. */
  readonly isTakingSnapshot?: boolean;
  /** See `ReplicaApi.distanceFactor`. */
  readonly distanceFactor: number;
  /** The revision of the last compaction. 0: there was none. */
  readonly compactRevision: Revision;

  /** While auth is disabled, requests need no caller. */
  readonly authEnabled: boolean;
  readonly authRevision: number;
  /** Why a caller does not have this level of access. Undefined: permitted, as everything is while auth is disabled. */
  accessRefusal(caller: Caller | undefined, level: AccessLevel): Refusal | undefined;
  /** A quorum round. Afterwards this member's own state has everything that was acknowledged before the call. */
  catchUp(done: (failure?: ServiceFailure) => void): void;
  /** Reads users and roles after a quorum round. */
  auth(completion: Completion<AuthKnown | ServiceFailure>): void;

  addLeaderListener(listener: LeaderListener): void;
  removeLeaderListener(listener: LeaderListener): void;

  /** Submits a command to the log. `caller`, here and below: on whose behalf. Needed while auth is enabled. */
  submit(command: Command, completion: Completion<CommandResult | ServiceFailure>, caller?: Caller): void;
  /** As `submit`, for a command of any module. */
  submitTo<Command extends StateCommand, Result extends StateResult>(
    module: StateModule<Command, Result, ModuleState<Command, Result>>,
    command: Command,
    completion: Completion<Result | Failure | ServiceFailure>,
    caller?: Caller,
  ): void;
  /**
   * Passes a message to the work that the leader does for a module (`LeaderWork.hear`), without an entry in the log. It may arrive more
   * than once.
   */
  tellLeader(
    module: Pick<StateModule, 'name'>,
    content: Uint8Array,
    completion: Completion<LeaderToldAnswer | ServiceFailure>,
  ): void;
  /**
   * Opens a queue of commands that take effect in order. A protocol that needs the order opens one for each connection.
   * @param gather delays the first command of a burst, so that the others share its entry
   */
  openOrderedRequests(gather?: (propose: () => void) => void): OrderedRequests;
  /** A client waits for changes of this member's state, so the leader should send them at once. Holds for a second. */
  hurry(): void;
  /** Creates a session of the tree for a connection, or takes an existing one over. */
  connectSession(
    command: ConnectSessionCommand,
    owner: SessionOwner,
    completion: Completion<ConnectedSession | TreeResult | Failure | ServiceFailure>,
  ): void;
  /** Reads a module's state. Linearizable: after a quorum round (C1). `ask` also checks the caller's rights. */
  ask<
    Command extends StateCommand,
    Result extends StateResult,
    State extends ModuleState<Command, Result>,
    Answer,
  >(
    module: StateModule<Command, Result, State>,
    linearizable: boolean,
    ask: (state: State) => Answer,
    completion: Completion<Answer | ServiceFailure>,
  ): void;
  /** Reads a range. Linearizable: after a quorum round (C1). Otherwise from this member's current state (C5). */
  range(
    query: RangeQuery,
    linearizable: boolean,
    completion: PacedCompletion<RangeResult | Failure | ServiceFailure>,
    caller?: Caller,
  ): void;
  /** Reads one page of a range, as `range`. */
  page(
    query: PageQuery,
    linearizable: boolean,
    completion: PacedCompletion<PageResult | Failure | ServiceFailure>,
    caller?: Caller,
  ): void;
  /** Runs a transaction without puts and deletions, as `range`. */
  readTransaction(
    command: TransactionCommand,
    linearizable: boolean,
    completion: TransactionCompletion,
    caller?: Caller,
  ): void;
  /** Restarts the TTL of a lease. The leader's lease clock answers. */
  keepAlive(
    id: LeaseId,
    completion: Completion<LeaseRenewed | Failure | ServiceFailure>,
    caller?: Caller,
  ): void;
  timeToLive(
    id: LeaseId,
    withKeys: boolean,
    completion: Completion<LeaseTimeToLive | Failure | ServiceFailure>,
    caller?: Caller,
  ): void;
  leases(completion: Completion<LeaseList | Failure | ServiceFailure>, caller?: Caller): void;
  members(linearizable: boolean, completion: Completion<MemberList | ServiceFailure>): void;
  addMember(
    member: NewMember,
    completion: Completion<MembersChanged | Failure | ServiceFailure>,
    caller?: Caller,
  ): void;
  /** Answered once no quorum needs the member. */
  removeMember(
    id: string,
    completion: Completion<MembersChanged | Failure | ServiceFailure>,
    caller?: Caller,
  ): void;
  updateMember(
    id: string,
    peerUrls: readonly string[],
    completion: Completion<MembersChanged | Failure | ServiceFailure>,
    caller?: Caller,
  ): void;
  /** Answered once the learner is a voter. */
  promoteMember(
    id: string,
    completion: Completion<MembersChanged | Failure | ServiceFailure>,
    caller?: Caller,
  ): void;
  /** Reads the active alarms after a quorum round. */
  alarms(completion: Completion<AlarmList | ServiceFailure>): void;
  /** The active alarms in this member's current state. */
  activeAlarms(): readonly Alarm[];
  status(): MemberStatus;
  /** The ids of the members that answer this leader and take its entries. Empty at other members. */
  followers(): readonly string[];
  /** Removes all compacted rows from this member's store, and calls back once that is durable. For a patient caller, it yields to clients. */
  reclaim(done: () => void, isPatient?: boolean): void;
  /** Returns unused space of this member's store to the disk. Reads and writes go on. */
  defragment(completion: Completion<Defragmented | DefragmentFailed>): void;
  /**
   * Begins a backup of this member's state. The receiver closes it.
   * @param leavesRoom fails rather than take the last place. So no tenant can block the backups of the cluster.
   */
  backup(completion: Completion<StateBackup | ServiceFailure>, leavesRoom?: boolean): void;
  /** Undefined: `backup` succeeds before it returns. `busy`: an entry is partly applied. */
  backupObstacle(): 'busy' | 'corrupt' | 'stopped' | 'tooManyRequests' | undefined;
  /** Transfers leadership to another voter, and answers once that one leads. Only the leader can do this. */
  moveLeader(to: string, completion: Completion<LeaderMoved | ServiceFailure>): void;
  /**
   * Hashes the state of this member's keyspace at a revision. 0: the current one. The hash is the same on all
   * members, and does not change with compactions up to that revision. Takes a while if there is much data.
   */
  hashKeyspace(revision: Revision, completion: Completion<KeyspaceHashed | Failure | ServiceFailure>): void;
  hashState(completion: Completion<StateHashed | ServiceFailure>): void;
  openWatchStream(sink: WatchSink): WatchStream;
  /** About how many watchers at this member wait for a change of the key. */
  watcherCountOf(key: Key): number;
}
