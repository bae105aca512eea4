/**
 * The replicated part of leases: which leases exist, their TTLs, and the keys attached to them. Only commands from
 * the log change it. It has no clock: the leader decides when a lease has expired (lease-clock.ts) and submits a
 * command (S6).
 */

import { assert, unreachable } from '@synod/consensus';
import type { Rights } from '../auth/rights.ts';
import { type Backend, type BackendReader, TABLE } from '../backend/backend.ts';
import { LEASE_TTL_SECONDS_MAX } from '../limits.ts';
import { NO_KEYS, type ReadonlySortedKeys, SortedKeys, sortedInSteps } from '../order/sorting.ts';
import type { Caller, Refusal } from '../state/caller.ts';
import { atOnce, eachRow, type LoadSteps, ROWS_A_STEP } from '../state/load-steps.ts';
import type { LeaseChange } from '../state/state-changes.ts';
import type { EntryInProgress, ModuleState } from '../state/state-module.ts';
import { type Key, type LeaseId, NO_LEASE } from '../state/values.ts';
import type { LeaseCommand, LeaseFacts, LeaseFailure, LeaseResult } from './lease-commands.ts';
import {
  COUNTERS_ROW_KEY,
  decodeCounters,
  decodeLeaseRow,
  encodeCounters,
  encodeLeaseRow,
  leaseIdOfRowKey,
  leaseRowKey,
} from './lease-row.ts';

type CheckpointCommand = Extract<LeaseCommand, { readonly kind: 'checkpoint' }>;
type RevokeCommand = Extract<LeaseCommand, { readonly kind: 'revoke' }>;

interface Lease {
  readonly id: LeaseId;
  readonly ttlSeconds: number;
  /** As of the last checkpoint. 0: the full TTL. Durable. Written by `checkpoint` only. */
  remainingSeconds: number;
  readonly grantNumber: number;
  /** The keys that are deleted with the lease. Not stored, because every key's record names its lease. */
  keys: SortedKeys | undefined;
}

export type LeaseRevocation =
  /** The lease ended. The caller deletes these keys, which are in byte order, in the same revision (C20). */
  { readonly kind: 'revoked'; readonly keys: readonly Key[] } | LeaseRefusal;

export interface LeaseRefusal {
  readonly kind: 'refused';
  readonly reason: LeaseFailure;
}

/** Another module whose things end with a lease. */
export interface LeaseDependents {
  /** The keys that change when the lease ends, besides those attached to it. */
  keysOf(id: LeaseId): ReadonlySortedKeys;
  /** Called in the entry that ended the lease, for every lease. */
  leaseEnded(entry: EntryInProgress, id: LeaseId): Generator<void, void>;
}

export class Leases implements ModuleState<LeaseCommand, LeaseResult> {
  private readonly backend: Pick<Backend, 'get' | 'scan' | 'put' | 'remove'>;
  private readonly changed: (change: LeaseChange) => void;
  private readonly rights: Rights;
  private readonly dependents: LeaseDependents[] = [];
  /** In the order of grants. Durable except for the attached keys. */
  private leases = new Map<LeaseId, Lease>();
  /** The highest epoch from which a lease clock's command was applied. Monotonic. Durable. Written by `admitClock`. */
  private clockEpoch = 0;
  /** The last checkpoint of that epoch. Monotonic within the epoch. Durable. Written by `admitClock` and `checkpoint`. */
  private clockSequence = 0;
  /** The number of grants so far. Monotonic. Durable. Written by `grant`. */
  private grantNumber = 0;

  /** `changed` is called inside commands that change a lease, never while rows are loaded. */
  constructor(
    backend: Pick<Backend, 'get' | 'scan' | 'put' | 'remove'>,
    changed: (change: LeaseChange) => void,
    rights: Rights,
  ) {
    this.backend = backend;
    this.changed = changed;
    this.rights = rights;
  }

  /** For a module whose things end with a lease, when it is opened. */
  addDependents(dependents: LeaseDependents): void {
    this.dependents.push(dependents);
  }

  /**
   * Replaces the state by the backend's rows, at the start and after a restore. The keyspace then attaches every key
   * that has a lease.
   * @throws MalformedBytes if this version did not write a row
   */
  load(): void {
    this.unload();
    atOnce(this.prepareLoad(this.backend))();
  }

  unload(): void {
    this.leases.clear();
  }

