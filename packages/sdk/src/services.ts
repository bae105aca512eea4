/**
 * Service discovery. Records have the layout of etcd's naming package (`services/NAME/ADDRESS` with a JSON value), so gRPC
 * resolvers for etcd find the services as `etcd:///services/NAME`. All applications share these keys, so a prefix goes into the
 * name. Members copy the records into Consul's catalogue, and a list has the catalogue's other instances too.
 */

import { randomInt } from 'node:crypto';
import { readServiceRecord } from '@synod/client/service-records.ts';
import { checkMilliseconds, checkOptions, type OptionNames } from './argument-checks.ts';
import { Cache } from './cache.ts';
import { atAbort, type Cancellable, firstOf, orAborted } from './cancellation.ts';
import { CatalogueList } from './catalogue-list.ts';
import { asHarmless, ClosedError, InvalidError, mayPass, SynodError } from './errors.ts';
import { ownPrefix } from './key-selection.ts';
import { put } from './keys.ts';
import type { Lease, LeaseKeeper, LeaseOptions } from './lease.ts';
import { notify, Warnings } from './listeners.ts';
import type { Requests } from './requests.ts';
import { Watch } from './watch.ts';

/** How clients reach one instance of a service. */
export interface Instance {
  /** `host:port`, or another form of address that the service's clients understand. */
  readonly address: string;
  readonly metadata?: unknown;
}

/** How `synod.register()` decides whether the instance is listed. */
export interface RegistrationOptions extends LeaseOptions {
  /**
   * The health check. The instance is not listed while it returns false, throws, or takes longer than `checkEveryMs`; in that case
   * its signal fires. Default: the instance is healthy while its process runs.
   */
  readonly check?: (options: { readonly signal: AbortSignal }) => unknown;
  /** The pause between two checks. 5,000 by default. */
  readonly checkEveryMs?: number;
}

const OPTIONS: OptionNames<RegistrationOptions> = {
  check: true,
  checkEveryMs: true,
  ttlSeconds: true,
  signal: true,
};
const CHECK_EVERY_MS = 5_000;
/** Without a check, a lost lease is replaced after this time. */
const RETRY_MS = 1_000;

/** A registration that lasts until it is closed. If its lease is lost, for instance after a long pause, it registers again. */
export class Registration implements AsyncDisposable {
  /** Why the last attempt to list the instance failed. It tries again by itself. */
  problem: SynodError | undefined = undefined;
  private readonly requests: Requests;
  private readonly leases: LeaseKeeper;
  private readonly options: RegistrationOptions;
  private readonly record: { readonly key: string; readonly value: string };
  private readonly everyMs: number;
  private readonly closing = new AbortController();
  private lease: Lease | undefined = undefined;
  /** Ends when the instance is off the list after `close`. */
  private loop: Promise<void> = Promise.resolve();

  private constructor(
    parts: { readonly requests: Requests; readonly leases: LeaseKeeper },
    record: Registration['record'],
    options: RegistrationOptions,
  ) {
    this.requests = parts.requests.withoutPrefix();
    this.leases = parts.leases;
    this.record = record;
    this.options = options;
    this.everyMs = options.check === undefined ? RETRY_MS : (options.checkEveryMs ?? CHECK_EVERY_MS);
    atAbort([options.signal, parts.requests.stopping, this.closing.signal], () =>
      this.closing.abort(options.signal?.aborted ? options.signal.reason : new ClosedError()),
    );
  }

  /** @internal */
  static async open(
    parts: { readonly requests: Requests; readonly leases: LeaseKeeper },
    service: string,
    instance: Instance,
    options: RegistrationOptions,
  ): Promise<Registration> {
    if (typeof instance?.address !== 'string' || instance.address === '')
      throw new InvalidError('`address` is missing', 'Give the address for clients as host:port.');
    checkOptions('An instance', instance, { address: true, metadata: true });
    checkOptions('register()', options, OPTIONS);
    checkMilliseconds('checkEveryMs', options.checkEveryMs);
    if (options.check !== undefined && typeof options.check !== 'function')
      throw new InvalidError(
        '`check` is no function',
        'Give one that returns false while the instance cannot serve.',
      );
    const { address, metadata = null } = instance;
    const value = JSON.stringify({ Op: 0, Addr: address, Metadata: metadata });
    const registration = new Registration(
      parts,
      { key: keysOf(parts.requests, service) + address, value },
      options,
    );
    try {
      await registration.update();
    } catch (error) {
      await registration.close();
      throw asHarmless(error);
    }
    registration.loop = registration.keepUpdated();
    return registration;
  }

  /** Whether clients find this instance now, as far as this process knows. */
  get isListed(): boolean {
    return this.lease?.isAlive === true;
  }

