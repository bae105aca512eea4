/**
 * Streams whose messages must wait. They are kept, and passed on in order later.
 */

import { STATUS } from '@synod/network/grpc/status.ts';
import type { Admission } from '../../base/admission/admission.ts';
import type { RequestKind } from '../../base/admission/lanes.ts';
import { SMALL_BYTES } from '../../base/admission/limits.ts';
import type { Work } from '../../base/admission/work.ts';
import {
  MESSAGE_BYTES_A_JOB,
  MESSAGES_UNREAD_MAX,
  MESSAGES_WAITING_MAX,
  WAITING_MESSAGE_BYTES,
} from './calls/limits.ts';
import type { StreamCall, StreamListener } from './calls/rpc.ts';

/** A stream that cannot be served yet, because its caller is still being identified or the member is starting. */
export class WaitingStream implements StreamListener {
  private readonly call: StreamCall;
  private readonly onFirstMessage: ((bytes: Uint8Array) => void) | undefined;
  private listener: StreamListener | undefined = undefined;
  /** Messages that arrived before there was a listener. */
  private early: Uint8Array[] = [];
  private isHalfClosed = false;
  /** Nothing is passed on or sent any more. Monotonic. */
  private isOver = false;

  constructor(call: StreamCall, onFirstMessage?: (bytes: Uint8Array) => void) {
    this.call = call;
    this.onFirstMessage = onFirstMessage;
  }

  /** Called once. Opens the stream, unless it is over by now. `open` returns `undefined` if it failed the call. */
  serve(open: () => StreamListener | undefined): void {
    if (this.isOver) return;
    this.listener = open();
    const early = this.early;
    this.early = [];
    if (this.listener === undefined) {
      this.isOver = true;
      return;
    }
    for (const bytes of early) this.listener.onMessage(bytes);
    if (this.isHalfClosed) this.listener.onHalfClose();
  }

  onMessage(bytes: Uint8Array): void {
    if (this.listener !== undefined) this.listener.onMessage(bytes);
    else if (this.isOver) return;
    else if (this.early.length < MESSAGES_WAITING_MAX) {
      this.early.push(bytes);
      if (this.early.length === 1) this.onFirstMessage?.(bytes);
    } else {
      this.isOver = true;
      this.early = [];
      this.call.fail(STATUS.resourceExhausted, 'etcdserver: too many requests');
    }
  }

  onHalfClose(): void {
    if (this.listener !== undefined) this.listener.onHalfClose();
    else this.isHalfClosed = true;
  }

  onDrain(): void {
    this.listener?.onDrain();
  }

  onCancel(): void {
    this.isOver = true;
    this.early = [];
    this.listener?.onCancel();
  }
}

export interface PacedStreamParts {
  readonly admission: Admission;
  readonly kind: RequestKind;
  readonly user: string | undefined;
  readonly call: StreamCall;
}

/** A stream whose messages take their client's turns, like other requests (AD11). */
export class PacedStream implements StreamListener {
  private readonly parts: PacedStreamParts;
  private readonly address: string | undefined;
  private readonly work: Work;
  private readonly listener: StreamListener;
  /** The messages that wait: the older ones in reverse order, and the newer ones. */
  private older: Uint8Array[] = [];
  private newer: Uint8Array[] = [];
  /** Above 0 while a message waits. */
  private waitingBytes = 0;
  /** Messages that were served since the client fell behind with reading. */
  private unreadCount = 0;
  /** A job will serve the waiting messages. */
  private isPlanned = false;
  private isFirst = true;
  private isHalfClosed = false;

  constructor(parts: PacedStreamParts, open: (work: Work) => StreamListener) {
    this.parts = parts;
    this.address = parts.call.peerAddress;
    this.work = parts.admission.begin(parts.kind, this.address, parts.user);
    parts.call.atEnd(this);
    this.listener = open(this.work);
  }

  onMessage(bytes: Uint8Array): void {
    const { work, address } = this;
    const { admission, kind, user, call } = this.parts;
    if (work.isOver) return;
    // The call itself has counted for the first one.
    if (!this.isFirst) admission.count(kind, address, user);
    this.isFirst = false;
    if (
      this.waitingBytes === 0 &&
      this.unreadCount < MESSAGES_UNREAD_MAX &&
      work.runNow(() => this.serve(bytes))
    )
      return;
    this.newer.push(bytes);
    this.waitingBytes += sizeOf(bytes);
    this.plan();
    call.pause?.();
    if (admission.memory.take(address, sizeOf(bytes)) || this.waitingBytes <= SMALL_BYTES) return;
    work.refuse();
    this.onCancel();
    call.fail(
      STATUS.unavailable,
      'synod: too many of your messages wait at this member. Send them more slowly',
    );
  }

  onHalfClose(): void {
    if (this.waitingBytes > 0) this.isHalfClosed = true;
    else if (!this.work.isOver) this.listener.onHalfClose();
  }

  onDrain(): void {
    this.unreadCount = 0;
    this.plan();
    this.listener.onDrain();
  }

  onCancel(): void {
    this.end();
    this.listener.onCancel();
  }

  /** The call has ended. */
  end(): void {
    this.work.end();
    this.older = [];
    this.newer = [];
    this.release(this.waitingBytes);
  }

  private get mayServe(): boolean {
    return this.waitingBytes > 0 && this.unreadCount < MESSAGES_UNREAD_MAX;
  }

  private plan(): void {
    if (this.isPlanned || !this.mayServe) return;
    this.isPlanned = true;
    this.work.later(() => this.takeTurn());
  }

  private takeTurn(): void {
    this.isPlanned = false;
    this.serveSome();
    while (this.mayServe && this.work.runNow(() => this.serveSome()));
    if (this.work.isOver) return;
    if (this.waitingBytes > 0) this.plan();
    else if (this.isHalfClosed) this.listener.onHalfClose();
    else this.parts.call.resume?.();
  }

  private serveSome(): void {
    for (let served = 0; served < MESSAGE_BYTES_A_JOB && this.mayServe; ) {
      if (this.older.length === 0) [this.older, this.newer] = [this.newer.reverse(), this.older];
      const bytes = this.older.pop()!;
      served += sizeOf(bytes);
      this.release(sizeOf(bytes));
      this.serve(bytes);
    }
  }

  private serve(bytes: Uint8Array): void {
    if (this.parts.call.isFull === true) this.unreadCount++;
    this.listener.onMessage(bytes);
  }

  private release(bytes: number): void {
    this.waitingBytes -= bytes;
    this.parts.admission.memory.give(this.address, bytes);
  }
}

function sizeOf(message: Uint8Array): number {
  return message.length + WAITING_MESSAGE_BYTES;
}
