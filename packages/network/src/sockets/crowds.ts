/**
 * Spreads what thousands of connections do at once over turns of the event loop. Node would begin all their requests, or close all of
 * them, in one turn.
 */
import type { Duplex } from 'node:stream';
import { atTurnEnd } from '../timers/turn-end.ts';

export const TURN_STEPS_MAX = 256;

/** @returns a function that runs a step now, unless this turn has had its steps. Steps keep their order. */
export function pace(stepsMax: number): (step: () => void) => void {
  const waiting: (() => void)[] = [];
  let steps = 0;
  const renew = (): void => {
    const due = waiting.splice(0, stepsMax);
    steps = due.length;
    if (steps > 0) atTurnEnd(renew);
    for (const step of due) step();
  };
  return (step) => {
    if (steps++ === 0) atTurnEnd(renew);
    if (steps > stepsMax) waiting.push(step);
    else step();
  };
}

export const inCrowd = pace(TURN_STEPS_MAX);

/** Ending our direction is one step, and closing the descriptor is another. They wait only if the client has hung up. */
export function closeInTurns(socket: Duplex): void {
  const { _final: final, _destroy: destroy } = socket;
  const run = (mayWait: boolean, step: () => void): void => (mayWait ? inCrowd(step) : step());
  socket._final = (done) => run(socket.readableEnded, () => final.call(socket, done));
  socket._destroy = (error, done) =>
    run(socket.readableEnded || error !== null, () => destroy.call(socket, error, done));
}
