/**
 * Timeouts and shutdown of HTTP/1.1 connections, whichever port accepted them. Node's server manages only connections
 * that it accepted itself. Requests are the handler's business.
 */

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { DEAD_PEER_MS, HEAD_BYTES_MAX, HEAD_MS, IDLE_MS, TICK_MS } from './limits.ts';
import { Pipeline } from './pipeline.ts';

// An import would read all exports of the module, and its WebSocket loads Node's fetch: a tenth of the start of a member.
const { createServer } = process.getBuiltinModule('node:http');

interface OpenConnection {
  readonly pipeline: Pipeline;
  /** Bytes received when the connection began to wait for a request. */
  bytesBeforeHead: number;
  /** When the head of the next request was first seen; undefined: it has not begun. */
  headSinceMs: number | undefined;
}

export class Http1Connections {
  /** Gets its sockets by `connection` events. It never listens itself. */
  readonly server: Server;
  private readonly clock: () => number;
  private readonly open = new Map<Socket, OpenConnection>();
  private readonly timer: NodeJS.Timeout;
  private stopping = false;

  constructor(
    handler: (request: IncomingMessage, response: ServerResponse) => void,
    clock: () => number = () => performance.now(),
  ) {
    this.clock = clock;
    this.server = createServer({
      requestTimeout: 0,
      keepAliveTimeout: IDLE_MS,
      maxHeaderSize: HEAD_BYTES_MAX,
    });
    this.server.on('connection', (socket: Socket) => this.begin(socket));
    this.server.on('request', (request: IncomingMessage, response: ServerResponse) => {
      this.admit(request.socket, response, () => {
        if (!refusesForm(request, response)) handler(request, response);
      });
    });
    this.server.on('connect', (_: IncomingMessage, socket: Socket) => refuseTunnel(socket));
    this.timer = setInterval(() => this.tick(), TICK_MS);
    this.timer.unref();
  }

  /** Closes idle connections now, and the others after their answers. */
  shutDown(): void {
    this.stopping = true;
    for (const [socket, { pipeline }] of this.open) if (pipeline.isEmpty) socket.destroy();
  }

  /** Closes all connections now. */
  destroy(): void {
    clearInterval(this.timer);
    for (const socket of this.open.keys()) socket.destroy();
  }

  /** Checks every deadline now. A timer does so regularly. */
  tick(): void {
    const nowMs = this.clock();
    for (const [socket, connection] of this.open) {
      if (!connection.pipeline.isEmpty) connection.pipeline.restoreTimeout();
      else if (connection.headSinceMs === undefined) {
        if (socket.bytesRead > connection.bytesBeforeHead) connection.headSinceMs = nowMs;
      } else if (nowMs - connection.headSinceMs >= HEAD_MS) {
        socket.write('HTTP/1.1 408 Request Timeout\r\nConnection: close\r\nContent-Length: 0\r\n\r\n');
        socket.destroySoon();
      }
    }
  }

  private begin(socket: Socket): void {
    // The first bytes may have been read already and put back.
    const hasBegun = socket.readableLength > 0;
    this.open.set(socket, {
      pipeline: new Pipeline(socket),
      bytesBeforeHead: socket.bytesRead,
      headSinceMs: hasBegun ? this.clock() : undefined,
    });
    socket.setTimeout(IDLE_MS);
    socket.setKeepAlive(true, DEAD_PEER_MS);
    socket.on('close', () => this.open.delete(socket));
  }

  private admit(socket: Socket, response: ServerResponse, serve: () => void): void {
    const connection = this.open.get(socket);
    if (connection === undefined) return;
    connection.headSinceMs = undefined;
    if (this.stopping) response.setHeader('connection', 'close');
    response.on('close', () => {
      connection.bytesBeforeHead = socket.bytesRead;
      connection.pipeline.answered();
      if (connection.pipeline.isEmpty && this.stopping) socket.destroySoon();
    });
    connection.pipeline.add(response, serve);
  }
}

/** Refuses CONNECT. Node has released the socket, and no longer handles its errors and timeouts. */
function refuseTunnel(socket: Socket): void {
  socket.on('error', () => socket.destroy());
  const text = '404 page not found\n';
  socket.write(
    `HTTP/1.1 404 Not Found\r\nContent-Type: text/plain; charset=utf-8\r\nConnection: close\r\nContent-Length: ${text.length}\r\n\r\n${text}`,
  );
  socket.destroySoon();
}

/** Answers requests that RFC 9112 tells a server to refuse and Node's server accepts, and returns true for them. */
export function refusesForm(request: IncomingMessage, response: ServerResponse): boolean {
  const { headers, headersDistinct } = request;
  // Section 3.2: a proxy and we could each use another one of the two names.
  if ((headersDistinct['host']?.length ?? 0) > 1) return refuse(response, 400, 'more than one Host field');
  // Section 6.1: the body would be misread.
  const coding = headers['transfer-encoding'];
  if (coding !== undefined && coding.toLowerCase() !== 'chunked')
    return refuse(response, 501, `unsupported transfer encoding ${JSON.stringify(coding)}`);
  return false;
}

function refuse(response: ServerResponse, status: number, reason: string): true {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', connection: 'close' });
  response.end(`${reason}\n`);
  return true;
}
