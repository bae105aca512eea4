/** The object that `connect()` returns. Has a documented method for each feature of the SDK; the other files implement them. */

import type { StandardSchemaV1 } from '@standard-schema/spec';
import { checkOptions, graceOf } from './argument-checks.ts';
import type { BarrierOptions, Passage } from './barrier.ts';
import { Cache } from './cache.ts';
import type { Cancellable } from './cancellation.ts';
import type { Configuration } from './configuration.ts';
import { type CandidateOptions, leader, leaders, type Term, terms } from './election.ts';
import { type HistoryOptions, history } from './history.ts';
import type { Keys } from './key-selection.ts';
import { count, get, type ListOptions, list, put, type ReadOptions, remove } from './keys.ts';
import { LEASE_OPTIONS, type Lease, LeaseKeeper, type LeaseOptions } from './lease.ts';
import { type Lock, type LockOptions, Locks } from './lock.ts';
import type { DeleteOptions, DeleteResult, PutOptions, PutResult } from './operations.ts';
import { Queue } from './queue.ts';
import type { QueueOptions } from './queue-calls.ts';
import type { Requests } from './requests.ts';
import type { Job, Schedule, ScheduleOptions } from './schedule.ts';
import { askForRun, type RunRecord, type RunsOptions, runsOf } from './schedule-runs.ts';
import type { Instance, Registration, RegistrationOptions, Service } from './services.ts';
import { type CloseOptions, Shutdown } from './shutdown.ts';
import type { StoredValue } from './stored-value.ts';
import type { Data } from './text.ts';
import { Topic, type TopicOptions } from './topic.ts';
import { type Operations, type Transaction, type TransactionResult, transact } from './transaction.ts';
import { type Change, Watch, type WatchOptions } from './watch.ts';

/** A connection to a cluster, made by `connect()`. Finds another member when one fails. */
export class Synod implements AsyncDisposable {
  private readonly requests: Requests;
  private readonly leases: LeaseKeeper;
  private readonly locks: Locks;
  /** The names of the schedules that run. */
  private readonly schedules = new Set<string>();
  private readonly shutdown: Shutdown;

  /** @internal Use `connect()`. */
  constructor(requests: Requests) {
    this.requests = requests;
    this.leases = new LeaseKeeper(requests);
    this.locks = new Locks(requests, this.leases);
    this.shutdown = new Shutdown(requests, this.leases);
  }

  /** The key's entry, or undefined if there is none. */
  get(key: Data, options: ReadOptions = {}): Promise<StoredValue | undefined> {
    return get(this.requests, key, options);
  }

  /**
   * Entries in key order, fetched page by page and all from one revision.
   * @example
   * for await (const entry of synod.list({ prefix: 'users/' })) console.log(entry.key, entry.value);
   */
  list(keys: Keys, options: ListOptions = {}): AsyncGenerator<StoredValue> {
    return list(this.requests, keys, options);
  }

  /** How many keys there are. */
  count(keys: Keys, options: ReadOptions = {}): Promise<number> {
    return count(this.requests, keys, options);
  }

  /** Writes a key. */
  put(key: Data, value: Data, options: PutOptions & Cancellable = {}): Promise<PutResult> {
    return put(this.requests, key, value, options);
  }

  /** Deletes a key, or all keys of a range. */
  delete(keys: Data | Keys, options: DeleteOptions & Cancellable = {}): Promise<DeleteResult> {
    return remove(this.requests, keys, options);
  }

  /**
   * Checks conditions and runs operations atomically.
   * @example
   * const claim = await synod.transaction({
   *   if: [when('owner').isMissing()],
   *   do: [op.put('owner', 'ann')],
   *   else: [op.get('owner')],
   * });
   * if (!claim.succeeded) console.log('taken by', claim.results[0]?.value);
   */
  transaction<const Do extends Operations = [], const Else extends Operations = []>(
    transaction: Transaction<Do, Else>,
    options?: Cancellable,
  ): Promise<TransactionResult<Do, Else>> {
    return transact(this.requests, transaction, options);
  }

