/**
 * An in-memory copy of some keys that stays up to date. Reads need no request. If the cache was disconnected for so long that the
 * missed changes are compacted away, it reads all keys again and reports the differences.
 */

import { atAbort, type Cancellable } from './cancellation.ts';
import { ClosedError, CompactedError, mayPass, SynodError } from './errors.ts';
import type { Keys } from './key-selection.ts';
import { pages } from './keys.ts';
import { notify } from './listeners.ts';
import type { Requests } from './requests.ts';
import type { StoredValue } from './stored-value.ts';
import { type Change, Watch } from './watch.ts';

/** Delay between attempts while no member answers. */
const RETRY_MS = 500;
/** Delay between attempts while the cluster refuses. */
const REFUSED_RETRY_MS = 1_000;

/** A copy of some keys in memory, made by `synod.cache()`. Reading it needs no request. */
export class Cache implements AsyncDisposable {
  /** The revision of the copy's state. The cluster's revision may be higher if only other keys have changed. */
  revision = 0;
  /** Why the cache is not updated, such as a lost right. It goes on by itself when the cause is gone, and this is undefined again. */
  failure: SynodError | undefined = undefined;
  private readonly requests: Requests;
  private readonly keys: Keys;
  private readonly entries = new Map<string, StoredValue>();
  private readonly listeners = new Set<(changes: readonly Change[]) => void>();
  private readonly closing = new AbortController();

  private constructor(requests: Requests, keys: Keys) {
    this.requests = requests;
    this.keys = keys;
  }

  /** @internal Resolves when the copy is complete. `onFailure` hears when it ceases to follow. @throws SynodError */
  static async open(
    requests: Requests,
    keys: Keys,
    { signal }: Cancellable,
    onFailure = warnOfFailure,
  ): Promise<Cache> {
    const cache = new Cache(requests, keys);
    await cache.readAll({ signal });
    atAbort([signal, requests.closed, cache.closing.signal], () => {
      if (requests.closed.aborted) cache.failure = new ClosedError();
      cache.close();
    });
    cache.follow(onFailure);
    return cache;
  }

  get size(): number {
    return this.entries.size;
  }

  get(key: string): StoredValue | undefined {
    return this.entries.get(key);
  }

  has(key: string): boolean {
    return this.entries.has(key);
  }

  /** In no particular order. */
  values(): IterableIterator<StoredValue> {
    return this.entries.values();
  }

  [Symbol.iterator](): IterableIterator<StoredValue> {
    return this.entries.values();
  }

  /** Calls the listener after each change to the copy. @returns a function that removes the listener */
  onChange(listener: (changes: readonly Change[]) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** Resolves when the copy includes all writes made before this call. @throws SynodError */
  async refresh(options: Cancellable = {}): Promise<void> {
    this.tell(await this.readAll(options));
  }

  close(): void {
    this.closing.abort();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  private async follow(onFailure: (error: SynodError) => void): Promise<void> {
    const { signal } = this.closing;
    let mustRead = false;
    while (!signal.aborted)
      try {
        if (mustRead) await this.refresh({ signal });
        mustRead = false;
        const watch = new Watch(this.requests, this.keys, {
          from: this.revision + 1,
          previous: true,
          signal,
        });
        await watch.begun.catch((error: unknown) => {
          watch.close();
          throw error;
        });
        if (!signal.aborted) this.failure = undefined;
        for await (const changes of watch.batches()) this.apply(changes);
      } catch (error) {
        if (signal.aborted) return;
        if (!(error instanceof SynodError)) throw error;
        const isFirst = !mustRead;
        mustRead ||= !mayPass(error);
        if (error instanceof CompactedError && isFirst) continue;
        const isRefused = !mayPass(error) && !(error instanceof CompactedError);
        if (isRefused && this.failure === undefined) onFailure(error);
        if (isRefused) this.failure = error;
        await this.requests.clock.pause(isRefused ? REFUSED_RETRY_MS : RETRY_MS, signal);
      }
  }

  private apply(changes: readonly Change[]): void {
    // A refresh may already have included some of them.
    const fresh = changes.filter(({ revision }) => revision > this.revision);
    for (const { key, entry } of fresh)
      if (entry === undefined) this.entries.delete(key);
      else this.entries.set(key, entry);
    this.revision = fresh.at(-1)?.revision ?? this.revision;
    this.tell(fresh);
  }

  /** Reads all keys again. @returns the differences from the previous copy */
  private async readAll(options: Cancellable): Promise<readonly Change[]> {
    const found = new Map<string, StoredValue>();
    const { revision: before } = this;
    let revision = 0;
    for await (const page of pages(this.requests, this.keys, options)) {
      revision = page.revision;
      for (const entry of page.entries) found.set(entry.key, entry);
    }
    // The cluster was restored from a backup. Equal revisions may belong to different values.
    const isReplaced = revision < before;
    // Otherwise the watch has delivered newer changes during the read.
    if (revision < this.revision && !isReplaced) return [];
    const changes: Change[] = [];
    for (const [key, previous] of this.entries)
      if (!found.has(key)) changes.push({ kind: 'delete', key, revision, entry: undefined, previous });
    for (const [key, entry] of found) {
      const previous = this.entries.get(key);
      if (previous?.revision !== entry.revision || (isReplaced && previous.value !== entry.value))
        changes.push({ kind: 'put', key, revision: entry.revision, entry, previous });
    }
    this.entries.clear();
    for (const [key, entry] of found) this.entries.set(key, entry);
    this.revision = revision;
    return changes;
  }

  private tell(changes: readonly Change[]): void {
    if (changes.length === 0) return;
    notify(this.listeners, changes);
  }
}

function warnOfFailure({ message }: SynodError): void {
  process.emitWarning(
    `A cache, a configuration or a service's list is out of date, and keeps trying: ${message}`,
  );
}
