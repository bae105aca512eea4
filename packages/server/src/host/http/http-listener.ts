/** Serves HTTP/1.1 on addresses of its own, in plaintext or over TLS. */
import type { Socket } from 'node:net';
import { assert } from '@synod/consensus';
import { Http1Connections } from '@synod/network/http1/connections.ts';
import type { ConnectionBudget } from '@synod/network/sockets/connection-budget.ts';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import { ListeningPorts } from '@synod/network/tls/listening-ports.ts';
import { createSecureServer } from '@synod/network/tls/secure-server.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import { REFUSAL_LOG_INTERVAL_MS } from '../../log/limits.ts';
import { RefusalLog } from '../../log/refusal-log.ts';
import type { HttpHandler } from './http-routes.ts';

export interface HttpListenerOptions {
  readonly urls: readonly string[];
  /** For `https://` and `unixs://` URLs. */
  readonly tls: TlsConfig | undefined;
  readonly handler: HttpHandler;
  /** The handler answers `Expect: 100-continue` itself, so that it can refuse a body before it is sent. */
  readonly defersContinue?: boolean;
  readonly connections: ConnectionBudget;
  /** A connection could not be accepted. The listener goes on. */
  readonly onTrouble: (error: Error) => void;
  /** A TLS handshake failed. Rate-limited for the log. */
  readonly onRefused: (remoteAddress: string, reason: string) => void;
}

export class HttpListener {
  private readonly http1: Http1Connections;
  private readonly listening: ListeningPorts;

  private constructor({
    tls,
    handler,
    defersContinue,
    connections,
    onTrouble,
    onRefused,
  }: HttpListenerOptions) {
    const refusals = new RefusalLog({
      intervalMs: REFUSAL_LOG_INTERVAL_MS,
      nowMs: () => performance.now(),
      write: onRefused,
    });
    this.http1 = new Http1Connections(handler);
    const { server } = this.http1;
    if (defersContinue)
      server.on('checkContinue', (request, response) => server.emit('request', request, response));
    const take = (socket: Socket): void => {
      server.emit('connection', socket);
    };
    this.listening = new ListeningPorts({
      admit: (socket) => connections.admit(socket),
      onPlain: take,
      secure: (admit) => {
        assert(tls !== undefined, 'the configuration has a certificate if an address is secure');
        return createSecureServer({
          config: tls,
          protocols: ['http/1.1'],
          admit,
          onSocket: take,
          onRefused: (address, failure) => refusals.report(address, failure),
        });
      },
      onTrouble,
    });
  }

  /** Rejects if an address cannot be opened. */
  static async open(options: HttpListenerOptions): Promise<HttpListener> {
    const listener = new HttpListener(options);
    try {
      await listener.listening.open(options.urls.map(addressOf));
      return listener;
    } catch (error) {
      listener.close();
      throw error;
    }
  }

  /** In the order of the URLs; 0 for a Unix socket. */
  get ports(): number[] {
    return this.listening.ports;
  }

  /** Accepts no new connections. Open requests are answered. */
  shutDown(): void {
    void this.listening.close();
    this.http1.shutDown();
  }

  /** Ends everything now. */
  close(): void {
    this.shutDown();
    this.http1.destroy();
  }
}
