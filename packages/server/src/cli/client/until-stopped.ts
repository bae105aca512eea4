/** Waits while this process holds a lease: for some work, a signal to stop, or the loss of the lease. */
import type { LeaseSession } from '@synod/client/lease-session.ts';
import { CommandFailure } from '../../terminal/commands/command-failure.ts';
import { EXIT_FAILED } from '../../terminal/process/exit-codes.ts';

/**
 * Resolves when the work is done or `stop` is aborted. Without work, only `stop` ends the wait.
 * @throws CommandFailure if the lease is lost first
 */
export async function untilStopped<Result>(
  work: Promise<Result> | undefined,
  session: LeaseSession,
  stop: AbortSignal | undefined,
): Promise<Result> {
  let onAbort = (): void => undefined;
  const stopped = new Promise<undefined>((resolve) => {
    onAbort = () => resolve(undefined);
    if (stop?.aborted) onAbort();
    stop?.addEventListener('abort', onAbort, { once: true });
  });
  const lost = session.lost.then((why) => {
    throw new CommandFailure(EXIT_FAILED, `session expired: ${why}`);
  });
  try {
    return (await Promise.race([...(work === undefined ? [] : [work]), stopped, lost])) as Result;
  } finally {
    stop?.removeEventListener('abort', onAbort);
    // A loss after the end of the work does not matter.
    lost.catch(() => undefined);
  }
}
