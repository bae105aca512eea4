/**
 * A gRPC client over our HTTP/2: unary calls and streams on one connection. Knows no second server and retries nothing; that is
 * for the caller, who learns of each failed call whether the server can have seen it.
 */
import {
  connectHttp2,
  type Http2Client,
  type Http2ClientOptions,
  type WaitingRequest,
} from '../http2/client.ts';
import type { Http2Connection } from '../http2/connection.ts';
import { ERROR_CODE } from '../http2/frames.ts';
import type { FieldPair } from '../http2/hpack/encoder.ts';
import type { HeaderList } from '../http2/hpack/header-field.ts';
import type { Http2Stream, StreamHandler } from '../http2/stream.ts';
import { type DeadlineLinks, DeadlineWheel } from './deadline-wheel.ts';
import { CLIENT_STALL_MS, GRPC_LIMITS, type GrpcLimits, KEPT_HEADS_MAX } from './limits.ts';
import {
  MessageReader,
  type MessageSink,
  type PartialMessages,
  PREFIX_BYTES,
  partialMessagesUpTo,
} from './message-reader.ts';
import { formatTimeout, percentDecode } from './metadata.ts';
import { type GrpcStatus, isStatusCode, OK, STATUS, statusOfHttp, statusOfReset } from './status.ts';

export interface GrpcClientOptions {
  /** Sent as `:authority`. */
  readonly authority?: string;
  /** A longer answer fails its call. */
  readonly messageBytesMax?: number | undefined;
}

export interface GrpcCallOptions {
  /** Undefined: the call has no deadline. */
  readonly timeoutMs?: number | undefined;
  /** Keys in lower case. */
  readonly metadata?: readonly FieldPair[];
  /** Cancels the call. */
  readonly signal?: AbortSignal | undefined;
}

export interface UnaryCompletion {
  /**
   * Called once, when the call ends. The message is there if the status is OK.
   * @param isUnsent the server has certainly not processed the call, so that any call may be sent again
   */
  complete(status: GrpcStatus, message: Uint8Array | undefined, isUnsent: boolean): void;
}

export interface ClientStreamListener {
  onMessage(bytes: Uint8Array): void;
  /** Called once, after everything else. `isUnsent` as in `UnaryCompletion`. */
  onEnd(status: GrpcStatus, isUnsent: boolean): void;
  /** There is room again after `send` returned `false`. */
  onDrain?(): void;
}

export interface GrpcAnswer {
  readonly status: GrpcStatus;
  readonly message: Uint8Array | undefined;
}

/** Without a limit from the caller, an answer may be as large as the server makes it. */
const ANSWER_BYTES_MAX = 2 ** 31 - 1;
const NO_OPTIONS: GrpcCallOptions = {};
const CONNECTION_LOST: GrpcStatus = { code: STATUS.unavailable, text: 'the connection was lost' };
export const CANCELLED: GrpcStatus = { code: STATUS.cancelled, text: 'cancelled' };
export const DEADLINE_EXCEEDED: GrpcStatus = {
  code: STATUS.deadlineExceeded,
  text: 'context deadline exceeded',
};

/** The last header block of a path, and what it was encoded from. */
interface KeptHead {
  readonly generation: number;
  readonly timeoutMs: number | undefined;
  readonly metadata: readonly FieldPair[] | undefined;
  readonly block: Buffer;
}

export class GrpcClient {
  readonly http2: Http2Client;
  readonly deadlines: DeadlineWheel;
  readonly limits: GrpcLimits;
  readonly partialMessages: PartialMessages;
  private readonly authority: string;
  private readonly keptHeads = new Map<string, KeptHead>();

  constructor(http2: Http2Client, options: GrpcClientOptions = {}) {
    this.http2 = http2;
    this.deadlines = new DeadlineWheel(http2.clock, CLIENT_STALL_MS);
    this.authority = options.authority ?? 'localhost';
    this.limits = {
      messageBytesMax: options.messageBytesMax ?? ANSWER_BYTES_MAX,
      partialMessageBytesMax: Math.max(GRPC_LIMITS.partialMessageBytesMax, ANSWER_BYTES_MAX),
    };
    this.partialMessages = partialMessagesUpTo(this.limits.partialMessageBytesMax);
  }

  /** New calls can be made; false once the server or we have begun to end the connection. */
  get isOpen(): boolean {
    return this.http2.connection.isOpen;
  }

  unary(
    path: string,
    message: Uint8Array,
    completion: UnaryCompletion,
    options: GrpcCallOptions = NO_OPTIONS,
  ): void {
    const framed = frameMessage(message);
    this.http2.request(new ClientUnary(this, path, framed, completion, options));
  }

