/** HTTP/1.1, gRPC and plain bytes over TLS, with Node's own clients. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect as connectHttp2,
  type IncomingHttpHeaders,
} from 'node:http2';
import { Agent, request } from 'node:https';
import { connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import type { Issued } from '@synod/network/test/tls/test-authority.ts';
import type { Credentials, Fields } from '../capabilities/files/door-client.ts';

export interface Reply {
  readonly status: string;
  readonly body?: string;
  /** Body and headers. */
  readonly text: string;
}

/** A column of the table, with its credentials for every protocol. */
export interface Sender {
  readonly name: string;
  readonly tls: SecureClient;
  readonly user?: string;
  readonly password?: string;
  readonly token?: string;
  readonly pageToken?: string;
  readonly key?: Credentials;
  readonly signatureAgeMs?: number;
}

export interface HttpParts {
  readonly headers?: Fields | undefined;
  readonly body?: string | object | undefined;
  /** For an answer that never ends: leave once it matches. */
  readonly until?: RegExp | undefined;
}

const HOST = '127.0.0.1';
const PREFIX_BYTES = 5;
const REFUSALS = {
  empty: /user name is empty/,
  token: /invalid auth token/,
  denied: /permission denied|AccessDenied|the role root/,
  unsigned: /InvalidSecurity/,
  mismatch: /SignatureDoesNotMatch/,
  late: /RequestExpired/,
  unknown: /InvalidClientTokenId/,
  missing: /ResourceNotFoundException/,
};

export class SecureClient {
  readonly certificateName: string;
  readonly secureContext: SecureContext;
  /** The port of each answered HTTP request whose method is not one for reading. */
  readonly writtenPorts: number[] = [];
  private readonly agent: Agent;
  private readonly sessions = new Map<number, ClientHttp2Session>();

  constructor(certificateName: string, ca: string, own?: Issued) {
    this.certificateName = certificateName;
    this.secureContext = createSecureContext({
      ca,
      cert: own?.certificate,
      key: own?.key,
      ecdhCurve: 'X25519:P-256',
    });
    this.agent = new Agent({ keepAlive: true, secureContext: this.secureContext });
  }

  connect(port: number): TLSSocket {
    return connect({ host: HOST, port, secureContext: this.secureContext }).setNoDelay();
  }

  /** The answer up to the end of the connection, or until it has `length` bytes. */
  async exchange(
    port: number,
    bytes: string | Uint8Array,
    length = Number.POSITIVE_INFINITY,
  ): Promise<Buffer> {
    const socket = this.connect(port);
    socket.write(bytes);
    let answer = Buffer.alloc(0);
    for await (const chunk of socket) {
      answer = Buffer.concat([answer, chunk]);
      if (answer.length >= length) break;
    }
    return answer;
  }

  async http(port: number, line: string, { headers, body = '', until }: HttpParts = {}): Promise<Reply> {
    const [method, path] = line.split(' ');
    const sent = request({ agent: this.agent, host: HOST, port, method, path, headers });
    sent.on('error', () => {}).end(typeof body === 'string' ? body : JSON.stringify(body));
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    if (!/^(GET|HEAD|OPTIONS|PROPFIND) /.test(line)) this.writtenPorts.push(port);
    let text = '';
    for await (const chunk of response) {
      text += chunk;
      if (until?.test(text)) break;
    }
    return {
      status: String(response.statusCode),
      body: text,
      text: `${text}\n${response.rawHeaders.join(' ')}`,
    };
  }

  openGrpc(port: number, path: string, token: string | undefined): ClientHttp2Stream {
    if (this.sessions.get(port)?.destroyed !== false || this.sessions.get(port)!.closed)
      this.sessions.set(
        port,
        connectHttp2(`https://${HOST}:${port}`, { secureContext: this.secureContext }).on('error', () => {}),
      );
    return this.sessions.get(port)!.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      token,
    });
  }

  close(): void {
    this.agent.destroy();
    for (const session of this.sessions.values()) session.destroy();
  }
}

export function grpcFrame(message: Uint8Array): Buffer {
  const frame = Buffer.concat([Buffer.alloc(PREFIX_BYTES), message]);
  frame.writeUInt32BE(message.length, 1);
  return frame;
}

/** Reads a call until it ends, or until its bytes match. */
export function grpcReply(stream: ClientHttp2Stream, until?: RegExp): Promise<Reply> {
  let [status, body, message] = ['closed', '', ''];
  const note = (headers: IncomingHttpHeaders): void => {
    status = String(headers['grpc-status'] ?? 0);
    message = decodeURIComponent(String(headers['grpc-message'] ?? ''));
  };
  return new Promise((resolve) => {
    const end = (): void => {
      resolve(inWords({ status, body, text: message + body }));
      stream.destroy();
    };
    stream.on('response', note).on('trailers', note).on('error', end).on('close', end).on('end', end);
    stream.setEncoding('latin1').on('data', (chunk) => {
      body += chunk;
      if (until?.test(body)) end();
    });
  });
}

/** Replaces the status by the word that the table has for it. */
export function inWords(reply: Reply): Reply {
  const refusal = Object.entries(REFUSALS).find(([, words]) => words.test(reply.text));
  return { ...reply, status: refusal?.[0] ?? reply.status.replace(/^(0|200)$/, 'ok') };
}

/** For the steps that set a test up. Resolves to the body, which is parsed if it is JSON. */
export async function succeeded<Body = Record<string, string>>(sent: Promise<Reply>): Promise<Body> {
  const { status, body = '', text } = await sent;
  assert.match(status, /^(ok|2\d\d)$/, `${status} ${text}`);
  return body.startsWith('{') ? JSON.parse(body) : (body as Body);
}
