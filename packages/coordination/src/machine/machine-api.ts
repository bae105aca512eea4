/** The state machine as the service uses it. The replica uses the same object through the engine's port StateMachine. */

import type { StateMachine } from '@synod/consensus';
import type { Alarm, AlarmKind } from '../alarms/alarm.ts';
import type { AuthState } from '../auth/auth-state.ts';
import type { Rights } from '../auth/rights.ts';
import type {
  KeyspaceFailure,
  PageQuery,
  PageResult,
  RangeQuery,
  RangeResult,
} from '../keyspace/keyspace-commands.ts';
import type { HashScope, KeyspaceHash } from '../keyspace/keyspace-hash.ts';
import type { LeaseFacts } from '../leases/lease-commands.ts';
import type { MemberDirectory } from '../members/member-directory.ts';
import type { ReadonlySortedKeys } from '../order/sorting.ts';
import type { LeaseChange, StateChanges } from '../state/state-changes.ts';
import type { ModuleState, StateCommand, StateModule, StateResult } from '../state/state-module.ts';
import type { FailureOf, KeyEvent, KeySpan, LeaseId, Revision } from '../state/values.ts';
import type { CommandResult } from './commands.ts';
import type { StateModules } from './registry.ts';

/** Identifies a proposal, to find the waiting request and to apply a retried proposal at most once (S2). */
export interface ProposalOrigin {
  /** The member that received the request from its client, as 16 hex digits. */
  readonly member: string;
  /** Rises with every start of that member. */
  readonly incarnation: number;
  /** The number of the proposal in this incarnation, from 1. */
  readonly sequence: number;
  /** All lower sequences of this incarnation are answered and will not be retried, so the machine can forget them. */
  readonly oldestPending: number;
}

/** Receives the machine's outputs. All calls happen inside `apply`, in log order, on every member. */
export interface MachineOutputs extends StateChanges {
  /** The results of an entry's commands, in their order. A list that was not applied has one failure for all commands. */
  result(origin: ProposalOrigin, results: readonly CommandResult[]): void;
  /**
   * All changes of one revision, in sub-revision order. Called before the `result` of the command that made it.
   * @param deleted only after `deferRows`: spans whose many deletions are not among the events
   */
  events(revision: Revision, events: readonly KeyEvent[], deleted?: readonly KeySpan[]): void;
  /** A compaction took effect at this revision. */
  compacted(revision: Revision): void;
  /** A snapshot replaced the whole state: rebuild everything that is derived from it. */
  restored(): void;
}

/** Users and roles, for reading. */
export type AuthFacts = Pick<
  AuthState,
  'isEnabled' | 'revision' | 'user' | 'role' | 'userNames' | 'roleNames' | 'rights'
>;

/** Current and removed members, for reading. */
export type DirectoryFacts = Pick<
  MemberDirectory,
  'isInForce' | 'list' | 'leaving' | 'removed' | 'standing' | 'member'
>;

/** After `stopped`, the job must not read the state. */
export type WaitingJob = (failure?: 'stopped') => void;

export interface Machine extends StateMachine {
  /** The modules of the state, which also read and write its commands. */
  readonly modules: StateModules;
  /** A restore has dropped the old state, and is loading the new one. Keys cannot be read until the machine is at rest. */
  readonly isUnloaded: boolean;
  /** Whether the state is loaded, and no entry is partly applied. */
  readonly isAtRest: boolean;
  /** Runs a job as soon as the machine is at rest, or has stopped. The job must not throw or apply entries. */
  atRest(job: WaitingJob): void;
  /** Whether it is at rest, and the rows of all large deletions are written. */
  readonly isSettled: boolean;
  /** As `atRest`. */
  whenSettled(job: WaitingJob): void;
  /** The state of a module, for reading. */
  state<Command extends StateCommand, Result extends StateResult, State extends ModuleState<Command, Result>>(
    module: StateModule<Command, Result, State>,
  ): State;
  /** The version that all members have agreed on, from 1. */
  readonly clusterVersion: number;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  range(query: RangeQuery): RangeResult | FailureOf<KeyspaceFailure>;
  page(query: PageQuery): PageResult | FailureOf<KeyspaceFailure>;
  /**
   * The revision of the compaction before the last one. -1: there was none. After a start or restore: that of the
   * last one.
   */
  readonly compactedBefore: number;
  /** Begins the hash of the keyspace at a revision. 0: the current one. Default scope: `history`. */
  beginHash(revision: Revision, scope?: HashScope): KeyspaceHash | FailureOf<KeyspaceFailure>;
  lease(id: LeaseId): LeaseFacts | undefined;
  /** The keys attached to a lease, in byte order. All reads of leases are only consistent at rest. */
  leaseKeys(id: LeaseId): string[];
  /** As `leaseKeys`, without a copy. */
  attachedKeys(id: LeaseId): ReadonlySortedKeys;
  leases(): LeaseFacts[];
  /** The ids of all leases in the order of their grants, without a copy. */
  leaseIds(): Iterable<LeaseId>;
  readonly directory: DirectoryFacts;
  /** The active alarms, sorted by member. */
  alarms(): Alarm[];
  hasAlarm(kind: AlarmKind): boolean;
  readonly auth: AuthFacts;
  /** Checks reads while auth is enabled. Commands are checked when they are applied. */
  readonly rights: Rights;
}

/** Hears what the machine does, for metrics. It cannot influence the state (S7). */
export interface MachineObserver {
  /** The machine begins to apply an entry. */
  entryBegins(): void;
  /** All commands of the entry have their results. Not called for an entry that is a duplicate or cannot be read. */
  entryApplied(commands: readonly StateCommand[], results: readonly CommandResult[]): void;
  leaseChanged(change: LeaseChange): void;
}

/** The applied rows that the store has yet to write. They are in memory. */
export interface StoreBacklog {
  readonly isLong: boolean;
  /** Calls back once, in a later turn. One caller waits at a time. */
  whenShorter(go: () => void): void;
}
