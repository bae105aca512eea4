/**
 * The outgoing side of one socket: frames are written one after the other into one buffer, which leaves in one write
 * at the end of the event loop's turn. Says when the socket has no room. Knows a frame's header, not what frames
 * mean.
 */
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { flushAtTurnEnd } from '../timers/turn-end.ts';
import { FLAG, FRAME, FRAME_HEADER_BYTES, writeFrameHeader, writeUint32 } from './frames.ts';
import { OUTPUT_BUFFER_BYTES_MAX, OUTPUT_BUFFER_BYTES_MIN, TURN_BYTES_MAX } from './limits.ts';

const NOTHING = Buffer.alloc(0);
/** Four full frames must fit into a buffer with their headers. Otherwise a quarter of it would stay empty. */
const SPARE_BYTES = 4 * FRAME_HEADER_BYTES;

export class ConnectionOutput {
  private readonly socket: Duplex;
  private readonly flusher: TurnFlusher;
  private readonly flushed: () => void;
  /** A native socket has finished with a buffer when its write is done; any other stream may keep it. */
  private readonly reusesBuffers: boolean;
  /** The buffer in which `reserve` made room. Bytes up to `length` are written. */
  buffer: Buffer = NOTHING;
  length = 0;
  /** The buffer of a write that was not done at once. No write over TLS is. */
  private lent: Buffer = NOTHING;
  /** Buffers filled before `buffer` in this turn. */
  private full: Buffer[] = [];
  private fullBytes = 0;
  private awaitsFlush = false;
  private capacityBytes = OUTPUT_BUFFER_BYTES_MIN;
  private usedSinceTick = false;
  /** The socket has buffered more than it can send. Until `drain`, only control frames leave. */
  private blocked = false;
  private closed = false;
  /** Bytes handed to the socket since the connection began. */
  bytesSent = 0;
  /** Written by the listener. */
  turnBytesMax = TURN_BYTES_MAX;

  /** `flushed` is called after each write that left room, and when the socket has room again. */
  constructor(socket: Duplex, flusher: TurnFlusher, flushed: () => void) {
    this.socket = socket;
    this.flusher = flusher;
    this.flushed = flushed;
    this.reusesBuffers = socket instanceof Socket;
    socket.on('drain', () => {
      this.blocked = false;
      flushed();
    });
  }

  /** Whether DATA frames may be written now. */
  get hasRoom(): boolean {
    return !this.blocked && this.fullBytes + this.length < this.turnBytesMax;
  }

  /** Bytes that wait because the peer does not read; 0 while the socket accepts writes. */
  get unreadBytes(): number {
    return this.blocked ? this.fullBytes + this.length + this.socket.writableLength : 0;
  }

  /** Makes room for this many bytes at `buffer[length]`. The caller writes them and raises `length`. */
  reserve(bytes: number): void {
    if (!this.awaitsFlush) {
      this.awaitsFlush = true;
      this.flusher.add(this);
    }
    if (this.buffer.length - this.length < bytes) this.makeRoom(bytes);
  }

  private makeRoom(bytes: number): void {
    if (this.length === 0 && this.lent.length >= bytes && this.socket.writableLength === 0) {
      [this.buffer, this.lent] = [this.lent, NOTHING];
      return;
    }
    const needed = this.length + bytes;
    if (needed <= OUTPUT_BUFFER_BYTES_MAX) {
      while (this.capacityBytes < needed) this.capacityBytes *= 2;
      const grown = Buffer.allocUnsafeSlow(this.capacityBytes + SPARE_BYTES);
      this.buffer.copy(grown, 0, 0, this.length);
      this.buffer = grown;
      return;
    }
    if (this.length > 0) {
      this.full.push(this.buffer.subarray(0, this.length));
      this.fullBytes += this.length;
    }
    this.buffer = Buffer.allocUnsafeSlow(Math.max(this.capacityBytes + SPARE_BYTES, bytes));
    this.length = 0;
  }

