/**
 * Changes of keys as they happen. A watch survives lost connections and restarts of members: it continues after the last
 * revision it delivered, so every change arrives exactly once.
 */

import { EVENT_DELETE, type WatchResponse } from '@synod/client/etcd-messages.ts';
import { RPC } from '@synod/client/rpc.ts';
import { ResumingWatcher } from '@synod/client/watcher.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import { checkOptions, type OptionNames } from './argument-checks.ts';
import type { Cancellable } from './cancellation.ts';
import { AccessDeniedError, ClosedError, CompactedError, InvalidError, SynodError } from './errors.ts';
import { type Keys, selectionOf } from './key-selection.ts';
import { entryOf } from './operations.ts';
import { errorOf, type Requests } from './requests.ts';
import { StoredValue } from './stored-value.ts';
import { type Data, toText } from './text.ts';

/** Where a watch begins, and what it tells. */
export interface WatchOptions extends Cancellable {
  /** Starts with the changes of this revision. Default: only changes after the watch has begun. */
  readonly from?: number | undefined;
  /** Adds the key's previous entry to each change. */
  readonly previous?: boolean;
}

const OPTIONS: OptionNames<WatchOptions> = { from: true, previous: true, signal: true };

/** One change of one key. */
export type Change =
  | {
      readonly kind: 'put';
      readonly key: string;
      readonly revision: number;
      readonly entry: StoredValue;
      readonly previous: StoredValue | undefined;
    }
  | {
      readonly kind: 'delete';
      readonly key: string;
      readonly revision: number;
      readonly entry: undefined;
      readonly previous: StoredValue | undefined;
    };

/** Ends when its signal fires, when `close` is called, and when a loop over it is left. */
export class Watch implements AsyncIterable<Change>, AsyncDisposable {
  /** Resolves with the first revision whose changes will be delivered. Rejects if the watch cannot begin. */
  readonly begun: Promise<number>;
  private readonly clock: TimerClock;
  private readonly watcher: ResumingWatcher;
  private readonly answers: AsyncGenerator<WatchResponse>;
  /** Who needs which right for this watch. */
  private readonly needs: () => string | undefined;
  private onProgress: () => void = () => undefined;
  /** Requested in the constructor, so that the watch begins before the caller reads from it. */
  private first: Promise<IteratorResult<WatchResponse>> | undefined;

  /** @internal */
  constructor(requests: Requests, keys: Data | Keys, options: WatchOptions) {
    checkOptions('watch()', options, OPTIONS);
    const { from = 0, previous = false, signal } = options;
    if (!(from >= 0)) throw new InvalidError(`A watch from revision ${from}`, 'Revisions begin at 1.');
    const { promise, resolve, reject } = Promise.withResolvers<number>();
    this.begun = promise;
    // The error also reaches the reader of the changes, so an unused `begun` must not count as an unhandled rejection.
    this.begun.catch(() => undefined);
    this.clock = requests.clock;
    this.needs = () => requests.client.needs(RPC.watch, selectionOf(keys));
    this.watcher = new ResumingWatcher(
      requests.client,
      // Without progress, a watch of quiet keys would continue from a revision that was compacted long ago.
      { ...selectionOf(keys), start_revision: from, prev_kv: previous, progress_notify: true },
      { isPatient: true, onBegin: resolve },
    );
    this.watcher.closeAt(requests.closed);
    if (signal !== undefined) this.watcher.closeAt(signal);
    this.answers = this.watcher.answers();
    this.first = this.answers.next();
    this.first.then(
      ({ done, value }) => {
        if (done || value.canceled)
          reject(
            done ? new ClosedError('The watch was closed before it began') : refusal(value, this.needs()),
          );
      },
      (error: unknown) => {
        reject(errorOf(error, RPC.watch));
        this.close();
      },
    );
  }

  /** The changes one by one. @throws CompactedError if changes that it should deliver were compacted away */
  async *[Symbol.asyncIterator](): AsyncGenerator<Change> {
    for await (const batch of this.batches()) yield* batch;
  }

  /** The changes in groups, as they arrive. All changes of one revision are in the same group. @throws CompactedError */
  async *batches(): AsyncGenerator<readonly Change[]> {
    try {
      for (;;) {
        const next = this.first ?? this.answers.next();
        this.first = undefined;
        const { done, value } = await next;
        if (done) return;
        if (value.canceled) throw refusal(value, this.needs());
        if (value.events.length > 0) yield value.events.map(changeOf);
        else this.onProgress();
      }
    } catch (error) {
      throw errorOf(error, RPC.watch);
    } finally {
      this.close();
    }
  }

  /**
   * Yields the changes made before this call, beginning at `from`, then ends. The server reports its progress only once it has
   * sent everything, so this repeats the progress request until the server answers.
   * @param answers how many answers in a row, without changes between them, show that everything was sent
   */
  async *untilNow(answers: number): AsyncGenerator<readonly Change[]> {
    let left = answers;
    this.onProgress = () => {
      if (--left <= 0) this.close();
    };
    const ask = (): void => this.watcher.requestProgress();
    ask();
    const timer = this.clock.setInterval(ask, PROGRESS_MS);
    try {
      for await (const changes of this.batches()) {
        left = answers;
        yield changes;
      }
    } finally {
      this.clock.clear(timer);
    }
  }

  close(): void {
    this.watcher.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }
}

const PROGRESS_MS = 100;

function refusal({ compact_revision, cancel_reason }: WatchResponse, needs: string | undefined): SynodError {
  if (compact_revision > 0)
    return new CompactedError(`Changes up to revision ${compact_revision} are gone`, {
      compactedRevision: compact_revision,
    });
  const text = `The server ended the watch: ${cancel_reason}`;
  return cancel_reason.includes('permission denied')
    ? new AccessDeniedError(`${text}: ${needs}`)
    : new SynodError('SERVER', text, 'Open a new one.');
}

function changeOf({ type, kv, prev_kv }: WatchResponse['events'][number]): Change {
  const record = kv!;
  const facts = { key: toText(record.key), revision: record.mod_revision, previous: entryOf(prev_kv) };
  return type === EVENT_DELETE
    ? { kind: 'delete', entry: undefined, ...facts }
    : { kind: 'put', entry: new StoredValue(record), ...facts };
}
