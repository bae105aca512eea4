/**
 * Accepts sockets and decides by their first bytes: the HTTP/2 preface starts one of our connections, an HTTP/1
 * method goes to Node's server, anything else is closed. Owns the connections with their ticks, counters and
 * shutdown.
 */

import type { Server as Http1Server } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { type CrowdPace, closeInTurns, pace } from '../sockets/crowds.ts';
import { atDismissal } from '../sockets/dismissal.ts';
import { FairTurns, SYSTEM_TURNS } from '../sockets/fair-turns.ts';
import { SYSTEM_CLOCK, type Timer, type TimerClock } from '../timers/timer-clock.ts';
import { Http2Connection } from './connection.ts';
import type { ConnectionEnd } from './connection-end.ts';
import { TurnFlusher } from './connection-output.ts';
import { PREFACE } from './frames.ts';
import type { HeaderList } from './hpack/header-field.ts';
import {
  CROWDED_QUEUE_SHARE,
  CROWDED_TURN_BYTES,
  type Http2Limits,
  type KeepaliveLimits,
  MANY_STREAMS,
  SERVER_KEEPALIVE,
  SERVER_LIMITS,
  TICK_MS,
  TURN_BYTES_MAX,
  TURN_CONNECTIONS_MAX,
  TURN_LARGE_ENDS_MAX,
} from './limits.ts';
import type { ReadingPace } from './read-gate.ts';
import type { Http2Stream, StreamHandler } from './stream.ts';

/** Receives the events of connections, for the log. */
export interface Http2Observer {
  connectionEnded(end: ConnectionEnd): void;
  /** A peer floods its connection and is read from more slowly. Called repeatedly while it does. */
  slowedDown?(socket: Duplex): void;
  /** The first bytes are neither HTTP/2 nor HTTP/1.1. The socket is being closed. */
  foreign?(socket: Duplex, firstBytes: Uint8Array): void;
}

/** Current values for the metrics. All but `connectionsOpen` and `streamsOpen` only rise. */
export interface Http2Counters {
  readonly connectionsOpen: number;
  readonly connectionsTotal: number;
  readonly streamsOpen: number;
  readonly streamsTotal: number;
  readonly bytesReceived: number;
  readonly bytesSent: number;
}

export interface Http2ListenerOptions {
  /** A request began. Returns the handler for the rest of it. */
  readonly onStream: (stream: Http2Stream, headers: HeaderList) => StreamHandler;
  /** Gets the sockets that speak HTTP/1. Without it they are closed. */
  readonly http1Server?: Http1Server;
  readonly limits?: Partial<Http2Limits>;
  readonly keepalive?: Partial<KeepaliveLimits>;
  readonly observer?: Http2Observer;
  readonly paceReading?: ReadingPace;
  /** The bytes that wait in full sockets have risen by so many. Negative: they have fallen. */
  readonly onSocketBytes?: (more: number) => void;
  /** Default: the system's. */
  readonly clock?: TimerClock;
}

export interface Http2Listener {
  /**
   * Takes over a socket that was just accepted: plain, TLS or any other duplex stream.
   * @param peerCommonName from the peer's certificate, if it showed one and it was verified
   */
  accept(socket: Duplex, peerCommonName?: string): void;
  readonly counters: Http2Counters;
  /** Ends every connection after its open streams, and refuses new ones. Resolves when the last has ended. */
  shutDown(): Promise<void>;
  /** Ends all connections now. */
  destroy(): void;
  /** Checks every deadline now. A timer does so regularly. */
  tick(): void;
}

type Protocol = 'http1' | 'http2' | 'unknown' | 'undecided';

/** No HTTP/1 method begins like this. */
const HTTP2_START = PREFACE.toString('latin1', 0, 4);
/** Longer than any method, with empty lines before it. */
const FIRST_BYTES_MAX = 32;
/**
 * Empty lines may come first (RFC 9112 section 2.2). Whether the method exists is for the HTTP/1 server to decide.
 */
