/** A barrier: each process waits until enough have arrived, and when leaving, until all have left. */
import { RPC } from '@synod/client/rpc.ts';
import { prefixRange, untilFirst } from '@synod/client/turn.ts';
import { atAbort } from './cancellation.ts';
import { ClosedError, InvalidError, LeaseLostError } from './errors.ts';
import { ownPrefix } from './key-selection.ts';
import { count } from './keys.ts';
import type { Lease, LeaseKeeper, LeaseOptions } from './lease.ts';
import { enqueueSurely } from './lock.ts';
import { op } from './operations.ts';
import { errorOf, type Requests, untilKnown } from './requests.ts';
import { toText, toWire } from './text.ts';
import { transact, when } from './transaction.ts';
import { Watch } from './watch.ts';

/** How `synod.barrier()` waits. */
export interface BarrierOptions extends LeaseOptions {
  /** How many processes must arrive. */
  readonly parties: number;
}

/** Returned to a party that has passed the barrier and has not left yet. */
export class Passage implements AsyncDisposable {
  /** Fires before the cluster can consider this party dead. */
  readonly signal: AbortSignal;
  private readonly leaveAll: () => Promise<void>;

  constructor(lease: Lease, leaveAll: () => Promise<void>) {
    this.signal = lease.signal;
    this.leaveAll = leaveAll;
  }

  /** Resolves when all parties have left or died; then the barrier can be used again. */
  leave(): Promise<void> {
    return this.leaveAll();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }
}

export async function passBarrier(
  { requests, leases }: { readonly requests: Requests; readonly leases: LeaseKeeper },
  name: string,
  { parties, ...options }: BarrierOptions,
): Promise<Passage> {
  if (!Number.isInteger(parties) || parties < 1)
    throw new InvalidError(`A barrier for ${parties} parties`, 'Give a whole number, at least 1.');
  const waiting = `${ownPrefix('barriers', name)}waiting/`;
  const open = `${ownPrefix('barriers', name)}open`;
  const lease = await leases.grant(options);
  const end = new AbortController();
  const stop = end.signal;
  const forget = atAbort([lease.signal, options.signal], () => end.abort());
  // Watch before counting, so as not to miss the opening: the last party to arrive opens the barrier for all.
  const opened = new Watch(requests, open, { signal: stop });
  try {
    await opened.begun;
    const { key } = await enqueueSurely({ requests, lease, stop }, toWire(waiting), '');
    if ((await count(requests, { prefix: waiting }, { signal: stop })) >= parties)
      await putOpen(requests, { open, key: toText(key), lease, stop });
    for await (const { kind, revision } of opened)
      if (kind === 'put') return new Passage(lease, () => leave(requests, { lease, waiting, revision }));
    throw new ClosedError();
  } catch (error) {
    const failure = whyStopped(lease, options.signal) ?? error;
    await lease.abandon();
    throw failure;
  } finally {
    forget();
    opened.close();
  }
}

/** Undefined if neither the caller nor the end of the lease ended the wait. */
function whyStopped({ signal: ended }: Lease, signal: AbortSignal | undefined): unknown {
  if (ended.reason instanceof LeaseLostError) return ended.reason;
  if (signal?.aborted) return signal.reason;
  // Only close() releases a lease that still waits at a barrier.
  return ended.aborted ? new ClosedError() : undefined;
}

/** Tries again if the outcome is unknown. That is safe, because it has no effect once this party has left. */
async function putOpen(
  requests: Requests,
  {
    open,
    key,
    lease,
    stop,
  }: { readonly open: string; readonly key: string; readonly lease: Lease; readonly stop: AbortSignal },
): Promise<void> {
  const opening = { if: [when(key).exists()], do: [op.put(open, '', { lease })] };
  await untilKnown(() => transact(requests, opening, { signal: stop }));
}

/** Waits only for parties that arrived before the barrier opened, because others may already wait for the next round. */
async function leave(
  { client, closed }: Requests,
  {
    lease,
    waiting,
    revision,
  }: { readonly lease: Lease; readonly waiting: string; readonly revision: number },
): Promise<void> {
  await lease.release();
  try {
    await untilFirst(client, prefixRange(toWire(waiting)), { revision }, { stop: closed });
  } catch (error) {
    throw errorOf(error, RPC.range);
  }
}
