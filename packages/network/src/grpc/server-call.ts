/**
 * One call at the server: gathers its messages, keeps its deadline, and writes its answer directly into the
 * connection's outgoing buffer. Unary and stream calls share everything except what a message means. Knows no
 * service.
 */

import { ERROR_CODE } from '../http2/frames.ts';
import type { HeaderList } from '../http2/hpack/header-field.ts';
import type { Http2Stream, StreamHandler } from '../http2/stream.ts';
import { ANSWER_BYTES_A_REQUEST, GREEDY_TURN_REQUESTS } from '../sockets/fair-turns.ts';
import type { PartSender } from '../sockets/part-sink.ts';
import type { DeadlineLinks, DeadlineWheel } from './deadline-wheel.ts';
import type { GrpcLimits } from './limits.ts';
import { MessageReader, type MessageSink, type PartialMessages, PREFIX_BYTES } from './message-reader.ts';
import {
  OK_TRAILERS,
  RESPONSE_HEAD,
  trailers,
  trailersOnly,
  trailersOnlyWithEncodings,
} from './response-blocks.ts';
import { type GrpcStatus, OK, STATUS, type StatusCode } from './status.ts';

/** Why a call ended before its answer. */
export type CancelReason = 'cancelledByClient' | 'deadlineExceeded';

export interface EndListener {
  /** Who has made the call. Empty: not known. */
  readonly user?: string;
  end(): void;
  /**
   * The call is answered, but the client has not read all of it. `end` follows when it has, or after `giveUp`.
   * @param bytes of a message that was sent whole
   * @param progress changes when the client reads
   */
  awaitReading?(bytes: number, giveUp: () => void, progress: () => number): void;
}

/** Shared by all calls of a server. */
export interface CallContext {
  readonly limits: GrpcLimits;
  readonly deadlines: DeadlineWheel;
  readonly partialMessages: PartialMessages;
  /** Called once for every ended call, with its status. */
  readonly callEnded: (call: ServerCall, code: StatusCode) => void;
}

/**
 * Up to this size a message is copied into the outgoing buffer with its frame. A longer one gets frames of its own.
 */
const COPIED_MESSAGE_BYTES_MAX = 16_384 - PREFIX_BYTES;

/** Marks that no message has arrived. */
const NO_MESSAGE = new Uint8Array(0);

/** The message that `writeHeld` writes. Set and used within one synchronous call. */
let heldMessage: Uint8Array = new Uint8Array(0);

function writePrefix(into: Buffer, offset: number, length: number): number {
  into[offset] = 0;
  return into.writeUInt32BE(length, offset + 1);
}

function writeHeld(into: Buffer, offset: number): number {
  const at = writePrefix(into, offset, heldMessage.length);
  into.set(heldMessage, at);
  return at + heldMessage.length;
}

abstract class Call implements StreamHandler, MessageSink, DeadlineLinks {
  /** `/package.Service/Method` */
  readonly path: string;
  protected readonly headers: HeaderList;
  protected readonly stream: Http2Stream;
  protected readonly context: CallContext;
  private readonly reader: MessageReader;
  /** On the server's clock; 0: no deadline. */
  readonly deadlineAtMs: number;
  previousDeadline: DeadlineLinks | undefined = undefined;
  nextDeadline: DeadlineLinks | undefined = undefined;
  /** Answered, failed or cancelled: nothing more is sent. Monotonic. */
  protected over = false;
  /** Ended before it was answered. Monotonic. */
  cancelled = false;
  protected headSent = false;
  /** For observers that time calls. The call does not use it. */
  begunMs = 0;
  messagesReceived = 0;
  messagesSent = 0;
  private endListener: EndListener | undefined = undefined;

  constructor(stream: Http2Stream, headers: HeaderList, context: CallContext, deadlineAtMs: number) {
    this.path = headers.path ?? '';
    this.stream = stream;
    this.headers = headers;
    this.context = context;
    this.deadlineAtMs = deadlineAtMs;
    this.reader = new MessageReader(
      context.limits,
      context.partialMessages,
      headers.get('grpc-encoding'),
      stream.peerAddress,
    );
    if (deadlineAtMs > 0) context.deadlines.add(this);
  }

  /** The first value of a metadata key, which must be in lower case: `hasleader`, `authority`, `token`. */
  metadata(key: string): string | undefined {
    return this.headers.get(key);
  }

  get tlsVersion(): number {
    return this.stream.tlsVersion;
  }

  get peerAddress(): string | undefined {
    return this.stream.peerAddress;
  }

  /** From the client's certificate, if it showed one and it was verified. */
  get peerCommonName(): string | undefined {
    return this.stream.peerCommonName;
  }

  get authority(): string | undefined {
    return this.headers.authority;
  }

  /** Tells the listener when the call has ended, for whatever reason. */
  atEnd(listener: EndListener): void {
    if (this.over) listener.end();
    else this.endListener = listener;
  }

  /** The call waits at the server. Its connection is read more slowly, so that further calls wait at the client. */
  slowDown(): void {
    this.stream.spendTurn(GREEDY_TURN_REQUESTS);
  }

