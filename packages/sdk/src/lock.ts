/**
 * Locks, semaphores and read-write locks. Each waiter creates a key attached to its own lease, and waiters are served in the
 * order in which their keys were created. This is etcd's recipe, so `synod lock locks/NAME`, `etcdctl lock locks/NAME` and Go's
 * concurrency package compete for the same locks.
 */

import { AsyncLocalStorage } from 'node:async_hooks';
import { hostname } from 'node:os';
import { RPC } from '@synod/client/rpc.ts';
import {
  enqueue,
  prefixRange,
  type Turn,
  untilAmongFirst,
  untilFirst,
  type Waiting,
} from '@synod/client/turn.ts';
import { leaseId } from '@synod/coordination/state/values.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import { checkOptions, type OptionNames } from './argument-checks.ts';
import { atAbort, orAborted } from './cancellation.ts';
import { ClosedError, InvalidError, LeaseLostError, LockNotAcquiredError, SynodError } from './errors.ts';
import { ownPrefix } from './key-selection.ts';
import type { Lease, LeaseKeeper, LeaseOptions } from './lease.ts';
import { errorOf, type Requests, untilKnown } from './requests.ts';
import { Holding } from './shutdown.ts';
import { type Data, toText, toWire } from './text.ts';
import { type Condition, when } from './transaction.ts';

/** How to wait for a lock, and what others see of it. */
export interface LockOptions extends LeaseOptions {
  /** Rejects with a LockNotAcquiredError after this time. 0: acquires the lock only if it is free. Default: no limit. */
  readonly waitMs?: number | undefined;
  /** Value of the lock's key. Tells operators who holds the lock and why. Default: the host and the id of the process. */
  readonly value?: Data;
}

const OPTIONS: OptionNames<LockOptions> = { ttlSeconds: true, waitMs: true, value: true, signal: true };

/** A lock that is held, until it is released or its lease ends. */
export class Lock implements AsyncDisposable {
  readonly name: string;
  /** The key of this holder. */
  readonly key: string;
  /**
   * A number that increases with each holder. Pass it to the resource that the lock protects, and let the resource reject
   * numbers smaller than the largest it has seen. Then a holder that was paused too long cannot cause damage.
   */
  readonly fence: number;
  /** Fires before another process can get the lock. Pass it to the work that the lock protects. */
  readonly signal: AbortSignal;
  /** Condition for `if` of a transaction: its writes take effect only while this lock is held. */
  readonly held: Condition;
  /** @internal */
  readonly holding: Holding;
  private readonly lease: Lease;

  /** @internal */
  constructor(name: string, holding: Holding, { key, revision }: Turn) {
    this.name = name;
    this.key = toText(key);
    this.fence = revision;
    this.held = when(Buffer.from(key, 'latin1')).createdRevision(revision);
    this.signal = holding.signal;
    this.holding = holding;
    this.lease = holding.lease;
  }

  /** Checks the clock, so it is correct even after the process was paused. */
  get isHeld(): boolean {
    return this.lease.isAlive;
  }

