/** etcd's protocol as a member serves it: gRPC, the JSON gateway, health checks and metrics, on the addresses for clients. */

import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { OWN_CALL } from '@synod/client/own-calls.ts';
import type { StatusCode } from '@synod/network/grpc/status.ts';
import type { WebAccess } from '@synod/network/http1/web-access.ts';
import { HttpListener } from '../../host/http/http-listener.ts';
import { type HttpHandler, HttpRoutes } from '../../host/http/http-routes.ts';
import type { Protocol, ProtocolHost, ProtocolPlugin } from '../../host/protocol.ts';
import { ETCD_DEFAULTS } from './calls/limits.ts';
import type { RpcTable } from './calls/rpc.ts';
import { type ClientListener, type ClientListenerConfig, listenForClients } from './client-listener.ts';
import { type EtcdCalls, etcdCalls } from './etcd-calls.ts';
import type { GatewayCallFacts, GatewayObserver } from './gateway/gateway.ts';
import { CallMetrics, CallTimes } from './metrics/call-metrics.ts';
import { addEtcdFacts, EtcdMetrics } from './metrics/etcd-metrics.ts';
import { rateOf, withRequestRate } from './request-rate.ts';
import { etcdRoutes, healthRoutes } from './routes.ts';
import { StartGate } from './start-gate.ts';

export interface EtcdConfig extends ClientListenerConfig {
  /** Addresses for metrics and health checks only; usually none. */
  readonly listenMetricsUrls: readonly string[];
  readonly transactionOperationsMax: number;
  readonly watchProgressIntervalMs: number;
  readonly electionTimeoutMs: number;
  /** Whether calls are also served as JSON over HTTP/1.1. */
  readonly jsonGateway: boolean;
  /** Which web pages may send requests over HTTP/1.1. */
  readonly webAccess: WebAccess;
  /** Whether the metrics have histograms of how long calls take. */
  readonly timesCalls: boolean;
}

export const etcd: ProtocolPlugin<EtcdConfig> = {
  refuseDirectory(directory) {
    return existsSync(join(directory, 'member', 'snap'))
      ? `${directory} holds data of etcd, which Synod cannot read. Give another --data-dir; docs/operate/migration-from-etcd.md says how keys are brought over.`
      : undefined;
  },
  create: (host, config) => new Etcd(host, config),
};

class Etcd implements Protocol {
  private readonly host: ProtocolHost;
  private readonly config: EtcdConfig;
  private readonly calls: EtcdCalls;
  private readonly startGate: StartGate;
  /** The calls behind the gate. */
  private readonly methods: RpcTable;
  private readonly observer: GatewayObserver;
  private readonly metrics: EtcdMetrics;
  /** All undefined until `listen`. The last two stay so if they have no address. */
  private clients: ClientListener | undefined;
  private http: HttpListener | undefined;
  private health: HttpListener | undefined;

  constructor(host: ProtocolHost, config: EtcdConfig) {
    this.host = host;
    this.config = config;
    const callMetrics = new CallMetrics(
      host.metrics,
      config.timesCalls ? new CallTimes(host.metrics, () => performance.now()) : undefined,
    );
    this.metrics = new EtcdMetrics(host.metrics, host.rangeAnswered);
    this.observer = {
      callStarted: (call: GatewayCallFacts) =>
        callMetrics.callStarted(call, call.metadata('client-api-version')),
      callEnded: (call: GatewayCallFacts, code: StatusCode) => callMetrics.callEnded(call, code),
    };
    const options = {
      ...ETCD_DEFAULTS,
      transactionOperationsMax: config.transactionOperationsMax,
      requestBytesMax: config.requestBytesMax,
      progressIntervalMs: config.watchProgressIntervalMs,
      electionTimeoutMs: config.electionTimeoutMs,
      readPeerUrls: host.readPeerUrls,
      randomBytes: () => randomBytes(8),
      observer: this.metrics,
      ownCalls: host.calls,
    };
    this.calls = etcdCalls(host.service, options, host);
    callMetrics.serves([...this.calls.methods.keys()].filter((path) => path !== OWN_CALL.path));
    this.startGate = new StartGate(host.service, config);
    this.methods = this.startGate.guard(this.calls.methods);
    host.routes.add(
      ...etcdRoutes(host.service, {
        ...ETCD_DEFAULTS,
        requestBytesMax: config.requestBytesMax,
        metrics: host.metricsPage,
        jsonGateway: config.jsonGateway,
        methods: this.methods,
        pieces: this.calls.pieces,
        observer: this.observer,
        etcdObserver: this.metrics,
      }),
    );
    addEtcdFacts(host.metrics, {
      alarms: () => host.service.activeAlarms(),
      clientBytes: () => ({
        received: this.clients?.counters.bytesReceived ?? 0,
        sent: this.clients?.counters.bytesSent ?? 0,
      }),
    });
  }

  get urls(): readonly string[] {
    const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = this.config;
    return [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls];
  }

  get ports(): Readonly<Record<string, readonly number[]>> {
    return {
      clients: this.clients?.ports ?? [],
      http: this.http?.ports ?? [],
      metrics: this.health?.ports ?? [],
    };
  }

  async listen(): Promise<void> {
    const { host, config } = this;
    const pages = withRequestRate(host.routes.handler(config.webAccess), rateOf(config.requestsPerSecondMax));
    this.clients = await listenForClients({
      config,
      connections: host.connections,
      methods: this.methods,
      http1: pages,
      observer: this.observer,
      onTrouble: (error) =>
        host.log.warn("a client's connection could not be taken", { error: error.message }),
      onRefused: (address, reason) => this.logRefused(address, reason),
      onFlood: (address) =>
        host.log.warn(
          'a client sends floods of resets, pings or empty frames; its connection is read more slowly',
          { 'remote-addr': address },
        ),
    });
    this.http = await this.openHttp(config.listenClientHttpUrls, pages);
    const health = new HttpRoutes();
    health.add(...healthRoutes(host.service, { metrics: host.metricsPage, etcdObserver: this.metrics }));
    this.health = await this.openHttp(config.listenMetricsUrls, health.handler());
  }

  private async openHttp(urls: readonly string[], handler: HttpHandler): Promise<HttpListener | undefined> {
    if (urls.length === 0) return undefined;
    const { connections, log } = this.host;
    return HttpListener.open({
      urls,
      tls: this.config.clientTls,
      handler,
      connections,
      onTrouble: (error) => log.warn('a connection over HTTP could not be taken', { error: error.message }),
      onRefused: (address, reason) => this.logRefused(address, reason),
    });
  }

  private logRefused(address: string, reason: string): void {
    this.host.log.warn(`rejected connection on client endpoint: ${reason}`, { 'remote-addr': address });
  }

  acceptLocal(socket: Duplex): void {
    this.clients?.accept(socket);
  }

  serve(): void {
    this.startGate.open();
  }

  async shutDown(): Promise<void> {
    this.http?.shutDown();
    await this.clients?.shutDown();
  }

  stop(): void {
    this.startGate.stop();
    this.calls.stop();
    this.clients?.destroy();
    this.http?.close();
    this.health?.close();
  }
}
