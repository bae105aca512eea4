/** The metrics of Consul's protocol, under the names that its dashboards use. Times are in milliseconds, as in Consul. */

import { type Catalogue, catalogueModule } from '@synod/coordination';
import type { Sessions } from '@synod/coordination/sessions/sessions.ts';
import { sessionsModule } from '@synod/coordination/sessions/sessions-module.ts';
import { Distribution, Distributions, doubling, type Labels } from '@synod/runtime/metrics/distribution.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { Host } from '../../../host/host.ts';
import type { ConsulRoute } from '../calls/route.ts';

/** An eighth of a millisecond to eight seconds. */
const BOUNDS = doubling(0.125, 17);

/** What clients of some routes wait for has a metric of its own. By method and the beginning of the path. */
const TIMERS: readonly (readonly [start: string, name: string, help: string])[] = [
  ['PUT /v1/kv/', 'consul_kvs_apply', 'How long writes of single keys take.'],
  ['DELETE /v1/kv/', 'consul_kvs_apply', 'How long writes of single keys take.'],
  ['PUT /v1/txn', 'consul_txn_apply', 'How long transactions take.'],
  ['PUT /v1/session/create', 'consul_session_apply', 'How long it takes to create or end a session.'],
  ['PUT /v1/session/destroy/', 'consul_session_apply', 'How long it takes to create or end a session.'],
  ['PUT /v1/session/renew/', 'consul_session_renew', 'How long it takes to renew a session.'],
  ['PUT /v1/catalog/register', 'consul_catalog_register', 'How long registrations take.'],
  ['PUT /v1/agent/service/register', 'consul_catalog_register', 'How long registrations take.'],
  ['PUT /v1/catalog/deregister', 'consul_catalog_deregister', 'How long deregistrations take.'],
  ['PUT /v1/agent/service/deregister/', 'consul_catalog_deregister', 'How long deregistrations take.'],
];

export class ConsulMetrics {
  private readonly requests = new Distributions(BOUNDS, (key) => labelsOf(key));
  private readonly timers = new Map<string, Distribution>();

  constructor(families: MetricFamilies, waitingCount: () => number) {
    families.histograms('consul_api_http', 'How long requests take, by method and path.', this.requests);
    for (const [, name, help] of TIMERS) {
      if (this.timers.has(name)) continue;
      const distribution = new Distribution(BOUNDS);
      this.timers.set(name, distribution);
      families.histogram(name, help, distribution);
    }
    families.gauge('consul_rpc_queries_blocking', 'Blocking reads that wait now.', waitingCount);
  }

  requestEnded({ method, path }: ConsulRoute, milliseconds: number): void {
    const request = `${method} ${path}`;
    this.requests.observe(request, milliseconds);
    const [, name = ''] = TIMERS.find(([start]) => request.startsWith(start)) ?? [];
    this.timers.get(name)?.observe(milliseconds);
  }
}

/** How much the catalogue holds, and how the members are, by this member's own state. */
export function addStateGauges({ metrics: families, service, follow }: Host): void {
  const ofCatalogue = (catalogue: Catalogue): void => {
    const gauge = (name: string, help: string, count: () => number): void => {
      let last = count();
      families.gauge(name, help, () => {
        // A restore may have dropped the catalogue.
        if (!service.isTakingSnapshot) last = count();
        return last;
      });
    };
    gauge('consul_state_nodes', 'Nodes in the catalogue.', () => catalogue.counts.nodes);
    gauge('consul_state_services', 'Names of services.', () => catalogue.serviceNames().length);
    gauge('consul_state_service_instances', 'Instances of all services.', () => catalogue.counts.services);
    gauge('consul_members_clients', 'Agents, alive or failed.', () => catalogue.agents().length);
    gauge(
      'consul_members_clients_failed',
      'Agents that the leader does not hear.',
      () => catalogue.agents().filter(({ isAlive }) => !isAlive).length,
    );
    families.gauge('consul_autopilot_healthy', '1 if there is a leader, and it hears all members.', () =>
      Number(service.hasLeader && catalogue.silentMembers.length === 0),
    );
  };
  const ofSessions = (sessions: Sessions): void =>
    families.gauge(
      'consul_session_ttl_active',
      'Sessions with a TTL.',
      () => [...sessions.list()].filter(({ leaseSeconds }) => leaseSeconds > 0).length,
    );
  follow(catalogueModule, ofCatalogue);
  follow(sessionsModule, ofSessions);
}

/** `GET /v1/kv/*key` has the path `v1_kv_`, as in Consul. */
function labelsOf(key: string): Labels {
  const [method = '', path = ''] = key.split(' ');
  return {
    method,
    path: path
      .slice(1)
      .replace(/[:*].*$/, '')
      .replaceAll('/', '_'),
  };
}
