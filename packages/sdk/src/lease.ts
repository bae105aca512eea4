/**
 * Leases that are renewed until they are released. All leases of a client share one stream. A lease's signal fires before the
 * lease can end on the server, so that its holder can stop in time.
 */

import type { EtcdStream } from '@synod/client/etcd-client.ts';
import type { LeaseKeepAliveResponse, Message } from '@synod/client/etcd-messages.ts';
import { RPC } from '@synod/client/rpc.ts';
import { leaseId } from '@synod/coordination/state/values.ts';
import type { Timer, TimerClock } from '@synod/network/timers/timer-clock.ts';
import type { OptionNames } from './argument-checks.ts';
import type { Cancellable } from './cancellation.ts';
import { asHarmless, ClosedError, InvalidError, LeaseLostError, SynodError } from './errors.ts';
import { errorOf, type Requests } from './requests.ts';

/** How long a lease outlives its process. */
export interface LeaseOptions extends Cancellable {
  /** How long the lease lasts after its process dies or loses the cluster. Whole seconds, 10 by default. */
  readonly ttlSeconds?: number;
}

/** @internal */
export const LEASE_OPTIONS: OptionNames<LeaseOptions> = { ttlSeconds: true, signal: true };

type LeaseRequest = Message<'etcdserverpb.LeaseKeepAliveRequest'>;

const TTL_SECONDS_DEFAULT = 10;
/** Renew a lease after each third of its TTL. */
const RENEWALS_PER_TTL = 3;
/** The signal fires when this part of the TTL is left. Allows for clocks of different speeds, and for time to stop the work. */
const SAFETY_PART = 0.2;
/** The first and the longest delay before a lost stream is reopened. */
const RETRY_MS_MIN = 50;
const RETRY_MS_MAX = 1_000;
/** Close a connection that does not answer a ping within this time. */
const PROBE_TIMEOUT_MS = 1_000;
/**
 * Renew at another member if no renewal is answered for this time: the member may be dead, or cut off from the others. With the
 * default TTL, there is time for two more members before the signal fires.
 */
const SILENCE_MS = 1_500;
/** A server ends a stream on which too many renewals wait, 4,096 in Synod. The others wait here. */
const RENEWALS_UNDER_WAY_MAX = 1_000;
/** A cancelled caller waits at most this long for its lease to be revoked. */
const ABANDON_MS = 500;

/** Made by `synod.lease()`. Renewed until it is released, or until the cluster cannot be reached for too long. */
export class Lease implements AsyncDisposable {
  /** 16 hexadecimal digits, as `synod lease list` prints them. */
  readonly id: string;
  /** Fires with a LeaseLostError before the lease can end, or with an AbortError when it is released. */
  readonly signal: AbortSignal;
  private readonly keeper: LeaseKeeper;
  private readonly clock: TimerClock;
  private readonly controller = new AbortController();
  private ttlMs: number;
  /** On the monotonic clock. The server counts from a later moment, so it keeps the lease at least as long. */
  private endsAtMs: number;
  private renewalTimer: Timer | undefined;
  private endTimer: Timer | undefined;
  /** Resolves when the release has been answered. */
  private revoked: Promise<void> | undefined = undefined;
  /**
   * When each unanswered renewal was sent, the oldest first. Answers arrive in this order, and each extends the lease from the
   * moment at which its own renewal was sent.
   */
  private askedAtMs: number[] = [];

  /** @internal */
  constructor(
    keeper: LeaseKeeper,
    id: string,
    { ttlMs, grantedAtMs }: { ttlMs: number; grantedAtMs: number },
  ) {
    this.keeper = keeper;
    this.clock = keeper.clock;
    this.id = id;
    this.signal = this.controller.signal;
    this.ttlMs = ttlMs;
    this.endsAtMs = grantedAtMs + ttlMs;
    this.schedule(grantedAtMs);
  }

  /**
   * Checks the clock, so it is correct even if the signal could not fire yet, for instance after the process was paused. The
   * lease may still end between this check and the next write. To exclude that, use `held` of the lock as a condition of the
   * write's transaction.
   */
  get isAlive(): boolean {
    if (!this.signal.aborted && this.clock.nowMs() >= this.stopAtMs) this.lose('it was not renewed in time');
    return !this.signal.aborted;
  }

  /** @internal How long before the end of the lease its signal fires. */
  get warningMs(): number {
    return this.ttlMs * SAFETY_PART;
  }

