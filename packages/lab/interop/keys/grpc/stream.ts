/** A gRPC call with many messages in both directions, on a session of Node's HTTP/2 client. */
import { type ClientHttp2Stream, constants } from 'node:http2';

const PREFIX_BYTES = 5;

/** How a call ended: its grpc-status and text, or -1 if it ended without a status. */
export interface GrpcEnd {
  readonly status: number;
  readonly text: string;
}

export class GrpcStream {
  readonly ended: Promise<GrpcEnd>;
  private readonly stream: ClientHttp2Stream;
  /** Messages received and not yet returned by `next`. */
  private readonly unread: Buffer[] = [];
  /** The beginning of a message that has not arrived completely. */
  private rest: Buffer = Buffer.alloc(0);
  private isOver = false;
  /** Wakes the pending `next`. Undefined if there is none. */
  private wake: (() => void) | undefined;

  constructor(stream: ClientHttp2Stream) {
    this.stream = stream;
    let end: GrpcEnd = { status: -1, text: '' };
    const note = (headers: Readonly<Record<string, unknown>>): void => {
      if (headers['grpc-status'] === undefined) return;
      end = {
        status: Number(headers['grpc-status']),
        text: decodeURIComponent(String(headers['grpc-message'] ?? '')),
      };
    };
    stream.on('response', note);
    stream.on('trailers', note);
    stream.on('data', (chunk: Buffer) => this.arrived(chunk));
    // `ended` reports the failure.
    stream.on('error', () => {});
    this.ended = new Promise((resolve) => {
      stream.on('close', () => {
        this.isOver = true;
        this.wake?.();
        resolve(end);
      });
    });
  }

  send(message: Uint8Array): void {
    this.stream.write(framed(message));
  }

  /** Ends the client's side of the stream. Answers can still arrive. */
  halfClose(): void {
    this.stream.end();
  }

  cancel(): void {
    this.stream.close(constants.NGHTTP2_CANCEL);
  }

  /**
   * Returns the next message, or undefined at the end of the stream.
   *
   * @throws if neither arrives within `timeoutMs`
   */
  async next(timeoutMs = 20_000): Promise<Buffer | undefined> {
    if (this.unread.length === 0 && !this.isOver)
      await new Promise<void>((resolve, reject) => {
        const timer = setTimeout(() => reject(new Error(`no message within ${timeoutMs} ms`)), timeoutMs);
        this.wake = () => {
          clearTimeout(timer);
          this.wake = undefined;
          resolve();
        };
      });
    return this.unread.shift();
  }

  private arrived(chunk: Buffer): void {
    this.rest = this.rest.length === 0 ? chunk : Buffer.concat([this.rest, chunk]);
    for (;;) {
      if (this.rest.length < PREFIX_BYTES) return;
      const end = PREFIX_BYTES + this.rest.readUInt32BE(1);
      if (this.rest.length < end) return;
      this.unread.push(this.rest.subarray(PREFIX_BYTES, end));
      this.rest = this.rest.subarray(end);
      this.wake?.();
    }
  }
}

export function framed(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(PREFIX_BYTES + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, PREFIX_BYTES);
  return bytes;
}
