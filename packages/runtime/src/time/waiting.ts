/** The ways to wait, on Node's clock. */
import { waitsOn } from '@synod/coordination/waiting/waits.ts';
import { timerMs } from '@synod/network/timers/timer-clock.ts';

/** Each keeps the process alive while it waits. */
export const CLOCK = onNode({ ref: true });
export const { sleep, withTimeout, pollUntil, backoff } = CLOCK;

/** The same, but the process may end meanwhile. */
export const UNREF = onNode({ ref: false });

function onNode({ ref }: { ref: boolean }) {
  const after = (delayMs: number, job: () => void): (() => void) => {
    const timer = setTimeout(job, timerMs(Math.max(0, delayMs)));
    if (!ref) timer.unref();
    return () => clearTimeout(timer);
  };
  const clock = { nowMs: () => performance.now(), after };
  return { ...clock, ...waitsOn(clock) };
}
