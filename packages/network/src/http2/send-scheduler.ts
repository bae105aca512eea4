/**
 * The sending side of a connection: header blocks leave at once, DATA as far as the peer's windows and the socket
 * allow. What waits is sent in turns, one frame for each stream (RFC 9113 section 5.2). Knows nothing of incoming
 * frames.
 */
import { BandwidthProbe } from './bandwidth-probe.ts';
import type { ConnectionOutput } from './connection-output.ts';
import { DEFAULT_WINDOW_BYTES, FLAG, FRAME, WINDOW_BYTES_LARGEST } from './frames.ts';
import { CROWDED_TURN_BYTES, type Http2Limits } from './limits.ts';
import type { PingGuard } from './ping-guard.ts';
import type { PeerSettings } from './settings.ts';
import type { Http2Stream } from './stream.ts';

/** A table size update to 0 (RFC 7541 section 6.3). */
const EMPTY_TABLE = Buffer.from([0x20]);

export class SendScheduler {
  readonly output: ConnectionOutput;
  readonly limits: Http2Limits;
  readonly probe: BandwidthProbe;
  private readonly peer: PeerSettings;
  private readonly pings: PingGuard;
  private readonly takeTurn: (send: () => void) => void;
  /** Queued DATA waits for `takeTurn`, and not for the peer. */
  awaitsTurn = false;
  /** Who got the last large message. Empty: not known. */
  user = '';
  /** The peer's window for all streams together. */
  private window = DEFAULT_WINDOW_BYTES;
  /** Streams whose queued DATA waits only for `window` or the socket, in the order of their turns. */
  private readonly ready = new Set<Http2Stream>();
  /** Bytes of DATA queued in all streams. */
  queuedBytes = 0;
  /**
   * The peer has reduced the dynamic table. Our blocks use none; after one update to size 0, the peer needs no
   * further notice (RFC 7541 section 4.2).
   */
  confirmsEmptyTable = false;
  private sentSinceTickBytes = 0;
  /** Ticks in a row in which bytes have waited for the peer, and no DATA has left. */
  stalledTicks = 0;
  /** Whether bytes waited at the last tick, or much DATA had left before it. */
  isBusy = false;

  constructor(
    output: ConnectionOutput,
    limits: Http2Limits,
    peer: PeerSettings,
    pings: PingGuard,
    takeTurn = (send: () => void): void => send(),
  ) {
    this.takeTurn = takeTurn;
    this.output = output;
    this.limits = limits;
    this.probe = new BandwidthProbe(output);
    this.peer = peer;
    this.pings = pings;
  }

  /** Whether queued DATA waits for the socket or the connection's window, and not for its stream's. */
  get waitsForConnection(): boolean {
    return this.ready.size > 0;
  }

  tick(nowMs: number): void {
    const waits = this.queuedBytes + this.output.unreadBytes > 0;
    const isStalled = waits && this.sentSinceTickBytes === 0 && !this.awaitsTurn;
    this.stalledTicks = isStalled ? this.stalledTicks + 1 : 0;
    this.isBusy = waits || this.sentSinceTickBytes >= CROWDED_TURN_BYTES;
    this.sentSinceTickBytes = 0;
    this.probe.tick(nowMs);
  }

  /** Bytes of DATA that may be sent on this stream now, in one frame. */
  dataRoom(stream: Http2Stream): number {
    if (!this.output.hasRoom) return 0;
    return Math.min(this.window, stream.sendWindow, this.peer.frameBytesMax);
  }

  spendWindow(stream: Http2Stream, bytes: number): void {
    this.window -= bytes;
    stream.sendWindow -= bytes;
    this.sentSinceTickBytes += bytes;
    this.probe.dataSent(bytes);
    this.pings.answerSent();
  }

  writeData(stream: Http2Stream, bytes: Uint8Array, start: number, end: number, flags: number): void {
    this.spendWindow(stream, end - start);
    this.output.framePart(FRAME.data, flags, stream.id, bytes, start, end);
  }

  writeHeaderBlock(streamId: number, block: Buffer, flags: number): void {
    const { output } = this;
    this.pings.answerSent();
    if (this.confirmsEmptyTable) {
      this.confirmsEmptyTable = false;
      block = Buffer.concat([EMPTY_TABLE, block]);
    }
    const { frameBytesMax } = this.peer;
    if (block.length <= frameBytesMax) {
      output.frame(FRAME.headers, flags | FLAG.endHeaders, streamId, block);
      return;
    }
    output.framePart(FRAME.headers, flags, streamId, block, 0, frameBytesMax);
    for (let start = frameBytesMax; start < block.length; start += frameBytesMax) {
      const end = Math.min(start + frameBytesMax, block.length);
      const last = end === block.length ? FLAG.endHeaders : 0;
      output.framePart(FRAME.continuation, last, streamId, block, start, end);
    }
  }

  queuedMore(stream: Http2Stream, bytes: number): void {
    this.queuedBytes += bytes;
    if (stream.sendWindow > 0) this.ready.add(stream);
  }

  queuedLess(bytes: number): void {
    this.queuedBytes -= bytes;
  }

  /** The connection's window grew. `false`: it passed the maximum. */
  widen(increment: number): boolean {
    this.window += increment;
    if (this.window > WINDOW_BYTES_LARGEST) return false;
    this.sendReady();
    return true;
  }

  /** A stream's window grew or shrank. `false`: it passed the maximum. */
  widenStream(stream: Http2Stream, increment: number): boolean {
    stream.sendWindow += increment;
    if (stream.sendWindow > WINDOW_BYTES_LARGEST) return false;
    if (stream.queuedBytes === 0 || stream.sendWindow <= 0) return true;
    this.ready.add(stream);
    this.sendReady();
    return true;
  }

  forget(stream: Http2Stream): void {
    if (this.ready.size > 0) this.ready.delete(stream);
  }

  forgetAll(): void {
    this.ready.clear();
  }

  /** Sends one frame for each waiting stream in turn, as far as window and socket allow. */
  sendReady(): void {
    if (this.ready.size === 0 || this.awaitsTurn || this.window <= 0 || !this.output.hasRoom) return;
    this.awaitsTurn = true;
    this.takeTurn(() => this.sendFrames());
  }

  private sendFrames(): void {
    this.awaitsTurn = false;
    const { ready, output } = this;
    while (ready.size > 0) {
      for (const stream of ready) {
        if (this.window <= 0 || !output.hasRoom) return;
        ready.delete(stream);
        if (stream.closed || stream.queuedBytes === 0 || stream.sendWindow <= 0) continue;
        stream.sendQueued();
        // Back to the end of the queue; this loop reaches it again.
        if (stream.queuedBytes > 0 && stream.sendWindow > 0) ready.add(stream);
      }
    }
  }
}
