/**
 * The interface of a module of the replicated state. A module is one object with its tables, its commands and all
 * rules about them. The machine runs a list of modules (machine/registry.ts) and knows none of their commands.
 * docs/extending.md says how to add one.
 */
import type { ByteReader, ByteWriter, LogIndex } from '@synod/consensus';
import type { Backend, BackendReader, RowCache, Table } from '../backend/backend.ts';
import type { ApplyMeter } from './apply-meter.ts';
import type { Caller, Refusal } from './caller.ts';
import type { LoadSteps } from './load-steps.ts';
import type { StateChanges } from './state-changes.ts';
import type { StateHash } from './state-hash.ts';
import type { Key, KeyLock, KeySpan, MemberFacts, Revision } from './values.ts';

/** What all commands have in common. */
export interface StateCommand {
  /** The name of the module that applies it. */
  readonly module: string;
  readonly kind: string;
}

export interface StateResult {
  readonly kind: string;
  /** The keyspace's revision after the command. */
  readonly revision: Revision;
}

/** A table of the store. Its rows are in snapshots, in backups and in the state hash, because a module owns it. */
export interface StateTable {
  /** Part of the format of stores, snapshots and backups. Never reuse a number for another table. */
  readonly number: Table;
  /**
   * What happens to the rows when a new cluster starts from a backup. A function converts each value. `keptWithGroups`: dropped
   * if the backup has only group 0.
   */
  readonly inNewCluster:
    | 'kept'
    | 'keptWithGroups'
    | 'dropped'
    | ((key: Uint8Array, value: Uint8Array) => Uint8Array);
}

export interface StateModule<
  Command extends StateCommand = StateCommand,
  Result extends StateResult = StateResult,
  State extends ModuleState<Command, Result> = ModuleState<Command, Result>,
> {
  /** The value of `module` in its commands. */
  readonly name: Command['module'];
  readonly tables: readonly StateTable[];
  /**
   * The first bytes of its commands in the log. Part of the format: never reuse a tag, and never share one between
   * modules.
   */
  readonly tags: readonly number[];
  /** The cluster version that its commands need, which is one more than the last release had. Undefined: 1. */
  readonly since?: number;
  /** By kind: the cluster version that a command needs if it was added later than the module. */
  readonly newerCommands?: Readonly<Partial<Record<Command['kind'], number>>>;
  /**
   * Each cluster version from which an older command follows a new rule. The state asks `versionsModule` which rule
   * holds, so that old entries are applied as before, and members of two releases agree.
   */
  readonly revisedIn?: number | readonly number[];
  /** Writes the tag and what follows it. */
  write(writer: ByteWriter, command: Command): void;
  /** Reads what follows the tag. Values may be views of the reader's bytes. @throws MalformedBytes */
  read(reader: ByteReader, tag: number): Command;
  /** The commands are needed to repair a member, so a member whose data is damaged still submits them. */
  readonly mendsMembers?: true;
  /**
   * Commands that one connection sends in a row may be one log entry. Each is still permitted, carried out and
   * answered by itself. Not for a module that changes keys: all changes of an entry are one revision. It needs
   * `since`, because the first release permits or forbids a list as a whole.
   */
  readonly sharesEntries?: true;
  /** The most bytes that a command may add to the store. While the alarm NOSPACE is active, only commands with 0 pass. */
  spaceOf(command: Command): number;
  /** The bytes of a command that repeat its request in another form. The limit of a request does not count them. */
  repeatedBytesOf?(command: Command): number;
  /** Whether a command stops at the floor of free disk even if it is small. Default: small ones go on. */
  isBulk?(command: Command): boolean;
  /** Whether a command may change keys or their history. The alarm CORRUPT stops such commands. */
  changesKeys(command: Command): boolean;
  /** Creates the module's state over the backend's rows. `load` is called before anything else. */
  open(host: StateHost): State;
  /**
   * Begins work that only the leader does, such as ending what has expired. Called when this member begins to lead.
   * It changes the state through commands only.
   */
  lead?(state: State, leader: LeaderHost): LeaderWork;
}

/**
 * The state of a module in one machine. Only the log changes it: no clock, no randomness, the same on every member
 * (S7).
 */