  /** Writes bytes that are no frame: the client's preface. */
  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.buffer.set(bytes, this.length);
    this.length += bytes.length;
  }

  frame(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    this.framePart(type, flags, streamId, payload, 0, payload.length);
  }

  /** Writes a frame whose payload is payload[start..end). */
  framePart(
    type: number,
    flags: number,
    streamId: number,
    payload: Uint8Array,
    start: number,
    end: number,
  ): void {
    const bytes = end - start;
    this.reserve(FRAME_HEADER_BYTES + bytes);
    const at = writeFrameHeader(this.buffer, this.length, bytes, type, flags, streamId);
    if (bytes === payload.length) this.buffer.set(payload, at);
    else this.buffer.set(payload.subarray(start, end), at);
    this.length = at + bytes;
  }

  flush(): void {
    this.awaitsFlush = false;
    if (this.closed) return;
    const { socket, full } = this;
    const bytes = this.fullBytes + this.length;
    if (bytes === 0) return;
    this.bytesSent += bytes;
    this.usedSinceTick = true;
    const view = this.buffer.subarray(0, this.length);
    // A view that waits in the socket keeps its whole buffer alive.
    const mayWait = full.length > 0 || socket.writableLength > 0;
    const last = mayWait && 2 * view.length < this.buffer.length ? new Uint8Array(view) : view;
    if (full.length === 0) {
      socket.write(last);
    } else {
      this.full = [];
      this.fullBytes = 0;
      socket.cork();
      for (const part of full) socket.write(part);
      socket.write(last);
      socket.uncork();
    }
    this.length = 0;
    this.lent = socket.writableLength > 0 && this.reusesBuffers && !mayWait ? this.buffer : NOTHING;
    if (socket.writableLength > 0 || !this.reusesBuffers) this.buffer = NOTHING;
    this.blocked = socket.writableNeedDrain;
    if (!this.blocked) this.flushed();
  }

  /** Releases the buffer of a connection that was silent since the last tick. */
  tick(): void {
    if (!this.usedSinceTick && this.length === 0) {
      this.buffer = NOTHING;
      this.lent = NOTHING;
      this.capacityBytes = OUTPUT_BUFFER_BYTES_MIN;
    }
    this.usedSinceTick = false;
  }

  /** Drops what is buffered; nothing is written any more. */
  close(): void {
    this.closed = true;
    this.buffer = NOTHING;
    this.lent = NOTHING;
    this.length = 0;
    this.full = [];
    this.fullBytes = 0;
  }
}

export interface Flushable {
  flush(): void;
}

/**
 * Collects the connections that wrote in this turn of the event loop and flushes each once at its end, so that a thousand
 * answers to one peer leave in one system call.
 */
export class TurnFlusher {
  private waiting: Flushable[] = [];
  private readonly atEndOfTurn: (run: () => void) => void;

  constructor(atEndOfTurn: (run: () => void) => void = flushAtTurnEnd) {
    this.atEndOfTurn = atEndOfTurn;
  }

  /** Flushes it at the end of the turn. The caller adds it once, and again only after the flush. */
  add(flushable: Flushable): void {
    this.waiting.push(flushable);
    if (this.waiting.length === 1) this.atEndOfTurn(() => this.flushAll());
  }

  private flushAll(): void {
    const due = this.waiting;
    this.waiting = [];
    for (const flushable of due) flushable.flush();
  }
}

export function writeWindowUpdate(output: ConnectionOutput, streamId: number, increment: number): void {
  writeNumber(output, FRAME.windowUpdate, streamId, increment);
}

export function writeRstStream(output: ConnectionOutput, streamId: number, code: number): void {
  writeNumber(output, FRAME.rstStream, streamId, code);
}

function writeNumber(output: ConnectionOutput, type: number, streamId: number, value: number): void {
  output.reserve(FRAME_HEADER_BYTES + 4);
  const at = writeFrameHeader(output.buffer, output.length, 4, type, 0, streamId);
  writeUint32(output.buffer, at, value);
  output.length = at + 4;
}

export function writeSettingsAck(output: ConnectionOutput): void {
  output.frame(FRAME.settings, FLAG.ack, 0, NOTHING);
}

/** Sends a ping. The text has eight characters and comes back in the answer. */
export function writePing(output: ConnectionOutput, text: string): void {
  output.frame(FRAME.ping, 0, 0, Buffer.from(text, 'latin1'));
}

export interface Goaway {
  readonly code: number;
  /** For people; gRPC clients recognise `too_many_pings`. */
  readonly text: string;
  /** Streams with a higher id were not processed and will not be. */
  readonly lastStreamId: number;
}

export function writeGoaway(output: ConnectionOutput, goaway: Goaway): void {
  const payload = Buffer.alloc(8 + goaway.text.length);
  writeUint32(payload, 0, goaway.lastStreamId);
  writeUint32(payload, 4, goaway.code);
  payload.write(goaway.text, 8, 'latin1');
  output.frame(FRAME.goaway, 0, 0, payload);
}
