/**
 * One stream of a connection: its send queue, its windows and the events for its user (RFC 9113 section 5). The
 * connection owns the shared window and the socket. Knows nothing of incoming frames.
 */

import type { AnswerPace } from './answer-pace.ts';
import { writeWindowUpdate } from './connection-output.ts';
import { FLAG, FRAME, FRAME_HEADER_BYTES, writeFrameHeader } from './frames.ts';
import type { HeaderList } from './hpack/header-field.ts';
import type { ReadGate } from './read-gate.ts';
import type { SendScheduler } from './send-scheduler.ts';

/** Receives the events of a stream, in the order of the frames. After `onReset` nothing more comes. */
export interface StreamHandler {
  /** Client only: the answer began. At a server the request's headers come with the stream. */
  onHeaders(headers: HeaderList): void;
  /** bytes[start..end) may be kept. The peer's window is refilled at once, unless the stream is paused. */
  onData(bytes: Buffer<ArrayBufferLike>, start: number, end: number): void;
  /** The peer has ended its side. */
  onEnd(trailers: HeaderList | undefined): void;
  /** The stream ended early: the peer reset it, broke the protocol, or the connection was lost. */
  onReset(code: number): void;
  /** After `write` returned false: the queue has shrunk to half of the limit. */
  onWritable(): void;
}

/** Writes at most the announced number of bytes into `into` from `offset`. Returns the offset after them. */
export type WriteInto = (into: Buffer, offset: number) => number;

/** What a stream needs from its connection. */
export interface Http2StreamOwner {
  /** From the peer's certificate, if it showed one and it was verified. */
  readonly peerCommonName: string | undefined;
  readonly peerAddress: string | undefined;
  /** 0: none. */
  readonly tlsVersion: number;
  /** Whether the connection may make another request now. Called once for each request. */
  takeRequest(): boolean;
  readonly gate: Pick<ReadGate, 'spendTurn'>;
  readonly pace: Pick<AnswerPace, 'answerQueued' | 'postpone'>;
  /** Everything that we send on the stream is in the output. */
  localSideEnded(stream: Http2Stream): void;
  /** The stream's user cancels it. */
  resetStream(stream: Http2Stream, code: number): void;
  dropUnread(stream: Http2Stream): void;
  /** The peer reads too slowly for what is queued. The stream is reset, and its handler is told at once. */
  queueOverflowed(stream: Http2Stream): void;
}

export interface StreamParts {
  readonly id: number;
  readonly owner: Http2StreamOwner;
  readonly sender: SendScheduler;
  readonly sendWindowBytes: number;
}

export class Http2Stream {
  readonly id: number;
  private readonly owner: Http2StreamOwner;
  private readonly sender: SendScheduler;
  /** Set once, before the first event. */
  handler!: StreamHandler;
  /** The peer's window for this stream. Negative after the peer lowered its initial window. Written by the sender. */
  sendWindow: number;
  /** Our window for the peer. */
  readonly receiveWindow: ReceiveWindow;
  /** The peer has ended its side. Monotonic; written by the connection. */
  remoteEnded = false;
  /** The headers of the request or answer have arrived. Monotonic; written by the connection. */
  headersReceived = false;
  /** content-length minus the bytes received; -1: it was not given. Written by the connection. */
  contentBytesLeft = -1;
  /** END_STREAM was sent, or waits behind `queue`. Monotonic. */
  private localEnded = false;
  /** No more frames and events. Monotonic; written by the connection. */
  closed = false;
  /** Written by the table of open streams. */
  nextInSlot: Http2Stream | undefined = undefined;
  /** DATA that waits for a window or for the socket, oldest first. The first part is sent up to `queueOffset`. */
  private queue: Uint8Array[] = [];
  private queueOffset = 0;
  /** The entries of `queue` before this one are sent. */
  private queueHead = 0;
  queuedBytes = 0;
  /** The stream's user counts the queued bytes, and other streams may share them. So the listener's limit leaves them out. */
  hasOwnBudget = false;
  /** Called whenever the queue has become empty. */
  onEmpty: (() => void) | undefined = undefined;
  /** The trailers' block, if it waits behind the queue. */
  private queuedTrailers: Buffer | undefined = undefined;
  private roomDenied = false;
  /** The user reads slowly: the peer gets no more window on this stream. */
  private isPaused = false;

  constructor(parts: StreamParts) {
    this.id = parts.id;
    this.owner = parts.owner;
    this.sender = parts.sender;
    this.sendWindow = parts.sendWindowBytes;
    this.receiveWindow = new ReceiveWindow(parts.sender.limits.streamWindowBytes);
  }

