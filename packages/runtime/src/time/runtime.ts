/** Time, chance and failure on Node, for the engine and for the pure code that operates the cluster. */
import { AssertionFailure, type Clock } from '@synod/consensus';
import type { ControlRuntime } from '@synod/coordination/control/ports.ts';
import { atTurnEnd } from '@synod/network/timers/turn-end.ts';
import { SPARE_TIME } from './spare-time.ts';
import { UNREF } from './waiting.ts';

export const NODE_RUNTIME: ControlRuntime = {
  ...UNREF,
  wallClockMs: () => Date.now(),
  random: Math.random,
  inBackground: (work) => void work.catch(crash),
};

/** For a handler that turns any error into an answer. A failed assertion also ends the process, as it does everywhere else. */
export function crashOnBug(error: unknown): void {
  if (error instanceof AssertionFailure) crash(error);
}

/** Outside every promise, so that no handler further up can catch it. */
function crash(error: unknown): void {
  process.nextTick(() => {
    throw error;
  });
}

/** Implements the engine's Clock: monotonic time, and jobs for the end of the present turn of the event loop. */
export const CLOCK: Clock = {
  nowMs: () => performance.now(),
  defer: atTurnEnd,
  deferBulk: (step, spentMs) => SPARE_TIME.later(step, spentMs),
  isQuiet: () => SPARE_TIME.isQuiet(),
};
