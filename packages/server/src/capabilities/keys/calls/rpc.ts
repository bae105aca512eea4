/**
 * gRPC's calls as the etcd services use them. The gRPC layer, the JSON gateway and tests each have an implementation. Knows no
 * HTTP/2 and no service.
 */

import type { Caller } from '@synod/coordination';
import type { CancelReason, EndListener, MessageInParts } from '@synod/network/grpc/server-call.ts';
import type { StatusCode } from '@synod/network/grpc/status.ts';
import type { Work } from '../../../base/admission/work.ts';
import type { Identity } from './identity.ts';

export interface CallMetadata {
  /** The first value of a request header. The name is in lower case. */
  metadata(name: string): string | undefined;
  /** From the client's verified certificate; undefined if it showed none. */
  readonly peerCommonName?: string | undefined;
  readonly peerAddress?: string | undefined;
  /** 0: none. Undefined: not known. */
  readonly tlsVersion?: number | undefined;
}

export interface FailingCall {
  fail(code: StatusCode, text: string): void;
}

export interface OpenCall extends CallMetadata, FailingCall {
  /** Tells the listener when the call has ended, for whatever reason. */
  atEnd(listener: EndListener): void;
}

/** A call with one response. Exactly one of `respond`, `respondInParts` and `fail` is called, once. */
export interface UnaryCall extends OpenCall {
  /** The request. Views on its bytes may be kept. */
  readonly message: Uint8Array;
  /** Hears who calls, before the call is served or refused. */
  identified?(identity: Identity): void;
  /** Set by a handler that waits. Called at most once, if the call ends before it was answered. */
  onCancel: ((reason: CancelReason) => void) | undefined;
  /** If the client is behind with reading, returns true and calls `answer` later, unless the call ends first. */
  postpone?(answer: () => void): boolean;
  respond(message: Uint8Array): void;
  respondInParts(message: LongMessage, work: Work): void;
  /** The call waits at the member, so its client should send further ones more slowly. */
  slowDown?(): void;
}

export interface LongMessage extends MessageInParts {
  /** Each part is a valid protobuf message by itself. */
  readonly isCutAtFields: boolean;
}

export interface StreamCall extends OpenCall {
  /** @returns false if the client reads slowly: the message is sent all the same, and `onDrain` tells when it has caught up */
  send(message: Uint8Array): boolean;
  /**
   * Begins a message of this size, which is sent in parts. Nothing else may be sent until `continueMessage` got its last byte. Each
   * part is a valid protobuf message by itself.
   */
  beginMessage(bytes: number): void;
  /** Sends the next part. @returns as `send` */
  continueMessage(part: Uint8Array): boolean;
  /** Ends the call with status OK. */
  finish(): void;
  /** A message waits at the member. The client may send only a bounded amount more until `resume`. */
  pause?(): void;
  resume?(): void;
  /** True from a `send` that returned false until `onDrain`. */
  readonly isFull?: boolean;
  /** What the member keeps until the client reads. */
  readonly unsentBytes?: number;
  /** Calls back when those bytes have left. Keeps only one callback. */
  whenSent?(job: () => void): void;
  /** Drops those bytes, and ends the call as if its connection had broken. */
  breakOff?(): void;
}

/** What the client does on a stream. Nothing is called after `finish`, `fail` or `onCancel`. */
export interface StreamListener {
  /** Views on the bytes may be kept. */
  onMessage(bytes: Uint8Array): void;
  /** The client sends no more messages. */
  onHalfClose(): void;
  onDrain(): void;
  /** The call ended before this side ended it. */
  onCancel(): void;
}

export type RpcMethod =
  | { readonly kind: 'unary'; readonly handler: (call: UnaryCall) => void }
  | { readonly kind: 'stream'; readonly open: (call: StreamCall) => StreamListener };

/** A method as a service implements it: it is told who calls. With auth disabled that is `undefined` or ANYBODY. */
export type ServedMethod =
  | {
      readonly kind: 'unary';
      readonly handler: (call: UnaryCall, caller: Caller | undefined, work: Work) => void;
    }
  | {
      readonly kind: 'stream';
      readonly open: (call: StreamCall, identity: Identity, work: Work) => StreamListener;
    };

/** By path: `/package.Service/Method`. */
export type RpcTable = ReadonlyMap<string, RpcMethod>;
