/** The interface of a replica for services: submit commands, wait for a linearizable read, transfer leadership. */
import type { CoreStatus } from '../core/core.ts';
import type { Lane } from '../core/ports.ts';
import type { MembershipChange } from '../vocabulary/membership.ts';
import type { LogIndex, MemberId } from '../vocabulary/numbers.ts';

export interface ReplicaApi {
  /**
   * Submits one command for the log, at any member: followers forward it to the leader. It may be lost, for example
   * with a leader that crashes. Payloads of one turn travel together and keep their order. Returns false if the queue
   * is full (R19).
   */
  submit(payload: Uint8Array): boolean;
  /** Drops a submitted payload if it still waits here. One that has left or is in the log may still take effect. */
  withdraw?(payload: Uint8Array): void;
  /**
   * Calls back once the state machine holds everything that was committed when this was called, or with the reason for
   * a failure.
   */
  read(done: (failure: ReadBarrierFailure | undefined) => void): void;
  /** A client reads or watches this member's state without `read`. A busy leader then holds nothing back from it for a while. */
  hurry?(): void;
  /** Why submitted payloads are late rather than lost, if a reason is known. */
  readonly delay?: RequestDelay | undefined;
  /**
   * By how much the members' distance stretches the configured election timeout, and so the limits that derive from it.
   * A hiccup of the network or the disk does not change it. Default: 1.
   */
  readonly distanceFactor?: number;
  /** Handles bytes from a peer on one lane. */
  receive(from: MemberId, lane: Lane, bytes: Uint8Array): void;
  /** The connection to a peer broke. */
  peerUnreachable(peer: MemberId): void;
  /** Advances the core by one tick. Call it after all received messages are handled. */
  tick(): void;
  transferLeadership(to: MemberId): void;
  /** Only the leader can do this. The status shows the progress, and the observer receives a refusal. */
  changeMembership(change: MembershipChange): void;
  status(): ReplicaStatus;
  /** Finishes current writes, then calls back. Nothing is sent or applied after the call. */
  stop(done: () => void): void;
}

/** `link`: bytes wait on a link that still moves. `log`: entries that this replica has wait for a disk or a quorum. */
export type RequestDelay = 'link' | 'log';

export type ReadBarrierFailure = 'noLeader' | 'leaderChanged' | 'timeout' | 'stopped' | 'tooManyReads';

/** Counters since the replica was opened, and its current activity. For metrics. */
export interface ReplicaActivity {
  /** Heartbeats that a leader sent late because the process stalled. */
  readonly lateHeartbeats: number;
  /** Batches of reads that could not be confirmed at the first attempt. A batch holds the reads of one turn. */
  readonly readRoundsFailed: number;
  /** Batches of reads without an answer for an election timeout, or timed out. */
  readonly readRoundsSlow: number;
  /** The receivers and the sender of snapshots that are being transferred. */
  readonly sendingSnapshotsTo: readonly MemberId[];
  readonly receivingSnapshotFrom: MemberId | undefined;
  /** Whether another member's snapshot is being restored. */
  readonly isRestoring: boolean;
}

export interface ReplicaStatus extends CoreStatus {
  readonly durableIndex: LogIndex;
  /** The number of this start of the member. Rises with every start, and is durable before the first submit. */
  readonly incarnation: number;
  /** Distinguishes this start of the member from all others: see `lifeOf`. */
  readonly life: number;
  /** While the next snapshot for a lagging member waits: why the last one failed, and what to do. */
  readonly snapshotFailure?: string | undefined;
  readonly stopped: boolean;
}