  *prepareLoad(rows: BackendReader): LoadSteps<() => void> {
    let counters = { clockEpoch: 0, clockSequence: 0, grantNumber: 0 };
    const loaded: Lease[] = [];
    yield* eachRow(rows, TABLE.leases, ({ key, value }) => {
      if (key.length === COUNTERS_ROW_KEY.length) counters = decodeCounters(value);
      else loaded.push({ id: leaseIdOfRowKey(key), ...decodeLeaseRow(value), keys: undefined });
    });
    const leases = new Map<LeaseId, Lease>();
    for (const lease of yield* sortedInSteps(loaded, (a, b) => a.grantNumber - b.grantNumber))
      if (leases.set(lease.id, lease).size % ROWS_A_STEP === 0) yield;
    return () => {
      this.leases = leases;
      this.clockEpoch = counters.clockEpoch;
      this.clockSequence = counters.clockSequence;
      this.grantNumber = counters.grantNumber;
    };
  }

  apply(entry: EntryInProgress, command: LeaseCommand): LeaseResult {
    switch (command.kind) {
      case 'grant': {
        const { id, ttlSeconds } = command;
        const reason = this.grant(id, ttlSeconds);
        if (reason !== undefined) return { kind: 'failure', reason, revision: entry.current };
        return { kind: 'leaseGranted', id, ttlSeconds, revision: entry.current };
      }
      case 'checkpoint':
        this.checkpoint(command);
        return { kind: 'leasesCheckpointed', revision: entry.current };
      case 'revoke':
        throw new Error('revoke is applied in steps');
      default:
        return unreachable(command);
    }
  }

  /** A lease may have very many keys. */
  applyInSteps(entry: EntryInProgress, command: LeaseCommand): Generator<void, LeaseResult> | undefined {
    return command.kind === 'revoke' ? this.end(entry, command) : undefined;
  }

  refusal(caller: Caller | undefined, command: LeaseCommand): Refusal | undefined {
    switch (command.kind) {
      case 'grant':
        return this.rights.refusalOfUser(caller);
      case 'revoke':
        // Only the leader proposes an expiry, never a client.
        if (command.cause === 'expired') return undefined;
        return (
          this.rights.refusalOfUser(caller) ??
          this.rights.refusalOfKeys(caller, this.attached(command.id), 'write') ??
          this.refusalOfDependents(caller, command.id)
        );
      case 'checkpoint':
        return undefined;
      default:
        return unreachable(command);
    }
  }

  /** Ends a lease and deletes all its keys in one revision (C20), in byte order, so that all members do the same. */
  private *end(entry: EntryInProgress, command: RevokeCommand): Generator<void, LeaseResult> {
    const revocation =
      command.cause === 'expired'
        ? this.expire(command.id, command.epoch, command.grantNumber)
        : this.revoke(command.id);
    if (revocation.kind === 'refused')
      return { kind: 'failure', reason: revocation.reason, revision: entry.current };
    yield* entry.deleteLeased(revocation.keys);
    for (const dependents of this.dependents) yield* dependents.leaseEnded(entry, command.id);
    return { kind: 'leaseRevoked', revision: entry.current };
  }

