/**
 * The volatile part of leases: the leader's deadlines. The clock only creates commands. A lease ends, or gets a
 * checkpoint, when such a command is applied (S6). Every call passes the current time in milliseconds of a monotonic
 * clock, never of the wall clock.
 *
 * docs/internals/spec/leases.md shows why no lease ends before its TTL, even when the leader changes (C19). That requires of
 * the caller:
 *
 * - It calls `promote` when this member leads and the command of `announcement` has been applied, and `demote` as
 *   soon as the member no longer leads.
 * - It calls `renew` for a keep-alive only after a quorum has confirmed the leadership since the keep-alive arrived,
 *   and after everything committed by then is applied.
 * - It passes on every LeaseChange when it is applied.
 */
import { assert, unreachable } from '@synod/consensus';
import { LEASE_EXPIRY_RETRY_MS, LEASES_A_CHECKPOINT_MAX } from '../limits.ts';
import type { LeaseChange } from '../state/state-changes.ts';
import type { LeaseId } from '../state/values.ts';
import { DeadlineHeap, type HeapItem, heapItem, isPlaced } from './deadline-heap.ts';
import { type Expiring, ExpiryQueue } from './expiry-queue.ts';
import type { LeaseCommand, LeaseFacts } from './lease-commands.ts';

export type LeaseRenewal =
  | { readonly kind: 'renewed'; readonly ttlSeconds: number }
  /** There is no such lease, or the command that ends it is already submitted. */
  | { readonly kind: 'notFound' }
  /**
   * The log may have a remaining time below the TTL. Submit `command`, and call `renew` again after it was applied.
   * Only then would a new leader begin with the full TTL as well.
   */
  | { readonly kind: 'clearFirst'; readonly command: CheckpointCommand }
  | { readonly kind: 'notLeading' };

export type CheckpointCommand = Extract<LeaseCommand, { readonly kind: 'checkpoint' }>;
export type ExpiryCommand = Extract<LeaseCommand, { readonly cause: 'expired' }>;

type GrantFacts = Pick<LeaseFacts, 'id' | 'ttlSeconds' | 'grantNumber'>;

class RunningLease implements Expiring<RunningLease> {
  readonly id: LeaseId;
  readonly ttlSeconds: number;
  readonly grantNumber: number;
  /** The lease ends no earlier than this. Monotonic within a leadership. Written by `begin` and `renew`. */
  deadlineMs: number;
  /** The next checkpoint comes no earlier than this. Monotonic. Written by `scheduleCheckpoint`. */
  checkpointDueMs = 0;
  /**
   * The remaining time that the log may have once all commands created so far are applied.
   * - `full`: the full TTL.
   * - `partial`: perhaps less.
   * - `clearing`: perhaps less, but the last command sets it to the full TTL.
   */
  logged: 'full' | 'partial' | 'clearing' = 'full';
  /** The sequence of the last checkpoint with this lease in this leadership. 0: none. Monotonic. */
  lastSequence = 0;
  isExpiring = false;
  readonly expiry: HeapItem<RunningLease> = heapItem(this);
  /** Its position among the checkpoints, at or before `checkpointDueMs`. Not in the heap if the lease ends before. */
  readonly checkpoint: HeapItem<RunningLease> = heapItem(this);

  constructor({ id, ttlSeconds, grantNumber }: GrantFacts, deadlineMs: number) {
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.grantNumber = grantNumber;
    this.deadlineMs = deadlineMs;
  }

  get lifetimeMs(): number {
    return this.ttlSeconds * 1000;
  }
}

export interface LeaseClockOptions {
  /** Added to every lease at a promotion: an election timeout, because without a leader no lease could be renewed. */
  readonly extensionMs: number;
  /** The interval between checkpoints of a lease. A lease with less remaining time has none. */
  readonly checkpointIntervalMs: number;
}

/**
 * The command that a new leader submits before it promotes its clock. Once it is applied, late commands of earlier
 * leaders' clocks have no effect.
 */