  /** Answers with a status other than OK. */
  fail(code: StatusCode, text: string): void {
    this.finishWith({ code, text });
  }

  protected finishWith(status: GrpcStatus): void {
    if (this.over) return;
    this.end(status.code);
    if (!this.headSent) this.stream.sendHeadersAndEnd(trailersOnly(status));
    else this.stream.end(status.code === STATUS.ok ? OK_TRAILERS : trailers(status));
  }

  /** Returns whether the stream accepts more. */
  protected sendMessage(bytes: Uint8Array): boolean {
    const { stream } = this;
    if (bytes.length <= COPIED_MESSAGE_BYTES_MAX) {
      this.messagesSent++;
      heldMessage = bytes;
      return stream.writeInPlace(PREFIX_BYTES + bytes.length, writeHeld);
    }
    this.sendPrefix(bytes.length);
    return stream.write(bytes);
  }

  /** Sends the prefix of a message. */
  protected sendPrefix(messageBytes: number): void {
    this.messagesSent++;
    this.stream.sendAs(this.endListener?.user ?? '');
    const prefix = Buffer.allocUnsafe(PREFIX_BYTES);
    writePrefix(prefix, 0, messageBytes);
    this.stream.write(prefix);
  }

  /** Marks the call as ended: it stops reading and its deadline is removed. */
  protected end(code: StatusCode, messageBytes = 0): void {
    const { stream, endListener } = this;
    this.over = true;
    this.reader.stop();
    this.context.deadlines.remove(this);
    this.context.callEnded(this as unknown as ServerCall, code);
    if (code !== STATUS.ok || stream.queuedBytes === 0 || endListener?.awaitReading === undefined) {
      this.tellEnd();
      return;
    }
    stream.onEmpty = () => this.tellEnd();
    stream.hasOwnBudget ||= messageBytes > 0;
    const giveUp = (): void => {
      stream.dropUnread();
      this.tellEnd();
    };
    endListener.awaitReading(messageBytes, giveUp, () => stream.progress);
  }

  private tellEnd(): void {
    const { endListener } = this;
    this.endListener = undefined;
    endListener?.end();
  }

  // ---- the stream's side ----

  onHeaders(): void {
    // The request's headers came with the stream.
  }

  onData(bytes: Buffer<ArrayBufferLike>, start: number, end: number): void {
    if (!this.over) this.reader.push(bytes, start, end, this);
  }

  onEnd(): void {
    if (this.over) return;
    if (this.reader.isInMessage) this.fail(STATUS.internal, 'unexpected EOF');
    else this.halfClosed();
  }

  /**
   * Counts as CANCELLED whatever the reset's code, and also when the connection is lost: UNAVAILABLE would trigger
   * alerts.
   */
  onReset(): void {
    if (this.over) {
      this.tellEnd();
      return;
    }
    this.cancelled = true;
    this.end(STATUS.cancelled);
    this.wasCancelled('cancelledByClient');
  }

  deadlinePassed(): void {
    this.cancelled = true;
    this.finishWith({ code: STATUS.deadlineExceeded, text: 'context deadline exceeded' });
    this.wasCancelled('deadlineExceeded');
  }

  messageRefused(status: GrpcStatus): void {
    this.cancelled = true;
    if (status.code === STATUS.unimplemented && !this.headSent) {
      this.end(status.code);
      this.stream.sendHeadersAndEnd(trailersOnlyWithEncodings(status));
    } else {
      this.finishWith(status);
    }
    this.wasCancelled('cancelledByClient');
  }

  abstract onWritable(): void;
  abstract messageReceived(bytes: Uint8Array): void;
  protected abstract halfClosed(): void;
  protected abstract wasCancelled(reason: CancelReason): void;
}

export interface MessageInParts {
  readonly parts: readonly Uint8Array[];
  readonly bytes: number;
}

export type UnaryHandler = (call: GrpcUnaryCall) => void;

/** One request, one answer. The handler runs when the client has ended its side. */
export class GrpcUnaryCall extends Call {
  private readonly handler: UnaryHandler;
  /** The request, set before the handler runs. May be kept; it is a view on a larger buffer. */
  message: Uint8Array = NO_MESSAGE;
  /** Set by a handler that waits. Called at most once, and only before an answer. */
  onCancel: ((reason: CancelReason) => void) | undefined = undefined;
  private onDrain: (() => void) | undefined = undefined;

  constructor(
    stream: Http2Stream,
    headers: HeaderList,
    context: CallContext,
    deadlineAtMs: number,
    handler: UnaryHandler,
  ) {
    super(stream, headers, context, deadlineAtMs);
    this.handler = handler;
  }

  /** If the client is behind with reading, returns true and calls `answer` later, unless the call ends first. */
  postpone(answer: () => void): boolean {
    return this.stream.postpone(answer);
  }

  /** Answers with one message. */
  respond(bytes: Uint8Array): void {
    if (this.over) return;
    this.stream.sendHeaders(RESPONSE_HEAD);
    if (bytes.length > ANSWER_BYTES_A_REQUEST) this.stream.spendTurn(bytes.length / ANSWER_BYTES_A_REQUEST);
    this.sendMessage(bytes);
    this.succeed(bytes.length);
  }