  async close(): Promise<void> {
    this.closing.abort(new ClosedError());
    await this.loop;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async keepUpdated(): Promise<void> {
    const { signal } = this.closing;
    const warnings = new Warnings();
    for (;;) {
      await this.requests.clock.pause(this.everyMs, signal);
      if (signal.aborted) break;
      try {
        await this.update();
        this.problem = undefined;
        warnings.forget();
      } catch (error) {
        if (signal.aborted || error instanceof ClosedError) break;
        if (!(error instanceof SynodError)) throw error;
        this.problem = error;
        // A lease is lost at once if an outage has delayed its grant.
        if (!mayPass(error) && error.code !== 'LEASE_LOST')
          warnings.tell(`${this.record.key} cannot be registered: ${error.message}`);
      }
    }
    await this.lease?.release();
  }

  /** Lists the instance or takes it off the list, as its health requires. */
  private async update(): Promise<void> {
    const { signal } = this.closing;
    const isHealthy = await this.isHealthy();
    signal.throwIfAborted();
    if (isHealthy === this.isListed) return;
    if (!isHealthy) return await this.lease?.release();
    const lease = await this.leases.grant({ ...this.options, signal });
    try {
      const { revision } = await put(this.requests, this.record.key, this.record.value, { lease, signal });
      // A user may have the right to write the key, and not to read it.
      this.releaseIfDeleted(lease, revision).catch(() => undefined);
    } catch (error) {
      await lease.abandon();
      throw error;
    }
    this.lease = lease;
  }

  /** Another process with the same address may have taken the key with it. The next update then registers again. */
  private async releaseIfDeleted(lease: Lease, revision: number): Promise<void> {
    for await (const { kind } of new Watch(this.requests, this.record.key, {
      from: revision + 1,
      signal: lease.signal,
    }))
      if (kind === 'delete') await lease.release();
  }

  private async isHealthy(): Promise<boolean> {
    const { check } = this.options;
    if (check === undefined) return true;
    const over = new AbortController();
    const timer = this.requests.clock.setTimeout(() => over.abort(), this.everyMs);
    const signal = firstOf(over.signal, this.closing.signal);
    try {
      return (await orAborted(Promise.resolve(check({ signal })), signal)) !== false;
    } catch {
      return false;
    } finally {
      this.requests.clock.clear(timer);
      over.abort();
    }
  }
}

/** The instances of a service, kept up to date: those of `register()`, and the healthy ones that Consul's clients have registered. */
export class Service implements AsyncDisposable {
  private readonly cache: Cache;
  private readonly catalogue: CatalogueList;
  private readonly listeners = new Set<(instances: readonly Instance[]) => void>();
  /** Undefined after a change. `pick` may be called for every request, and reading the records takes time. */
  private known: readonly Instance[] | undefined = undefined;
  private next = randomInt(2 ** 31);

  private constructor(cache: Cache, catalogue: CatalogueList) {
    this.cache = cache;
    this.catalogue = catalogue;
    catalogue.onChange = () => {
      this.known = undefined;
      if (this.listeners.size > 0) notify(this.listeners, this.instances);
    };
    cache.onChange(catalogue.onChange);
  }

  /** @internal */
  static async open(requests: Requests, service: string, options: Cancellable): Promise<Service> {
    const cache = await Cache.open(requests.withoutPrefix(), { prefix: keysOf(requests, service) }, options);
    try {
      return new Service(cache, await CatalogueList.open(requests, requests.plainName(service), options));
    } catch (error) {
      cache.close();
      throw error;
    }
  }

  /** Why the list is not updated, such as a lost right. It goes on by itself when the cause is gone, and this is undefined again. */
  get problem(): SynodError | undefined {
    return this.cache.failure ?? this.catalogue.failure;
  }

  get instances(): readonly Instance[] {
    if (this.known !== undefined) return this.known;
    const own = [...this.cache].flatMap(({ value }) => readServiceRecord(value) ?? []);
    const addresses = new Set(own.map(({ address }) => address));
    this.known = [...own, ...this.catalogue.instances.filter(({ address }) => !addresses.has(address))];
    return this.known;
  }

  /** Returns the instances in turn, one per call. Undefined if there is none. */
  pick(): Instance | undefined {
    const { instances } = this;
    return instances.length === 0 ? undefined : instances[this.next++ % instances.length];
  }

  /** Calls the listener with the new list after each change. @returns a function that removes the listener */
  onChange(listener: (instances: readonly Instance[]) => void): () => void {
    const own = (instances: readonly Instance[]): void => listener(instances);
    this.listeners.add(own);
    return () => this.listeners.delete(own);
  }

  close(): void {
    this.cache.close();
    this.catalogue.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }
}

/** @throws InvalidError */
function keysOf(requests: Requests, service: string): string {
  // With a prefix, an empty or missing name would pass.
  ownPrefix('services', service);
  return ownPrefix('services', requests.plainName(service));
}