export interface ModuleState<Command extends StateCommand, Result extends StateResult> {
  /** Replaces the state by that of the backend's rows: at the start, and after a snapshot was restored. */
  load(): void;
  /**
   * For a module with many rows. Reads rows that are not in use yet, and changes nothing: clients may still read the
   * old state. The machine may give up after any step.
   * @param cache of the same rows
   * @returns what the machine calls in place of `load`, once the backend has these rows
   */
  prepareLoad?(rows: BackendReader, cache?: RowCache): LoadSteps<() => void>;
  /**
   * Called during a restore, if the memory cannot hold two states. The machine is then not at rest until the load. So the module
   * may drop all that is read only at rest.
   */
  unload?(): void;
  /** Called before a commit or snapshot, to write what the module keeps in memory until then. */
  beforeCommit?(): void;
  /** Does as much of the work of `beforeCommit` as fits into a turn of the event loop. @returns how many pieces are left */
  prepareCommit?(): number;
  /** Applies a command. A wrong command gets a failure as its result and never causes an exception (S10). */
  apply(entry: EntryInProgress, command: Command): Result;
  /**
   * As `apply`, for a command that may touch very many keys. It yields when the work of a turn of the event loop is done.
   * Undefined: use `apply`.
   */
  applyInSteps?(entry: EntryInProgress, command: Command): Generator<void, Result> | undefined;
  /** Why the caller may not submit the command. Undefined: permitted. Called only while auth is enabled. */
  refusal(caller: Caller | undefined, command: Command): Refusal | undefined;
  /** For a module whose rows may differ although its state is equal. Undefined: every row of its tables is hashed. */
  hashInto?(hash: StateHash): void;
}

/** The log entry that is being applied. All its changes of keys are one revision. */
export interface EntryInProgress {
  readonly index: LogIndex;
  /** The keyspace's revision, including the changes of this entry so far. */
  readonly current: Revision;
  /** The revision that this entry makes if it changes keys. */
  readonly next: Revision;
  /** Limits the work of a turn. A command that may be much work counts its reads here, and yields when the turn is over. */
  readonly meter: ApplyMeter;
  /** Deletes keys in this entry's revision. Ignores keys that do not exist. */
  deleteKeys(keys: readonly Key[]): Generator<void, void>;
  /** As `deleteKeys`, for the keys of a lease. All of them exist, and they are in byte order. */
  deleteLeased(keys: readonly Key[]): Generator<void, void>;
  /** As `deleteKeys`, for all keys of a span. @returns their number */
  deleteSpan(span: KeySpan): Generator<void, number>;
  /** Takes the locks of keys from the session that holds them, which writes new versions. Ignores keys that do not exist. */
  unlockKeys(keys: readonly Key[]): Generator<void, void>;
  /** Writes a key in this entry's revision. An entry may write or delete each key once, since watchers get one event for it. */
  writeKey(change: KeyChange): void;
  /** Makes this revision, even if no key changes. Without effect if it is not above the current one, or keys have changed. */
  skipTo(revision: Revision): void;
}

export interface KeyChange {
  readonly key: Key;
  readonly value: Uint8Array;
  readonly lock: KeyLock | undefined;
  /** The key begins again at version 1, because the same entry deleted it before. */
  readonly isCreated: boolean;
  /** These two replace what the keyspace would count. */
  readonly createRevision?: Revision;
  readonly version?: number | undefined;
}

export interface StateHost {
  readonly backend: Backend;
  readonly changes: StateChanges;
  /** The founding members. The list of members has them until each publishes its own name and addresses. */
  readonly founders: readonly MemberFacts[];
  /** The state of another module. That module is opened and loaded before this one. */
  readonly state: <
    Command extends StateCommand,
    Result extends StateResult,
    State extends ModuleState<Command, Result>,
  >(
    module: StateModule<Command, Result, State>,
  ) => State;
}

export interface LeaderHost {
  /** The epoch (term or ballot) in which this member leads. */
  readonly epoch: number;
  /** This member's monotonic clock. The clocks of two members are not comparable. */
  nowMs(): number;
  /** Whether this member has a link to another one, given as 16 hex digits. Always true for itself. */
  reaches(member: string): boolean;
  /**
   * Submits a command to the log on behalf of the member. `done` gets the result, or undefined if the outcome is
   * unknown.
   */
  submit(command: StateCommand, done: (result: StateResult | undefined) => void): void;
}

export interface LeaderWork {
  /**
   * One tick of the cluster's clock.
   * @param expiryMs end only what was due by then. It is behind `nowMs` while renewals may wait, because the cluster was busy
   */
  tick(expiryMs?: number): void;
  /**
   * Takes a message that a member passes on without the log (`CoordinationService.tellLeader`), and answers once, possibly later. The
   * leadership was confirmed after the message was sent. The answer undefined makes the sender ask the next leader.
   * @throws MalformedBytes only before it returns
   */
  hear?(message: Uint8Array, answer: (bytes: Uint8Array | undefined) => void): void;
  /** This member no longer leads. */
  stop?(): void;
}
