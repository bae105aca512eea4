/** Calls that arrive as JSON over HTTP/1.1, in the form in which the services see gRPC's calls. Responses are sent as JSON. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { MessageType } from '@synod/client/protobuf/message-type.ts';
import { parseTimeout } from '@synod/network/grpc/metadata.ts';
import type { CancelReason, EndListener } from '@synod/network/grpc/server-call.ts';
import { STATUS, type StatusCode } from '@synod/network/grpc/status.ts';
import { JSON_TYPE, sendWhole } from '@synod/network/http1/text-answers.ts';
import { sinkOf } from '@synod/network/sockets/part-sink.ts';
import type { Work } from '../../../base/admission/work.ts';
import type { LongMessage, RpcMethod, StreamCall, StreamListener, UnaryCall } from '../calls/rpc.ts';
import { errorJson, httpStatusOf, streamErrorJson } from './http-status.ts';
import { DEADLINE_MS_MAX, LONG_MESSAGE_BYTES } from './limits.ts';
import { JsonInParts, jsonPieces, protobufToJson } from './protobuf-to-json.ts';

/** The HTTP request and response of a call. */
export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** The user that the client's certificate names, if certificates sign in here. */
  readonly commonName: string | undefined;
  /** The type of the call's response messages. */
  readonly answer: MessageType;
  /** For messages that take long to translate. */
  readonly work: Work;
  /** Counts the messages of a stream. */
  readonly tally: { messagesReceived: number; messagesSent: number };
  /** Called once, when the call is over. */
  readonly ended: (code: StatusCode) => void;
}

const HEAD = { 'content-type': 'application/json', 'grpc-metadata-content-type': 'application/grpc' };

abstract class GatewayCall {
  protected readonly exchange: Exchange;
  /** Answered, failed or cancelled: nothing is sent any more. Monotonic. */
  isOver = false;
  protected endListener: EndListener | undefined;
  private deadline: NodeJS.Timeout | undefined;

  constructor(exchange: Exchange) {
    this.exchange = exchange;
    exchange.response.on('close', () => this.cancel('cancelledByClient', STATUS.cancelled));
  }

  get peerAddress(): string | undefined {
    return this.exchange.request.socket.remoteAddress;
  }

  get peerCommonName(): string | undefined {
    return this.exchange.commonName;
  }

  atEnd(listener: EndListener): void {
    const { response } = this.exchange;
    this.endListener = listener;
    if (response.destroyed) listener.end();
    else response.once('close', () => listener.end());
  }

  metadata(name: string): string | undefined {
    return metadataOf(this.exchange.request, name);
  }

  /** Starts the timer for the client's deadline, if it set one. If that is malformed, fails the call and returns false. */
  startDeadline(): boolean {
    const text = this.exchange.request.headers['grpc-timeout'];
    if (text === undefined) return true;
    const timeoutMs = typeof text === 'string' ? parseTimeout(text) : undefined;
    if (timeoutMs === undefined) {
      this.fail(STATUS.invalidArgument, `invalid grpc-timeout: ${String(text)}`);
      return false;
    }
    if (timeoutMs <= DEADLINE_MS_MAX)
      this.deadline = setTimeout(() => this.deadlinePassed(), timeoutMs).unref();
    return true;
  }

  private deadlinePassed(): void {
    if (this.isOver) return;
    this.writeFailure(STATUS.deadlineExceeded, 'context deadline exceeded');
    this.cancel('deadlineExceeded', STATUS.deadlineExceeded);
  }

  fail(code: StatusCode, text: string): void {
    if (this.isOver) return;
    this.finished(code);
    this.writeFailure(code, text);
  }

  protected finished(code: StatusCode): void {
    this.isOver = true;
    clearTimeout(this.deadline);
    this.exchange.ended(code);
  }

  protected cancel(reason: CancelReason, code: StatusCode): void {
    if (this.isOver) return;
    this.finished(code);
    this.cancelled(reason);
  }

  protected abstract cancelled(reason: CancelReason): void;
  protected abstract writeFailure(code: StatusCode, text: string): void;
}

export class GatewayUnaryCall extends GatewayCall implements UnaryCall {
  message: Uint8Array = new Uint8Array(0);
  onCancel: UnaryCall['onCancel'] = undefined;

  respond(message: Uint8Array): void {
    const { response, answer, work } = this.exchange;
    if (message.length >= LONG_MESSAGE_BYTES) {
      this.respondInParts({ parts: [message], bytes: message.length, isCutAtFields: false }, work);
      this.endListener?.awaitReading?.(
        message.length,
        () => response.destroy(),
        () => response.socket?.bytesWritten ?? 0,
      );
    } else if (!this.isOver) {
      this.finished(STATUS.ok);
      sendWhole(response, 200, HEAD, protobufToJson(answer, message));
    }
  }