  /**
   * Changes as they happen. After a lost connection, the watch resumes without gaps or duplicates.
   * @example
   * for await (const change of synod.watch({ prefix: 'jobs/' })) {
   *   console.log(change.kind, change.key, change.entry?.value);
   * }
   */
  watch(keys: Data | Keys, options: WatchOptions = {}): Watch {
    return new Watch(this.requests, keys, options);
  }

  /** Changes from the last compaction to now, oldest first. */
  history(keys: Data | Keys, options: HistoryOptions = {}): AsyncGenerator<Change> {
    return history(this.requests, keys, options);
  }

  /**
   * An in-memory copy of these keys that stays up to date.
   * @example
   * const flags = await synod.cache({ prefix: 'flags/' });
   * console.log(flags.get('flags/dark-mode')?.value);
   */
  cache(keys: Keys, options: Cancellable = {}): Promise<Cache> {
    return Cache.open(this.requests, keys, options);
  }

  /**
   * A lease that is renewed until it is released. Keys attached to it are deleted when it ends.
   * @example
   * const lease = await synod.lease({ ttlSeconds: 10 });
   * await synod.put('online/ann', 'yes', { lease });
   * await lease.release(); // deletes the key
   */
  async lease(options: LeaseOptions = {}): Promise<Lease> {
    checkOptions('lease()', options, LEASE_OPTIONS);
    return await this.leases.grant(options);
  }

