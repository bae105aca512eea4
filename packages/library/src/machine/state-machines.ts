/** The two kinds of state machine that an application can give to `replicate()`. */
import type { ValueClasses } from '../values/classes.ts';

/** A machine whose state is in memory. All four functions are synchronous, and may use nothing but their arguments and the state. */
export interface MachineFunctions<Command, Result, Query, Answer, Saved> extends MachineSettings<Command> {
  /** Changes the state. The same commands must lead to the same state, so take time and random numbers from `context`. */
  apply(command: Command, context: ApplyContext): Result;
  /** Answers a question without changing the state. */
  read(query: Query): Answer;
  /** The whole state. It need not be a copy: no command is applied until the library has encoded it. */
  save(): Saved;
  /** Replaces the state by a saved one. */
  load(saved: Saved): void;
}

/**
 * A machine that keeps its state on disk. Every function may be asynchronous. The library waits for one call before it makes the next,
 * except that several `read`s may run together. If a function other than `read` throws, the member stops.
 */
export interface DiskMachine<Command, Result, Query, Answer> extends MachineSettings<Command> {
  /** Opens the state, and returns the index that it has, or 0 for a new state. `directory` exists, and belongs to this machine alone. */
  open(directory: string): Awaitable<number>;
  /**
   * Applies commands in order, and returns a result for each. An `Error` as a result makes `submit` reject. Keep the changes in an open
   * transaction until `commit`. A store that cannot do so must write each command's `index` atomically with its changes.
   */
  applyBatch(batch: readonly CommittedCommand<Command>[]): Awaitable<readonly (Result | Error)[]>;
  /** Makes all changes durable, atomically with `index`. It is called about once a second, and before `snapshot` and `close`. */
  commit(index: number): Awaitable<void>;
  /** Answers a question without changing the state. It must see changes that are not committed yet. */
  read(query: Query): Awaitable<Answer>;
  /**
   * The whole state, as a stream. Commands wait only until its first piece has come, which may be empty. Later changes must not show in
   * the stream. Several streams may be open at once.
   */
  snapshot(): Awaitable<AsyncIterable<Uint8Array> | Iterable<Uint8Array>>;
  /** Replaces the state by the bytes of a snapshot, in pieces of any size. `commit` follows. After a crash in between, `open` must work. */
  restore(snapshot: AsyncIterable<Uint8Array>): Awaitable<void>;
  /** Releases the state, and drops changes that are not committed. */
  close?(): Awaitable<void>;
}

/** What both kinds of machine may have. */
export interface MachineSettings<Command> {
  /** Raise it when the machine learns a command, changes what a command does, or changes the form of its state. Default: 1. */
  readonly machineVersion?: number;
  /** The first `machineVersion` that knows this command. The command is not applied until all members have that version. Default: 1. */
  versionNeeded?(command: Command): number;
  /**
   * The classes whose instances keep their class in commands, results and the saved state, such as `{ Room, Booking }`. The names are
   * stored. A class is used once all members have it.
   */
  readonly valueClasses?: ValueClasses | undefined;
  /**
   * `exact`: commands and the saved state come back as they went in. `json`: they come back as JSON gives them, so a `Date` is text.
   * Default: `exact`, but a cluster from a release up to 0.9.0 keeps `json` until all its members have `exact` or `valueClasses`.
   */
  readonly valueFormat?: 'exact' | 'json' | undefined;
  /** Replaces the library's encoding of commands, for example by Protocol Buffers. */
  readonly commandCodec?: CommandCodec<Command>;
  /**
   * A value, or a promise of a value, that is equal for equal states. Members compare it. Commands wait while it is computed, so it is
   * called less often the longer it takes. Default: the result of `save`. Without it, members compare only the results of a `DiskMachine`.
   */
  stateDigest?(): unknown;
}

/** Turns commands into bytes and back. `decode` must go on reading what earlier versions wrote. */
export interface CommandCodec<Command> {
  /** Runs at the member that submits. */
  encode(command: Command): Uint8Array;
  /** Runs at every member. If it throws, the command fails. */
  decode(bytes: Uint8Array): Command;
}

/** Facts about one command. They are the same at every member, and at every replay. */
export interface ApplyContext {
  /** The command's position in the log. It rises, with gaps. */
  readonly index: number;
  /** When the command was submitted, in milliseconds since 1970, by the clocks of a majority. It never goes back. */
  readonly time: number;
  /** The `machineVersion` that all members had reached at this command. Let a changed behaviour depend on it. */
  readonly version: number;
  /** The next random number of this command, from 0 to below 1. It is no secret. */
  random(): number;
}

/** One command of a batch. */
export interface CommittedCommand<Command> extends ApplyContext {
  /** What `submit` was given. */
  readonly command: Command;
}

/** A value, or a promise of it. */
export type Awaitable<Value> = Value | Promise<Value>;

/** Either kind of machine. */
export type ReplicatedMachine<Command, Result, Query, Answer, Saved = unknown> =
  | MachineFunctions<Command, Result, Query, Answer, Saved>
  | DiskMachine<Command, Result, Query, Answer>;
