/**
 * Timeouts and shutdown of HTTP/1.1 connections, whichever port accepted them. Node's server manages only connections
 * that it accepted itself. Requests are the handler's business.
 *
 * An answer may come while the client still writes. Closing then would reset the connection, and the client would lose
 * the answer (RFC 9112, section 9.6). So the connection lingers: it discards what arrives, for up to LINGER_MS.
 */

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { closeInTurns } from '../sockets/crowds.ts';
import { atDismissal } from '../sockets/dismissal.ts';
import {
  DEAD_PEER_MS,
  HALF_CLOSED_MS,
  HEAD_BYTES_MAX,
  HEAD_MS,
  IDLE_MS,
  LINGER_MS,
  TICK_MS,
} from './limits.ts';
import { Pipeline } from './pipeline.ts';

// An import would read all exports of the module, and its WebSocket loads Node's fetch: a tenth of the start of a member.
const { createServer, STATUS_CODES } = process.getBuiltinModule('node:http');

interface OpenConnection {
  readonly pipeline: Pipeline;
  /** Bytes received when the connection began to wait for a request. */
  bytesBeforeHead: number;
  /** When the head of the next request was first seen; undefined: it has not begun. */
  headSinceMs: number | undefined;
  /** To the last request whose head has arrived. */
  lastAnswer?: ServerResponse;
  /** Since when it discards what arrives; undefined: it does not. */
  lingersSinceMs?: number | undefined;
  /** A half-close does not drop its last request before this time. */
  patientUntilMs?: number;
  /** It closes after its answers. */
  isDismissed?: true;
}