  private refusalOfDependents(caller: Caller | undefined, id: LeaseId): Refusal | undefined {
    for (const dependents of this.dependents) {
      const refusal = this.rights.refusalOfKeys(caller, dependents.keysOf(id), 'write');
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  /**
   * Grants a lease. If the client named no id, one was chosen before the command entered the log. @returns why it
   * failed, if so
   */
  grant(id: LeaseId, ttlSeconds: number): LeaseFailure | undefined {
    if (id === NO_LEASE) return { code: 'leaseNotFound', id };
    if (ttlSeconds > LEASE_TTL_SECONDS_MAX) return { code: 'leaseTtlTooLarge', ttlSeconds };
    if (this.leases.has(id)) return { code: 'leaseExists', id };
    const grantNumber = ++this.grantNumber;
    this.storeCounters();
    const lease: Lease = { id, ttlSeconds, remainingSeconds: 0, grantNumber, keys: undefined };
    this.leases.set(id, lease);
    this.store(lease);
    this.changed({ kind: 'granted', id, ttlSeconds, grantNumber });
    return undefined;
  }

  /** Ends a lease. */
  revoke(id: LeaseId): LeaseRevocation {
    const lease = this.leases.get(id);
    if (lease === undefined) return { kind: 'refused', reason: { code: 'leaseNotFound', id } };
    const keys = this.keysOf(id);
    this.leases.delete(id);
    this.backend.remove(TABLE.leases, leaseRowKey(id));
    this.changed({ kind: 'ended', id });
    return { kind: 'revoked', keys };
  }

  /**
   * Ends a lease that expired by the clock of the leader of `epoch`. Has no effect if the log knows the clock of a
   * later epoch: that leader may have acknowledged a renewal which the earlier one does not know of (C19). Has no
   * effect on a later grant of the id either, because a repeated expiry must not end the next lease.
   */
  expire(id: LeaseId, epoch: number, grantNumber: number): LeaseRevocation {
    const isVoid = !this.admitClock(epoch) || this.leases.get(id)?.grantNumber !== grantNumber;
    if (isVoid) return { kind: 'refused', reason: { code: 'leaseNotFound', id } };
    return this.revoke(id);
  }

  /**
   * Records the remaining time of leases by the clock of the leader of `epoch`. Ignores leases that have ended or
   * were granted after the clock made the command. Has no effect after a command of a later epoch's clock, or after a
   * later checkpoint of this one. Without leases it only announces the epoch.
   */
  checkpoint({
    epoch,
    sequence,
    lastGrantNumber,
    remaining,
  }: Omit<CheckpointCommand, 'module' | 'kind'>): void {
    if (!this.admitClock(epoch) || sequence <= this.clockSequence) return;
    this.clockSequence = sequence;
    this.storeCounters();
    for (const { id, remainingSeconds } of remaining) {
      const lease = this.leases.get(id);
      if (lease === undefined || lease.grantNumber > lastGrantNumber) continue;
      lease.remainingSeconds = remainingSeconds;
      this.store(lease);
      this.changed({ kind: 'checkpointed', id, remainingSeconds, epoch, sequence });
    }
  }

  has(id: LeaseId): boolean {
    return this.leases.has(id);
  }

  /** Attaches a key to an existing lease. Doing so again changes nothing. */
  attach(id: LeaseId, key: Key): void {
    const lease = this.leases.get(id);
    assert(lease !== undefined, `the lease ${id} exists when a key is attached to it`);
    lease.keys ??= new SortedKeys();
    lease.keys.add(key);
  }

  /** Gives a loaded lease its keys. */
  attachAll(id: LeaseId, keys: SortedKeys): void {
    const lease = this.leases.get(id);
    assert(lease !== undefined, `the lease ${id} exists when its keys are loaded`);
    lease.keys = keys;
  }

  /** Detaches a key that was deleted or written with another lease. The lease may have ended already. */
  detach(id: LeaseId, key: Key): void {
    this.leases.get(id)?.keys?.delete(key);
  }

  attached(id: LeaseId): ReadonlySortedKeys {
    return this.leases.get(id)?.keys ?? NO_KEYS;
  }

  /** A copy of `attached`. */
  keysOf(id: LeaseId): Key[] {
    return this.attached(id).toArray();
  }

  facts(id: LeaseId): LeaseFacts | undefined {
    const lease = this.leases.get(id);
    return lease === undefined ? undefined : factsOf(lease);
  }

  /** In the order of their grants, which is the same on every member. */
  ids(): Iterable<LeaseId> {
    return this.leases.keys();
  }

  /** Sorted by id, so that the list is the same after a restart (S8). */
  list(): LeaseFacts[] {
    return [...this.leases.values()].map(factsOf).sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** Notes that the lease clock of an epoch is in use. @returns false if a later epoch's clock is known */
  private admitClock(epoch: number): boolean {
    if (epoch < this.clockEpoch) return false;
    if (epoch > this.clockEpoch) {
      this.clockEpoch = epoch;
      this.clockSequence = 0;
      this.storeCounters();
    }
    return true;
  }

  private storeCounters(): void {
    this.backend.put(
      TABLE.leases,
      COUNTERS_ROW_KEY,
      encodeCounters({
        clockEpoch: this.clockEpoch,
        clockSequence: this.clockSequence,
        grantNumber: this.grantNumber,
      }),
    );
  }

  private store(lease: Lease): void {
    this.backend.put(TABLE.leases, leaseRowKey(lease.id), encodeLeaseRow(lease));
  }
}

function factsOf({ id, ttlSeconds, remainingSeconds, grantNumber }: Lease): LeaseFacts {
  return { id, ttlSeconds, remainingSeconds, grantNumber };
}
