/**
 * One HTTP/2 connection over any duplex stream, for client or server (RFC 9113): opens and closes streams, keeps the
 * connection alive and ends it. inbound-frames.ts handles the frames that arrive, send-scheduler.ts those that leave.
 * Knows nothing of what streams carry.
 */

import type { Duplex } from 'node:stream';
import { type FairTurns, SYSTEM_TURNS } from '../sockets/fair-turns.ts';
import { tlsVersionOfSocket } from '../sockets/tls-version.ts';
import { AnswerPace } from './answer-pace.ts';
import type { Breach, ConnectionDeadline, ConnectionEnd, ConnectionLimit } from './connection-end.ts';
import {
  ConnectionOutput,
  type Goaway,
  type TurnFlusher,
  writeGoaway,
  writePing,
  writeRstStream,
  writeWindowUpdate,
} from './connection-output.ts';
import { FrameReader } from './frame-reader.ts';
import { DEFAULT_WINDOW_BYTES, ERROR_CODE, FRAME, PREFACE, STREAM_ID_LARGEST } from './frames.ts';
import { HpackEncoder } from './hpack/encoder.ts';
import type { HeaderList } from './hpack/header-field.ts';
import { InboundFrames } from './inbound-frames.ts';
import { type Http2Limits, type KeepaliveLimits, SOCKET_COPIES, STALLED_TICKS, TICK_MS } from './limits.ts';
import { PingGuard } from './ping-guard.ts';
import { ReadGate, type ReadingPace } from './read-gate.ts';
import { RequestBudget } from './request-budget.ts';
import { SendScheduler } from './send-scheduler.ts';
import { type ConnectionRole, encodeSettings, initialPeerSettings, type PeerSettings } from './settings.ts';
import { Http2Stream, type Http2StreamOwner, ReceiveWindow, type StreamHandler } from './stream.ts';
import { type StreamEnding, StreamTable } from './stream-table.ts';

/** What a connection tells its owner. */
export interface ConnectionHost {
  /** Server: a request began. Returns the handler for the rest of it. */
  streamOpened(stream: Http2Stream, headers: HeaderList): StreamHandler;
  /** Client: another stream may be possible now, because one ended or SETTINGS arrived. */
  streamsFreed(): void;
  /** The peer floods the connection, so we read more slowly. Called each time a pause begins. */
  slowedDown(): void;
  /** There is room for queued DATA. `send` writes it, and may wait for a later turn. */
  readonly paceSending?: (send: () => void) => void;
  /** `end` cancels the open streams, and may wait for a later turn. */
  paceEnd?(end: () => void): void;
  /** Called once. No stream is left; the socket may still be closing. */
  connectionEnded(end: ConnectionEnd): void;
}

export interface ConnectionOptions {
  readonly socket: Duplex;
  readonly role: ConnectionRole;
  readonly host: ConnectionHost;
  readonly limits: Http2Limits;
  readonly keepalive: KeepaliveLimits;
  readonly flusher: TurnFlusher;
  /** Server only. Default: those of the system's event loop. */
  readonly turns?: FairTurns;
  readonly paceReading?: ReadingPace | undefined;
  /** A monotonic clock, in milliseconds. */
  readonly clock: () => number;
  /** Runs a function once, after this many milliseconds. */
  readonly later: (run: () => void, milliseconds: number) => void;
  /** From the peer's certificate, if it showed one and it was verified. */
  readonly peerCommonName?: string | undefined;
}

/** `draining`: no new streams, the open ones go on. `ended`: no stream is left and nothing is read any more. */
type ConnectionState = 'open' | 'draining' | 'ended';

export class Http2Connection implements Http2StreamOwner {
  readonly role: ConnectionRole;
  readonly peerCommonName: string | undefined;
  readonly peerAddress: string | undefined;
  readonly tlsVersion: number;
  readonly host: ConnectionHost;
  readonly limits: Http2Limits;
  readonly output: ConnectionOutput;
  readonly sender: SendScheduler;
  readonly streams: StreamTable;
  readonly pace: AnswerPace;
  readonly gate: ReadGate;
  readonly pings: PingGuard;
  /** Undefined: no limit on requests. */
  private readonly requests: RequestBudget | undefined;
  readonly peer: PeerSettings = initialPeerSettings();
  readonly receiveWindow: ReceiveWindow;
  /** Client only: requests use the peer's dynamic table, a server's answers do not. */
  readonly encoder = new HpackEncoder();
  private readonly socket: Duplex;
  private readonly clock: () => number;
  private readonly inbound: InboundFrames;
  private readonly reader: FrameReader;
  private state: ConnectionState = 'open';
  /** When the current chunk arrived. */
  nowMs: number;
  private readonly openedAtMs: number;
  /** Bytes of the client's preface still to come. */
  private prefaceLeft: number;
  private drainingSinceMs = 0;
  private socketError: Error | undefined = undefined;
  private destroyAtMs = Number.POSITIVE_INFINITY;
  bytesReceived = 0;

