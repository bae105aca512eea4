/** Time and timers of a client or a server: the system's, or simulated ones in tests. */
import { performance } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';

/** Opaque to all but the clock that made it. */
export interface Timer {
  /** The timer no longer keeps the process alive. */
  unref(): unknown;
}

export interface TimerClock {
  /** Monotonic, in milliseconds. */
  nowMs(): number;
  /** The date, in milliseconds since 1970. May be set back. */
  dateMs(): number;
  setTimeout(job: () => void, delayMs: number): Timer;
  setInterval(job: () => void, everyMs: number): Timer;
  /** Stops a timer of either kind. Does nothing if there is none. */
  clear(timer: Timer | undefined): void;
  /** Runs the job at the end of this turn of the event loop. */
  defer(job: () => void): void;
  /** Resolves after the delay, or early when the signal fires. For a pause before the next attempt. */
  pause(delayMs: number, signal?: AbortSignal): Promise<void>;
  /** Marks work whose caller waits for its result. Simulated time goes on by itself until it settles. */
  awaited<Result>(work: Promise<Result>): Promise<Result>;
}

export const SYSTEM_CLOCK: TimerClock = {
  nowMs: () => performance.now(),
  dateMs: () => Date.now(),
  setTimeout: (job, delayMs) => setTimeout(job, timerMs(delayMs)),
  setInterval: (job, everyMs) => setInterval(job, timerMs(everyMs)),
  clear: (timer) => clearTimeout(timer as NodeJS.Timeout | undefined),
  defer: (job) => {
    setImmediate(job);
  },
  // It rejects only when the signal fires.
  pause: (delayMs, signal) => delay(timerMs(delayMs), undefined, { signal }).catch(() => undefined),
  awaited: (work) => work,
};

/** The longest duration of a Node timer: 24.8 days. A timer with more fires at once. */
export const TIMER_MS_MAX = 2 ** 31 - 1;

/** Shortens a duration to what a timer can run. */
export function timerMs(durationMs: number): number {
  return Math.min(durationMs, TIMER_MS_MAX);
}
