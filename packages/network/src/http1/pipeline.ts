/**
 * Serves the requests of one HTTP/1.1 connection one after the other. Node would start all pipelined requests at once,
 * and keep all their answers in memory.
 */
import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { inCrowd } from '../sockets/crowds.ts';
import { SYSTEM_TURNS, TURN_REQUESTS_MAX, TurnShare } from '../sockets/fair-turns.ts';
import { PIPELINED_MAX, PIPELINED_PAUSE_MS, STALL_MS } from './limits.ts';

export class Pipeline {
  private readonly socket: Socket;
  private readonly share = new TurnShare(() => {});
  /** Oldest first. Only the first is being served. */
  private readonly unanswered: { readonly response: ServerResponse; readonly serve: () => void }[] = [];

  constructor(socket: Socket) {
    this.socket = socket;
    // Node resumes the socket after each request that it has parsed. Its parser follows the events, and `pause`
    // emits none if the socket was paused again in between.
    socket.on('resume', () => {
      if (this.isFull) socket.pause().emit('pause');
    });
  }

  get isEmpty(): boolean {
    return this.unanswered.length === 0;
  }

  /** Whether a part of an answer is sent. */
  get isAnswering(): boolean {
    return this.unanswered[0]?.response.headersSent === true;
  }

  private get isFull(): boolean {
    return this.unanswered.length > PIPELINED_MAX;
  }

  add(response: ServerResponse, serve: () => void): void {
    if (this.unanswered.push({ response, serve }) === 1) inCrowd(this.socket, this.serveFirst);
    else if (this.isFull) this.socket.pause();
  }

  /** The first answer is complete, or the connection has ended. */
  answered(): void {
    this.unanswered.shift();
    if (this.isEmpty) return;
    if (this.unanswered.length === PIPELINED_MAX) this.socket.resume();
    if (!this.isFull) this.serveFirst();
    else if (SYSTEM_TURNS.hasRivals(this.share)) setTimeout(this.serveFirst, PIPELINED_PAUSE_MS);
    else setImmediate(this.serveFirst);
  }

  /**
   * Handlers of slow requests turn the timeout off. It must apply again when the client only has to read, and while
   * we do not read and so would not notice that it has gone.
   */
  restoreTimeout(): void {
    const needsTimeout = this.isFull || this.unanswered[0]?.response.writableEnded;
    if (needsTimeout && this.socket.timeout === 0) this.socket.setTimeout(STALL_MS);
  }

  private readonly serveFirst = (): void => {
    if (!this.socket.writable) return;
    // A full pipeline counts as greedy.
    SYSTEM_TURNS.spend(this.share, this.isFull ? TURN_REQUESTS_MAX : 1);
    this.socket.setTimeout(STALL_MS);
    this.unanswered[0]!.serve();
  };
}
