/**
 * Cuts a stream's DATA into gRPC messages: a flag, a length, the bytes. A message that lies whole in one frame is
 * passed on without a copy. Errors have the codes and texts of gRPC's Go server.
 */
import type { GrpcLimits } from './limits.ts';
import { type GrpcStatus, STATUS } from './status.ts';

export const PREFIX_BYTES = 5;
const COMPRESSED = 1;
const NOTHING: Buffer<ArrayBufferLike> = Buffer.alloc(0);

/** Counts the bytes of incomplete messages, by the address of their sender. */
export interface PartialMessages {
  /** @returns false if the sender now has too many */
  take(address: string | undefined, bytes: number): boolean;
  give(address: string | undefined, bytes: number): void;
}

/** One limit for all senders. */
export function partialMessagesUpTo(bytesMax: number): PartialMessages & { bytes: number } {
  return {
    bytes: 0,
    take(_, bytes) {
      this.bytes += bytes;
      return this.bytes <= bytesMax;
    },
    give(_, bytes) {
      this.bytes -= bytes;
    },
  };
}

export interface MessageSink {
  messageReceived(bytes: Uint8Array): void;
  /** The message was refused. Nothing more is read. */
  messageRefused(status: GrpcStatus): void;
}

export class MessageReader {
  private readonly limits: GrpcLimits;
  private readonly shared: PartialMessages;
  private readonly encoding: string | undefined;
  private readonly address: string | undefined;
  /** The incomplete message from its prefix on. It is a copy, so that no larger buffer stays in memory. */
  private held: Buffer<ArrayBufferLike> = NOTHING;
  private heldBytes = 0;
  private stopped = false;

  /** `encoding`: the stream's `grpc-encoding`. */
  constructor(limits: GrpcLimits, shared: PartialMessages, encoding: string | undefined, address?: string) {
    this.address = address;
    this.limits = limits;
    this.shared = shared;
    this.encoding = encoding;
  }

  /** A message has begun and is not complete. */
  get isInMessage(): boolean {
    return this.heldBytes > 0;
  }

  push(bytes: Buffer<ArrayBufferLike>, start: number, end: number, sink: MessageSink): void {
    if (this.heldBytes > 0) start = this.continueMessage(bytes, start, end, sink);
    while (end - start >= PREFIX_BYTES && !this.stopped) {
      const length = bytes.readUInt32BE(start + 1);
      if (!this.accepts(length, sink)) return;
      const next = start + PREFIX_BYTES + length;
      if (next > end) break;
      this.deliver(bytes[start]!, bytes.subarray(start + PREFIX_BYTES, next), sink);
      start = next;
    }
    if (start < end && !this.stopped) this.hold(bytes, start, end, sink);
  }

  /** Drops the incomplete message. Nothing more is read. */
  stop(): void {
    this.stopped = true;
    this.release();
  }

  private release(): void {
    if (this.heldBytes > 0) this.shared.give(this.address, this.heldBytes);
    this.held = NOTHING;
    this.heldBytes = 0;
  }

  /** Adds to the incomplete message. Returns the offset after the bytes it took. */
  private continueMessage(
    bytes: Buffer<ArrayBufferLike>,
    start: number,
    end: number,
    sink: MessageSink,
  ): number {
    if (this.heldBytes < PREFIX_BYTES) {
      const prefixEnd = Math.min(end, start + PREFIX_BYTES - this.heldBytes);
      this.hold(bytes, start, prefixEnd, sink);
      start = prefixEnd;
      if (this.stopped || this.heldBytes < PREFIX_BYTES) return end;
    }
    const length = this.held.readUInt32BE(1);
    if (!this.accepts(length, sink)) return end;
    const messageEnd = Math.min(end, start + PREFIX_BYTES + length - this.heldBytes);
    this.hold(bytes, start, messageEnd, sink, PREFIX_BYTES + length);
    if (this.stopped || this.heldBytes < PREFIX_BYTES + length) return end;
    const whole = this.held;
    this.release();
    this.deliver(whole[0]!, whole.subarray(PREFIX_BYTES, PREFIX_BYTES + length), sink);
    return messageEnd;
  }

  /** `wholeBytes`: the length of the message with its prefix, if known. */
  private hold(
    bytes: Buffer<ArrayBufferLike>,
    start: number,
    end: number,
    sink: MessageSink,
    wholeBytes: number = Number.POSITIVE_INFINITY,
  ): void {
    const needed = this.heldBytes + end - start;
    if (needed > this.held.length) {
      // The buffer doubles instead of growing to the announced length: announcing a large message costs its sender
      // nothing. From a quarter of that length it grows to the whole in one step.
      const doubled = Math.max(needed, this.held.length * 2);
      const grown = Buffer.allocUnsafeSlow(wholeBytes <= 4 * doubled ? wholeBytes : doubled);
      this.held.copy(grown, 0, 0, this.heldBytes);
      this.held = grown;
    }
    bytes.copy(this.held, this.heldBytes, start, end);
    this.heldBytes = needed;
    if (this.shared.take(this.address, end - start)) return;
    this.fail(sink, STATUS.resourceExhausted, 'too many incomplete messages at this server, try again later');
  }

  private accepts(length: number, sink: MessageSink): boolean {
    const max = this.limits.messageBytesMax;
    if (length <= max) return true;
    this.fail(
      sink,
      STATUS.resourceExhausted,
      `grpc: received message larger than max (${length} vs. ${max})`,
    );
    return false;
  }

  private deliver(flag: number, message: Uint8Array, sink: MessageSink): void {
    if (flag === 0) sink.messageReceived(message);
    else if (flag === COMPRESSED) this.deliverCompressed(message, sink);
    else this.fail(sink, STATUS.internal, `grpc: received unexpected payload format ${flag}`);
  }

  private deliverCompressed(message: Uint8Array, sink: MessageSink): void {
    const { encoding } = this;
    if (encoding === undefined || encoding === 'identity') {
      this.fail(sink, STATUS.internal, 'grpc: compressed flag set with identity or empty encoding');
      return;
    }
    if (encoding !== 'gzip') {
      this.fail(
        sink,
        STATUS.unimplemented,
        `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`,
      );
      return;
    }
    const max = this.limits.messageBytesMax;
    let inflated: Uint8Array;
    try {
      // Loaded at the first compressed message: most processes never see one.
      inflated = process.getBuiltinModule('node:zlib').gunzipSync(message, { maxOutputLength: max });
    } catch (error) {
      if (error instanceof RangeError) {
        this.fail(
          sink,
          STATUS.resourceExhausted,
          `grpc: received message after decompression larger than max ${max}`,
        );
        return;
      }
      const why = error instanceof Error ? error.message : String(error);
      this.fail(sink, STATUS.internal, `grpc: failed to decompress the received message: ${why}`);
      return;
    }
    sink.messageReceived(inflated);
  }

  private fail(sink: MessageSink, code: GrpcStatus['code'], text: string): void {
    this.stop();
    sink.messageRefused({ code, text });
  }
}
