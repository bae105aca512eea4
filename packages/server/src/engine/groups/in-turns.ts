/** Takes the steps of a group's opening, while the member's other groups serve. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { LoadSteps } from '@synod/coordination/state/load-steps.ts';

const TURN_MS = 10;

export async function inTurns<Result>(steps: LoadSteps<Result>, signal: AbortSignal): Promise<Result> {
  // The steps must let go of the store before the group closes it.
  const giveUp = (): void => void steps.return(undefined as Result);
  signal.addEventListener('abort', giveUp);
  try {
    for (; !signal.aborted; await nextTurn())
      for (const endMs = performance.now() + TURN_MS; performance.now() < endMs; ) {
        const step = steps.next();
        if (step.done === true) return step.value;
      }
    throw signal.reason;
  } finally {
    signal.removeEventListener('abort', giveUp);
  }
}
