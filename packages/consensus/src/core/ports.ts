/**
 * The interfaces through which a replica reaches the world. The server implements them with sockets, files and timers,
 * the simulator with a seed. They use callbacks rather than promises, because the order of completions is part of a
 * simulated run's trace.
 */

import type { Entry } from '../vocabulary/entry.ts';
import type { Membership } from '../vocabulary/membership.ts';
import type { GroupNumber, LogIndex, MemberId } from '../vocabulary/numbers.ts';
import type { MembershipChangeFailure, ObserverNews } from './effects.ts';

/** Monotonic time and the end of a turn. Never the wall clock. */
export interface Clock {
  /** Milliseconds since an arbitrary instant; never goes back. */
  nowMs(): number;
  /** Runs `job` once, after everything already queued in this turn of the event loop. */
  defer(job: () => void): void;
  /**
   * As `defer`, for a step of long work that should yield to clients. Default: `defer`.
   * @param spentMs what the work has taken outside its steps
   */
  deferBulk?(step: () => void, spentMs?: number): void;
  /** Whether no client was served lately. Default: false. */
  isQuiet?(): boolean;
}

/**
 * Files in one data directory, by relative path. Reads are synchronous, since only recovery and snapshots read. Writes
 * to one file complete by callback in the order of the calls. An error is final: the member stops (pitfall 26). Only a
 * snapshot's file for another member is given up instead.
 */
export interface Disk {
  /** File names in a directory, sorted; empty if the directory does not exist. */
  list(directory: string): string[];
  /** The size of a file, or undefined if it does not exist. */
  size(path: string): number | undefined;
  /** Reads up to `length` bytes at `offset`; fewer only at the end of the file. */
  read(path: string, offset: number, length: number): Uint8Array;
  /**
   * Creates a file of `sizeBytes` zeros, and its directory if needed. The name is durable when `done` is called. Fails
   * if the file exists. `maySkipZeros`: the file will get large writes, so its blocks need not be allocated in advance.
   * Nor need the rest of them be, once `isAwaited` returns true.
   */
  create(
    path: string,
    sizeBytes: number,
    done: DiskCallback,
    maySkipZeros?: boolean,
    isAwaited?: () => boolean,
  ): void;
  /** Writes at an offset and makes it durable (write, then fdatasync) before `done`. */
  writeDurably(path: string, offset: number, chunks: readonly Uint8Array[], done: DiskCallback): void;
  /** Writes at an offset. The bytes are durable only after a later `sync`. */
  write(path: string, offset: number, chunks: readonly Uint8Array[], done: DiskCallback): void;
  /** Makes everything written to the file durable. */
  sync(path: string, done: DiskCallback): void;
  /** Begins a sync that later writes do not wait for, so that the next `sync` has less to do. It promises nothing. Default: `sync`. */
  beginSync?(path: string, done: DiskCallback): void;
  /** Renames a file, replacing the target, and makes the names durable. */
  rename(from: string, to: string, done: DiskCallback): void;
  /** Cuts the file to `sizeBytes`, durably. */
  truncate(path: string, sizeBytes: number, done: DiskCallback): void;
  /** Removes a file durably. It is no error if the file does not exist. */
  remove(path: string, done: DiskCallback): void;
  /** The free space, which other groups and programs may share. Default: no limit. */
  freeBytes?(): number;
}

export type DiskCallback = (error: DiskError | undefined) => void;

export interface DiskError {
  readonly kind: 'full' | 'denied' | 'failed' | 'exists';
  readonly path: string;
  /** The operating system's message, for the log. */
  readonly detail: string;
}

/** Sends bytes to peers. They may be lost, duplicated or late, but never altered. */
export interface Transport {
  /**
   * Queues one message; drops it if the queue is full, since a core expects losses. Lanes keep snapshots from delaying
   * heartbeats, and have no order among each other. The peer uses `group` to find the right replica. Default: group 0.
   * An urgent message is small, and should overtake the others.
   */
  send(to: MemberId, lane: Lane, bytes: Uint8Array, group?: GroupNumber, isUrgent?: boolean): void;
  /** As `send`, for a message that is not urgent and consists of these pieces. Without it, they are joined. */
  sendPieces?(to: MemberId, lane: Lane, pieces: readonly Uint8Array[], group?: GroupNumber): void;
  /** Bytes queued for a peer on a lane, for senders that pace themselves. */
  queuedBytes(to: MemberId, lane: Lane, group?: GroupNumber): number;
  /** The time of urgent messages to a peer and back, or undefined if it is unknown. Time-outs adapt to it. */
  roundTrip?(peer: MemberId): RoundTrip | undefined;
  /** Whether a group's messages to or from a peer wait behind bytes that are still moving. They are late, not lost. */
  isBacklogged?(peer: MemberId, group?: GroupNumber, lane?: Lane): boolean;
  /** What has arrived of a peer's unfinished message to a group's core. 0: none is arriving. Other lanes do not count. */
  arrivedBytes?(peer: MemberId, group?: GroupNumber): number;
}

