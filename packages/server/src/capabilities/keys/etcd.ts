/** etcd's protocol as a member serves it: gRPC, the JSON gateway, health checks and metrics, on the addresses for clients. */

import { randomBytes } from 'node:crypto';
import type { Duplex } from 'node:stream';
import { OWN_CALL } from '@synod/client/own-calls.ts';
import { SERVICE_CALLS } from '@synod/client/service-records.ts';
import { authModule } from '@synod/coordination/auth/auth-module.ts';
import type { StatusCode } from '@synod/network/grpc/status.ts';
import { readPeerUrls } from '@synod/runtime/addresses/urls.ts';
import type { RunningCapability } from '../../host/contract/capability.ts';
import type { Host } from '../../host/host.ts';
import { HttpRoutes } from '../../host/http/http-routes.ts';
import { audited } from './audit.ts';
import { ETCD_DEFAULTS } from './calls/limits.ts';
import type { RpcTable } from './calls/rpc.ts';
import { type ClientListener, listenForClients } from './client-listener.ts';
import { type EtcdCalls, etcdCalls } from './etcd-calls.ts';
import type { GatewayCallFacts, GatewayObserver } from './gateway/gateway.ts';
import { CallMetrics, CallTimes } from './metrics/call-metrics.ts';
import { addEtcdFacts, EtcdMetrics } from './metrics/etcd-metrics.ts';
import { rateOf, withRequestRate, withSharedRate } from './request-rate.ts';
import { etcdRoutes, healthRoutes } from './routes.ts';
import { StartGate } from './start-gate.ts';

export class Etcd implements RunningCapability {
  private readonly host: Host;
  private readonly calls: EtcdCalls;
  private readonly startGate: StartGate;
  /** The calls behind the gate. */
  private readonly methods: RpcTable;
  private readonly observer: GatewayObserver;
  private readonly metrics: EtcdMetrics;
  /** Undefined until `listen`. */
  private clients: ClientListener | undefined;
  private readonly stopping = new AbortController();

  constructor(host: Host) {
    const { config } = host;
    this.host = host;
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
      readPeerUrls,
      randomBytes: () => randomBytes(8),
      isObserver: config.observe !== undefined,
      namespace: host.namespace?.name,
      observer: this.metrics,
      ownCalls: host.calls,
      admission: host.admission,
    };
    // Here, because every member has the catalogue, also one that does not serve Consul's clients.
    host.calls.serve(SERVICE_CALLS, async () => {
      const { healthyInstances } = await import('./services/healthy-instances.ts');
      return {
        healthy: (question, call) => healthyInstances(host.service, question, call, this.stopping.signal),
      };
    });
    this.calls = etcdCalls(host.service, options, host);
    // Rows for calls that were never made would multiply the member's page by its namespaces.
    if (host.namespace === undefined)
      callMetrics.serves([...this.calls.methods.keys()].filter((path) => path !== OWN_CALL.path));
    this.startGate = new StartGate(host.service, config);
    const methods = withSharedRate(this.startGate.guard(this.calls.methods), host.namespace?.rate);
    this.methods = host.audit === undefined ? methods : audited(methods, host.audit, host.calls);
    host.routes.add(
      host.health.route,
      ...etcdRoutes(host.service, {
        ...ETCD_DEFAULTS,
        requestBytesMax: config.requestBytesMax,
        metrics: host.metricsPage,
        jsonGateway: config.jsonGateway,
        // etcd's gateway ignores certificates. A proxy that was set up for etcd may show root's for all its clients.
        commonNameIsUser: config.isManaged === true,
        methods: this.methods,
        admission: host.admission,
        observer: this.observer,
        etcdObserver: this.metrics,
        diskTrouble: () => host.health.diskTrouble(),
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

  async listen(): Promise<void> {
    const { config, listeners, routes, service, log, metricsPage } = this.host;
    const pages = withRequestRate(routes.handler(config.gatewayAccess), rateOf(config.requestsPerSecondMax));
    // Also without URLs: an embedding application connects through `acceptLocal`.
    await listeners.add('clients', config.listenClientUrls, async () => {
      this.clients = await listenForClients({
        config,
        connections: listeners.connections,
        admission: this.host.admission,
        methods: this.methods,
        http1: pages,
        observer: this.observer,
        onTrouble: listeners.troubles('client'),
        refusals: listeners.refusals('client'),
        onFlood: (address) =>
          log.warn(
            'a client sends floods of resets, pings or empty frames; its connection is read more slowly',
            { 'remote-addr': address },
          ),
      });
      return { ports: this.clients.ports, close: this.clients.destroy };
    });
    await listeners.http('http', config.listenClientHttpUrls, pages, { endpoint: 'client', port: 'etcd' });
    const health = new HttpRoutes();
    health.add(
      this.host.health.route,
      ...healthRoutes(service, {
        metrics: metricsPage,
        admission: this.host.admission,
        etcdObserver: this.metrics,
        diskTrouble: () => this.host.health.diskTrouble(),
      }),
    );
    await listeners.http('metrics', config.listenMetricsUrls, health.handler(), {
      endpoint: 'client',
      staysOpen: true,
    });
  }

  acceptLocal(socket: Duplex): void {
    this.clients?.accept(socket);
  }

  serve(): void {
    this.startGate.open();
    // A watch outlasts its token.
    this.host.follow(authModule, ({ atAllSignedOut }) =>
      atAllSignedOut.push(() => queueMicrotask(this.calls.interruptStreams)),
    );
  }

  async shutDown(): Promise<void> {
    this.stopping.abort();
    await this.clients?.shutDown();
  }

  stop(): void {
    this.stopping.abort();
    this.startGate.stop();
    this.calls.stop();
  }
}
