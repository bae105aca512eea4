/** Answers DNS questions on one address, over UDP and TCP. What the answers are is the handler's business. */
import { createSocket, type RemoteInfo, type Socket as UdpSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer, isIPv6, type Server, type Socket } from 'node:net';
import type { ConnectionBudget } from '../sockets/connection-budget.ts';
import { listeningHost } from '../sockets/localhost.ts';
import { listeningPort, openPort } from '../sockets/open-port.ts';
import type { TcpAddress } from '../sockets/socket-address.ts';
import { type DnsAnswer, type DnsQuestion, decodeQuery, encodeAnswer } from './dns-message.ts';

/** How a question came, for handlers that answer less over UDP or pass it on to other servers. */
export interface DnsRequest {
  readonly over: 'udp' | 'tcp';
  readonly address?: string | undefined;
  /** The largest answer that the client takes. */
  readonly bytesMax: number;
  readonly recursionDesired: boolean;
  /** The whole message. */
  readonly bytes: Uint8Array;
}

/** Calls `answer` once, possibly later. Bytes are the message of another server, which is sent as it is. */
export type DnsHandler = (
  question: DnsQuestion,
  answer: (answer: DnsAnswer | Uint8Array) => void,
  request: DnsRequest,
) => void;

export interface DnsListenerOptions {
  readonly address: TcpAddress;
  readonly handler: DnsHandler;
  /** Limits the connections over TCP. */
  readonly connections?: ConnectionBudget;
  /** A socket failed. The listener goes on. */
  readonly onTrouble: (error: Error) => void;
}

/** The largest message over TCP: its length has 16 bits. */
const TCP_BYTES_MAX = 0xffff;
/** A connection is closed after so long without a question. */
const TCP_IDLE_MS = 10_000;
/** Questions of one connection whose answers are not sent yet. Past it, the connection is not read. */
const TCP_UNANSWERED_MAX = 16;
/** With port 0 the system chooses a port for TCP, which may be taken for UDP. */
const PORT_TRIES_MAX = 10;

export class DnsListener {
  private readonly options: DnsListenerOptions;
  private readonly tcp: Server;
  private readonly udp: UdpSocket;
  private readonly open = new Set<Socket>();
  private isClosed = false;

  private constructor(options: DnsListenerOptions, host: string) {
    this.options = options;
    this.tcp = createServer({ allowHalfOpen: true }, (socket) => this.accept(socket));
    this.udp = createSocket(isIPv6(host) ? 'udp6' : 'udp4', (bytes, from) => this.datagram(bytes, from));
  }

  /** Rejects if the address cannot be opened. */
  static async open(options: DnsListenerOptions): Promise<DnsListener> {
    const host = await listeningHost(options.address.host);
    for (let tries = 1; ; tries++) {
      const listener = new DnsListener(options, host);
      try {
        await listener.listen(host);
        return listener;
      } catch (error) {
        listener.close();
        if (options.address.port !== 0 || tries === PORT_TRIES_MAX) throw error;
      }
    }
  }

  private async listen(host: string): Promise<void> {
    await openPort(this.tcp, { host, port: this.options.address.port });
    this.udp.bind({ address: host, port: this.port });
    await once(this.udp, 'listening');
    this.udp.on('error', this.options.onTrouble);
    this.tcp.on('error', this.options.onTrouble);
  }

  get port(): number {
    return listeningPort(this.tcp);
  }

  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.tcp.close();
    for (const socket of this.open) socket.destroy();
    this.udp.close();
  }

  private datagram(bytes: Uint8Array, from: RemoteInfo): void {
    // A sender without a port wants no answer (RFC 768), and `send` would throw.
    if (from.port === 0) return;
    this.ask(bytes, 'udp', from.address, (answer) => {
      // Errors are those of one client's address, and clients ask again.
      if (answer !== undefined && !this.isClosed) this.udp.send(answer, from.port, from.address, () => {});
    });
  }

  /** Calls `done` once, with undefined if the bytes must not be answered. */
  private ask(
    bytes: Uint8Array,
    over: 'udp' | 'tcp',
    address: string | undefined,
    done: (answer: Uint8Array | undefined) => void,
  ): void {
    const query = decodeQuery(bytes);
    if (query === undefined) {
      done(undefined);
      return;
    }
    const bytesMax = over === 'udp' ? query.udpBytesMax : TCP_BYTES_MAX;
    const respond = (answer: DnsAnswer | Uint8Array): void =>
      done(answer instanceof Uint8Array ? answer : encodeAnswer(query, answer, bytesMax));
    if (query.question === undefined || query.failure !== undefined)
      respond({ failure: query.failure ?? 'malformed' });
    else
      this.options.handler(query.question, respond, {
        over,
        address,
        bytesMax,
        recursionDesired: query.recursionDesired,
        bytes,
      });
  }

  private accept(socket: Socket): void {
    if (this.options.connections?.admit(socket) === false) return;
    this.open.add(socket);
    let received: Buffer = Buffer.alloc(0);
    let unanswered = 0;
    let sentThisTurn = 0;
    // An answer counts until the system has taken it, so a client that does not read cannot fill the memory. It also
    // counts until the end of that turn, so a client that reads fast cannot fill the turn.
    const sent = (): void => {
      if (sentThisTurn++ > 0) return;
      setImmediate(() => {
        unanswered -= sentThisTurn;
        sentThisTurn = 0;
        take();
      });
    };
    const take = (): void => {
      while (!socket.destroyed && unanswered < TCP_UNANSWERED_MAX && received.length >= 2) {
        const end = 2 + received.readUInt16BE(0);
        if (received.length < end) break;
        const message = received.subarray(2, end);
        received = received.subarray(end);
        unanswered++;
        this.ask(message, 'tcp', socket.remoteAddress, (answer) => {
          if (answer === undefined) socket.destroy();
          else if (!socket.destroyed) socket.write(withLength(answer), sent);
        });
      }
      if (unanswered >= TCP_UNANSWERED_MAX) socket.pause();
      else if (unanswered === 0 && socket.readableEnded) socket.end();
      else socket.resume();
    };
    socket.on('end', take);
    socket.setTimeout(TCP_IDLE_MS, () => socket.destroy());
    socket.on('error', () => socket.destroy());
    socket.on('close', () => this.open.delete(socket));
    socket.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk]);
      take();
    });
  }
}

/** A message as it is sent over TCP. */
export function withLength(message: Uint8Array): Buffer {
  return Buffer.concat([Buffer.of(message.length >> 8, message.length & 0xff), message]);
}