export interface RoundTrip {
  readonly smoothedMs: number;
  /** By how much a measurement exceeds `smoothedMs` on average. */
  readonly variationMs: number;
  /** The newest measurement. */
  readonly latestMs?: number;
}

/**
 * - `consensus`: messages of a core.
 * - `forward`: commands on their way to the leader.
 * - `snapshot`: chunks of snapshot files.
 * - `call`: questions between services.
 * - `feed`: messages of an observer to its parent.
 */
export type Lane = 'consensus' | 'forward' | 'snapshot' | 'call' | 'feed';

/**
 * The replicated state machine as the replica sees it. `apply` never throws and depends on nothing but the entries (S7,
 * S10).
 */
export interface StateMachine {
  /** The last entry in the state. After opening: the last one that survived. */
  readonly appliedIndex: LogIndex;
  /** The state up to here survives a power cut without the journal. */
  readonly durableIndex: LogIndex;
  /**
   * Applies entries, beginning with the next one or with one that is partly applied. To keep the event loop responsive
   * it may stop early, even within an entry: `appliedIndex` tells how far it came, and the rest is passed again in a
   * later turn.
   */
  apply(entries: readonly Entry[]): void;
  /** Asked before `apply`. True: too much that was applied is only in memory. Then no entry is passed until it has called `go`. */
  waitsForStore?(go: () => void): boolean;
  /** Makes everything applied so far durable in the backend, without blocking. Never persists part of an entry. */
  persist(done: (error: Error | undefined) => void): void;
  /** The free disk that a call of `persist` needs now, if it writes the whole state anew. Default: 0. */
  readonly persistBytes?: number;
  /**
   * A consistent image of the current state, unaffected by later changes. Not called while an entry is partly applied.
   * The caller closes it.
   */
  capture(): StateImage;
  /** False: `capture` must wait, although no entry is partly applied. */
  readonly isSettled?: boolean | undefined;
  /** Begins to replace the whole state. The old state stays in force until `finish`. */
  beginRestore(index: LogIndex): StateRestore;
  /** For a large state that mostly grows. Without it every snapshot is the whole state. */
  readonly partialImages?: PartialImages | undefined;
  /** For a large state with a store of its own. Without it, a snapshot is a file at the sender and at the receiver. */
  readonly streams?: ImageStreams | undefined;
}

/**
 * A state machine that takes its time. The replica waits for `done` before it passes more, and captures only between two batches. A
 * machine that fails in a batch never calls back, and its owner stops the replica.
 */
export interface AsyncStateMachine extends Omit<StateMachine, 'apply' | 'beginRestore' | 'streams'> {
  /** Calls back, never before it has returned, when all entries are applied. */
  applyAll(entries: readonly Entry[], done: () => void): void;
  /** Replaces the whole state, durably. Reading a piece may throw MalformedBytes or DiskFailure, which the machine passes to `done`. */
  restoreFrom(index: LogIndex, pieces: Iterable<Uint8Array>, done: (error: Error | undefined) => void): void;
}

export type AnyStateMachine = StateMachine | AsyncStateMachine;

/** Images that leave out what their receiver has. `beginRestore` takes them too. */
export interface PartialImages {
  /**
   * Finds out what a member holds durably. Calls back with what replaces `capture` for it, or with undefined. It may take
   * as long as `isWanted` holds.
   */
  plan(
    member: MemberId,
    done: (capture: (() => StateImage) | undefined) => void,
    isWanted: () => boolean,
  ): void;
  /**
   * Whether this state has what the image with this first piece leaves out. If not, the snapshot is refused. It is asked
   * again in the turn in which the core gets the snapshot.
   */
  fits(firstPiece: Uint8Array): boolean;
}

