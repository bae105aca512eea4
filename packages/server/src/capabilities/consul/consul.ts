/** Consul's HTTP API as a member serves it, on addresses of its own. */
import type { WebAccess } from '@synod/network/http1/web-access.ts';
import type { TlsConfig } from '@synod/network/tls/tls-config.ts';
import { HttpListener } from '../../host/http/http-listener.ts';
import type { Protocol, ProtocolHost, ProtocolPlugin } from '../../host/protocol.ts';
import { aclRoutes } from './acl/acl-routes.ts';
import type { ConsulMember } from './calls/consul-member.ts';
import { Agent } from './catalogue/agent.ts';
import { nodeAddress, nodeIdOf } from './catalogue/agent-node.ts';
import { OutputPace } from './checks/check-output.ts';
import { TargetRules } from './checks/target-rules.ts';
import { CallerFinder } from './http/callers.ts';
import { ConsulFront } from './http/front.ts';
import { LeaderContact } from './http/leader-contact.ts';
import { addStateGauges, ConsulMetrics } from './http/metrics.ts';
import { RouteTable } from './http/route-table.ts';
import { type Kv, openKv } from './kv/kv-routes.ts';
import { operatorRoutes } from './operator-endpoints.ts';
import { CONSUL_ROUTES } from './route-list.ts';

export interface ConsulConfig {
  readonly name: string;
  readonly advertisePeerUrls: readonly string[];
  readonly clientTls?: TlsConfig;
  readonly webAccess: WebAccess;
  /** Undefined: the member does not serve Consul's clients. */
  readonly consul?: ConsulSettings;
}

export interface ConsulSettings {
  readonly listenUrls: readonly string[];
  readonly datacenter: string;
  /** All of Consul's keys are below this prefix. */
  readonly kvPrefix: string;
  readonly nodeMeta: readonly { readonly name: string; readonly value: string }[];
  /** The addresses that health checks may connect to (`checks/target-rules.ts`). */
  readonly checkTargets: readonly string[];
  readonly allowsScriptChecks: boolean;
  /** Whether services on other machines get nodes of their own, and so outlive the member that they registered at. */
  readonly hasNodesForClients: boolean;
}

export const consul: ProtocolPlugin<ConsulConfig> = { create: (host, config) => new Consul(host, config) };

class Consul implements Protocol {
  private readonly host: ProtocolHost;
  private readonly config: ConsulConfig;
  private readonly serving = Promise.withResolvers<void>();
  private listener: HttpListener | undefined;
  private readonly kv: Kv | undefined;
  private contact: LeaderContact | undefined;
  private agent: Agent | undefined;

  constructor(host: ProtocolHost, config: ConsulConfig) {
    this.host = host;
    this.config = config;
    // Already here, so that it hears of the lock-delays in what the member applies again.
    if (config.consul !== undefined) this.kv = openKv(host.service, config.consul.kvPrefix);
  }

  get urls(): readonly string[] {
    return this.config.consul?.listenUrls ?? [];
  }

  get ports(): Readonly<Record<string, readonly number[]>> {
    return { consul: this.listener?.ports ?? [] };
  }

  async listen(): Promise<void> {
    const { host, config } = this;
    const { consul: settings } = config;
    const { kv } = this;
    if (settings === undefined || kv === undefined) return;
    const { service, log } = host;
    this.contact = new LeaderContact(service);
    const metrics = new ConsulMetrics(host.metrics, () => front.blockingCount);
    addStateGauges(host.metrics, service);
    const member: ConsulMember = {
      service,
      log,
      datacenter: settings.datacenter,
      nodeName: config.name,
      nodeId: nodeIdOf(service.memberId),
      agent: {
        address: nodeAddress(config.advertisePeerUrls),
        nodeMeta: settings.nodeMeta,
        allowsScripts: settings.allowsScriptChecks,
        hasNodesForClients: settings.hasNodesForClients,
        outputs: new OutputPace(() => performance.now()),
      },
    };
    this.agent = new Agent(member, new TargetRules(settings.checkTargets));
    const front: ConsulFront = new ConsulFront({
      member,
      routes: new RouteTable([
        ...kv.routes,
        ...CONSUL_ROUTES,
        ...operatorRoutes(host.metricsPage),
        ...aclRoutes(settings.kvPrefix),
      ]),
      callers: new CallerFinder({ ...host, commonNameIsUser: config.clientTls?.commonNameIsUser === true }),
      contact: this.contact,
      webAccess: config.webAccess,
      serving: this.serving.promise,
      ended: (route, milliseconds) => metrics.requestEnded(route, milliseconds),
    });
    this.listener = await HttpListener.open({
      urls: settings.listenUrls,
      tls: config.clientTls,
      handler: front.handle,
      connections: host.connections,
      onTrouble: (error) =>
        log.warn("a Consul client's connection could not be taken", { error: error.message }),
      onRefused: (address, reason) =>
        log.warn(`rejected connection on Consul's endpoint: ${reason}`, { 'remote-addr': address }),
    });
  }

  serve(): void {
    this.serving.resolve();
    this.agent?.start();
  }

  async shutDown(): Promise<void> {
    this.listener?.shutDown();
  }

  stop(): void {
    this.listener?.close();
    this.agent?.stop();
    this.kv?.stop();
    this.contact?.stop();
  }
}
