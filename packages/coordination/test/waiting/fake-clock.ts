/** A clock whose time passes only when a test says so. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type WaitClock, waitsOn } from '../../src/waiting/waits.ts';

export const WALL_CLOCK_START_MS = 1_000_000;

export function fakeClock() {
  let nowMs = 0;
  const timers = new Set<{ readonly atMs: number; readonly job: () => void }>();
  /** What would have stopped the member. */
  const crashes: unknown[] = [];
  const clock: WaitClock = {
    nowMs: () => nowMs,
    wallClockMs: () => WALL_CLOCK_START_MS + nowMs,
    after(delayMs, job) {
      const timer = { atMs: nowMs + delayMs, job };
      timers.add(timer);
      return () => timers.delete(timer);
    },
    random: () => 0.5,
    inBackground: (work) => void work.catch((error) => crashes.push(error)),
  };
  /** Promises settle before the first timer, and after each. */
  const pass = async (milliseconds: number): Promise<void> => {
    const endMs = nowMs + milliseconds;
    for (;;) {
      await nextTurn();
      const [next] = [...timers].sort((one, other) => one.atMs - other.atMs);
      if (next === undefined || next.atMs > endMs) break;
      timers.delete(next);
      nowMs = next.atMs;
      next.job();
    }
    nowMs = endMs;
  };
  return { ...clock, ...waitsOn(clock), timers, crashes, pass };
}
