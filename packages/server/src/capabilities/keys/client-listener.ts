/**
 * The addresses for clients: gRPC over our own HTTP/2, and HTTP/1.1 on the same ports, unless `--listen-client-http-urls` gives it
 * ports of its own.
 */

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { assert } from '@synod/consensus';
import { MESSAGE_OVERHEAD_BYTES } from '@synod/network/grpc/limits.ts';
import { createGrpcServer, type GrpcMethods, type GrpcObserver } from '@synod/network/grpc/server.ts';
import { Http1Connections } from '@synod/network/http1/connections.ts';
import type { Http2Counters, Http2Listener } from '@synod/network/http2/listener.ts';
import type { ConnectionBudget } from '@synod/network/sockets/connection-budget.ts';
import { addressOf } from '@synod/network/sockets/socket-url.ts';
import { isTlsStart } from '@synod/network/tls/handshake-failure.ts';
import { ListeningPorts } from '@synod/network/tls/listening-ports.ts';
import { createSecureServer, type SecureServer } from '@synod/network/tls/secure-server.ts';
import { RefusalLog } from '@synod/runtime/log/refusal-log.ts';
import type { Admission } from '../../base/admission/admission.ts';
import { REFUSAL_LOG_INTERVAL_MS } from '../../base/log/limits.ts';
import { certificateUser } from '../../host/http/certificate-user.ts';
import type { HttpHandler } from '../../host/http/http-routes.ts';
import { type ClientTls, tlsOfPort } from '../../host/port-tls.ts';
import { ETCD_ERRORS } from './calls/error-table.ts';
import { rateOf } from './request-rate.ts';

export interface ClientListener {
  readonly counters: Http2Counters;
  /** In the order of the URLs; 0 for a Unix socket. */
  readonly ports: readonly number[];
  /** Serves a client over any stream of bytes, as if it had connected to an address. */
  accept(socket: Duplex): void;
  /** Accepts no new connections and calls. Resolves when the open calls have ended, which some never do. */
  shutDown(): Promise<void>;
  /** Ends everything now. */
  destroy(): void;
}

export interface ClientListenerConfig {
  readonly listenClientUrls: readonly string[];
  /** HTTP/1.1-only addresses. If given, `listenClientUrls` serve gRPC only; if empty (usual), they serve both. */
  readonly listenClientHttpUrls: readonly string[];
  /** For secure addresses of both kinds; undefined if there are none. */
  readonly clientTls?: ClientTls;
  readonly requestBytesMax: number;
  readonly concurrentStreamsMax: number;
  /** Of one connection; infinity: no limit. */
  readonly requestsPerSecondMax: number;
  readonly keepalive: {
    /** Clients that ping more often are disconnected. */
    readonly minTimeMs: number;
    /** An idle client is pinged at this interval (infinity: never), and disconnected after the timeout. */
    readonly intervalMs: number;
    readonly timeoutMs: number;
  };
}

type Refusals = Pick<RefusalLog, 'report'>;

export interface ClientListenerOptions {
  readonly config: ClientListenerConfig;
  /** Undefined: no limit. */
  readonly connections?: ConnectionBudget;
  readonly admission: Admission;
  readonly methods: GrpcMethods;
  readonly http1: HttpHandler;
  readonly observer: GrpcObserver;
  /** A connection could not be accepted for lack of file descriptors. The listener goes on. */
  readonly onTrouble: (error: Error) => void;
  /** Gets the connections that were refused, or whose handshake failed. */
  readonly refusals: Refusals;
  /** A client floods its connection, which is read more slowly now. Rate-limited for the log. */
  readonly onFlood: (remoteAddress: string) => void;
}

