/** Waits for a cluster that is temporarily unavailable, for callers that wait for locks or events anyway. */
import { STATUS } from '@synod/network/grpc/status.ts';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import { CallFailure } from './call-failure.ts';
import { RETRY_DELAY_MS_MAX } from './limits.ts';

/** Whether the cluster did not answer in time, so that the same call may succeed later. */
export function mayPass(error: unknown): error is CallFailure {
  if (!(error instanceof CallFailure)) return false;
  const { code } = error.status;
  return code === STATUS.unavailable || code === STATUS.deadlineExceeded;
}

/** Repeats a call until it succeeds. Only for calls that are harmless to repeat. Returns undefined at the signal. */
export async function answerAtLast<Answer>(
  { clock }: { readonly clock: TimerClock },
  ask: () => Promise<Answer>,
  stop: AbortSignal,
  onFailure?: (failure: CallFailure) => void,
): Promise<Answer | undefined> {
  while (!stop.aborted)
    try {
      return await ask();
    } catch (error) {
      if (stop.aborted) return undefined;
      if (!mayPass(error)) throw error;
      onFailure?.(error);
      await clock.pause(RETRY_DELAY_MS_MAX, stop);
    }
  return undefined;
}
