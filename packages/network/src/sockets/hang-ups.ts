/**
 * Spreads the closing of connections over turns of the event loop. When a client with thousands of connections dies, Node would close
 * all of them in one turn, at about 60 µs each.
 */
import type { Duplex } from 'node:stream';
import { atTurnEnd } from '../timers/turn-end.ts';

/** Ending our direction is one step, and closing the descriptor is another. */
export const TURN_STEPS_MAX = 128;

const waiting: (() => void)[] = [];
let steps = 0;

/** Only an end that the client has caused may wait. */
export function closeInTurns(socket: Duplex): void {
  const { _final: final, _destroy: destroy } = socket;
  socket._final = (done) => run(socket.readableEnded, () => final.call(socket, done));
  socket._destroy = (error, done) =>
    run(socket.readableEnded || error !== null, () => destroy.call(socket, error, done));
}

function run(mayWait: boolean, step: () => void): void {
  if (steps++ === 0) atTurnEnd(renew);
  if (mayWait && steps > TURN_STEPS_MAX) waiting.push(step);
  else step();
}

function renew(): void {
  steps = 0;
  for (const step of waiting.splice(0, TURN_STEPS_MAX)) run(false, step);
}