  /** Whether its connection may make another request now. Called once for each request. */
  takeRequest(): boolean {
    return this.owner.takeRequest();
  }

  /** Counts work, as so many requests, against the connection's share of this turn of the event loop. */
  spendTurn(requests: number): void {
    this.owner.gate.spendTurn(requests);
  }

  /** If the peer is behind with reading, returns true and calls `answer` when it has caught up. */
  postpone(answer: () => void): boolean {
    return this.owner.pace.postpone(this.id, answer);
  }

  get tlsVersion(): number {
    return this.owner.tlsVersion;
  }

  get peerAddress(): string | undefined {
    return this.owner.peerAddress;
  }

  get peerCommonName(): string | undefined {
    return this.owner.peerCommonName;
  }

  /** Sends a header block; the stream goes on. */
  sendHeaders(block: Buffer): void {
    if (this.closed) return;
    this.sender.writeHeaderBlock(this.id, block, 0);
  }

  /** Sends a header block that is the whole message. */
  sendHeadersAndEnd(block: Buffer): void {
    if (this.closed) return;
    this.localEnded = true;
    this.sender.writeHeaderBlock(this.id, block, FLAG.endStream);
    this.owner.localSideEnded(this);
  }

  /**
   * The stream keeps the bytes until they are sent, so the caller must not change them. `false`: wait for
   * `onWritable`.
   */
  write(bytes: Uint8Array): boolean {
    if (this.closed || this.localEnded) return false;
    return this.writeOrQueue(bytes);
  }

  /** Sends the last bytes, with the end of the stream in the same frame. */
  writeAndEnd(bytes: Uint8Array): void {
    if (this.closed || this.localEnded) return;
    const room = this.sender.dataRoom(this);
    if (this.queuedBytes === 0 && bytes.length <= room) {
      this.localEnded = true;
      this.sender.writeData(this, bytes, 0, bytes.length, FLAG.endStream);
      this.owner.localSideEnded(this);
      return;
    }
    this.writeOrQueue(bytes);
    this.end(undefined);
  }

  /**
   * Sends DATA that `write` puts directly into the outgoing buffer; at most `bytesMax`. If a window or the peer's
   * frame size is too small, the data is copied once.
   */
  writeInPlace(bytesMax: number, write: WriteInto): boolean {
    if (this.closed || this.localEnded) return false;
    const { sender } = this;
    if (this.queuedBytes > 0 || bytesMax > sender.dataRoom(this)) {
      const bytes = Buffer.allocUnsafeSlow(bytesMax);
      return this.writeOrQueue(bytes.subarray(0, write(bytes, 0)));
    }
    const { output } = sender;
    output.reserve(FRAME_HEADER_BYTES + bytesMax);
    const start = output.length + FRAME_HEADER_BYTES;
    const end = write(output.buffer, start);
    writeFrameHeader(output.buffer, output.length, end - start, FRAME.data, 0, this.id);
    output.length = end;
    sender.spendWindow(this, end - start);
    return true;
  }

  /** Ends our side with a block of trailers, or with an empty DATA frame. At a server this ends the stream. */
  end(trailers: Buffer | undefined): void {
    if (this.closed || this.localEnded) return;
    this.localEnded = true;
    this.queuedTrailers = trailers;
    if (this.queuedBytes === 0) this.sendEnd();
    else this.owner.pace.answerQueued(this.queuedBytes);
  }

  /** Cancels the stream. Queued data is dropped, and no more events come. */
  reset(code: number): void {
    if (!this.closed) this.owner.resetStream(this, code);
  }

  /**
   * Gives up an answer that the peer does not read. If the peer reads nothing at all, its connection is closed. That also frees the
   * socket's bytes, and gRPC clients repeat their reads. No code of a reset does that safely: after REFUSED_STREAM they repeat writes too.
   */
  dropUnread(): void {
    if (!this.closed) this.owner.dropUnread(this);
  }

  /** The connections of one user share their turns for queued DATA. */
  sendAs(user: string): void {
    this.sender.user = user;
  }

  /** Changes when the peer reads. While the delay is ours it is NaN, which differs from every value. */
  get progress(): number {
    return this.sender.awaitsTurn && this.sendWindow > 0 ? Number.NaN : this.queuedBytes;
  }