  constructor(options: ConnectionOptions) {
    const { socket, role, limits, clock } = options;
    this.socket = socket;
    this.role = role;
    this.peerCommonName = options.peerCommonName;
    this.peerAddress = (socket as { remoteAddress?: string }).remoteAddress;
    this.tlsVersion = tlsVersionOfSocket(socket);
    this.host = options.host;
    this.limits = limits;
    this.clock = clock;
    this.nowMs = clock();
    this.openedAtMs = this.nowMs;
    this.prefaceLeft = role === 'server' ? PREFACE.length : 0;
    this.requests =
      limits.requests === undefined ? undefined : new RequestBudget(limits.requests, this.nowMs);
    this.pings = new PingGuard(options.keepalive, this.nowMs);
    this.streams = new StreamTable(role);
    this.receiveWindow = new ReceiveWindow(limits.connectionWindowBytes);
    this.output = new ConnectionOutput(socket, options.flusher, () => {
      this.sender.sendReady();
      this.pace.resume();
      this.gate.outputDrained();
    });
    this.sender = new SendScheduler(this.output, limits, this.peer, this.pings, options.host.paceSending);
    this.pace = new AnswerPace(this.output, this.sender);
    this.gate = new ReadGate({
      socket,
      output: this.output,
      pace: this.pace,
      turns: options.turns ?? SYSTEM_TURNS,
      paceReading: options.paceReading,
      limits,
      clock,
      later: options.later,
      readOn: () => this.readOn(),
      slowedDown: () => options.host.slowedDown(),
    });
    this.inbound = new InboundFrames(this);
    this.reader = new FrameReader(this.inbound, limits.frameBytesMax);
    this.start();
  }

  takeRequest(): boolean {
    return this.requests === undefined || this.requests.take(this.clock);
  }

  private start(): void {
    const { output, limits, socket } = this;
    if (this.role === 'client') output.raw(PREFACE);
    output.frame(FRAME.settings, 0, 0, encodeSettings(this.role, limits));
    if (limits.connectionWindowBytes > DEFAULT_WINDOW_BYTES)
      writeWindowUpdate(output, 0, limits.connectionWindowBytes - DEFAULT_WINDOW_BYTES);
    socket.on('data', (chunk: Buffer) => this.receive(chunk));
    socket.on('error', (error: Error) => {
      this.socketError = error;
    });
    socket.on('end', () => this.socketClosed());
    socket.on('close', () => this.socketClosed());
  }

  get isOpen(): boolean {
    return this.state === 'open';
  }

  get hasEnded(): boolean {
    return this.state === 'ended';
  }

  get openStreams(): number {
    return this.streams.size;
  }

  /** Client: whether the server allows another stream. False until its SETTINGS arrive, which say how many. */
  get mayOpen(): boolean {
    const { streams, peer } = this;
    if (this.state !== 'open' || !this.inbound.settingsSeen) return false;
    return streams.size < peer.concurrentStreamsMax && streams.hasOwnIdLeft;
  }

  /** Client: begins a request with this header block. Only while `mayOpen`. */
  open(block: Buffer, handler: StreamHandler): Http2Stream {
    const stream = this.newStream(this.streams.takeOwnId());
    stream.handler = handler;
    this.streams.add(stream);
    this.sender.writeHeaderBlock(stream.id, block, 0);
    return stream;
  }

  newStream(id: number): Http2Stream {
    return new Http2Stream({
      id,
      owner: this,
      sender: this.sender,
      sendWindowBytes: this.peer.streamWindowBytes,
    });
  }

  /** Takes bytes from the socket, and those that were read before this object was made. */
  receive(chunk: Buffer<ArrayBufferLike>): void {
    this.bytesReceived += chunk.length;
    if (this.state === 'ended') return;
    this.nowMs = this.clock();
    this.pings.bytesReceived(this.nowMs);
    if (!this.gate.mayBegin()) this.reader.halt();
    let offset = 0;
    while (this.prefaceLeft > 0 && offset < chunk.length) {
      if (chunk[offset++] !== PREFACE[PREFACE.length - this.prefaceLeft--]) {
        this.fail({
          kind: 'protocolViolation',
          code: ERROR_CODE.protocolError,
          detail: 'the preface is not that of HTTP/2',
        });
        return;
      }
    }
    if (offset < chunk.length) this.reader.push(chunk, offset);
    this.gate.pace(chunk.length);
  }

  private readOn(): void {
    this.nowMs = this.clock();
    this.reader.resume();
  }

