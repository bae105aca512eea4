/** Implements the engine's Clock: monotonic time, and jobs for the end of the present turn of the event loop. */
import type { Clock } from '@synod/consensus';
import { atTurnEnd } from '@synod/network/timers/turn-end.ts';

export const CLOCK: Clock = {
  nowMs: () => performance.now(),
  defer: atTurnEnd,
};
