/** The types of a replicated log in `synod/cores`. They name no type of the engine, so that the engine stays free to change. */

/** What a member starts from. */
export interface LogCoreOptions {
  /** This member: a whole number from 0. A member that has lost its storage needs a new one. */
  readonly id: number;
  /** The voters that the cluster began with. They are the same at every member, also at one that is added later. */
  readonly founders: readonly number[];
  /** The bytes of this member's `write` effects, in order. Empty at the first start. */
  readonly stored: Iterable<Uint8Array>;
  /** Numbers from 0 to below 1, such as `Math.random`. They must differ between members, and between starts. */
  readonly random: () => number;
  /** A member gives up a silent leader after at least this many ticks. A leader sends a heartbeat at every tick. From 2. Default: 10. */
  readonly electionTimeoutTicks?: number;
}

/** One member of a replicated log. No method waits or does I/O: what must be done is returned by `drain`. */
export interface LogCore {
  /** One unit of time has passed. */
  tick(): void;
  /**
   * Takes the bytes of another member's `send` effect.
   * @throws an error named `MalformedBytes`, and changes nothing, if they are no message of this protocol
   */
  receive(from: number, bytes: Uint8Array): void;
  /** Appends commands, or returns why it appends none. A change of leader may still lose them: only `apply` says that one is committed. */
  propose(commands: readonly Uint8Array[]): 'notLeader' | 'tooManyUncommitted' | 'transferring' | undefined;
  /** Begins a linearizable read, at any member. Returns the token of the `read` effect that ends it. */
  read(): number;
  /** The `write` with this ticket, and every earlier one, would survive a power cut. */
  durable(ticket: number): void;
  /** Replaces the log up to `index` by `snapshot`, which is the state just after the `apply` of that index. */
  compact(index: number, snapshot: Uint8Array): void;
  /** Begins a change to these members, or returns why not. Try again after `busy`. A change of leader may lose it: see `status`. */
  changeMembers(members: LogMembers): 'notLeader' | 'busy' | undefined;
  /** At the leader: tries for an election timeout to make this voter the leader. */
  handOver(to: number): void;
  /** The effects since the last call. Carry them out in order. */
  drain(): LogEffect[];
  /** What this member knows now. */
  status(): LogCoreStatus;
}

/** What a core asks its owner to do. */
export type LogEffect =
  /** Store the bytes whole or not at all, then call `durable`. Once a checkpoint is durable, earlier writes may be deleted. */
  | {
      readonly kind: 'write';
      readonly ticket: number;
      readonly bytes: Uint8Array;
      readonly isCheckpoint: boolean;
    }
  /** Send the bytes now. They may be lost, repeated and reordered. */
  | { readonly kind: 'send'; readonly to: number; readonly bytes: Uint8Array; readonly isSnapshot: boolean }
  /** Apply a committed command. Indexes rise, with gaps. */
  | { readonly kind: 'apply'; readonly index: number; readonly command: Uint8Array }
  /** Replace the state by what some member gave to `compact`. */
  | { readonly kind: 'restore'; readonly index: number; readonly snapshot: Uint8Array }
  /** If `ok`, answer the read from the state as it is now. Otherwise no leader confirmed it: try again. */
  | { readonly kind: 'read'; readonly token: number; readonly ok: boolean };

/** The members of a log. */
export interface LogMembers {
  /** A majority of them decides. */
  readonly voters: readonly number[];
  /** They receive the log, and do not vote. */
  readonly learners: readonly number[];
}

/** One member's view of the log. */
export interface LogCoreStatus extends LogMembers {
  /** It may have been replaced already, so this is no lock. */
  readonly leader: number | undefined;
  /** Raft's term, or the ballot of Paxos. */
  readonly epoch: number;
  /** The log is known to be committed up to here. */
  readonly commitIndex: number;
  /** True at the leader until a change of members is complete. */
  readonly isChangingMembers: boolean;
  /** The memory that the log takes. `compact` lowers it. */
  readonly logBytes: number;
}
