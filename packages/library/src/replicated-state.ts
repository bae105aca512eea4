/** What an application can do with a member. */
import type { Cancellable } from '@synod/sdk/cancellation.ts';
import type { LeaderJob } from './leader-jobs.ts';
import type { FeedEvent } from './machine/command-feed.ts';
import type { StateDifference } from './machine/comparison.ts';
import type { WrittenBackup } from './machine-backups.ts';
import type { AskOptions, SubmitOptions } from './machine-member.ts';
import type { ReplicaMember } from './replica-membership.ts';
import type { ReplicationStatus } from './replication-status.ts';

/** One member of a replicated state, made by `replicate()`. */
export interface ReplicatedState<Command, Result, Query, Answer> extends AsyncDisposable {
  /**
   * Resolves with a copy of the result of `apply` when a majority has the command on disk. Rejects with the error that `apply` threw.
   * @throws OutcomeUnknownError if no result came in time: the command may have taken effect, or may still
   */
  submit(command: Command, options?: SubmitOptions): Promise<Result>;
  /** Asks this member's state, once it has everything that was answered anywhere before. */
  ask(query: Query, options?: AskOptions): Promise<Answer>;
  /**
   * The commands that this member applies from now on, in order, whoever submitted them. The first event is a `reset`. A slow reader
   * holds up nobody. The events end when the signal fires, or the member fails or closes.
   */
  follow(options?: Cancellable): AsyncIterableIterator<FeedEvent<Command, Result>>;
  /** The name of the leader, as far as this member knows. */
  readonly leader: string | undefined;
  /** Whether this member leads, as far as it knows. False once it has failed or is closing. */
  readonly isLeader: boolean;
  /** Calls the listener at each later event. What it throws goes to the logger. */
  on<Name extends keyof ReplicationEvents>(
    event: Name,
    listener: (value: ReplicationEvents[Name]) => unknown,
  ): this;
  /** Removes a listener. */
  off<Name extends keyof ReplicationEvents>(
    event: Name,
    listener: (value: ReplicationEvents[Name]) => unknown,
  ): this;
  /**
   * Runs the job each time this member leads and has applied all earlier commands. Its signal aborts when the leadership ends, or the
   * member fails, differs or closes. A job that throws runs again after an election timeout. Returns a function that ends it for good.
   */
  whileLeader(job: LeaderJob): () => void;
  /**
   * At the leader: resolves when that member leads, by default the voter with the longest log. Without an argument it does nothing at
   * other members.
   * @throws InvalidError if this member does not lead, or the successor has no vote or no connection
   */
  handOver(nameOrAddress?: string): Promise<void>;
  /** The members, as far as this one knows. */
  readonly members: readonly ReplicaMember[];
  /**
   * Lets a new member join. Start it afterwards, with this address in its `peers`, `joins: true` and an empty data directory. It
   * votes as soon as it has caught up. With `votes: false` it takes commands and reads, but is part of no majority.
   * @throws InvalidError if the members that run would be no majority of the larger cluster
   */
  addMember(address: string, options?: { readonly votes?: boolean }): Promise<void>;
  /** Lets a member that was added with `votes: false` vote, as soon as it has caught up. */
  promoteMember(nameOrAddress: string): Promise<void>;
  /**
   * Removes a member, by its name or its address. Resolves when no majority needs it any more, so that its machine can be destroyed.
   * The member itself learns it by `failed`.
   * @throws InvalidError if the other members that run would be no majority
   */
  removeMember(nameOrAddress: string): Promise<void>;
  /**
   * Ends the trial of an upgrade, and with it the way back. Call it at any member, while all members run. Resolves when the cluster uses
   * the new `machineVersion` and formats, also if it did so before.
   * @throws InvalidError if some members still lack the new program after seven election timeouts
   * @throws OutcomeUnknownError if some members have not answered by then
   */
  finishUpgrade(): Promise<void>;
  /** This member's view of the cluster. It asks nobody, and also works after a failure. */
  status(): ReplicationStatus;
  /** A page in Prometheus's text format, for all open groups that share this member's port. */
  metrics(): Promise<string>;
  /** Writes the whole state to a file for `restoreFrom`. The file appears complete and synced, or not at all. */
  backup(file: string, options?: AskOptions): Promise<WrittenBackup>;
  /** Resolves with the cause and the remedy if this member cannot go on. `status().failure` has its kind. */
  readonly failed: Promise<string>;
  /** Leaves the cluster to the others until this member is opened again. A leader first hands over, for up to two election timeouts. */
  close(): Promise<void>;
}

/** The events of a member, and what their listeners get. */
export interface ReplicationEvents {
  /** The name of the new leader, or undefined while this member knows none. */
  readonly leader: string | undefined;
  /** The new list, when a member is added, first starts, gets a vote, moves or is removed. */
  readonly members: readonly ReplicaMember[];
  /** This member differs from the majority. */
  readonly differs: StateDifference;
}