  /** Checks every deadline; called about every TICK_MS. */
  tick(): void {
    const nowMs = this.clock();
    if (nowMs >= this.destroyAtMs) this.socket.destroy();
    this.output.tick();
    if (this.state === 'ended') return;
    this.sender.tick(nowMs);
    const { limits, inbound } = this;
    const blockSinceMs = inbound.blocks.unfinishedSinceMs;
    if (!inbound.settingsSeen && nowMs - this.openedAtMs >= limits.prefaceTimeoutMs)
      this.missDeadline('prefaceTimeoutMs');
    else if (blockSinceMs !== undefined && nowMs - blockSinceMs >= limits.headerBlockTimeoutMs)
      this.missDeadline('headerBlockTimeoutMs');
    else this.keepAlive(nowMs);
  }

  ping(): void {
    writePing(this.output, 'keepaliv');
  }

  private keepAlive(nowMs: number): void {
    if (this.state === 'draining' && nowMs - this.drainingSinceMs >= this.limits.closeTimeoutMs)
      this.announceLastStream();
    if (this.role === 'client' && this.streams.size === 0) return;
    const step = this.pings.tick(nowMs);
    if (step === 'ping') this.ping();
    if (step === 'giveUp') this.missDeadline('pingTimeoutMs');
  }

  // ---- ends of streams ----

  remoteSideEnded(stream: Http2Stream, trailers: HeaderList | undefined): void {
    stream.remoteEnded = true;
    if (stream.localFinished) this.closeStream(stream, 'finished');
    stream.handler.onEnd(trailers);
  }

  /** What waits for the peer in the socket, and in the streams that have no budget of their own. */
  get unreadBytes(): number {
    if (this.state === 'ended') return 0;
    let bytes = SOCKET_COPIES * this.output.unreadBytes;
    if (this.sender.queuedBytes > 0)
      for (const stream of this.streams.all()) if (!stream.hasOwnBudget) bytes += stream.queuedBytes;
    return bytes;
  }

  /** Ends the connection of a peer that does not read, and frees what waits for it. */
  dropReader(): void {
    this.endInTurn(() => {
      this.fail({ kind: 'limitReached', limit: 'listenerQueueBytesMax' });
      // The GOAWAY would wait behind the bytes that must be freed.
      if (this.output.unreadBytes > 0) this.socket.destroy();
    });
  }

  dropUnread(stream: Http2Stream): void {
    // Small events still leave for a process that has stopped, because its kernel takes them.
    const silentTicks = (this.clock() - this.nowMs) / TICK_MS;
    if (Math.max(this.sender.stalledTicks, silentTicks) >= STALLED_TICKS) this.dropReader();
    else this.resetStream(stream, ERROR_CODE.enhanceYourCalm);
  }

  /** A server's answer ends the exchange, whatever the client still sends. */
  localSideEnded(stream: Http2Stream): void {
    if (stream.closed) return;
    if (stream.remoteEnded) this.closeStream(stream, 'finished');
    else if (this.role === 'server') this.resetStream(stream, ERROR_CODE.noError);
  }

  resetStream(stream: Http2Stream, code: number): void {
    writeRstStream(this.output, stream.id, code);
    this.closeStream(stream, 'resetByUs');
  }

  streamResetByPeer(stream: Http2Stream, code: number): void {
    this.closeStream(stream, 'resetByPeer');
    stream.handler.onReset(code);
    // The stream's queue is gone, and no write may follow that would notice it.
    this.pace.resume();
  }

  queueOverflowed(stream: Http2Stream): void {
    this.gate.spend('droppedAnswer');
    this.abandonStream(stream, ERROR_CODE.enhanceYourCalm);
  }

  /** A stream error (section 5.4.2). Returns undefined: it is no breach, and the connection goes on. */
  abandonStream(stream: Http2Stream, code: number): undefined {
    this.gate.spend('reset');
    this.resetStream(stream, code);
    stream.handler.onReset(code);
  }

  /** A stream error for an id that may have no open stream. */
  streamError(streamId: number, code: number): undefined {
    const stream = this.streams.get(streamId);
    if (stream !== undefined) return this.abandonStream(stream, code);
    this.gate.spend('reset');
    writeRstStream(this.output, streamId, code);
  }

  /** Refuses a request before it becomes a stream. */
  refuseStream(streamId: number, code: number): undefined {
    this.gate.spend('reset');
    writeRstStream(this.output, streamId, code);
    this.streams.remove(streamId, 'resetByUs');
  }

  private closeStream(stream: Http2Stream, ending: StreamEnding): void {
    stream.drop();
    this.sender.forget(stream);
    this.pace.forget(stream.id);
    this.streams.remove(stream.id, ending);
    if (this.state === 'draining') this.endIfDrained();
    else if (this.role === 'client' && this.state === 'open') this.host.streamsFreed();
  }

