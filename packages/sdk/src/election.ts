/** Elections: one of several candidates leads at a time, and every client can see which. Uses the keys of `synod elect` and Go's client. */
import { leaders as observe } from '@synod/client/leader-observer.ts';
import { RPC } from '@synod/client/rpc.ts';
import { firstCreated } from '@synod/client/turn.ts';
import { atAbort, type Cancellable } from './cancellation.ts';
import { ClosedError, LeaseLostError, LockNotAcquiredError, mayPass } from './errors.ts';
import { ownPrefix } from './key-selection.ts';
import type { Lock, LockOptions, Locks } from './lock.ts';
import { errorOf, type Requests } from './requests.ts';
import { StoredValue } from './stored-value.ts';
import { toWire } from './text.ts';

/** How `synod.lead()` campaigns. `value` is what `leader()` and `leaders()` show to others. `signal` also fires the signal of a term. */
export interface CandidateOptions extends Omit<LockOptions, 'waitMs'> {}

const RETRY_MS = 500;

/** One term of a leader, from winning the election until it resigns or loses its lease. */
export type Term = Lock;

/**
 * Campaigns repeatedly and yields each term it wins. The term ends when the loop's body ends. Leave the loop to stop
 * campaigning.
 */
export async function* terms(locks: Locks, name: string, options: CandidateOptions): AsyncGenerator<Term> {
  const { requests } = locks;
  const end = new AbortController();
  const { signal } = end;
  const forget = atAbort([options.signal, requests.stopping], () => end.abort(options.signal?.reason));
  try {
    while (!signal.aborted) {
      let term: Term;
      try {
        term = await locks.exclusive(name, { ...options, signal }, 'term');
      } catch (error) {
        if (signal.aborted || error instanceof ClosedError) return;
        if (!mayPass(error) && !(error instanceof LeaseLostError || error instanceof LockNotAcquiredError))
          throw error;
        // The candidate lost its lease or its key while it waited, or no member answered. Campaign again with a new lease.
        await requests.clock.pause(RETRY_MS, signal);
        continue;
      }
      try {
        yield term;
      } finally {
        await term.release();
      }
    }
  } finally {
    forget();
  }
}

/** The current leader's entry, with the value that this candidate published. Undefined if there is no leader. */
export async function leader(
  requests: Requests,
  name: string,
  options: Cancellable,
): Promise<StoredValue | undefined> {
  const answer = await requests.call(RPC.range, firstCreated(toWire(ownPrefix('elections', name))), options);
  const record = answer.kvs[0];
  return record === undefined ? undefined : new StoredValue(record);
}

/** The current leader, then each new one. */
export async function* leaders(
  requests: Requests,
  name: string,
  { signal }: Cancellable,
): AsyncGenerator<StoredValue> {
  // Not AbortSignal.any(), which would stay registered with the longest-lived of its sources.
  const stop = new AbortController();
  const forget = atAbort([signal, requests.closed], () => stop.abort());
  try {
    for await (const { record } of observe(
      requests.client,
      toWire(ownPrefix('elections', name)),
      stop.signal,
    ))
      yield new StoredValue(record);
  } catch (error) {
    throw errorOf(error, RPC.range);
  } finally {
    forget();
  }
}