  /** Ends the lease and deletes its keys. Never rejects: if no member answers, the lease ends when its TTL is over. */
  async release(): Promise<void> {
    if (!this.signal.aborted) {
      this.end(new DOMException(`The lease ${this.id} was released`, 'AbortError'));
      this.revoked = this.keeper.revoke(this);
    }
    await this.revoked;
  }

  /** @internal As `release`, but waits only briefly if the cluster does not answer. */
  async abandon(): Promise<void> {
    let timer: Timer | undefined;
    const late = new Promise<void>((resolve) => {
      timer = this.clock.setTimeout(resolve, ABANDON_MS);
    });
    await Promise.race([this.release(), late]);
    this.clock.clear(timer);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** @internal Records that a renewal is being sent. Returns true if an earlier one is still unanswered. */
  asked(): boolean {
    return this.askedAtMs.push(this.clock.nowMs()) > 1;
  }

  /** @internal Records the answer to a renewal. The server sends a TTL of 0 if the lease has ended. */
  answered(ttlSeconds: number): void {
    const askedAtMs = this.askedAtMs.shift();
    if (this.signal.aborted || askedAtMs === undefined) return;
    if (ttlSeconds <= 0) {
      this.lose('the cluster has ended it');
      return;
    }
    this.ttlMs = ttlSeconds * 1000;
    this.endsAtMs = askedAtMs + this.ttlMs;
    this.schedule(askedAtMs);
  }

  /** @internal The stream was lost, so the renewals sent on it get no answer. */
  unanswered(): void {
    this.askedAtMs = [];
  }

  /** @internal */
  lose(why: string): void {
    this.end(new LeaseLostError(`The lease ${this.id} is lost: ${why}`));
  }

  private get stopAtMs(): number {
    return this.endsAtMs - this.warningMs;
  }

  private schedule(fromMs: number): void {
    this.clock.clear(this.renewalTimer);
    this.clock.clear(this.endTimer);
    const now = this.clock.nowMs();
    const renewEveryMs = this.ttlMs / RENEWALS_PER_TTL;
    const renew = (): void => {
      this.renewalTimer = this.clock.setTimeout(renew, renewEveryMs);
      this.keeper.renew(this);
    };
    this.renewalTimer = this.clock.setTimeout(renew, Math.max(0, fromMs + renewEveryMs - now));
    this.endInTime();
  }

  /** Timers can run a little before their time by this clock, so each looks again. */
  private endInTime(): void {
    if (!this.isAlive) return;
    this.endTimer = this.clock.setTimeout(
      () => this.endInTime(),
      Math.ceil(this.stopAtMs - this.clock.nowMs()),
    );
  }

  private end(reason: Error): void {
    if (this.signal.aborted) return;
    this.clock.clear(this.renewalTimer);
    this.clock.clear(this.endTimer);
    this.keeper.forget(this);
    this.controller.abort(reason);
  }
}

/** Grants leases and renews them, all on one stream. */
export class LeaseKeeper {
  readonly clock: TimerClock;
  private readonly requests: Requests;
  private readonly leases = new Map<string, Lease>();
  /** Renewals that were sent on the stream and not answered. */
  private underWay = 0;
  /** Leases to renew as soon as fewer renewals are under way. */
  private readonly waiting = new Set<Lease>();
  private stream: EtcdStream<LeaseRequest> | undefined = undefined;
  /** Runs while renewals are under way, from the last answer. */
  private silence: Timer | undefined = undefined;
  private isOpening = false;
  /** No lease is granted any more, and no lock acquired. */
  isClosed = false;
  private readonly revocations = new Set<Promise<unknown>>();
  private retryMs = RETRY_MS_MIN;

  constructor(requests: Requests) {
    this.clock = requests.clock;
    this.requests = requests;
  }

  async grant({ ttlSeconds = TTL_SECONDS_DEFAULT, signal }: LeaseOptions): Promise<Lease> {
    if (!Number.isInteger(ttlSeconds) || ttlSeconds < 1)
      throw new InvalidError(`ttlSeconds is ${ttlSeconds}`, 'Give whole seconds, at least 1.');
    if (this.isClosed) throw new ClosedError();
    let grantedAtMs = 0;
    // A lease whose grant was not answered has no keys, and soon expires.
    const { ID, TTL } = await this.requests
      .untilKnownInTime(() => {
        grantedAtMs = this.clock.nowMs();
        return this.requests.call(RPC.leaseGrant, { TTL: ttlSeconds }, { signal });
      })
      .catch((error: unknown) => {
        throw this.isClosed && error instanceof SynodError ? new ClosedError() : asHarmless(error);
      });
    const lease = new Lease(this, ID, { ttlMs: TTL * 1000, grantedAtMs });
    // The answer came too late.
    if (!lease.isAlive) throw lease.signal.reason;
    this.leases.set(ID, lease);
    if (this.isClosed) {
      await lease.release();
      throw new ClosedError();
    }
    return lease;
  }

