/**
 * A stream that cannot be served yet, because its caller is still being identified or the member is starting. Messages that the
 * client sends meanwhile are kept, and passed on in order later.
 */
import { STATUS } from '@synod/network/grpc/status.ts';
import { MESSAGES_WAITING_MAX } from './calls/limits.ts';
import type { StreamCall, StreamListener } from './calls/rpc.ts';

export class WaitingStream implements StreamListener {
  private readonly call: StreamCall;
  private listener: StreamListener | undefined = undefined;
  /** Messages that arrived before there was a listener. */
  private early: Uint8Array[] = [];
  private isHalfClosed = false;
  /** Nothing is passed on or sent any more. Monotonic. */
  private isOver = false;

  constructor(call: StreamCall) {
    this.call = call;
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
    else if (this.early.length < MESSAGES_WAITING_MAX) this.early.push(bytes);
    else {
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