/** Rejects if an address cannot be opened. */
export async function listenForClients(options: ClientListenerOptions): Promise<ClientListener> {
  const { config, connections, admission, refusals } = options;
  const http1 = new Http1Connections(options.http1);
  const floods = new RefusalLog({
    intervalMs: REFUSAL_LOG_INTERVAL_MS,
    nowMs: () => performance.now(),
    write: options.onFlood,
  });
  const listener = createGrpcServer({
    methods: options.methods,
    observer: {
      connectionEnded: () => {},
      foreign: (socket, bytes) => reportForeign(refusals, socket, bytes),
      slowedDown: (socket) => floods.report(remoteAddressOf(socket), { kind: 'flood', reason: '' }),
    },
    ...(hasOwnHttpPorts(config) ? {} : { http1Server: http1.server }),
    grpcObserver: options.observer,
    grpcLimits: { messageBytesMax: config.requestBytesMax + MESSAGE_OVERHEAD_BYTES },
    onSocketBytes: (more) => admission.countSocketBytes(more),
    partialMessages: admission.memory,
    paceReading: (socket, bytes, go) =>
      admission.mayReadOn((socket as Socket).remoteAddress, undefined, bytes, go),
    limits: {
      listenerQueueBytesMax: admission.figures.bytesMax,
      concurrentStreamsMax: config.concurrentStreamsMax,
      requests: rateOf(config.requestsPerSecondMax),
    },
    tooManyRequests: { code: ETCD_ERRORS.tooManyRequests.grpcCode, text: ETCD_ERRORS.tooManyRequests.text },
    keepalive: {
      pingIntervalMsMin: config.keepalive.minTimeMs,
      idleBeforePingMs: config.keepalive.intervalMs,
      pingTimeoutMs: config.keepalive.timeoutMs,
    },
  });
  const ports = new ListeningPorts({
    admit: connections && ((socket) => connections.admit(socket)),
    onPlain: (socket) => listener.accept(socket),
    secure: () => secureServer(listener, refusals, config),
    onTrouble: options.onTrouble,
  });
  const destroy = (): void => {
    void ports.close();
    http1.destroy();
    listener.destroy();
  };
  try {
    await ports.open(config.listenClientUrls.map(addressOf));
  } catch (error) {
    destroy();
    throw error;
  }
  return {
    counters: listener.counters,
    ports: ports.ports,
    accept: (socket) =>
      listener.accept(socket, config.clientTls?.commonNameIsUser ? certificateUser({ socket }) : undefined),
    shutDown() {
      void ports.close();
      http1.shutDown();
      return listener.shutDown();
    },
    destroy,
  };
}

function hasOwnHttpPorts({ listenClientHttpUrls }: ClientListenerConfig): boolean {
  return listenClientHttpUrls.length > 0;
}

function secureServer(
  listener: Http2Listener,
  refusals: Refusals,
  config: ClientListenerConfig,
): SecureServer {
  const { clientTls } = config;
  assert(clientTls !== undefined, 'the configuration has a certificate if an address is secure');
  return createSecureServer({
    config: tlsOfPort(clientTls, 'etcd'),
    // gRPC clients offer HTTP/2 only. Clients that offer both, such as curl and browsers, get HTTP/1.1 where it is served.
    protocols: hasOwnHttpPorts(config) ? ['h2'] : ['http/1.1', 'h2'],
    onSocket: (socket, commonName) => listener.accept(socket, commonName),
    onRefused: (address, failure) => refusals.report(address, failure),
  });
}

function remoteAddressOf(socket: Duplex): string {
  return 'remoteAddress' in socket ? String(socket.remoteAddress) : 'unknown';
}

/** Reports TLS on a plaintext port, which is a misconfigured client. Other bytes that are not HTTP are mostly port scans. */
function reportForeign(refusals: Refusals, socket: Duplex, bytes: Uint8Array): void {
  if (!isTlsStart(bytes)) return;
  refusals.report(remoteAddressOf(socket), {
    kind: 'tls',
    reason:
      'TLS came to an address that speaks plaintext; use http://, or listen on https:// with --cert-file and --key-file',
  });
}