  /** As `unary`, with a promise instead of a completion. */
  call(path: string, message: Uint8Array, options: GrpcCallOptions = NO_OPTIONS): Promise<GrpcAnswer> {
    return new Promise((resolve) => {
      this.unary(
        path,
        message,
        { complete: (status, answer) => resolve({ status, message: answer }) },
        options,
      );
    });
  }

  stream(path: string, listener: ClientStreamListener, options: GrpcCallOptions = NO_OPTIONS): ClientStream {
    const stream = new ClientStream(this, path, listener, options);
    this.http2.request(stream);
    return stream;
  }

  /**
   * The header block of a call. The same timeout and the same metadata array as in the last call of this path give the same block
   * without encoding it again, and the server recognizes it without decoding it.
   */
  head(connection: Http2Connection, path: string, options: GrpcCallOptions): Buffer {
    const { encoder } = connection;
    const { metadata } = options;
    const timeoutMs = options.timeoutMs === undefined ? undefined : roundedUp(options.timeoutMs);
    const kept = this.keptHeads.get(path);
    if (
      kept !== undefined &&
      kept.generation === encoder.generation &&
      kept.timeoutMs === timeoutMs &&
      kept.metadata === metadata
    )
      return kept.block;
    const generation = encoder.generation;
    const timeout: FieldPair[] = timeoutMs === undefined ? [] : [['grpc-timeout', formatTimeout(timeoutMs)]];
    const block = encoder.encode(this.fields(path), [...timeout, ...(metadata ?? [])]);
    if (encoder.generation === generation) {
      if (this.keptHeads.size >= KEPT_HEADS_MAX) this.keptHeads.clear();
      this.keptHeads.set(path, { generation, timeoutMs, metadata, block });
    }
    return block;
  }

  private fields(path: string): readonly FieldPair[] {
    return [
      [':method', 'POST'],
      [':scheme', 'http'],
      [':path', path],
      [':authority', this.authority],
      ['content-type', 'application/grpc'],
      ['te', 'trailers'],
      ['grpc-accept-encoding', 'identity,gzip'],
      ['user-agent', 'synod'],
    ];
  }

  destroy(): void {
    this.http2.destroy();
  }
}

/** Connects to a plain socket. */
export function connectGrpc(
  address: { readonly host: string; readonly port: number },
  options: GrpcClientOptions & Http2ClientOptions = {},
): GrpcClient {
  return new GrpcClient(connectHttp2(address, options), {
    ...options,
    authority: options.authority ?? `${address.host}:${address.port}`,
  });
}

/**
 * Rounds a timeout up by less than one percent. The server learns it only to stop work for which no caller waits any more; the client
 * ends the call at the exact time.
 */
function roundedUp(timeoutMs: number): number {
  const step = timeoutMs <= 100 ? 1 : 10 ** (Math.floor(Math.log10(timeoutMs)) - 2);
  return Math.ceil(timeoutMs / step) * step;
}

function frameMessage(message: Uint8Array): Buffer {
  const framed = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
  framed[0] = 0;
  framed.writeUInt32BE(message.length, 1);
  framed.set(message, PREFIX_BYTES);
  return framed;
}

abstract class ClientCall implements WaitingRequest, StreamHandler, MessageSink, DeadlineLinks {
  protected readonly client: GrpcClient;
  private readonly path: string;
  private readonly options: GrpcCallOptions;
  protected stream: Http2Stream | undefined = undefined;
  private reader: MessageReader;
  private headers: HeaderList | undefined = undefined;
  readonly deadlineAtMs: number;
  previousDeadline: DeadlineLinks | undefined = undefined;
  nextDeadline: DeadlineLinks | undefined = undefined;
  protected over = false;
  private onAbort: (() => void) | undefined = undefined;

  constructor(client: GrpcClient, path: string, options: GrpcCallOptions) {
    this.client = client;
    this.path = path;
    this.options = options;
    this.reader = new MessageReader(client.limits, client.partialMessages, undefined);
    this.deadlineAtMs = options.timeoutMs === undefined ? 0 : client.http2.clock.nowMs() + options.timeoutMs;
    if (this.deadlineAtMs > 0) client.deadlines.add(this);
    if (options.signal === undefined) return;
    this.onAbort = () => this.cancel();
    options.signal.addEventListener('abort', this.onAbort, { once: true });
  }

  cancel(): void {
    if (!this.over) this.stop(CANCELLED);
  }

  open(connection: Http2Connection): void {
    if (this.over) return;
    this.stream = connection.open(this.client.head(connection, this.path, this.options), this);
    this.opened(this.stream);
  }

  lost(): void {
    this.finish(CONNECTION_LOST, true);
  }