export function announcement(epoch: number): CheckpointCommand {
  return { module: 'leases', kind: 'checkpoint', epoch, sequence: 0, lastGrantNumber: 0, remaining: [] };
}

export class LeaseClock {
  private readonly extensionMs: number;
  private readonly checkpointIntervalMs: number;
  /** The epoch in which this member leads. Undefined while the clock does not run. */
  private epoch: number | undefined;
  /** The sequence of the last checkpoint in this leadership. 0 is the announcement. */
  private sequence = 0;
  /** The last grant that this clock knows. Monotonic while it runs. */
  private lastGrantNumber = 0;
  /** All leases while the clock runs, otherwise empty. */
  private readonly leases = new Map<LeaseId, RunningLease>();
  private readonly expiries = new ExpiryQueue<RunningLease>();
  private readonly checkpoints = new DeadlineHeap<RunningLease>();

  constructor(options: LeaseClockOptions) {
    this.extensionMs = options.extensionMs;
    this.checkpointIntervalMs = options.checkpointIntervalMs;
  }

  get isRunning(): boolean {
    return this.epoch !== undefined;
  }

  /** Starts the clock. Every lease gets the remaining time that the log has, plus the extension. */
  promote(epoch: number, nowMs: number, leases: Iterable<LeaseFacts>): void {
    this.demote();
    this.epoch = epoch;
    for (const facts of leases) {
      const leftSeconds = facts.remainingSeconds > 0 ? facts.remainingSeconds : facts.ttlSeconds;
      const lease = this.begin(facts, nowMs, leftSeconds * 1000 + this.extensionMs);
      if (facts.remainingSeconds > 0) lease.logged = 'partial';
    }
  }

  /** Stops the clock and forgets every deadline. */
  demote(): void {
    this.epoch = undefined;
    this.sequence = 0;
    this.lastGrantNumber = 0;
    this.leases.clear();
    this.expiries.clear();
    this.checkpoints.clear();
  }

  /** Takes note of an applied change. Does nothing while the clock does not run. */
  changed(change: LeaseChange, nowMs: number): void {
    if (this.epoch === undefined) return;
    switch (change.kind) {
      case 'granted':
        this.begin(change, nowMs, change.ttlSeconds * 1000);
        return;
      case 'ended':
        this.end(change.id);
        return;
      case 'checkpointed': {
        const lease = this.leases.get(change.id);
        // A later checkpoint may still set a shorter time, so only the last one counts.
        const isLast = change.epoch === this.epoch && change.sequence === lease?.lastSequence;
        if (isLast && lease.logged === 'clearing') lease.logged = 'full';
        return;
      }
      default:
        unreachable(change);
    }
  }

  /** Restarts a lease's TTL. Acknowledge a keep-alive only for `renewed`. */
  renew(id: LeaseId, nowMs: number): LeaseRenewal {
    if (this.epoch === undefined) return { kind: 'notLeading' };
    const lease = this.leases.get(id);
    if (lease === undefined || lease.isExpiring) return { kind: 'notFound' };
    if (lease.logged !== 'full') {
      // Delays the next checkpoint, which would otherwise come between this command and the renewal that waits for it.
      this.scheduleCheckpoint(lease, nowMs);
      lease.logged = 'clearing';
      lease.lastSequence = ++this.sequence;
      return {
        kind: 'clearFirst',
        command: this.checkpointOf([{ id, remainingSeconds: 0 }]),
      };
    }
    lease.deadlineMs = Math.max(lease.deadlineMs, nowMs + lease.lifetimeMs);
    this.scheduleCheckpoint(lease, nowMs);
    return { kind: 'renewed', ttlSeconds: lease.ttlSeconds };
  }

  /**
   * The expiries to submit now, at most `countMax`. Each lease's expiry is returned once. If
   * the command gets no result, call `expiryFailed`, and it is returned again.
   */
  dueExpiries(nowMs: number, countMax: number): ExpiryCommand[] {
    return this.expiries.takeDue(nowMs, countMax).map((lease) => {
      this.checkpoints.remove(lease.checkpoint);
      return this.expiryOf(lease);
    });
  }

