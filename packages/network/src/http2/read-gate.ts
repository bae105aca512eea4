/**
 * Decides when a connection reads. If a peer floods us, sends many requests at once or does not read our answers, we
 * read more slowly instead of closing the connection. TCP then slows the peer down, and its other calls survive.
 */

import type { Duplex } from 'node:stream';
import { type FairTurns, TurnShare } from '../sockets/fair-turns.ts';
import type { AnswerPace } from './answer-pace.ts';
import type { ConnectionOutput } from './connection-output.ts';
import { type Http2Limits, OVERHEAD_PAUSE_MS_MIN, type OverheadRate } from './limits.ts';

/** Called after a long read. @returns false if the socket may not be read before `go` is called */
export type ReadingPace = (socket: Duplex, bytes: number, go: () => void) => boolean;

const PACED_CHUNK_BYTES = 16 * 1024;

export interface ReadGateParts {
  readonly paceReading: ReadingPace | undefined;
  readonly socket: Duplex;
  readonly output: ConnectionOutput;
  readonly pace: Pick<AnswerPace, 'isPeerBehind'>;
  readonly turns: FairTurns;
  readonly limits: Http2Limits;
  readonly clock: () => number;
  /** Runs a function once, after this many milliseconds. */
  readonly later: (run: () => void, milliseconds: number) => void;
  /** Continues reading where it stopped. */
  readonly readOn: () => void;
  /** The peer has used up its overhead budget and is read from more slowly from now on. */
  readonly slowedDown: () => void;
}

type State =
  | 'reading'
  /** It has had its share of this turn. The next turn of the event loop ends this. */
  | 'yielding'
  /** It has read much. `paceReading` ends this. */
  | 'paced'
  /** The overhead budget is used up. A timer ends this. */
  | 'overdrawn'
  /** Too many of our frames wait for the peer. Sending them ends this. */
  | 'unread'
  | 'ended';

export class ReadGate {
  private readonly parts: ReadGateParts;
  private readonly overhead: OverheadBudget;
  private state: State = 'reading';
  private readonly share = new TurnShare(() => this.end('yielding'));

  constructor(parts: ReadGateParts) {
    this.parts = parts;
    this.overhead = new OverheadBudget(parts.limits.overhead, parts.clock());
  }

  spend(kind: OverheadKind, times?: number): void {
    this.overhead.spend(kind, times);
  }

  spendTurn(requests: number): void {
    this.parts.turns.spend(this.share, requests);
  }

  /** Called after every frame: whether to read the next one now. If not, `readOn` is called later. */
  mayReadOn(): boolean {
    if (!this.mayBegin()) return false;
    if (this.overhead.isOverdrawn && !this.passesOverhead()) return false;
    if (!this.share.isUsedUp) return true;
    this.stop('yielding');
    return false;
  }

  /** Called before the bytes of a chunk are parsed. */
  mayBegin(): boolean {
    if (this.state === 'reading' && this.isPeerBehind()) this.stop('unread');
    return this.state === 'reading';
  }

  /** Called after the bytes of a chunk are parsed. */
  pace(bytes: number): void {
    if (bytes < PACED_CHUNK_BYTES || this.state !== 'reading') return;
    if (this.parts.paceReading?.(this.parts.socket, bytes, () => this.end('paced')) === false)
      this.stop('paced');
  }

  /** The socket has room for our answers again. */
  outputDrained(): void {
    if (this.state === 'unread' && !this.isPeerBehind()) this.end('unread');
  }

  /** The connection has ended. Incoming bytes are dropped, and for that the socket must keep reading. */
  close(): void {
    this.state = 'ended';
    this.parts.socket.resume();
  }

  private isPeerBehind(): boolean {
    const { output, pace, limits } = this.parts;
    if (output.unreadBytes > limits.unreadFrameBytesMax) return true;
    // If the output has room, queued DATA waits for a WINDOW_UPDATE, which we must read.
    return pace.isPeerBehind && !output.hasRoom;
  }

  private passesOverhead(): boolean {
    const { clock, later, slowedDown } = this.parts;
    const owedMs = this.overhead.millisecondsOwed(clock());
    if (owedMs === 0) return true;
    this.stop('overdrawn');
    slowedDown();
    later(() => this.end('overdrawn'), Math.max(OVERHEAD_PAUSE_MS_MIN, owedMs));
    return false;
  }

  private stop(why: Exclude<State, 'reading' | 'ended'>): void {
    this.state = why;
    this.parts.socket.pause();
  }

  /** Continues reading, if this is what reading waits for. */
  private end(why: Exclude<State, 'reading' | 'ended'>): void {
    if (this.state !== why) return;
    this.state = 'reading';
    this.parts.socket.resume();
    this.parts.readOn();
  }
}

export type OverheadKind =
  /** A call that was reset before its answer, by either side. */
  | 'reset'
  /** An answer that was made and then dropped, because too many wait for the peer. */
  | 'droppedAnswer'
  | 'settings'
  | 'ping'
  /**
   * Any other frame without a message: PRIORITY, WINDOW_UPDATE, empty DATA, unknown types, frames of closed streams.
   */
  | 'smallFrame';

/** Measured by `lab/bench/floods/main.ts` and rounded up. A reset includes the cost of its call. */
export const OVERHEAD_MICROSECONDS: Readonly<Record<OverheadKind, number>> = {
  reset: 5,
  droppedAnswer: 100,
  settings: 0.5,
  ping: 0.5,
  smallFrame: 0.1,
};

const MICROSECONDS_A_MS = 1000;

/**
 * The processor time that a peer may cost with frames that advance no call. One budget counts all kinds, each by its cost, so
 * that a mixture of them gets no more than a single kind.
 */
class OverheadBudget {
  private readonly rate: OverheadRate;
  /** In microseconds. Below zero the peer has used more than its share. */
  private left: number;
  private refilledAtMs: number;

  constructor(rate: OverheadRate, nowMs: number) {
    this.rate = rate;
    this.left = rate.burstMs * MICROSECONDS_A_MS;
    this.refilledAtMs = nowMs;
  }

  spend(kind: OverheadKind, times = 1): void {
    this.left -= OVERHEAD_MICROSECONDS[kind] * times;
  }

  /** Since the last refill. */
  get isOverdrawn(): boolean {
    return this.left < 0;
  }

  /** How long until the budget is no longer overdrawn; 0: it is not. */
  millisecondsOwed(nowMs: number): number {
    const { burstMs, share } = this.rate;
    const earned = (nowMs - this.refilledAtMs) * share * MICROSECONDS_A_MS;
    this.left = Math.min(burstMs * MICROSECONDS_A_MS, this.left + earned);
    this.refilledAtMs = nowMs;
    return this.isOverdrawn ? -this.left / (share * MICROSECONDS_A_MS) : 0;
  }
}