const HTTP1_START = /^(\r?\n)*[!#$%&'*+.^_`|~\w-]+ /;
const HTTP1_START_IN_PART = /^(\r?\n)*(\r|[!#$%&'*+.^_`|~\w-]*)$/;

function protocolOf(bytes: Buffer): Protocol {
  const start = bytes.toString('latin1', 0, FIRST_BYTES_MAX);
  if (start.startsWith(HTTP2_START)) return 'http2';
  if (HTTP1_START.test(start)) return 'http1';
  return bytes.length < FIRST_BYTES_MAX && HTTP1_START_IN_PART.test(start) ? 'undecided' : 'unknown';
}

/** A socket whose protocol is not known yet. */
interface UndecidedSocket {
  readonly socket: Duplex;
  /** When it is closed if it stays undecided. Set again at its first byte. */
  closesAtMs: number;
}

export function createHttp2Listener(options: Http2ListenerOptions): Http2Listener {
  return new Listener(options);
}

class Listener implements Http2Listener {
  private readonly options: Http2ListenerOptions;
  private readonly limits: Http2Limits;
  private readonly keepalive: KeepaliveLimits;
  private readonly clock: TimerClock;
  private readonly flusher: TurnFlusher;
  private readonly turns: FairTurns;
  private readonly inCrowd: CrowdPace;
  private readonly amongSenders: CrowdPace;
  private readonly amongLargeEnds: CrowdPace;
  private readonly undecided = new Set<UndecidedSocket>();
  /** Kept until their sockets are closed; some have ended before. */
  private readonly connections = new Set<Http2Connection>();
  private readonly timer: Timer;
  private socketBytes = 0;
  private stopping = false;
  private whenEmpty: (() => void)[] = [];
  private readonly tally = new Tally(this.connections);
  readonly counters: Http2Counters = this.tally;

  constructor(options: Http2ListenerOptions) {
    this.options = options;
    this.limits = { ...SERVER_LIMITS, ...options.limits };
    this.keepalive = { ...SERVER_KEEPALIVE, ...options.keepalive };
    this.clock = options.clock ?? SYSTEM_CLOCK;
    this.flusher =
      this.clock === SYSTEM_CLOCK ? new TurnFlusher() : new TurnFlusher((run) => this.clock.defer(run));
    this.turns = this.clock === SYSTEM_CLOCK ? SYSTEM_TURNS : new FairTurns(this.clock);
    // A simulated clock has no turns of the event loop.
    const paceOf = (stepsMax: number): CrowdPace =>
      this.clock === SYSTEM_CLOCK ? pace(stepsMax) : (_, step) => step();
    this.inCrowd = paceOf(TURN_CONNECTIONS_MAX);
    this.amongSenders = paceOf(TURN_CONNECTIONS_MAX);
    this.amongLargeEnds = paceOf(TURN_LARGE_ENDS_MAX);
    this.timer = this.clock.setInterval(() => this.tick(), TICK_MS);
    this.timer.unref();
  }

  accept(socket: Duplex, peerCommonName?: string): void {
    if (this.stopping) {
      socket.destroy();
      return;
    }
    const entry: UndecidedSocket = { socket, closesAtMs: this.clock.nowMs() + this.limits.silenceMaxMs };
    let seen: Buffer<ArrayBufferLike> = Buffer.alloc(0);
    const forget = () => {
      this.undecided.delete(entry);
      socket.removeListener('data', onData);
      socket.removeListener('error', onGone);
      socket.removeListener('end', onGone);
      socket.removeListener('close', onGone);
    };
    const onGone = () => {
      forget();
      socket.on('error', ignore);
      socket.destroy();
    };
    const onData = (chunk: Buffer) => {
      if (seen.length === 0) entry.closesAtMs = this.clock.nowMs() + this.limits.prefaceTimeoutMs;
      seen = seen.length === 0 ? chunk : Buffer.concat([seen, chunk]);
      const protocol = protocolOf(seen);
      if (protocol === 'undecided') return;
      if (protocol === 'http2') {
        socket.pause();
        this.inCrowd(socket as Socket, () => {
          if (socket.destroyed) return;
          forget();
          this.adopt(socket.resume(), seen, peerCommonName);
        });
      } else if (protocol === 'http1' && this.options.http1Server !== undefined) {
        forget();
        handOver(socket, seen, this.options.http1Server);
      } else {
        if (protocol === 'unknown') this.options.observer?.foreign?.(socket, seen);
        onGone();
      }
    };
    this.undecided.add(entry);
    socket.on('data', onData);
    socket.on('error', onGone);
    socket.on('end', onGone);
    socket.on('close', onGone);
  }

  private adopt(
    socket: Duplex,
    firstBytes: Buffer<ArrayBufferLike>,
    peerCommonName: string | undefined,
  ): void {
    if ('setNoDelay' in socket && typeof socket.setNoDelay === 'function') socket.setNoDelay(true);
    const connection: Http2Connection = new Http2Connection({
      socket,
      role: 'server',
      host: {
        streamOpened: this.options.onStream,
        streamsFreed: ignore,
        slowedDown: () => this.options.observer?.slowedDown?.(socket),
        paceSending: (send) =>
          this.amongSenders({ remoteAddress: connection.peerAddress, user: connection.sender.user }, send),
        paceEnd: (end) => this.paceEnd(connection, end),
        connectionEnded: (end) => this.options.observer?.connectionEnded(end),
      },
      limits: this.limits,
      keepalive: this.keepalive,
      flusher: this.flusher,
      turns: this.turns,
      paceReading: this.options.paceReading,
      clock: () => this.clock.nowMs(),
      later: (run, milliseconds) => this.clock.setTimeout(run, milliseconds).unref(),
      peerCommonName,
    });
    this.tally.connectionsTotal++;
    this.connections.add(connection);
    socket.on('close', () => this.forgetConnection(connection));
    closeInTurns(socket);
    atDismissal(socket, () => connection.shutDown());
    connection.receive(firstBytes);
  }

  private paceEnd({ openStreams, peerAddress }: Http2Connection, end: () => void): void {
    (openStreams < MANY_STREAMS ? this.inCrowd : this.amongLargeEnds)({ remoteAddress: peerAddress }, end);
  }

  private forgetConnection(connection: Http2Connection): void {
    this.connections.delete(connection);
    this.tally.takeOver(connection);
    if (this.connections.size === 0) this.reportSocketBytes();
    this.settleWhenEmpty();
  }

  private settleWhenEmpty(): void {
    if (!this.stopping || this.connections.size > 0) return;
    this.clock.clear(this.timer);
    const waiting = this.whenEmpty;
    this.whenEmpty = [];
    for (const resolve of waiting) resolve();
  }

  tick(): void {
    const nowMs = this.clock.nowMs();
    for (const { socket, closesAtMs } of this.undecided) if (nowMs >= closesAtMs) socket.destroy();
    let busyCount = 0;
    for (const connection of this.connections) {
      connection.tick();
      if (connection.sender.isBusy) busyCount++;
    }
    const isCrowded = busyCount * TURN_BYTES_MAX > CROWDED_QUEUE_SHARE * this.limits.listenerQueueBytesMax;
    for (const { output } of this.connections)
      output.turnBytesMax = isCrowded ? CROWDED_TURN_BYTES : TURN_BYTES_MAX;
    if (busyCount > 0) this.dropSlowestReaders();
    this.reportSocketBytes();
  }

  private reportSocketBytes(): void {
    const before = this.socketBytes;
    this.socketBytes = 0;
    for (const { output } of this.connections) this.socketBytes += output.unreadBytes;
    if (this.socketBytes !== before) this.options.onSocketBytes?.(this.socketBytes - before);
  }

  private dropSlowestReaders(): void {
    const readers = [...this.connections]
      .filter(({ sender }) => sender.isBusy)
      .map((connection) => ({
        connection,
        ticks: connection.sender.stalledTicks,
        bytes: connection.unreadBytes,
      }));
    let excessBytes = readers.reduce((sum, { bytes }) => sum + bytes, -this.limits.listenerQueueBytesMax);
    if (excessBytes <= 0) return;
    for (const { connection, bytes } of readers.sort((a, b) => b.ticks - a.ticks || b.bytes - a.bytes)) {
      if (bytes > 0) connection.dropReader();
      excessBytes -= bytes;
      if (excessBytes <= 0) return;
    }
  }

  shutDown(): Promise<void> {
    this.stopping = true;
    for (const { socket } of this.undecided) socket.destroy();
    for (const connection of this.connections) connection.shutDown();
    return new Promise((resolve) => {
      this.whenEmpty.push(resolve);
      this.settleWhenEmpty();
    });
  }

  destroy(): void {
    this.stopping = true;
    this.clock.clear(this.timer);
    for (const { socket } of this.undecided) socket.destroy();
    for (const connection of this.connections) connection.destroy();
  }
}

/** Sums up open and past connections when asked. */
class Tally implements Http2Counters {
  private readonly connections: ReadonlySet<Http2Connection>;
  connectionsTotal = 0;
  /** Totals of closed connections. */
  private readonly past = { streams: 0, bytesReceived: 0, bytesSent: 0 };

  constructor(connections: ReadonlySet<Http2Connection>) {
    this.connections = connections;
  }

  takeOver(gone: Http2Connection): void {
    this.past.streams += gone.streams.opened;
    this.past.bytesReceived += gone.bytesReceived;
    this.past.bytesSent += gone.output.bytesSent;
  }

  get connectionsOpen(): number {
    return this.connections.size;
  }

  get streamsOpen(): number {
    return this.sum((connection) => connection.openStreams);
  }

  get streamsTotal(): number {
    return this.past.streams + this.sum((connection) => connection.streams.opened);
  }

  get bytesReceived(): number {
    return this.past.bytesReceived + this.sum((connection) => connection.bytesReceived);
  }

  get bytesSent(): number {
    return this.past.bytesSent + this.sum((connection) => connection.output.bytesSent);
  }

  private sum(of: (connection: Http2Connection) => number): number {
    let total = 0;
    for (const connection of this.connections) total += of(connection);
    return total;
  }
}

/** Gives the socket to Node's server, which reads the bytes that we have seen again. */
function handOver(socket: Duplex, seen: Buffer<ArrayBufferLike>, server: Http1Server): void {
  socket.pause();
  socket.unshift(seen);
  server.emit('connection', socket);
  socket.resume();
}

function ignore(): void {
  // Deliberately empty.
}