  /** True from a write that returned false until `onWritable`. */
  get isFull(): boolean {
    return this.roomDenied;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    if (!this.closed && !this.remoteEnded) this.returnWindow();
  }

  /** Grants the peer what it has used of this stream's window, as soon as that is worth a frame. */
  returnWindow(): void {
    if (this.isPaused) return;
    const increment = this.receiveWindow.giveBack();
    if (increment > 0) writeWindowUpdate(this.sender.output, this.id, increment);
  }

  private writeOrQueue(bytes: Uint8Array): boolean {
    const { sender } = this;
    let sent = 0;
    while (this.queuedBytes === 0 && sent < bytes.length) {
      const room = Math.min(sender.dataRoom(this), bytes.length - sent);
      if (room <= 0) break;
      sender.writeData(this, bytes, sent, sent + room, 0);
      sent += room;
    }
    if (sent === bytes.length) return true;
    return this.enqueue(sent === 0 ? bytes : bytes.subarray(sent));
  }

  private enqueue(bytes: Uint8Array): boolean {
    const { sender } = this;
    if (sender.queuedBytes > sender.limits.connectionQueueBytesMax) {
      this.owner.queueOverflowed(this);
      return false;
    }
    this.queue.push(bytes);
    this.queuedBytes += bytes.length;
    sender.queuedMore(this, bytes.length);
    this.roomDenied ||= this.queuedBytes > sender.limits.streamQueueBytes;
    return !this.roomDenied;
  }

  /**
   * Sends one frame of queued data, as far as windows and socket allow. The connection calls this for its streams in
   * turn.
   */
  sendQueued(): void {
    const { sender } = this;
    const first = this.queue[this.queueHead]!;
    const bytes = Math.min(sender.dataRoom(this), first.length - this.queueOffset);
    if (bytes <= 0) return;
    const isLast = bytes === this.queuedBytes && this.localEnded && this.queuedTrailers === undefined;
    const start = this.queueOffset;
    this.queuedBytes -= bytes;
    this.queueOffset += bytes;
    if (this.queueOffset === first.length) {
      this.queue[this.queueHead++] = NOTHING;
      // `shift` would move all others each time, and a queue may have very many small messages.
      if (2 * this.queueHead >= this.queue.length) {
        this.queue = this.queue.slice(this.queueHead);
        this.queueHead = 0;
      }
      this.queueOffset = 0;
    }
    sender.queuedLess(bytes);
    sender.writeData(this, first, start, start + bytes, isLast ? FLAG.endStream : 0);
    if (isLast) this.owner.localSideEnded(this);
    else if (this.queuedBytes === 0 && this.localEnded) this.sendEnd();
    else if (this.roomDenied && this.queuedBytes <= sender.limits.streamQueueBytes / 2) {
      this.roomDenied = false;
      this.handler.onWritable();
    }
    if (this.queuedBytes === 0) this.onEmpty?.();
  }

  private sendEnd(): void {
    const { sender } = this;
    if (this.queuedTrailers === undefined) sender.writeData(this, NOTHING, 0, 0, FLAG.endStream);
    else sender.writeHeaderBlock(this.id, this.queuedTrailers, FLAG.endStream);
    this.owner.localSideEnded(this);
  }

  /** Whether everything that we send has been handed to the output. */
  get localFinished(): boolean {
    return this.localEnded && this.queuedBytes === 0;
  }

  /** Drops what is queued. Called by the connection when the stream closes. */
  drop(): void {
    this.closed = true;
    if (this.queuedBytes > 0) this.sender.queuedLess(this.queuedBytes);
    this.queue = [];
    this.queueHead = 0;
    this.queuedBytes = 0;
    this.queuedTrailers = undefined;
  }
}

const NOTHING = new Uint8Array(0);

/**
 * What the peer may still send on a connection or a stream. The window is refilled when half of it is used, so one WINDOW_UPDATE
 * serves many frames.
 */
export class ReceiveWindow {
  private readonly fullBytes: number;
  private leftBytes: number;

  constructor(fullBytes: number) {
    this.fullBytes = fullBytes;
    this.leftBytes = fullBytes;
  }

  /** `false`: the peer sent more than its window allows. */
  take(bytes: number): boolean {
    this.leftBytes -= bytes;
    return this.leftBytes >= 0;
  }

  /** The increment to announce now; 0: not yet worth a frame. */
  giveBack(): number {
    const used = this.fullBytes - this.leftBytes;
    if (used * 2 < this.fullBytes) return 0;
    this.leftBytes = this.fullBytes;
    return used;
  }
}