  /** Answers with one long message. `sender` decides when each part is written, and counts their memory. */
  respondInParts({ parts, bytes }: MessageInParts, sender: PartSender): void {
    if (this.over) return;
    const { stream } = this;
    this.headSent = true;
    stream.hasOwnBudget = true;
    stream.sendHeaders(RESPONSE_HEAD);
    this.sendPrefix(bytes);
    sender.send(parts, {
      write: (part) => stream.write(part),
      whenDrained: (job) => {
        this.onDrain = job;
      },
      progress: () => stream.progress,
      end: () => this.succeed(0),
      abort: () => {
        stream.dropUnread();
        this.onReset();
      },
    });
  }

  onWritable(): void {
    const { onDrain } = this;
    this.onDrain = undefined;
    onDrain?.();
  }

  /** Trailers in the middle of a message would be a protocol error. */
  protected override finishWith(status: GrpcStatus): void {
    if (this.headSent && !this.over) {
      this.end(status.code);
      this.stream.reset(ERROR_CODE.cancel);
    } else super.finishWith(status);
  }

  /** Does nothing if the call ended meanwhile, because the peer does not read. */
  private succeed(messageBytes: number): void {
    if (this.over) return;
    this.end(STATUS.ok, messageBytes);
    this.stream.end(OK_TRAILERS);
  }

  messageReceived(bytes: Uint8Array): void {
    this.messagesReceived++;
    if (this.message === NO_MESSAGE) this.message = bytes;
    else this.fail(STATUS.internal, 'cardinality violation: more than one request message');
  }

  protected halfClosed(): void {
    if (this.message === NO_MESSAGE) this.fail(STATUS.internal, 'cardinality violation: no request message');
    else this.handler(this);
  }

  protected wasCancelled(reason: CancelReason): void {
    this.onCancel?.(reason);
  }
}

/** Receives the events of a client on a stream of messages. */
export interface GrpcStreamListener {
  /** The bytes may be kept; they are a view on a larger buffer. */
  onMessage(bytes: Uint8Array): void;
  /** The client has ended its side and still receives. */
  onHalfClose(): void;
  /** The call ended before `finish` or `fail`. Nothing more can be sent. */
  onCancel(reason: CancelReason): void;
  /** There is room again after `send` returned false. */
  onDrain(): void;
}

export type StreamOpener = (call: GrpcStreamCall) => GrpcStreamListener;

/** Messages in both directions until one side ends the call. */
export class GrpcStreamCall extends Call {
  /** Set by the server when it opens the call. */
  listener!: GrpcStreamListener;

  /** Sends a message. `false`: it is queued; wait for `onDrain` before sending more. */
  send(bytes: Uint8Array): boolean {
    if (this.over) return false;
    this.sendHead();
    return this.sendMessage(bytes);
  }

  /** Begins a message of this length. Its bytes follow by `continueMessage` before anything else is sent. */
  beginMessage(bytes: number): void {
    if (this.over) return;
    this.sendHead();
    this.sendPrefix(bytes);
  }

  /** Sends the next bytes of the message. Returns like `send`. */
  continueMessage(part: Uint8Array): boolean {
    return !this.over && this.stream.write(part);
  }

  /** Sends the answer's headers before the first message, so that the client knows that the call has arrived. */
  sendHead(): void {
    if (this.headSent || this.over) return;
    this.headSent = true;
    this.stream.sendHeaders(RESPONSE_HEAD);
  }

  /** True from a `send` that returned false until `onDrain`. */
  get isFull(): boolean {
    return this.stream.isFull;
  }

  get unsentBytes(): number {
    return this.stream.queuedBytes;
  }

  /** Calls back when `unsentBytes` has fallen to 0. Replaces an earlier callback. */
  whenSent(job: () => void): void {
    this.stream.onEmpty = job;
  }

  /** Ends the call and drops its unsent bytes. A status would wait behind them. Clients see INTERNAL. */
  breakOff(): void {
    this.stream.reset(ERROR_CODE.internalError);
    this.onReset();
  }

  /** A message waits at the server. The connection is read more slowly, and the client gets no more window until `resume`. */
  pause(): void {
    this.stream.pause();
    this.slowDown();
  }

  resume(): void {
    this.stream.resume();
  }

  /** Ends the call with status OK. */
  finish(): void {
    this.sendHead();
    this.finishWith(OK);
  }

  onWritable(): void {
    if (!this.over) this.listener.onDrain();
  }

  messageReceived(bytes: Uint8Array): void {
    this.messagesReceived++;
    this.stream.spendTurn(1);
    this.listener.onMessage(bytes);
  }

  protected halfClosed(): void {
    this.listener.onHalfClose();
  }

  protected wasCancelled(reason: CancelReason): void {
    this.listener.onCancel(reason);
  }
}

export type ServerCall = GrpcUnaryCall | GrpcStreamCall;
