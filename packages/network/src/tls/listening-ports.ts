/**
 * Listens on a list of addresses. An address uses plaintext or TLS. One that is listed with both schemes accepts
 * both, as in etcd; the first byte of a connection decides. What travels inside is the caller's business.
 */
import { createServer, type Server, type Socket } from 'node:net';
import { listeningPort, openPort } from '../sockets/open-port.ts';
import { placeOf, type SocketAddress } from '../sockets/socket-address.ts';
import { isTlsStart } from './handshake-failure.ts';
import { FIRST_BYTE_TIMEOUT_MS } from './limits.ts';
import type { SecureServer } from './secure-server.ts';

/** `false`: there are too many connections, and this one was closed. */
export type SocketAdmission = (socket: Socket) => boolean;

export interface PortOptions {
  /** Undefined: no limit on connections. */
  readonly admit?: SocketAdmission | undefined;
  readonly onPlain: (socket: Socket) => void;
  /** Creates the TLS server of one port. It must call `admit` before a handshake. */
  readonly secure: (admit: SocketAdmission | undefined) => SecureServer;
  /**
   * A connection could not be accepted, for example because there is no file descriptor left. The port stays open.
   */
  readonly onTrouble: (error: Error) => void;
}

export class ListeningPorts {
  private readonly options: PortOptions;
  /** One for each address, in order. Addresses that share a port share a server. */
  private readonly servers: Server[] = [];
  private readonly secureServers: SecureServer[] = [];
  /** Connections to shared ports that have sent nothing yet. */
  private readonly silent = new Set<Socket>();

  constructor(options: PortOptions) {
    this.options = options;
  }

  /** Rejects if an address cannot be used. Ports opened before that stay open until `close`. */
  async open(addresses: readonly SocketAddress[]): Promise<void> {
    const byPlace = new Map<string, Server>();
    for (const address of addresses) {
      const place = JSON.stringify(placeOf(address));
      const isShared = addresses.some(
        (other) => JSON.stringify(placeOf(other)) === place && isSecure(other) !== isSecure(address),
      );
      // Port 0 gives a new port each time.
      const known = 'port' in address && address.port === 0 ? undefined : byPlace.get(place);
      const server = known ?? this.serverFor(isShared ? 'both' : isSecure(address) ? 'secure' : 'plain');
      this.servers.push(server);
      if (known !== undefined) continue;
      byPlace.set(place, server);
      await openPort(server, address);
      server.on('error', this.options.onTrouble);
    }
  }

  /** In the order of the addresses; 0 for a Unix socket. */
  get ports(): number[] {
    return this.servers.map(listeningPort);
  }

  /**
   * Accepts no new connections and closes those that were not handed over yet. Resolves when all accepted connections
   * have closed.
   */
  async close(): Promise<void> {
    const closed = [...new Set(this.servers)].map(
      (server) => new Promise<void>((resolve) => server.close(() => resolve())),
    );
    for (const secure of this.secureServers) secure.abandonHandshakes();
    for (const socket of this.silent) socket.destroy();
    await Promise.all(closed);
  }

  private serverFor(spoken: 'plain' | 'secure' | 'both'): Server {
    const { admit, onPlain } = this.options;
    if (spoken === 'secure') return this.secureServer(admit).server;
    const secure = spoken === 'both' ? this.secureServer(undefined) : undefined;
    return createServer({ noDelay: true }, (socket) => {
      if (admit?.(socket) === false) return;
      if (secure === undefined) onPlain(socket);
      else
        this.untilSpoken(socket, (isTls) =>
          isTls ? secure.server.emit('connection', socket) : onPlain(socket),
        );
    });
  }

  private secureServer(admit: SocketAdmission | undefined): SecureServer {
    const secure = this.options.secure(admit);
    this.secureServers.push(secure);
    return secure;
  }

  /** Waits for the first byte. The next reader of the socket gets it again. */
  private untilSpoken(socket: Socket, take: (isTls: boolean) => void): void {
    const gone = (): void => {
      socket.destroy();
    };
    this.silent.add(socket);
    socket.setTimeout(FIRST_BYTE_TIMEOUT_MS, gone);
    socket.on('error', gone);
    socket.on('end', gone);
    socket.on('close', () => this.silent.delete(socket));
    socket.once('data', (bytes: Buffer) => {
      this.silent.delete(socket);
      socket.setTimeout(0).off('timeout', gone).off('error', gone).off('end', gone);
      socket.pause();
      socket.unshift(bytes);
      const isTls = isTlsStart(bytes);
      take(isTls);
      // A TLS server takes the bytes out of the socket itself.
      if (!isTls) socket.resume();
    });
  }
}

function isSecure(address: SocketAddress): boolean {
  return address.isSecure === true;
}