  async release(): Promise<void> {
    await this.lease.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/** Resolves when it is the waiter's turn, or when the signal fires. */
type Wait = (turn: Turn, waiting: Waiting) => Promise<void>;

interface Place {
  readonly name: string;
  /** The prefix of all keys for this name. */
  readonly queue: string;
  /** The prefix of the waiter's key. Default: the queue itself. */
  readonly prefix?: string;
  readonly wait: Wait;
  /** The caller's signal also fires that of a term, which stays held until it is released. */
  readonly kind?: Holding['kind'];
}

/** The locks that `withLock` holds for the running function, innermost first. */
interface HeldHere {
  readonly locks: Locks;
  readonly lock: Lock;
  readonly outer: HeldHere | undefined;
}

const heldHere = new AsyncLocalStorage<HeldHere>();

export class Locks {
  private readonly clock: TimerClock;
  readonly requests: Requests;
  private readonly leases: LeaseKeeper;

  constructor(requests: Requests, leases: LeaseKeeper) {
    this.clock = requests.clock;
    this.requests = requests;
    this.leases = leases;
  }

  async exclusive(name: string, options: LockOptions, kind: Holding['kind'] = 'lock'): Promise<Lock> {
    const queue = prefixOf(name, kind === 'term' ? 'elections' : 'locks');
    const wait: Wait = async (turn, waiting) => {
      if (!turn.isFirst) await untilFirst(this.requests.client, prefixRange(queue), turn, waiting);
    };
    return await this.acquire({ name, queue, wait, kind }, options);
  }

  /** Runs the work with the lock held, then always releases it. */
  async during<Result>(
    name: string,
    work: (lock: Lock) => Result | Promise<Result>,
    options: LockOptions,
  ): Promise<Result> {
    const lock = await this.exclusive(name, options, 'work');
    try {
      const frame = { locks: this, lock, outer: heldHere.getStore() };
      return await heldHere.run(frame, () => lock.holding.run(() => work(lock)));
    } finally {
      await lock.release();
    }
  }

  /** Up to `places` holders at once. */
  async permit(name: string, places: number, options: LockOptions): Promise<Lock> {
    if (!Number.isInteger(places) || places < 1)
      throw new InvalidError(`A semaphore of ${places} places`, 'Give a whole number, at least 1.');
    const queue = prefixOf(name);
    const wait: Wait = async ({ isFirst, revision }, waiting) => {
      if (!isFirst) await untilAmongFirst(this.requests.client, queue, { places, revision }, waiting);
    };
    return await this.acquire({ name, queue, wait }, options);
  }

  /** Readers wait for earlier writers. Writers wait for earlier readers and writers. */
  async shared(name: string, mode: 'read' | 'write', options: LockOptions): Promise<Lock> {
    const queue = prefixOf(name);
    const { key, range_end } = prefixRange(queue);
    const readers = prefixRange(`${queue}read/`);
    const others = [
      { key, range_end: readers.key },
      { key: readers.range_end, range_end },
    ];
    const wait: Wait = async (turn, waiting) => {
      // No key can join those that are older, so one range after the other is enough.
      for (const range of mode === 'read' ? others : [{ key, range_end }])
        await untilFirst(this.requests.client, range, turn, waiting);
    };
    return await this.acquire({ name, queue, prefix: `${queue}${mode}/`, wait }, options);
  }

  private async acquire(place: Place, options: LockOptions): Promise<Lock> {
    const { name, queue } = place;
    checkOptions('lock()', options, OPTIONS);
    const { waitMs, signal } = options;
    if (waitMs !== undefined && !(waitMs >= 0))
      throw new InvalidError(
        `\`waitMs\` is ${waitMs}`,
        'Give milliseconds, or 0 to take the lock only if it is free.',
      );
    if (this.isHeldHere(queue))
      throw new InvalidError(
        `This code already runs with the lock '${name}' held, and would wait for itself`,
        'Use the lock that withLock() passed in, or another name.',
      );
    const end = new AbortController();
    const forget = atAbort([signal], () => end.abort());
    const timer = waitMs ? this.clock.setTimeout(() => end.abort(), waitMs) : undefined;
    try {
      const lease = await this.leases.grant({ ...options, signal: end.signal });
      const acquired = this.inTurn(place, lease, { ...options, end });
      // Without a limit the wait may never end, and simulated time must not run on for ever.
      return await (timer === undefined ? acquired : this.clock.awaited(acquired));
    } catch (error) {
      if (signal?.aborted) throw signal.reason;
      if (end.signal.aborted && !(error instanceof SynodError))
        throw notAcquired(this.requests, name, waitMs);
      throw errorOf(error, RPC.range);
    } finally {
      this.clock.clear(timer);
      forget();
    }
  }

  /** Waits with this lease until `end` fires. The lease ends unless the lock is acquired. */
  private async inTurn(
    { name, queue, prefix = queue, wait, kind = 'lock' }: Place,
    lease: Lease,
    {
      value = kind === 'term' ? '' : `${hostname()}, process ${process.pid}`,
      waitMs,
      end,
      signal,
    }: LockOptions & { readonly end: AbortController },
  ): Promise<Lock> {
    const stop = end.signal;
    const forget = atAbort([lease.signal], () => end.abort());
    try {
      const turn = await enqueueSurely({ requests: this.requests, lease, stop }, prefix, toWire(value));
      let hasWaited = false;
      const onWait = (): void => {
        hasWaited = true;
        if (waitMs === 0) end.abort();
      };
      await orAborted(wait(turn, { stop, onWait }), stop);
      if (hasWaited) await this.stillThere(name, turn, stop);
      // Checks the clock too: after a pause of this process the lease may be over before its signal could fire.
      if (!lease.isAlive || stop.aborted) throw stop.reason;
      if (this.leases.isClosed) throw new ClosedError();
      return new Lock(
        name,
        new Holding(this.requests, lease, kind, kind === 'term' ? signal : undefined),
        turn,
      );
    } catch (error) {
      const { aborted, reason } = lease.signal;
      await lease.abandon();
      if (!aborted) throw error;
      // Only close() releases a lease that still waits for its lock.
      throw reason instanceof LeaseLostError ? reason : new ClosedError();
    } finally {
      forget();
    }
  }

  /** Whether the caller runs in a `withLock` of the same queue. Work that outlives its `withLock` holds nothing. */
  private isHeldHere(queue: string): boolean {
    for (let frame = heldHere.getStore(); frame !== undefined; frame = frame.outer)
      if (frame.locks === this && toWire(frame.lock.key).startsWith(queue) && frame.lock.isHeld) return true;
    return false;
  }

  /** Rejects if the key was deleted while it waited, because then other clients would not see this holder. */
  private async stillThere(name: string, { key }: Turn, signal: AbortSignal): Promise<void> {
    const { count } = await this.requests.call(RPC.range, { key, count_only: true }, { signal });
    if (count === 0)
      throw new LockNotAcquiredError(
        `Another client deleted the key that waited for the lock '${name}'`,
        'Ask for the lock again, and find out which client deletes keys below its name.',
      );
  }
}

/** Creates the waiter's key. Tries again if the outcome is unknown. That is safe, because the same lease always has the same key. */
export async function enqueueSurely(
  {
    requests,
    lease,
    stop,
  }: { readonly requests: Requests; readonly lease: Lease; readonly stop: AbortSignal },
  prefix: string,
  value: string,
): Promise<Turn> {
  const session = { client: requests.client, lease: leaseId(lease.id) };
  return await untilKnown(async () => {
    try {
      return await orAborted(enqueue(session, prefix, value), stop);
    } catch (error) {
      throw errorOf(error, RPC.transaction);
    }
  });
}

function prefixOf(name: string, purpose: 'elections' | 'locks' = 'locks'): string {
  return toWire(ownPrefix(purpose, name));
}

function notAcquired({ prefix }: Requests, name: string, waitMs: number | undefined): LockNotAcquiredError {
  return new LockNotAcquiredError(
    waitMs === 0 ? `The lock '${name}' is not free` : `The lock '${name}' was not free within ${waitMs} ms`,
    `Raise waitMs, or see who holds it: synod get --prefix ${JSON.stringify(prefix + ownPrefix('locks', name))}.`,
  );
}