/** By the code of the parser's error. Other errors of the parser get 400. */
const STATUS_OF_MALFORMED: Readonly<Record<string, number>> = {
  HPE_HEADER_OVERFLOW: 431,
  HPE_CHUNK_EXTENSIONS_OVERFLOW: 413,
};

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
    // With this, Node leaves the end of a connection to the socket's `allowHalfOpen`.
    Object.assign(this.server, { httpAllowHalfOpen: true });
    this.server.on('connection', (socket: Socket) => this.begin(socket));
    this.server.on('request', (request: IncomingMessage, response: ServerResponse) => {
      undoPauseOfTls(request.socket);
      this.admit(request.socket, response, () => {
        if (!refusesForm(request, response)) handler(request, response);
      });
    });
    this.server.on('connect', (_: IncomingMessage, socket: Socket) => refuseTunnel(socket));
    this.server.on('clientError', (error, socket) => this.fail(socket as Socket, error));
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
      this.endIfLeft(socket, connection);
      if (connection.lingersSinceMs !== undefined) {
        if (nowMs - connection.lingersSinceMs >= LINGER_MS) socket.destroy();
      } else if (!connection.pipeline.isEmpty) connection.pipeline.restoreTimeout();
      else if (connection.headSinceMs === undefined) {
        if (socket.bytesRead > connection.bytesBeforeHead) connection.headSinceMs = nowMs;
      } else if (nowMs - connection.headSinceMs >= HEAD_MS) {
        socket.write(lastWords(408));
        this.closeLingering(socket, connection);
      }
    }
  }

  private begin(socket: Socket): void {
    // The first bytes may have been read already and put back.
    const hasBegun = socket.readableLength > 0;
    const connection: OpenConnection = {
      pipeline: new Pipeline(socket),
      bytesBeforeHead: socket.bytesRead,
      headSinceMs: hasBegun ? this.clock() : undefined,
    };
    this.open.set(socket, connection);
    // Node calls this after the last answer of a connection.
    const closeSoon = socket.destroySoon.bind(socket);
    socket.destroySoon = () =>
      connection.lastAnswer?.req.complete === false ? this.closeLingering(socket, connection) : closeSoon();
    closeInTurns(socket);
    socket.allowHalfOpen = false;
    socket.setTimeout(IDLE_MS);
    socket.setKeepAlive(true, DEAD_PEER_MS);
    socket.on('close', () => this.open.delete(socket));
    // A request may be on its way to an idle connection. Its answer tells the client of the end.
    atDismissal(socket, () => {
      connection.isDismissed = true;
      if (connection.lastAnswer?.headersSent === false)
        connection.lastAnswer.setHeader('connection', 'close');
    });
  }

  private admit(socket: Socket, response: ServerResponse, serve: () => void): void {
    const connection = this.open.get(socket);
    if (connection === undefined) return;
    if (socket.writableEnded) {
      // The client has ignored that the connection closes. Node would keep each further request.
      socket.destroy();
      return;
    }
    connection.headSinceMs = undefined;
    connection.lingersSinceMs = undefined;
    connection.lastAnswer = response;
    if (!response.shouldKeepAlive) {
      connection.patientUntilMs = this.clock() + HALF_CLOSED_MS;
      socket.allowHalfOpen = true;
      socket.once('end', () => this.endIfLeft(socket, connection));
    }
    if (this.stopping || connection.isDismissed) response.setHeader('connection', 'close');
    response.on('close', () => {
      connection.bytesBeforeHead = socket.bytesRead;
      if (!response.req.complete) this.discardBody(socket, response, connection);
      connection.pipeline.answered();
      if (connection.pipeline.isEmpty && this.stopping) socket.destroySoon();
    });
    connection.pipeline.add(response, serve);
  }

  private endIfLeft(socket: Socket, { patientUntilMs = 0 }: OpenConnection): void {
    if (socket.readableEnded && socket.writable && this.clock() >= patientUntilMs) socket.end();
  }

  /** A connection that is kept alive goes on after the body. */
  private discardBody(socket: Socket, response: ServerResponse, connection: OpenConnection): void {
    connection.lingersSinceMs ??= this.clock();
    response.req.resume().on('end', () => {
      connection.bytesBeforeHead = socket.bytesRead;
      if (!socket.writableEnded && connection.lastAnswer === response) connection.lingersSinceMs = undefined;
    });
  }

  /** Ends our direction. The socket closes when the client ends its own. */
  private closeLingering(socket: Socket, connection: OpenConnection): void {
    connection.lingersSinceMs ??= this.clock();
    socket.end();
  }

  /** The socket broke, or its bytes are not HTTP. The parser repeats its error for all that it reads from then on. */
  private fail(socket: Socket, { code = '' }: NodeJS.ErrnoException): void {
    const connection = this.open.get(socket);
    if (connection === undefined || !code.startsWith('HPE_')) socket.destroy();
    else if (socket.writable) {
      const { pipeline } = connection;
      if (!pipeline.isAnswering) socket.write(lastWords(STATUS_OF_MALFORMED[code] ?? 400));
      if (pipeline.isEmpty) this.closeLingering(socket, connection);
      else socket.destroy();
    }
  }
}

/**
 * Node pauses its parser if a request begins before the write of a large answer is reported done. TLS still passes on the records that
 * it has read, and the parser takes them for an error. The pipeline has a limit of its own.
 */
function undoPauseOfTls(socket: Socket & { encrypted?: boolean; _paused?: boolean }): void {
  if (socket.encrypted !== true || socket._paused !== true) return;
  socket._paused = false;
  socket.resume();
}

function lastWords(status: number): string {
  return `HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`;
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
  const { headers, rawHeaders } = request;
  // Section 3.2: a proxy and we could each use another one of the two names.
  if (rawHeaders.filter(isHostField).length > 1) return refuse(response, 400, 'more than one Host field');
  // Section 6.1: the body would be misread.
  const coding = headers['transfer-encoding'];
  if (coding !== undefined && coding.toLowerCase() !== 'chunked')
    return refuse(response, 501, `unsupported transfer encoding ${JSON.stringify(coding)}`);
  return false;
}

function isHostField(text: string, at: number): boolean {
  return at % 2 === 0 && text.length === 'host'.length && text.toLowerCase() === 'host';
}

function refuse(response: ServerResponse, status: number, reason: string): true {
  response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8', connection: 'close' });
  response.end(`${reason}\n`);
  return true;
}
