/** Consul's HTTP API and DNS as a member serves them, on addresses of their own. */

import type { RunningCapability } from '../../host/contract/capability.ts';
import type { Host } from '../../host/host.ts';
import { aclRoutes } from './acl/acl-routes.ts';
import type { ConsulMember } from './calls/consul-member.ts';
import { Agent } from './catalogue/agent.ts';
import { nodeAddress, nodeIdOf } from './catalogue/agent-node.ts';
import { SdkInstances } from './catalogue/sdk-instances.ts';
import { OutputPace } from './checks/check-output.ts';
import { TargetRules } from './checks/target-rules.ts';
import { ConsulDns, type DnsConfig } from './dns/consul-dns.ts';
import { answerEnrolment } from './hosts/enrolment.ts';
import { hostRoutes } from './hosts/host-endpoints.ts';
import { AGENT_CALLS } from './hosts/host-messages.ts';
import { CallerFinder } from './http/callers.ts';
import { ConsulFront } from './http/front.ts';
import { LeaderContact } from './http/leader-contact.ts';
import { addStateGauges, ConsulMetrics } from './http/metrics.ts';
import { RouteTable } from './http/route-table.ts';
import { KvNames } from './kv/kv-names.ts';
import { type Kv, openKv } from './kv/kv-routes.ts';
import { movingRoutes } from './moving/moving-routes.ts';
import { operatorRoutes } from './operator-endpoints.ts';
import { CONSUL_ROUTES } from './route-list.ts';

/** A member may serve either without the other. */
export interface ConsulSettings {
  readonly http: ConsulHttpSettings | undefined;
  readonly dns: DnsConfig | undefined;
}

export interface ConsulHttpSettings {
  readonly listenUrls: readonly string[];
  readonly datacenter: string;
  /** All of Consul's keys are below this prefix. */
  readonly kvPrefix: string;
  /** Of a value, and of the body of a transaction. */
  readonly valueBytesMax: number;
  readonly nodeMeta: readonly { readonly name: string; readonly value: string }[];
  /** The addresses that health checks may connect to (`checks/target-rules.ts`). */
  readonly checkTargets: readonly string[];
  readonly allowsScriptChecks: boolean;
  /** Whether services on other machines get nodes of their own, and so outlive the member that they registered at. */
  readonly hasNodesForClients: boolean;
}

export class Consul implements RunningCapability {
  private readonly host: Host;
  private readonly settings: ConsulSettings;
  private readonly kv: Kv | undefined;
  private contact: LeaderContact | undefined;
  private agent: Agent | undefined;
  private readonly sdkInstances: SdkInstances;

  constructor(host: Host, settings: ConsulSettings) {
    this.host = host;
    this.settings = settings;
    this.sdkInstances = new SdkInstances(host);
    if (settings.http !== undefined) host.calls.serveAll(AGENT_CALLS, (call) => answerEnrolment(host, call));
    // Already here, so that it hears of the lock-delays in what the member applies again.
    this.kv = settings.http && openKv(host, new KvNames(settings.http.kvPrefix), settings.http.valueBytesMax);
  }

  async listen(): Promise<void> {
    const { http, dns } = this.settings;
    if (http !== undefined && this.kv !== undefined) await this.listenForHttp(http, this.kv);
    if (dns !== undefined) await new ConsulDns(this.host, dns).listen();
  }

  serve(): void {
    this.agent?.start();
    this.sdkInstances.start();
  }

  stop(): void {
    this.agent?.stop();
    this.sdkInstances.stop();
    this.kv?.stop();
    this.contact?.stop();
  }

  private async listenForHttp(settings: ConsulHttpSettings, kv: Kv): Promise<void> {
    const { host } = this;
    const { service, follow, log, config } = host;
    this.contact = new LeaderContact(service);
    const metrics = new ConsulMetrics(host.metrics, () => front.blockingCount);
    addStateGauges(host);
    const member: ConsulMember = {
      service,
      follow,
      log,
      datacenter: settings.datacenter,
      nodeName: config.name,
      nodeId: nodeIdOf(service.memberId),
      isObserver: config.observe !== undefined,
      isNamespace: host.namespace !== undefined,
      observers: () => host.observers.roster.list(),
      agent: {
        address: nodeAddress([...config.advertisePeerUrls, ...config.advertiseClientUrls]),
        nodeMeta: settings.nodeMeta,
        allowsScripts: settings.allowsScriptChecks,
        runsChecks: config.isIsolated !== true,
        hasNodesForClients: settings.hasNodesForClients,
        outputs: new OutputPace(() => performance.now()),
      },
    };
    this.agent = new Agent(member, new TargetRules(settings.checkTargets));
    const front: ConsulFront = new ConsulFront({
      member,
      admission: host.admission,
      routes: new RouteTable([
        ...kv.routes,
        ...CONSUL_ROUTES,
        ...hostRoutes(),
        ...operatorRoutes(host.metricsPage),
        ...movingRoutes(new KvNames(settings.kvPrefix), config, settings.valueBytesMax),
        ...aclRoutes(settings.kvPrefix),
      ]),
      callers: new CallerFinder({ ...host, commonNameIsUser: config.clientTls?.commonNameIsUser === true }),
      contact: this.contact,
      webAccess: config.webAccess,
      audit: host.audit,
      serving: host.serving,
      rate: host.namespace?.rate,
      ended: (route, milliseconds) => metrics.requestEnded(route, milliseconds),
    });
    await host.listeners.http('consul', settings.listenUrls, front.handle);
  }
}