  /**
   * Tries an expiry again after LEASE_EXPIRY_RETRY_MS, because its command got no result. That command may still be
   * applied, so the lease cannot be renewed.
   */
  expiryFailed(id: LeaseId, nowMs: number): void {
    const lease = this.leases.get(id);
    if (lease?.isExpiring) this.expiries.place(lease, nowMs + LEASE_EXPIRY_RETRY_MS);
  }

  /** A checkpoint of the leases that are due for one. There may be more: call it again until it returns undefined. */
  dueCheckpoint(nowMs: number): CheckpointCommand | undefined {
    const remaining: { id: LeaseId; remainingSeconds: number }[] = [];
    const sequence = this.sequence + 1;
    while (remaining.length < LEASES_A_CHECKPOINT_MAX) {
      const item = this.checkpoints.first();
      if (item === undefined || item.atMs > nowMs) break;
      const lease = item.value;
      if (lease.checkpointDueMs > nowMs) {
        this.checkpoints.place(item, lease.checkpointDueMs);
        continue;
      }
      this.checkpoints.remove(item);
      this.scheduleCheckpoint(lease, nowMs);
      // A keep-alive waits until the log has the full TTL. A checkpoint behind that command would undo it.
      if (lease.logged === 'clearing') continue;
      // Rounded up, because a lease may last longer but never shorter (C19). Never 0, which stands for the full TTL.
      const remainingSeconds = Math.ceil((lease.deadlineMs - nowMs) / 1000);
      if (remainingSeconds <= 0 || remainingSeconds >= lease.ttlSeconds) continue;
      lease.logged = 'partial';
      lease.lastSequence = sequence;
      remaining.push({ id: lease.id, remainingSeconds });
    }
    if (remaining.length === 0) return undefined;
    this.sequence = sequence;
    return this.checkpointOf(remaining);
  }

  /**
   * Whole seconds until the lease expires, 0 once it is due. Undefined: there is no such lease, or the clock does not
   * run.
   */
  remainingSeconds(id: LeaseId, nowMs: number): number | undefined {
    const lease = this.leases.get(id);
    return lease === undefined ? undefined : Math.max(0, Math.floor((lease.deadlineMs - nowMs) / 1000));
  }

  private begin(facts: GrantFacts, nowMs: number, leftMs: number): RunningLease {
    assert(!this.leases.has(facts.id), `the lease ${facts.id} begins once`);
    const lease = new RunningLease(facts, nowMs + leftMs);
    this.lastGrantNumber = Math.max(this.lastGrantNumber, facts.grantNumber);
    this.leases.set(facts.id, lease);
    this.expiries.place(lease, lease.deadlineMs);
    this.scheduleCheckpoint(lease, nowMs);
    return lease;
  }

  private end(id: LeaseId): void {
    const lease = this.leases.get(id);
    if (lease === undefined) return;
    this.leases.delete(id);
    this.expiries.remove(lease);
    this.checkpoints.remove(lease.checkpoint);
  }

  /** Schedules a checkpoint one interval from now, if the lease lasts that long. */
  private scheduleCheckpoint(lease: RunningLease, nowMs: number): void {
    lease.checkpointDueMs = nowMs + this.checkpointIntervalMs;
    if (lease.deadlineMs <= lease.checkpointDueMs) this.checkpoints.remove(lease.checkpoint);
    else if (!isPlaced(lease.checkpoint)) this.checkpoints.place(lease.checkpoint, lease.checkpointDueMs);
  }

  private checkpointOf(remaining: CheckpointCommand['remaining']): CheckpointCommand {
    const { epoch, sequence, lastGrantNumber } = this;
    assert(epoch !== undefined, 'only a running clock creates checkpoints');
    return { module: 'leases', kind: 'checkpoint', epoch, sequence, lastGrantNumber, remaining };
  }

  private expiryOf({ id, grantNumber }: RunningLease): ExpiryCommand {
    assert(this.epoch !== undefined, 'only a running clock creates expiries');
    return { module: 'leases', kind: 'revoke', id, cause: 'expired', epoch: this.epoch, grantNumber };
  }
}