/** Images that are sent as they are read, and fill a store at the receiver as they arrive. The methods may throw DiskFailure. */
export interface ImageStreams {
  /** Whether every member takes them. */
  areAgreed(): boolean;
  /** Begins a store beside the state. Only one arrives at a time. */
  receive(index: LogIndex): ImageArrival;
  /** The store that was kept for this index, in this start or an earlier one. Undefined: it is missing or damaged. */
  kept(index: LogIndex): StoredImage | undefined;
  /** Removes kept stores. */
  discard(isStale: (index: number) => boolean): void;
}

export interface ImageArrival {
  /** As `StateRestore.write`. */
  write(piece: Uint8Array): void;
  /** True: the disk lags, and nothing is written until `resume` is called. */
  waits(resume: () => void): boolean;
  /** Makes the store durable. @throws MalformedBytes if the image is incomplete */
  keep(done: DiskCallback): void;
  abort(): void;
}

export interface StateImage {
  readonly index: LogIndex;
  /** The next piece, at most about 64 KiB, or undefined at the end. If it throws, only the transfer fails. */
  next(): Uint8Array | undefined;
  /** Asked before each `next`. True: the piece is not there yet, and the image calls the latest `resume` when it is. */
  waits?(resume: () => void): boolean;
  /** By how much the state's store has grown, because it keeps what the image needs. Default: 0. */
  heldBytes?(): number;
  close(): void;
}

export interface StateRestore extends StoredImage {
  /** Takes the image's bytes in order, in pieces of any size. @throws MalformedBytes */
  write(piece: Uint8Array): void;
}

/** A whole image, which is not in force yet. */
export interface StoredImage {
  /**
   * Does a little of the work of `finish`.
   * @param lacksMemory the machine may drop its old state. After `abort` it is then of no further use
   * @returns whether there is more to do
   */
  prepare?(lacksMemory?: boolean): boolean;
  /** Switches to the new state at once. It is durable when `done` is called. */
  finish(done: (error: Error | undefined) => void): void;
  abort(): void;
}

/** Receives events of a replica. The server turns them into log lines and metrics, the simulator into its trace. */
export interface Observer {
  observe(event: ReplicaEvent): void;
}

export type ReplicaEvent =
  | ObserverNews
  | {
      readonly kind: 'recovered';
      readonly entries: number;
      readonly lastIndex: number;
      readonly tornBytes: number;
      readonly milliseconds: number;
    }
  | {
      readonly kind: 'roleChanged';
      readonly role: string;
      readonly epoch: number;
      readonly leader: MemberId | undefined;
    }
  /** The membership in force at this replica changed. The transport should connect to its members. */
  | { readonly kind: 'membershipChanged'; readonly membership: Membership; readonly index: number }
  | { readonly kind: 'membershipChangeRejected'; readonly reason: MembershipChangeFailure }
  | { readonly kind: 'synced'; readonly bytes: number; readonly milliseconds: number }
  | { readonly kind: 'trimmed'; readonly index: number }
  | {
      readonly kind: 'snapshotWritten';
      readonly index: number;
      readonly bytes: number;
      readonly milliseconds: number;
      /** Parts of `milliseconds`: reading and encoding the state, and the last sync of the file. */
      readonly encodingMs: number;
      readonly syncMs: number;
    }
  | {
      readonly kind: 'snapshotSent';
      readonly to: MemberId;
      readonly index: number;
      readonly bytes: number;
      readonly ok: boolean;
      /** Since the file was first offered. */
      readonly milliseconds: number;
    }
  | {
      readonly kind: 'snapshotReceived';
      readonly from: MemberId;
      readonly index: number;
      readonly bytes: number;
      readonly ok: boolean;
      /** Since the offer was accepted. */
      readonly milliseconds: number;
      /** The part that the last sync of the file took, or undefined if the file was not complete. */
      readonly syncMs: number | undefined;
    }
  /** A snapshot for another member could not be made, read or removed. This member goes on. `reason` has the remedy. */
  | { readonly kind: 'snapshotFailed'; readonly reason: string }
  /** A state machine that had lost its state holds everything up to this index again. */
  | { readonly kind: 'stateRegained'; readonly index: number }
  | { readonly kind: 'malformedMessage'; readonly from: MemberId; readonly detail: string }
  /** The member cannot continue. Its owner must end the process and report this reason. */
  | { readonly kind: 'fatal'; readonly reason: string };