  respondInParts(message: LongMessage, work: Work): void {
    if (this.isOver) return;
    this.finished(STATUS.ok);
    work.send(this.translated(message), sinkOf(this.exchange.response.writeHead(200, HEAD)));
  }

  private *translated({ parts, isCutAtFields }: LongMessage): Generator<Uint8Array> {
    const { answer } = this.exchange;
    if (isCutAtFields) {
      const json = new JsonInParts(answer);
      for (const part of parts) yield Buffer.from(json.text(part));
      yield Buffer.from(json.end());
      return;
    }
    const pieces = jsonPieces(answer, Buffer.concat(parts));
    for (let isDone: boolean | undefined; isDone !== true; ) {
      const piece = pieces.next();
      isDone = piece.done;
      yield Buffer.from(piece.value);
    }
  }

  protected cancelled(reason: CancelReason): void {
    this.onCancel?.(reason);
  }

  protected writeFailure(code: StatusCode, text: string): void {
    sendError(this.exchange.response, code, text);
  }
}

export class GatewayStreamCall extends GatewayCall implements StreamCall {
  /** Undefined until the method is open. Opening it may fail the call. */
  private listener: StreamListener | undefined;
  /** A message that is being sent in parts, and how many of its bytes are missing. */
  private begun: { readonly json: JsonInParts; bytesLeft: number } | undefined;
  private awaitsSending = false;

  open(method: Extract<RpcMethod, { kind: 'stream' }>): void {
    this.exchange.response.on('drain', () => {
      if (!this.isOver) this.listener?.onDrain();
    });
    this.listener = method.open(this);
  }

  /** A message arrived from the client. */
  receive(message: Uint8Array): void {
    if (this.isOver) return;
    this.exchange.tally.messagesReceived++;
    this.listener?.onMessage(message);
  }

  /** The client sends no more messages. */
  halfClose(): void {
    if (!this.isOver) this.listener?.onHalfClose();
  }

  send(message: Uint8Array): boolean {
    if (this.isOver) return false;
    this.beginAnswer();
    const { response, answer } = this.exchange;
    return response.write(`{"result":${protobufToJson(answer, message)}}\n`);
  }

  beginMessage(bytes: number): void {
    if (this.isOver) return;
    this.beginAnswer();
    this.begun = { json: new JsonInParts(this.exchange.answer), bytesLeft: bytes };
    this.exchange.response.write('{"result":');
  }

  continueMessage(part: Uint8Array): boolean {
    const { begun } = this;
    if (this.isOver || begun === undefined) return false;
    begun.bytesLeft -= part.length;
    const text = begun.json.text(part);
    if (begun.bytesLeft > 0) return this.exchange.response.write(text);
    this.begun = undefined;
    return this.exchange.response.write(`${text}${begun.json.end()}}\n`);
  }

  finish(): void {
    if (this.isOver) return;
    this.finished(STATUS.ok);
    this.writeHead();
    this.exchange.response.end();
  }

  get isFull(): boolean {
    return this.exchange.response.writableNeedDrain;
  }

  get unsentBytes(): number {
    return this.exchange.response.writableLength;
  }

  whenSent(job: () => void): void {
    if (this.isOver || this.awaitsSending) return;
    this.awaitsSending = true;
    this.exchange.response.write('', (error) => {
      this.awaitsSending = false;
      if (!error) job();
    });
  }

  breakOff(): void {
    this.exchange.response.destroy();
  }

  pause(): void {
    this.exchange.request.pause();
  }

  resume(): void {
    this.exchange.request.resume();
  }

  private beginAnswer(): void {
    this.exchange.tally.messagesSent++;
    this.writeHead();
  }

  private writeHead(): void {
    const { response } = this.exchange;
    if (!response.headersSent) response.writeHead(200, HEAD);
  }

  protected cancelled(): void {
    this.listener?.onCancel();
  }

  /** Before the first message, the failure sets the HTTP status. Later, it is the last line of the body. */
  protected writeFailure(code: StatusCode, text: string): void {
    const { response } = this.exchange;
    if (!response.headersSent) response.writeHead(httpStatusOf(code), { 'content-type': 'application/json' });
    // In the middle of a message the client could not read it.
    if (this.begun !== undefined) response.destroy();
    else response.end(streamErrorJson(code, text));
  }
}

/** Metadata are the `Grpc-Metadata-NAME` headers, and `Authorization`. */
export function metadataOf({ headers }: IncomingMessage, name: string): string | undefined {
  const value = headers[`grpc-metadata-${name}`] ?? (name === 'authorization' ? headers[name] : undefined);
  return Array.isArray(value) ? value[0] : value;
}

export function sendError(response: ServerResponse, code: StatusCode, text: string): void {
  sendWhole(response, httpStatusOf(code), { 'content-type': JSON_TYPE }, errorJson(code, text));
}
