/**
 * Listens on a list of addresses. An address uses plaintext or TLS. One that is listed with both schemes accepts
 * both, as in etcd; the first byte of a connection decides. What travels inside is the caller's business.
 */
import { createServer, type Server, type Socket } from 'node:net';
import { holdCrowds } from '../sockets/crowds.ts';
import { listeningPort, openPort } from '../sockets/open-port.ts';
import { placeOf, type SocketAddress } from '../sockets/socket-address.ts';
import { isTlsStart } from './handshake-failure.ts';
import { FIRST_BYTE_TIMEOUT_MS } from './limits.ts';
import type { SecureServer } from './secure-server.ts';

export interface PortOptions {
  /** `false`: there are too many connections, and this one was closed. Undefined: no limit. */
  readonly admit?: ((socket: Socket) => boolean) | undefined;
  /** See `holdCrowds`. Undefined: true. */
  readonly holdsCrowds?: boolean;
  readonly onPlain: (socket: Socket) => void;
  /** Creates the TLS server of one port. */
  readonly secure: () => SecureServer;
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
  /** Connections that are held, or have sent nothing to a shared port yet. */
  private readonly waiting = new Set<Socket>();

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
    for (const socket of this.waiting) socket.destroy();
    await Promise.all(closed);
  }

  private serverFor(spoken: 'plain' | 'secure' | 'both'): Server {
    const { admit, onPlain, holdsCrowds = true } = this.options;
    const secure = spoken === 'plain' ? undefined : this.options.secure();
    if (secure !== undefined) this.secureServers.push(secure);
    const handOver = (socket: Socket, isTls: boolean): void =>
      isTls ? void secure!.server.emit('connection', socket) : onPlain(socket);
    const serve = (socket: Socket): void => {
      this.waiting.delete(socket);
      if (socket.destroyed) return;
      // As Node leaves a socket that it has not paused: it reads ahead, and flows when somebody listens.
      Object.assign(socket, { readableFlowing: null }).read(0);
      if (spoken === 'both') this.untilSpoken(socket, (isTls) => handOver(socket, isTls));
      else handOver(socket, spoken === 'secure');
    };
    const hold = holdsCrowds ? holdCrowds() : undefined;
    return createServer({ noDelay: true, pauseOnConnect: true }, (socket) => {
      if (admit?.(socket) === false) return hold?.(socket);
      this.waiting.add(socket);
      if (hold === undefined) serve(socket);
      else hold(socket, () => serve(socket));
    });
  }

  /** Waits for the first byte. The next reader of the socket gets it again. */
  private untilSpoken(socket: Socket, take: (isTls: boolean) => void): void {
    const gone = (): void => {
      socket.destroy();
    };
    this.waiting.add(socket);
    socket.setTimeout(FIRST_BYTE_TIMEOUT_MS, gone);
    socket.on('error', gone);
    socket.on('end', gone);
    socket.on('close', () => this.waiting.delete(socket));
    socket.once('data', (bytes: Buffer) => {
      this.waiting.delete(socket);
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
