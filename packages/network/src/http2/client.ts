/** The client's end of an HTTP/2 connection: prior knowledge, one socket, as many streams as the server allows. */
import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import { SYSTEM_CLOCK, type TimerClock } from '../timers/timer-clock.ts';
import { Http2Connection } from './connection.ts';
import type { ConnectionEnd } from './connection-end.ts';
import { TurnFlusher } from './connection-output.ts';
import {
  CLIENT_LIMITS,
  type Http2Limits,
  type KeepaliveLimits,
  SERVER_KEEPALIVE,
  TICK_MS,
} from './limits.ts';
import type { StreamHandler } from './stream.ts';

export interface Http2ClientOptions {
  readonly limits?: Partial<Http2Limits>;
  /** When to ping a silent server, and when to give it up. Only a connection with open streams is pinged. */
  readonly keepalive?: Pick<KeepaliveLimits, 'idleBeforePingMs' | 'pingTimeoutMs'>;
  /** Default: the system's. */
  readonly clock?: TimerClock | undefined;
  /** Called once, when the server has sent its first SETTINGS. */
  readonly onReady?: () => void;
  /** Called once, when no more answers will come. */
  readonly onEnd?: (end: ConnectionEnd) => void;
}

/** A request that waits until the server allows another stream. */
export interface WaitingRequest {
  /** Opens the stream. */
  open(connection: Http2Connection): void;
  /** The connection ended before a stream was opened. */
  lost(): void;
}

const SYSTEM_FLUSHER = new TurnFlusher();

export class Http2Client {
  readonly connection: Http2Connection;
  readonly clock: TimerClock;
  private waiting: WaitingRequest[] = [];
  private opening = false;
  private isReady = false;

  constructor(socket: Duplex, options: Http2ClientOptions = {}) {
    const { clock = SYSTEM_CLOCK } = options;
    this.clock = clock;
    const timer = clock.setInterval(() => this.connection.tick(), TICK_MS);
    timer.unref();
    socket.on('close', () => clock.clear(timer));
    // Node leaves a TLS socket open when the server refuses the client's certificate after the handshake.
    socket.once('error', () => socket.destroy());
    this.connection = new Http2Connection({
      socket,
      role: 'client',
      host: {
        streamOpened: () => REFUSING,
        streamsFreed: () => {
          if (!this.isReady) {
            this.isReady = true;
            options.onReady?.();
          }
          this.openWaiting();
        },
        slowedDown: () => undefined,
        connectionEnded: (end) => {
          const waiting = this.waiting;
          this.waiting = [];
          for (const request of waiting) request.lost();
          options.onEnd?.(end);
        },
      },
      limits: { ...CLIENT_LIMITS, ...options.limits },
      keepalive: { ...SERVER_KEEPALIVE, ...options.keepalive },
      flusher: clock === SYSTEM_CLOCK ? SYSTEM_FLUSHER : new TurnFlusher((run) => clock.defer(run)),
      clock: () => clock.nowMs(),
      later: (run, milliseconds) => clock.setTimeout(run, milliseconds).unref(),
    });
  }

  /** Opens the request's stream now if the server allows it, and otherwise in order. */
  request(request: WaitingRequest): void {
    if (this.waiting.length === 0 && this.connection.mayOpen) request.open(this.connection);
    else if (!this.connection.isOpen) request.lost();
    else this.waiting.push(request);
  }

  /** Ends the connection if the server sends nothing within the time, though it is pinged. */
  probe(timeoutMs: number): void {
    const { connection } = this;
    const { bytesReceived } = connection;
    connection.ping();
    const look = (): void => {
      if (connection.bytesReceived === bytesReceived) connection.destroy();
    };
    // If this process was paused, the answer is in the socket. It is read before the end of the turn.
    this.clock.setTimeout(() => this.clock.defer(look), timeoutMs).unref();
  }

  destroy(): void {
    this.connection.destroy();
  }

  /** A request that ends at once frees its stream and calls this again: the running loop goes on, no second one begins. */
  private openWaiting(): void {
    if (this.opening || this.waiting.length === 0) return;
    this.opening = true;
    let opened = 0;
    while (opened < this.waiting.length && this.connection.mayOpen)
      this.waiting[opened++]!.open(this.connection);
    this.waiting.splice(0, opened);
    this.opening = false;
  }
}

/** Connects to a plain socket. The client can be used at once; it writes when the socket is connected. */
export function connectHttp2(
  address: { readonly host: string; readonly port: number },
  options: Http2ClientOptions = {},
): Http2Client {
  return new Http2Client(connect({ host: address.host, port: address.port, noDelay: true }), options);
}

/** Never called: servers open no streams, and PUSH_PROMISE is refused before it gets here. */
const REFUSING: StreamHandler = {
  onHeaders: () => undefined,
  onData: () => undefined,
  onEnd: () => undefined,
  onReset: () => undefined,
  onWritable: () => undefined,
};
