/** Listens for PostgreSQL's clients, agrees on TLS with them, and reads their first real message. */

import { createServer, type Server, type Socket } from 'node:net';
import { assert } from '@synod/consensus';
import { KEEPALIVE_MS, STARTUP_TIMEOUT_MS } from '@synod/coordination/postgres/limits.ts';
import { present } from '@synod/coordination/state/present.ts';
import { listeningPort, openPort } from '@synod/network/sockets/open-port.ts';
import { addressOf, isSecureUrl } from '@synod/network/sockets/socket-url.ts';
import { isTlsStart } from '@synod/network/tls/handshake-failure.ts';
import { createSecureServer, type SecureServer } from '@synod/network/tls/secure-server.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import type { RefusalLog } from '@synod/runtime/log/refusal-log.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import type { BasicHost } from '../../../host/host.ts';
import { tlsOfPort } from '../../../host/port-tls.ts';
import { MessageStream } from '../wire/message-stream.ts';
import { fatal, OPENING, SQL_STATE, SqlFailure } from '../wire/messages.ts';
import { hangUp } from './router.ts';

export interface SqlPortOptions {
  readonly host: Pick<BasicHost, 'listeners' | 'config'>;
  /** An address that is listed with and without TLS leaves the choice to the client. */
  readonly urls: readonly string[];
  /** Gets a startup message or a request to cancel. A rejection goes to the client. */
  readonly serve: (client: MessageStream, opening: Buffer) => Promise<void>;
}

interface Offer {
  readonly tls: boolean;
  readonly plain: boolean;
}

/** A client may ask for GSS and for TLS before it begins. */
const OPENINGS_MAX = 3;

export class SqlPorts {
  private readonly options: SqlPortOptions;
  private readonly servers: Server[] = [];
  private readonly sockets = new Set<Socket>();
  private secure: SecureServer | undefined;

  constructor(options: SqlPortOptions) {
    this.options = options;
  }

  listen(name: string): Promise<void> {
    return this.options.host.listeners.add(name, this.options.urls, async () => {
      await this.open(name);
      return { ports: this.servers.map(listeningPort), close: () => this.close() };
    });
  }

  private async open(name: string): Promise<void> {
    const { urls, host } = this.options;
    const { listeners, config } = host;
    if (urls.some(isSecureUrl)) {
      assert(config.clientTls !== undefined, 'the configuration has a certificate if an address is secure');
      this.secure = this.secureServer(tlsOfPort(config.clientTls, 'postgres'), listeners.refusals(name));
    }
    const placeOf = (url: string): string => url.slice(url.indexOf(':'));
    for (const [place, one] of new Map(urls.map((url) => [placeOf(url), url]))) {
      const same = urls.filter((url) => placeOf(url) === place);
      const offer = { tls: same.some(isSecureUrl), plain: !same.every(isSecureUrl) };
      // The transaction of a client that has vanished would keep its locks for ever.
      const server = createServer(
        { noDelay: true, keepAlive: true, keepAliveInitialDelay: KEEPALIVE_MS },
        (socket) => {
          if (listeners.connections.admit(socket)) void this.greet(socket, offer);
        },
      );
      this.servers.push(server);
      await openPort(server, addressOf(one));
      server.on('error', listeners.troubles(name));
    }
  }

  stopListening(): void {
    for (const server of this.servers) server.close();
  }

  close(): void {
    this.stopListening();
    for (const socket of this.sockets) socket.destroy();
  }

  private secureServer(config: TlsConfig, refusals: RefusalLog): SecureServer {
    return createSecureServer({
      config,
      protocols: ['postgresql'],
      onSocket: (socket) => void this.greet(socket, { tls: false, plain: true }),
      onRefused: (address, failure) => refusals.report(address, failure),
    });
  }

  private async greet(socket: Socket, offer: Offer): Promise<void> {
    this.sockets.add(socket);
    socket.once('close', () => this.sockets.delete(socket));
    const client = new MessageStream(socket);
    try {
      const opening = await withTimeout(negotiate(client, offer), STARTUP_TIMEOUT_MS, 'the startup message');
      if (opening === 'tls')
        present(this.secure, 'only a port with a certificate offers TLS').server.emit(
          'connection',
          client.release(),
        );
      else await this.options.serve(client, opening);
    } catch (error) {
      hangUp(socket, fatal(error as Error));
    }
  }
}

/** Resolves to the client's first real message, unless TLS begins. */
export async function negotiate(client: MessageStream, offer: Offer): Promise<Buffer | 'tls'> {
  const first = await client.take(1);
  client.stream.unshift(first);
  if (offer.tls && isTlsStart(first)) return 'tls';
  for (let count = 0; count < OPENINGS_MAX; count++) {
    const opening = await client.opening();
    const code = opening.readUInt32BE();
    if (code === OPENING.tls && offer.tls) {
      // Bytes that were sent behind the request go into the handshake and break it. They never count as encrypted.
      client.stream.write('S');
      return 'tls';
    }
    if (code === OPENING.tls || code === OPENING.gss) client.stream.write('N');
    // Most clients cancel without TLS.
    else if (offer.plain || code === OPENING.cancel) return opening;
    else
      throw new SqlFailure(
        SQL_STATE.notAuthorized,
        'this address needs TLS. Connect with sslmode=verify-full',
      );
  }
  throw new SqlFailure(SQL_STATE.protocolViolation, 'the client has sent no startup message');
}