  onHeaders(headers: HeaderList): void {
    this.headers = headers;
    const encoding = headers.get('grpc-encoding');
    if (encoding !== undefined)
      this.reader = new MessageReader(this.client.limits, this.client.partialMessages, encoding);
  }

  onData(bytes: Buffer<ArrayBufferLike>, start: number, end: number): void {
    this.reader.push(bytes, start, end, this);
  }

  /** An answer without messages has its status in the head and no trailers. */
  onEnd(trailers: HeaderList | undefined): void {
    const last = trailers ?? this.headers;
    const code = last?.get('grpc-status');
    if (code === '0') this.finish(OK, false);
    else if (code === undefined) this.finish(statusOfHttp(this.headers?.status), false);
    else {
      const number = Number(code);
      const text = percentDecode(last?.get('grpc-message') ?? '');
      this.finish({ code: isStatusCode(number) ? number : STATUS.unknown, text }, false);
    }
  }

  onReset(code: number): void {
    if (this.client.http2.connection.hasEnded) this.finish(CONNECTION_LOST, false);
    else this.finish(statusOfReset(code), code === ERROR_CODE.refusedStream);
  }

  onWritable(): void {
    // Only streams of messages wait for room.
  }

  deadlinePassed(): void {
    this.stop(DEADLINE_EXCEEDED);
  }

  messageRefused(status: GrpcStatus): void {
    this.stop(status);
  }

  /** Ends the call on our side. */
  protected stop(status: GrpcStatus): void {
    this.stream?.reset(ERROR_CODE.cancel);
    this.finish(status, this.stream === undefined);
  }

  private finish(status: GrpcStatus, isUnsent: boolean): void {
    if (this.over) return;
    this.over = true;
    this.reader.stop();
    this.client.deadlines.remove(this);
    if (this.onAbort !== undefined) this.options.signal?.removeEventListener('abort', this.onAbort);
    this.finished(status, isUnsent);
  }

  abstract messageReceived(bytes: Uint8Array): void;
  protected abstract opened(stream: Http2Stream): void;
  protected abstract finished(status: GrpcStatus, isUnsent: boolean): void;
}

const NO_ANSWER: GrpcStatus = { code: STATUS.internal, text: 'the server answered OK without a message' };

class ClientUnary extends ClientCall {
  private readonly framed: Buffer;
  private readonly completion: UnaryCompletion;
  private answer: Uint8Array | undefined = undefined;

  constructor(
    client: GrpcClient,
    path: string,
    framed: Buffer,
    completion: UnaryCompletion,
    options: GrpcCallOptions,
  ) {
    super(client, path, options);
    this.framed = framed;
    this.completion = completion;
  }

  protected opened(stream: Http2Stream): void {
    stream.writeAndEnd(this.framed);
  }

  messageReceived(bytes: Uint8Array): void {
    this.answer = bytes;
  }

  protected finished(status: GrpcStatus, isUnsent: boolean): void {
    if (status.code === STATUS.ok && this.answer === undefined)
      this.completion.complete(NO_ANSWER, undefined, isUnsent);
    else this.completion.complete(status, this.answer, isUnsent);
  }
}

/** Messages both ways. What is sent before the server allows the stream waits in order. */
export class ClientStream extends ClientCall {
  private readonly listener: ClientStreamListener;
  private early: Buffer[] = [];
  private endedEarly = false;

  constructor(client: GrpcClient, path: string, listener: ClientStreamListener, options: GrpcCallOptions) {
    super(client, path, options);
    this.listener = listener;
  }

  /** `false`: the message is queued; wait for `onDrain` before sending more. */
  send(message: Uint8Array): boolean {
    if (this.over) return false;
    const framed = frameMessage(message);
    if (this.stream !== undefined) return this.stream.write(framed);
    this.early.push(framed);
    return true;
  }

  /** Nothing more is sent; the server still answers. */
  halfClose(): void {
    if (this.stream !== undefined) this.stream.end(undefined);
    else this.endedEarly = true;
  }

  /** Grants the server no more room, for a reader that is slower. Messages within the window (4 MiB) still come. */
  pause(): void {
    this.stream?.pause();
  }

  resume(): void {
    this.stream?.resume();
  }

  protected opened(stream: Http2Stream): void {
    for (const framed of this.early) stream.write(framed);
    this.early = [];
    if (this.endedEarly) stream.end(undefined);
  }

  override onWritable(): void {
    this.listener.onDrain?.();
  }

  messageReceived(bytes: Uint8Array): void {
    if (!this.over) this.listener.onMessage(bytes);
  }

  protected finished(status: GrpcStatus, isUnsent: boolean): void {
    this.listener.onEnd(status, isUnsent);
  }
}
