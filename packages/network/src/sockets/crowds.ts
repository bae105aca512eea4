/**
 * Spreads what thousands of connections do at once over turns of the event loop. Node would begin all their requests, or close all of
 * them, in one turn.
 */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { SYSTEM_CLOCK } from '../timers/timer-clock.ts';
import { atTurnEnd } from '../timers/turn-end.ts';
import { sourceOf } from './connection-budget.ts';
import { acceptedCount } from './open-port.ts';

export const TURN_STEPS_MAX = 128;
/** So many held connections of a port are served in a turn that accepts none. */
export const TURN_ARRIVALS_MAX = 4;
/** While more arrive, one held connection is served for so many that are accepted. */
export const ACCEPTED_A_SERVED = 32;
/** Steps that pause while connections are accepted still get a turn after this time. */
export const PAUSE_MS_MAX = 100;

type CrowdMember = Partial<Pick<Socket, 'remoteAddress'>> & { readonly user?: string };
type Step = () => void;
export type CrowdPace = (socket: CrowdMember, step: Step) => void;

const sourceOfMember = (socket: CrowdMember): string =>
  socket.user ? `user ${socket.user}` : sourceOf(socket.remoteAddress ?? '');

/** Users take turns, or addresses where the user is not known. The steps of each keep their order. */
class WaitingSteps {
  /** The first in the map is next. */
  readonly bySource = new Map<string, Step[]>();

  add(source: string, step: Step): void {
    const queue = this.bySource.get(source);
    if (queue === undefined) this.bySource.set(source, [step]);
    else queue.push(step);
  }

  take(countMax: number): Step[] {
    const due: Step[] = [];
    for (const [source, queue] of this.bySource) {
      this.bySource.delete(source);
      if (queue.length > 1) this.bySource.set(source, queue);
      if (due.push(queue.shift()!) === countMax) break;
    }
    return due;
  }
}

/**
 * @param pauses asked at the end of a turn while there are steps. True: none runs in the next turn
 * @returns a function that runs a step now, unless this turn has had its steps
 */
export function pace(stepsMax: number, pauses = (): boolean => false): CrowdPace {
  const waiting = new WaitingSteps();
  let steps = 0;
  const renew = (): void => {
    const isPaused = pauses();
    const due = isPaused ? [] : waiting.take(stepsMax);
    steps = isPaused ? stepsMax : due.length;
    if (steps > 0) atTurnEnd(renew);
    for (const step of due) step();
  };
  return (socket, step) => {
    if (steps++ === 0) atTurnEnd(renew);
    if (steps > stepsMax) waiting.add(sourceOfMember(socket), step);
    else step();
  };
}

/** Tells `pace` to pause while the thread accepts connections. Node accepts one in a turn, so long steps would slow it down. */
export function whileAccepting(accepted = acceptedCount, nowMs = SYSTEM_CLOCK.nowMs): () => boolean {
  let [known, ranMs] = [accepted(), nowMs()];
  return () => {
    const pauses = known !== accepted() && nowMs() - ranMs < PAUSE_MS_MAX;
    known = accepted();
    if (!pauses) ranMs = nowMs();
    return pauses;
  };
}

/**
 * Node accepts one connection of a port in a turn, in the order of the system's queue. If each were served at once, a newcomer would wait
 * for the whole crowd before it. So connections that come from one address in a row are held, until the system's queue is empty.
 * @returns a function that takes each accepted connection of one port. A refused connection has no `serve`, but shows that more may wait
 */
export function holdCrowds(): (socket: CrowdMember, serve?: Step) => void {
  const held = new WaitingSteps();
  /** Undefined: the port is at rest. */
  let lastSource: string | undefined;
  let hasAccepted = false;
  let count = 0;
  const endTurn = (): void => {
    const due = hasAccepted ? [] : held.take(TURN_ARRIVALS_MAX);
    if (hasAccepted || held.bySource.size > 0) atTurnEnd(endTurn);
    else lastSource = undefined;
    hasAccepted = false;
    for (const serve of due) serve();
  };
  return (socket, serve) => {
    if (lastSource === undefined) atTurnEnd(endTurn);
    const source = sourceOfMember(socket);
    const isInCrowd = source === lastSource || held.bySource.has(source);
    lastSource = source;
    hasAccepted = true;
    if (serve !== undefined && isInCrowd) held.add(source, serve);
    else serve?.();
    if (++count % ACCEPTED_A_SERVED === 0) held.take(1)[0]?.();
  };
}

export const inCrowd = pace(TURN_STEPS_MAX);

/** Ending our direction is one step, and closing the descriptor is another. They wait only if the client has hung up. */
export function closeInTurns(socket: Duplex & CrowdMember): void {
  const { _final: final, _destroy: destroy } = socket;
  const run = (mayWait: boolean, step: Step): void => (mayWait ? inCrowd(socket, step) : step());
  socket._final = (done) => run(socket.readableEnded, () => final.call(socket, done));
  socket._destroy = (error, done) =>
    run(socket.readableEnded || error !== null, () => destroy.call(socket, error, done));
}

/** Passes a large write on in pieces, each after the previous piece has left. The writer sees one write. */
export function writeInPieces(socket: Duplex, pieceBytes: () => number): void {
  const { _write: write, _writev: writev } = socket;
  const writePieces = (chunks: readonly WrittenChunk[], done: (error?: Error | null) => void): void => {
    const pieces = piecesOf(chunks, pieceBytes());
    const writeNext = (error?: Error | null): void => {
      const piece = pieces.next();
      if (error || piece.done === true) done(error);
      else writev!.call(socket, piece.value, writeNext);
    };
    writeNext();
  };
  socket._write = (chunk, encoding, done) => {
    if (chunk.length <= pieceBytes()) write.call(socket, chunk, encoding, done);
    else writePieces([{ chunk, encoding }], done);
  };
  socket._writev = (chunks, done) => {
    if (socket.writableLength <= pieceBytes()) writev!.call(socket, chunks, done);
    else writePieces(chunks, done);
  };
}

interface WrittenChunk {
  readonly chunk: Buffer | string;
  readonly encoding: BufferEncoding;
}

function* piecesOf(chunks: readonly WrittenChunk[], pieceBytes: number): Generator<WrittenChunk[], void> {
  let piece: WrittenChunk[] = [];
  let room = pieceBytes;
  for (const { chunk, encoding } of chunks) {
    let rest = typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
    while (rest.length >= room) {
      yield [...piece, { chunk: rest.subarray(0, room), encoding }];
      rest = rest.subarray(room);
      piece = [];
      room = pieceBytes;
    }
    if (rest.length > 0) piece.push({ chunk: rest, encoding });
    room -= rest.length;
  }
  if (piece.length > 0) yield piece;
}
