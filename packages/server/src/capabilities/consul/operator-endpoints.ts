/** What operators and their monitoring ask: who votes, whether the cluster is healthy, and metrics. */
import { catalogueModule, type MemberFacts } from '@synod/coordination';
import type { MetricsPage } from '../../base/metrics/metrics-page.ts';
import { type ConsulAnswer, json } from './calls/answer.ts';
import type { ConsulCall } from './calls/consul-call.ts';
import { ConsulError } from './calls/consul-error.ts';
import { CONSUL_VERSION } from './calls/consul-member.ts';
import type { ConsulRoute } from './calls/route.ts';
import { clusterOf } from './catalogue/agent-endpoints.ts';
import { nodeIdOf, serverAddress } from './catalogue/agent-node.ts';

export function operatorRoutes(page: MetricsPage): readonly ConsulRoute[] {
  return [
    { method: 'GET', path: '/v1/operator/raft/configuration', access: 'user', handler: configuration },
    { method: 'GET', path: '/v1/operator/autopilot/health', access: 'user', handler: health },
    { method: 'GET', path: '/v1/operator/keyring', access: 'user', handler: () => json([]) },
    { method: 'GET', path: '/v1/agent/metrics', access: 'user', handler: (call) => metrics(call, page) },
  ];
}

/** Unless the read is stale, this member's state is current afterwards. */
function permitOperator(call: ConsulCall): Promise<void> {
  return call.read(catalogueModule, (_, permits) => permits.require('read', { kind: 'operator', name: '' }));
}

function serverOf({ service }: ConsulCall, member: MemberFacts) {
  return {
    ID: nodeIdOf(member.id),
    Address: serverAddress(member),
    Leader: member.id === service.status().leader,
    Voter: !member.isLearner,
  };
}

async function configuration(call: ConsulCall): Promise<ConsulAnswer> {
  await permitOperator(call);
  const { members } = await clusterOf(call);
  return json({
    Servers: members.map((one) => ({ ...serverOf(call, one), Node: one.name, ProtocolVersion: '3' })),
    // Consul always answers 0.
    Index: 0,
  });
}

async function health(call: ConsulCall): Promise<ConsulAnswer> {
  await permitOperator(call);
  const { members, silent } = await clusterOf(call);
  const Servers = members.map((one) => {
    // A member has no name until it has started.
    const Healthy = one.name !== '' && !silent.includes(one.id);
    return {
      ...serverOf(call, one),
      Name: one.name,
      SerfStatus: Healthy ? 'alive' : 'failed',
      Version: CONSUL_VERSION,
      Healthy,
    };
  });
  const voters = Servers.filter(({ Voter }) => Voter);
  const spare = voters.filter(({ Healthy }) => Healthy).length - Math.floor(voters.length / 2) - 1;
  const isHealthy = call.service.hasLeader && Servers.every(({ Healthy }) => Healthy);
  return json(
    { Healthy: isHealthy, FailureTolerance: Math.max(spare, 0), Servers },
    { status: isHealthy ? 200 : 429 },
  );
}

async function metrics({ query, headers, work }: ConsulCall, page: MetricsPage): Promise<ConsulAnswer> {
  if (query.get('format') !== 'prometheus' && !/openmetrics|version=0\.0\.4/.test(headers.accept ?? ''))
    throw new ConsulError(415, "metrics are served only in Prometheus's format: add ?format=prometheus");
  return { kind: 'parts', body: await page.build(work), type: page.contentType };
}
