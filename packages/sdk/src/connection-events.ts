/** Waits for a cluster that is not up yet, and tells the application of its connection. */
import { RPC } from '@synod/client/rpc.ts';
import { atAbort, type Cancellable, firstOf } from './cancellation.ts';
import { mayPass, type SynodError } from './errors.ts';
import type { Requests } from './requests.ts';

/** What `onConnection` of `connect()` is told. A change to another member is a `lost` and a `connected`. */
export type ConnectionEvent =
  | { readonly kind: 'connected'; readonly endpoint: string }
  | { readonly kind: 'lost'; readonly endpoint: string }
  /** `connect()` has found no member so far, and tries again. */
  | { readonly kind: 'waiting'; readonly error: SynodError };

const RETRY_MS = 500;
/** A connection without calls is tested this often. */
const TEST_EVERY_MS = 2_000;
/** Waiting does not mend a certificate or a scheme. */
const TLS_ADVICE = /`tls\.|\bTLS\b/;

interface Waiting extends Cancellable {
  readonly waitMs: number;
  readonly tell: (event: ConnectionEvent) => void;
}

/** Finds a member and signs in; needs neither a leader nor a permission. The first attempt has the whole time of a call. */
export async function firstAnswer(requests: Requests, { waitMs, tell, signal }: Waiting): Promise<void> {
  const { clock } = requests;
  const late = new AbortController();
  if (waitMs === 0) late.abort();
  const timer =
    waitMs > 0 && Number.isFinite(waitMs) ? clock.setTimeout(() => late.abort(), waitMs) : undefined;
  const end = signal === undefined ? late.signal : firstOf(signal, late.signal);
  let failure: SynodError | undefined;
  try {
    for (;;)
      try {
        await requests.call(RPC.status, {}, { signal: failure === undefined ? signal : end });
        return;
      } catch (error) {
        signal?.throwIfAborted();
        if (end.aborted) throw failure ?? error;
        if (!mayPass(error) || TLS_ADVICE.test((error as SynodError).message)) throw error;
        failure = error as SynodError;
        tell({ kind: 'waiting', error: failure });
        await clock.pause(RETRY_MS, end);
      }
  } finally {
    clock.clear(timer);
    late.abort();
  }
}

/**
 * Without this, only a call notices that a member is silent, or that one is back.
 * @internal
 */
export function keepTesting({ client, clock, closed }: Requests): void {
  let isTesting = false;
  const timer = clock.setInterval(async () => {
    if (isTesting) return;
    isTesting = true;
    await client.call(RPC.status, {}, { isBackground: true }).catch(() => client.probe(TEST_EVERY_MS));
    isTesting = false;
  }, TEST_EVERY_MS);
  timer.unref();
  atAbort([closed], () => clock.clear(timer));
}