  // ---- ends of the connection ----

  /**
   * Ends the connection once its open streams have ended. A server first sends a GOAWAY that names no last stream,
   * and a ping, so that requests already on their way are still served (section 6.8).
   */
  shutDown(): void {
    if (this.state !== 'open') return;
    this.state = 'draining';
    this.drainingSinceMs = this.clock();
    writeGoaway(this.output, { code: ERROR_CODE.noError, text: '', lastStreamId: STREAM_ID_LARGEST });
    if (this.role === 'server') writePing(this.output, 'draining');
    else this.endIfDrained();
  }

  /** The peer has read what we sent before our last ping. */
  pingAnswered(): void {
    if (this.state === 'draining') this.announceLastStream();
  }

  /** The peer has read our first GOAWAY, or has had time to: requests that it starts from now on are not served. */
  private announceLastStream(): void {
    const { streams } = this;
    if (this.role !== 'server' || streams.lastTakenId !== STREAM_ID_LARGEST) return;
    streams.lastTakenId = streams.lastPeerId;
    writeGoaway(this.output, { code: ERROR_CODE.noError, text: '', lastStreamId: streams.lastTakenId });
    this.endIfDrained();
  }

  /**
   * A client's GOAWAY limits streams that a server opens, and we open none; the client may go on with its own, and
   * ends the connection itself. A server's GOAWAY says which of our requests it never processed.
   */
  peerGoesAway(goaway: Goaway): void {
    if (goaway.code !== ERROR_CODE.noError) {
      this.close({ kind: 'peerGoaway', code: goaway.code, text: goaway.text }, goaway.code);
      return;
    }
    if (this.role === 'server') return;
    if (this.state === 'open') {
      this.state = 'draining';
      this.drainingSinceMs = this.nowMs;
    }
    for (const stream of this.streams.all())
      if (stream.id > goaway.lastStreamId) this.streamResetByPeer(stream, ERROR_CODE.refusedStream);
    this.endIfDrained();
  }

  private endIfDrained(): void {
    if (this.state !== 'draining' || this.streams.size > 0) return;
    // A server waits until its peer knows the last stream.
    if (this.role === 'server' && this.streams.lastTakenId === STREAM_ID_LARGEST) return;
    this.close({ kind: 'shutdown' }, ERROR_CODE.noError);
  }

  /** A connection error (section 5.4.1): GOAWAY, then the socket's end. */
  fail(breach: Breach): void {
    if (this.state === 'ended') return;
    const code = breach.kind === 'limitReached' ? ERROR_CODE.enhanceYourCalm : breach.code;
    const text = breach.kind === 'limitReached' ? textOfLimit(breach.limit) : breach.detail;
    writeGoaway(this.output, { code, text, lastStreamId: this.streams.lastPeerId });
    this.close(breach, code);
  }

  private missDeadline(deadline: ConnectionDeadline): void {
    const goaway = { code: ERROR_CODE.noError, text: deadline, lastStreamId: this.streams.lastPeerId };
    writeGoaway(this.output, goaway);
    this.close({ kind: 'deadlineMissed', deadline }, ERROR_CODE.cancel);
  }

  /** Ends the connection now. */
  destroy(end: ConnectionEnd = { kind: 'shutdown' }): void {
    this.finish(end, ERROR_CODE.cancel);
    this.socket.destroy();
  }

  /** What still arrives is read and dropped: closing a socket with unread bytes would lose our GOAWAY. */
  private close(end: ConnectionEnd, streamCode: number): void {
    this.output.flush();
    this.finish(end, streamCode);
    this.socket.end();
    this.destroyAtMs = this.clock() + this.limits.closeTimeoutMs;
  }

  private socketClosed(): void {
    this.endInTurn(() => {
      this.finish({ kind: 'socketClosed', error: this.socketError }, ERROR_CODE.cancel);
      if (!this.socket.writableEnded) this.socket.end();
    });
  }

  private endInTurn(end: () => void): void {
    if (this.host.paceEnd === undefined || this.streams.size === 0) end();
    else this.host.paceEnd(end);
  }

  private finish(end: ConnectionEnd, streamCode: number): void {
    if (this.state === 'ended') return;
    this.state = 'ended';
    this.gate.close();
    const left = this.streams.all();
    this.streams.clear();
    this.sender.forgetAll();
    this.pace.forgetAll();
    this.output.close();
    for (const stream of left) stream.drop();
    for (const stream of left) stream.handler.onReset(streamCode);
    this.host.connectionEnded(end);
  }
}

/** The text of GOAWAY for a broken limit. gRPC clients recognise `too_many_pings`. */
function textOfLimit(limit: ConnectionLimit): string {
  return limit === 'pingIntervalMsMin' ? 'too_many_pings' : `limit: ${limit}`;
}
