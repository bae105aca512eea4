/** Waits for a thread, a process or a member that may be down. */
import { withTimeout } from '@synod/runtime/time/waiting.ts';

/** Undefined: the answer has rejected, or is late. Whoever keeps the other side running reports that. */
export function answerOrNothing<Output>(
  answer: Promise<Output>,
  timeoutMs = 1_000,
): Promise<Output | undefined> {
  return withTimeout(answer, timeoutMs, 'the answer').catch(() => undefined);
}
