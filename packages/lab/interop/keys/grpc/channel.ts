/**
 * gRPC over Node's HTTP/2 client, for tests that control the bytes on the wire: takes any path and any body, and returns the status
 * unchanged. Deliberately independent of Synod's own HTTP/2 code.
 */
import { type ClientHttp2Session, connect, constants } from 'node:http2';
import { framed, GrpcStream } from './stream.ts';

export interface GrpcAnswer {
  /** The grpc-status, or -1 if the call ended without one. Then `text` says why. */
  readonly status: number;
  readonly text: string;
  readonly message: Buffer | undefined;
}

/** gRPC's status codes, as far as the tests use them. */
export const GRPC = {
  ok: 0,
  unknown: 2,
  invalidArgument: 3,
  resourceExhausted: 8,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
} as const;

const PREFIX_BYTES = 5;
/** Calls with more than one request message. */
const TAKE_MANY = new Set(['/etcdserverpb.Watch/Watch', '/etcdserverpb.Lease/LeaseKeepAlive']);
/** Longer than any test waits for the next message of a stream. */
const STREAM_TIMEOUT_MS = 300_000;

export class GrpcChannel {
  private readonly session: ClientHttp2Session;

  constructor(member: { readonly clientUrl: string }) {
    this.session = connect(member.clientUrl, { settings: { initialWindowSize: 16 * 1024 * 1024 } });
    // A lost connection ends its calls, and each of them reports the error.
    this.session.on('error', () => {});
  }

  get isOpen(): boolean {
    return !this.session.closed && !this.session.destroyed;
  }

  close(): void {
    this.session.destroy();
  }

  ping(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.session.ping((error) => (error ? reject(error) : resolve()));
    });
  }

  /** @param token identifies the user if authentication is enabled */
  unary(path: string, message: Uint8Array, timeoutMs = 30_000, token?: string): Promise<GrpcAnswer> {
    return this.exchange(path, framed(message), timeoutMs, token);
  }

  /**
   * Sends one message and yields the answers until the caller leaves the loop. Ends the client's side of the stream unless the call
   * takes more messages, because grpc-go answers other calls only after that.
   */
  async *stream(path: string, message: Uint8Array): AsyncGenerator<Buffer> {
    const stream = this.open(path);
    stream.send(message);
    if (!TAKE_MANY.has(path)) stream.halfClose();
    try {
      for (;;) {
        const next = await stream.next(STREAM_TIMEOUT_MS);
        if (next === undefined) return;
        yield next;
      }
    } finally {
      stream.cancel();
    }
  }

  /** Opens a call with many messages in both directions. @param token identifies the user if authentication is enabled */
  open(path: string, token?: string): GrpcStream {
    return new GrpcStream(this.session.request(headersFor(path, token)));
  }

  /** Sends the body unchanged, whether it is framed or not. */
  exchange(path: string, body: Uint8Array, timeoutMs = 30_000, token?: string): Promise<GrpcAnswer> {
    return new Promise((resolve) => {
      if (!this.isOpen) {
        resolve({ status: -1, text: 'the connection is closed', message: undefined });
        return;
      }
      const stream = this.session.request(headersFor(path, token));
      const chunks: Buffer[] = [];
      let status: string | undefined;
      let text = '';
      const note = (headers: Readonly<Record<string, unknown>>): void => {
        if (headers['grpc-status'] === undefined) {
          if (headers[':status'] !== 200 && headers[':status'] !== undefined)
            text = `HTTP status ${String(headers[':status'])}`;
          return;
        }
        status = String(headers['grpc-status']);
        text = decodeURIComponent(String(headers['grpc-message'] ?? ''));
      };
      stream.setTimeout(timeoutMs, () => {
        text = `no answer within ${timeoutMs} ms`;
        stream.close(constants.NGHTTP2_CANCEL);
      });
      stream.on('response', note);
      stream.on('trailers', note);
      stream.on('data', (chunk: Buffer) => chunks.push(chunk));
      stream.on('error', (error: Error) => {
        if (status === undefined && text === '') text = error.message;
      });
      stream.on('close', () => {
        const bytes = Buffer.concat(chunks);
        resolve({
          status: status === undefined ? -1 : Number(status),
          text,
          message: bytes.length >= PREFIX_BYTES ? bytes.subarray(PREFIX_BYTES) : undefined,
        });
      });
      stream.end(body);
    });
  }
}

function headersFor(path: string, token?: string): Record<string, string> {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
  return token === undefined ? headers : { ...headers, token };
}