  renew(lease: Lease): void {
    if (this.stream === undefined) {
      this.open();
      return;
    }
    if (this.underWay >= RENEWALS_UNDER_WAY_MAX) {
      this.waiting.add(lease);
      return;
    }
    if (++this.underWay === 1) this.expectAnswer(true);
    // The connection may be dead without having been closed, for instance after a firewall dropped it. A failed probe makes the
    // client try other members.
    if (lease.asked()) this.requests.client.probe(PROBE_TIMEOUT_MS);
    this.stream.send({ ID: leaseId(lease.id) });
  }

  async revoke(lease: Lease): Promise<void> {
    const revocation = this.requests.untilKnownInTime(() =>
      this.requests.call(RPC.leaseRevoke, { ID: leaseId(lease.id) }),
    );
    this.revocations.add(revocation);
    try {
      await revocation;
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
    } finally {
      this.revocations.delete(revocation);
    }
  }

  forget(lease: Lease): void {
    this.leases.delete(lease.id);
    this.waiting.delete(lease);
    if (this.leases.size > 0) return;
    this.expectAnswer(false);
    this.stream?.cancel();
    this.stream = undefined;
  }

  refuseNew(): void {
    this.isClosed = true;
  }

  /** Releases all leases, so that others do not have to wait for them to expire. */
  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all([...this.leases.values()].map((lease) => lease.release()));
    await Promise.allSettled(this.revocations);
  }

  private expectAnswer(isExpected: boolean): void {
    this.clock.clear(this.silence);
    this.silence = undefined;
    if (!isExpected) return;
    // If this process was paused, the answer is in the socket. It is read before the end of the turn.
    const timer = this.clock.setTimeout(() => this.clock.defer(look), SILENCE_MS);
    const look = (): void => {
      if (this.silence === timer) this.stream?.leaveMember();
    };
    this.silence = timer;
  }

  /** Opens the stream and renews every lease. After a failure, tries again as long as there are leases. */
  private open(): void {
    if (this.isOpening || this.stream !== undefined || this.leases.size === 0) return;
    this.isOpening = true;
    let opened: EtcdStream<LeaseRequest> | undefined;
    let hasEnded = false;
    const listener = {
      onMessage: ({ ID, TTL }: LeaseKeepAliveResponse): void => {
        this.retryMs = RETRY_MS_MIN;
        this.expectAnswer(--this.underWay > 0);
        this.leases.get(ID)?.answered(TTL);
        const [next] = this.waiting;
        if (next === undefined) return;
        this.waiting.delete(next);
        this.renew(next);
      },
      onEnd: (): void => {
        hasEnded = true;
        if (opened !== undefined && this.stream === opened) this.lost();
      },
    };
    const { client } = this.requests;
    // A member that has lost the others ends the stream, so that the leases are renewed at another one in time.
    const options = { needsLeader: true };
    client.stream<LeaseRequest, LeaseKeepAliveResponse>(RPC.leaseKeepAlive, listener, options).then(
      (stream) => {
        this.isOpening = false;
        opened = stream;
        if (hasEnded) return this.lost();
        if (this.leases.size === 0) return stream.cancel();
        this.stream = stream;
        this.underWay = 0;
        this.waiting.clear();
        for (const lease of this.leases.values()) this.renew(lease);
      },
      (error: unknown) => {
        this.isOpening = false;
        const failure = errorOf(error, RPC.leaseKeepAlive);
        if (failure instanceof SynodError && failure.code === 'ACCESS_DENIED')
          for (const lease of [...this.leases.values()]) lease.lose(failure.message);
        this.lost();
      },
    );
  }

  private lost(): void {
    this.expectAnswer(false);
    this.stream = undefined;
    if (this.leases.size === 0) return;
    for (const lease of this.leases.values()) lease.unanswered();
    // The timers of the leases keep the process alive.
    this.clock.setTimeout(() => this.open(), this.retryMs).unref();
    this.retryMs = Math.min(2 * this.retryMs, RETRY_MS_MAX);
  }
}
