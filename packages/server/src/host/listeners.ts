/** The ports of a member's capabilities. Opens them under one limit on connections, logs their troubles, and closes them. */
import type { Socket } from 'node:net';
import { assert } from '@synod/consensus';
import { Http1Connections } from '@synod/network/http1/connections.ts';
import { ConnectionBudget, type ConnectionLimits } from '@synod/network/sockets/connection-budget.ts';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import { ListeningPorts } from '@synod/network/tls/listening-ports.ts';
import { createSecureServer } from '@synod/network/tls/secure-server.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { RefusalLog } from '@synod/runtime/log/refusal-log.ts';
import { REFUSAL_LOG_INTERVAL_MS } from '../base/log/limits.ts';
import type { HttpHandler } from './http/http-routes.ts';
import { type ClientTls, tlsOfPort } from './port-tls.ts';

/** Addresses that serve one thing. */
export interface Listener {
  /** In the order of the URLs; 0 for a Unix socket. */
  readonly ports: readonly number[];
  /** Accepts no new connections. Open requests are answered. */
  shutDown?(): void;
  /** Ends everything now. */
  close(): void;
}

export interface ListenersOptions {
  readonly log: Pick<Log, 'warn'>;
  /** For `https://` and `unixs://` URLs. */
  readonly tls: ClientTls | undefined;
  readonly limits: ConnectionLimits;
  /** How many files the connections may have open. Default: what the process may. */
  readonly openFilesMax?: () => number;
  /** Throws the error that the user sees if addresses cannot be opened. Default: the system's. */
  readonly explain?: (urls: readonly string[], error: unknown) => never;
}

export class Listeners {
  readonly connections: ConnectionBudget;
  private readonly options: ListenersOptions;
  private readonly byName = new Map<string, Listener>();

  constructor(options: ListenersOptions) {
    this.options = options;
    const refusals = this.refusalLog('closed a connection of a client');
    this.connections = new ConnectionBudget(
      options.limits,
      (address, reason) => refusals.report(address, { kind: 'tooManyConnections', reason }),
      options.openFilesMax,
    );
  }

  /** By the names that they were opened with. */
  get ports(): Record<string, readonly number[]> {
    return Object.fromEntries([...this.byName].map(([name, { ports }]) => [name, ports]));
  }

  /** Serves HTTP/1.1. */
  async http(
    name: string,
    urls: readonly string[],
    handler: HttpHandler,
    options: {
      /** The handler answers `Expect: 100-continue` itself, so that it can refuse a body before it is sent. */
      readonly defersContinue?: true;
      /** Takes requests until the member has stopped, as health checks need. */
      readonly staysOpen?: true;
      /** Its name in the log, if that is another. */
      readonly endpoint?: string;
      /** Its name in `--client-cert-ports`, if that is another. */
      readonly port?: string;
    } = {},
  ): Promise<void> {
    if (urls.length === 0) return;
    const { endpoint = name, port = name } = options;
    await this.add(name, urls, async () => {
      const http1 = new Http1Connections(handler);
      const { server } = http1;
      if (options.defersContinue)
        server.on('checkContinue', (request, response) => server.emit('request', request, response));
      const listener = await this.openSockets({ endpoint, port }, urls, {
        accept: (socket) => server.emit('connection', socket),
        protocols: ['http/1.1'],
      });
      const shutDown = (): void => {
        listener.close();
        http1.shutDown();
      };
      const close = (): void => {
        shutDown();
        http1.destroy();
      };
      return { ports: listener.ports, close, ...(options.staysOpen ? {} : { shutDown }) };
    });
  }

  /** Hands over each connection, after its TLS handshake if it has one. The capability ends the connections that it took. */
  async tcp(name: string, urls: readonly string[], taker: SocketTaker): Promise<void> {
    await this.add(name, urls, () => this.openSockets({ endpoint: name, port: name }, urls, taker));
  }

  /** For a protocol that opens its own sockets. */
  async add(name: string, urls: readonly string[], open: () => Promise<Listener>): Promise<void> {
    assert(!this.byName.has(name), `no two listeners are called ${name}`);
    try {
      this.byName.set(name, await open());
    } catch (error) {
      this.options.explain?.(urls, error);
      throw error;
    }
  }

  /** For ports that a worker has opened. */
  note(name: string, ports: readonly number[]): void {
    this.byName.set(name, { ports, close() {} });
  }

  /** Logs why an endpoint closes connections, without letting their senders fill the log. */
  refusals(endpoint: string): RefusalLog {
    return this.refusalLog(`rejected connection on ${endpoint} endpoint`);
  }

  /** Logs that an endpoint could not accept a connection, as for lack of file descriptors. It goes on. */
  troubles(endpoint: string): (error: Error) => void {
    return ({ message }) =>
      this.options.log.warn(`could not accept a connection on ${endpoint} endpoint`, { error: message });
  }

  shutDown(): void {
    for (const listener of this.byName.values()) listener.shutDown?.();
  }

  close(): void {
    for (const listener of this.byName.values()) listener.close();
  }

  /** For ports that come and go. The caller closes them. @param port its name in `--client-cert-ports` */
  async openSockets(
    { endpoint, port }: Readonly<Record<'endpoint' | 'port', string>>,
    urls: readonly string[],
    taker: SocketTaker,
  ): Promise<Listener> {
    const { tls } = this.options;
    const { accept, admits = () => true, protocols = [] } = taker;
    const refusals = this.refusals(endpoint);
    const listening = new ListeningPorts({
      admit: (socket) => this.connections.admit(socket) && admits(socket),
      onPlain: accept,
      secure: () => {
        assert(tls !== undefined, 'the configuration has a certificate if an address is secure');
        return createSecureServer({
          config: tlsOfPort(tls, port),
          protocols,
          onSocket: accept,
          onRefused: (address, failure) => refusals.report(address, failure),
        });
      },
      onTrouble: this.troubles(endpoint),
    });
    const close = (): void => void listening.close();
    await listening.open(urls.map(addressOf)).catch((error) => {
      close();
      throw error;
    });
    return { ports: listening.ports, shutDown: close, close };
  }

  private refusalLog(message: string): RefusalLog {
    return new RefusalLog({
      intervalMs: REFUSAL_LOG_INTERVAL_MS,
      nowMs: () => performance.now(),
      write: (address, reason) => this.options.log.warn(`${message}: ${reason}`, { 'remote-addr': address }),
    });
  }
}

export interface SocketTaker {
  readonly accept: (socket: Socket) => void;
  /** Asked before the handshake. False: it has closed the socket. */
  readonly admits?: (socket: Socket) => boolean;
  /** For ALPN. */
  readonly protocols?: string[];
}
