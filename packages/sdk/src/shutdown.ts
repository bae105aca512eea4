/**
 * Closes a connection in this order: nothing new begins; what runs may finish within the grace; the signals of the rest fire, and
 * it gets a moment to end; the leases are released; the connection closes. Leases are renewed until they are released.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Timer, TimerClock } from '@synod/network/timers/timer-clock.ts';
import { atAbort } from './cancellation.ts';
import type { Lease, LeaseKeeper } from './lease.ts';
import type { Requests, Stoppable } from './requests.ts';

/** What `close()` takes. */
export interface CloseOptions {
  /**
   * How long held locks, terms, runs, handlers and calls may take to finish. Then their signals fire. `close()` ends at most a
   * second later, also if no member answers. Default: the signals fire at once.
   */
  readonly graceMs?: number | undefined;
}

/** After the grace, work gets this long to obey its signal, and members get as long to answer the releases. */
const AFTER_GRACE_MS = 450;
/** Without a grace, work gets what the signal of a lease promises with the default TTL. */
const WITHOUT_GRACE_MS = 2_000;
/** Timers can run a little early. */
const TIMER_SLACK_MS = 5;

/** The holdings whose work the running function is a part of. */
const within = new AsyncLocalStorage<readonly Holding[]>();

/** A lock, a term or a run, for as long as its lease lasts. */
export class Holding implements Stoppable {
  readonly lease: Lease;
  /** Fires when the lease ends, or earlier to ask the work to end. */
  readonly signal: AbortSignal;
  /** `lock`: the SDK does not know whether any code works under it. `term`: its signal fires as soon as `close()` is called. */
  readonly kind: 'lock' | 'term' | 'work';
  private readonly clock: TimerClock;
  private readonly controller = new AbortController();
  private readonly ended = Promise.withResolvers<void>();
  private askedAtMs = Number.POSITIVE_INFINITY;

  /** @internal */
  constructor({ running, clock }: Requests, lease: Lease, kind: Holding['kind'], signal?: AbortSignal) {
    this.lease = lease;
    this.signal = this.controller.signal;
    this.kind = kind;
    this.clock = clock;
    running.add(this);
    const forget = atAbort([signal], () => this.askToEnd(signal?.reason));
    atAbort([lease.signal], () => {
      forget();
      running.delete(this);
      this.askToEnd(lease.signal.reason);
      this.ended.resolve();
    });
  }

  /** Whether the work has had the time to end that the signal of its lease promises. */
  get hadItsTime(): boolean {
    return this.clock.nowMs() - this.askedAtMs >= this.lease.warningMs;
  }

  /** Lets a `close()` inside the work know that it must not wait for that work. */
  run<Result>(work: () => Result): Result {
    return within.run(
      [...(within.getStore() ?? []).filter(({ lease }) => !lease.signal.aborted), this],
      work,
    );
  }

  askToEnd(reason: unknown = new DOMException('The connection is being closed', 'AbortError')): void {
    this.askedAtMs = Math.min(this.askedAtMs, this.clock.nowMs());
    this.controller.abort(reason);
  }

  stop(): Promise<void> {
    return this.ended.promise;
  }
}

export class Shutdown {
  private readonly requests: Requests;
  private readonly leases: LeaseKeeper;
  /** Each is asked to stop only once. */
  private readonly stops = new Map<Stoppable, Promise<void>>();
  private graceEndsAtMs = 0;
  private closed: Promise<void> | undefined = undefined;

  constructor(requests: Requests, leases: LeaseKeeper) {
    this.requests = requests;
    this.leases = leases;
  }

  /** The first call decides the grace. */
  close(graceMs: number | undefined): Promise<void> {
    const { clock, running } = this.requests;
    const own: readonly Stoppable[] = within.getStore()?.filter((one) => running.has(one)) ?? [];
    if (this.closed === undefined) {
      // Set first, because listeners of the signals may call close() again.
      const { promise, resolve } = Promise.withResolvers<void>();
      this.closed = clock.awaited(promise);
      this.graceEndsAtMs = clock.nowMs() + (graceMs ?? 0);
      this.requests.beginStop();
      const released = graceMs === undefined ? this.endAtOnce(own) : this.endInGrace(graceMs);
      resolve(released.finally(() => this.requests.close()));
    }
    if (own.length === 0 || graceMs === undefined) return this.closed;
    // The caller's own work cannot finish while it waits here. The connection closes when it has.
    return Promise.race([this.closed, this.finished((one) => !own.includes(one))]);
  }

  /** Work that calls `close()` is taken to be over. So is the work under a lock of `lock()`, which may be held for a process's life. */
  private async endAtOnce(own: readonly Stoppable[]): Promise<void> {
    const works = (one: Stoppable): boolean =>
      !own.includes(one) && !(one instanceof Holding && one.kind === 'lock');
    this.askAllToEnd();
    await atMost(this.requests.clock, WITHOUT_GRACE_MS, this.finished(works));
    await this.release(works);
  }

  private async endInGrace(graceMs: number): Promise<void> {
    const { clock } = this.requests;
    const all = (): boolean => true;
    const calls = this.requests.callsEnded();
    await atMost(
      clock,
      graceMs,
      Promise.all([this.finished(all), calls]).then(() => this.finished(all)),
    );
    this.askAllToEnd();
    await atMost(clock, AFTER_GRACE_MS, this.finished(all));
    await atMost(clock, this.graceLeftMs + AFTER_GRACE_MS, this.release(all));
  }

  private get graceLeftMs(): number {
    return Math.max(0, Math.ceil(this.graceEndsAtMs - this.requests.clock.nowMs()));
  }

  private get holdings(): readonly Holding[] {
    return [...this.requests.running].filter((one) => one instanceof Holding);
  }

  private askAllToEnd(): void {
    this.leases.refuseNew();
    for (const holding of this.holdings) holding.askToEnd();
  }

  /** Also waits for what begins meanwhile, such as a lock that a handler takes. */
  private async finished(counts: (one: Stoppable) => boolean): Promise<void> {
    for (const seen = new Set<Stoppable>(); ; ) {
      const fresh = [...this.requests.running].filter((one) => counts(one) && !seen.has(one));
      if (fresh.length === 0) return;
      for (const one of fresh) {
        seen.add(one);
        if (!this.stops.has(one)) this.stops.set(one, one.stop({ graceMs: this.graceLeftMs }));
      }
      await Promise.allSettled(fresh.map((one) => this.stops.get(one)));
    }
  }

  /** A lease under which work may still go on is left to expire, so that no other process enters early. */
  private release(mayWork: (one: Holding) => boolean): Promise<void> {
    for (const one of this.holdings)
      if (mayWork(one) && !one.hadItsTime) one.lease.lose('the connection was closed');
    return this.leases.close();
  }
}

async function atMost(clock: TimerClock, limitMs: number, work: Promise<unknown>): Promise<void> {
  let timer: Timer | undefined;
  const late = new Promise<void>((resolve) => {
    timer = clock.setTimeout(resolve, limitMs + TIMER_SLACK_MS);
  });
  await Promise.race([work, late]).finally(() => clock.clear(timer));
}