  /** Waits for the lock and acquires it: `await using lock = await synod.lock('deploy')`. */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return this.locks.exclusive(name, options);
  }

  /**
   * Runs the work with the lock held, then always releases it. Rejects if the caller already runs with this lock held.
   * @example
   * await synod.withLock('deploy', async (lock) => {
   *   // The write takes effect only while the lock is held.
   *   await synod.transaction({ if: [lock.held], do: [op.put('release', '42')] });
   * });
   */
  withLock<Result>(
    name: string,
    work: (lock: Lock) => Result | Promise<Result>,
    options: LockOptions = {},
  ): Promise<Result> {
    return this.locks.during(name, work, options);
  }

  /** One of `places` permits of a semaphore. Give it a name of its own: a `lock` of the same name takes only one of the places. */
  permit(name: string, places: number, options: LockOptions = {}): Promise<Lock> {
    return this.locks.permit(name, places, options);
  }

  /** For any number of readers at once, or one writer. A `lock` of the same name counts as a writer. */
  readLock(name: string, options: LockOptions = {}): Promise<Lock> {
    return this.locks.shared(name, 'read', options);
  }

  /** Excludes readers and other writers. */
  writeLock(name: string, options: LockOptions = {}): Promise<Lock> {
    return this.locks.shared(name, 'write', options);
  }

  /** Waits until `parties` processes have arrived. */
  async barrier(name: string, options: BarrierOptions): Promise<Passage> {
    const { passBarrier } = await import('./barrier.ts');
    return await passBarrier({ requests: this.requests, leases: this.leases }, name, options);
  }

  /**
   * Campaigns repeatedly, and yields each term that it wins.
   * @example
   * for await (const term of synod.lead('scheduler')) {
   *   await dispatchUntil(term.signal); // the signal fires before another process can lead
   * }
   */
  lead(name: string, options: CandidateOptions = {}): AsyncGenerator<Term> {
    return terms(this.locks, name, options);
  }

  /** The current leader's entry, with the value that this candidate published. Undefined if there is no leader. */
  leader(name: string, options: Cancellable = {}): Promise<StoredValue | undefined> {
    return leader(this.requests, name, options);
  }

  /** The current leader, then each new one. */
  leaders(name: string, options: Cancellable = {}): AsyncGenerator<StoredValue> {
    return leaders(this.requests, name, options);
  }

  /**
   * Runs the job at each due time of a cron pattern, in one of the processes that have this schedule.
   * @example
   * await synod.schedule('0 3 * * *', ({ due }) => console.log('cleaning up for', due), {
   *   name: 'clean-up',
   *   timeZone: 'Europe/Berlin',
   * });
   */
  async schedule(pattern: string, job: Job, options: ScheduleOptions = {}): Promise<Schedule> {
    const { Schedule: Opened } = await import('./schedule.ts');
    const parts = { requests: this.requests, leases: this.leases, names: this.schedules };
    return await Opened.open(parts, pattern, job, options);
  }

  /** Asks for one more run of a schedule, which need not run in this process. @returns its due time, by which `runs()` knows it */
  runNow(schedule: string, options: Cancellable = {}): Promise<Date> {
    return askForRun(this.requests, schedule, options);
  }

  /** The outcomes of a schedule's latest runs, newest first. */
  runs(schedule: string, options: RunsOptions = {}): Promise<RunRecord[]> {
    return runsOf(this.requests, schedule, options);
  }

  /**
   * Settings below a prefix, checked by a validator (Zod, Valibot, ArkType, …) and kept up to date.
   * @example
   * const limits = await synod.configuration('limits/', z.object({ users: z.number().default(10) }));
   * await limits.set({ users: 20 });
   * console.log(limits.value.users);
   */
  async configuration<Schema extends StandardSchemaV1>(
    prefix: string,
    schema: Schema,
    options: Cancellable = {},
  ): Promise<Configuration<Schema>> {
    const { Configuration: Opened } = await import('./configuration.ts');
    return await Opened.open(this.requests, prefix, schema, options);
  }

  /** Registers this process as an instance of a service for as long as it runs and passes its `check`, or until the signal fires. */
  async register(
    service: string,
    instance: Instance,
    options: RegistrationOptions = {},
  ): Promise<Registration> {
    const { Registration: Opened } = await import('./services.ts');
    const parts = { requests: this.requests, leases: this.leases };
    return await Opened.open(parts, service, instance, options);
  }

  /**
   * The instances of a service, kept up to date.
   * @example
   * await synod.register('api', { address: '10.0.0.5:80' }); // in the process that serves
   * const api = await synod.service('api'); // in the processes that call it
   * console.log(api.pick()?.address);
   */
  async service(name: string, options: Cancellable = {}): Promise<Service> {
    const { Service: Opened } = await import('./services.ts');
    return await Opened.open(this.requests, name, options);
  }

  /**
   * A durable work queue, which is created at its first use. A name that ends with `.fifo` keeps each group in order. Not on etcd.
   * @example
   * const mail = synod.queue<{ to: string }>('mail', { attempts: 5 });
   * await mail.send({ to: 'ann@example.com' });
   * await mail.work((message) => console.log(message.data.to), { concurrency: 8 });
   */
  queue<Payload = unknown>(name: string, options: QueueOptions = {}): Queue<Payload> {
    return new Queue(this.requests, name, options);
  }

  /**
   * A topic, which delivers each message to all its queues. It is created at its first use. Not on etcd.
   * @example
   * const orders = synod.topic<{ total: number }>('orders');
   * await orders.subscribe('review', { filter: { total: [{ numeric: ['>', 100] }] } });
   * await orders.publish({ total: 120 });
   */
  topic<Payload = unknown>(name: string, options: TopicOptions = {}): Topic<Payload> {
    return new Topic(this.requests, name, options);
  }

  /**
   * Takes this process's services off the list, and begins no more terms, runs or messages. Lets what runs finish within `graceMs`.
   * Then releases all leases and closes the connection.
   */
  close(options?: CloseOptions): Promise<void>;
  close(): Promise<void>;
  async close(options?: CloseOptions): Promise<void> {
    await this.shutdown.close(graceOf('close()', options));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
