/** /v1/agent/health: the health of services at this agent as an HTTP status, for load balancers. */

import type { Catalogue, CatalogueService, Stored } from '@synod/coordination';
import { type ConsulAnswer, json, text } from '../calls/answer.ts';
import type { ConsulCall } from '../calls/consul-call.ts';
import type { Permits } from '../calls/permits.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { nodeOfCall } from './agent-node.ts';
import { checksAt, readNow, servicesAt } from './agent-state.ts';
import { agentServiceAnswer, type Json } from './answers.ts';
import { required, seesOwner } from './catalogue-reading.ts';
import { answerIn } from './health-endpoints.ts';
import { isMaintenance } from './maintenance.ts';

export const AGENT_HEALTH_ROUTES: readonly ConsulRoute[] = [
  { method: 'GET', path: '/v1/agent/health/service/id/*id', access: 'user', handler: byId },
  { method: 'GET', path: '/v1/agent/health/service/name/*name', access: 'user', handler: byName },
];

/** From the best to the worst, with the status that says so. */
const STATUS = { passing: 200, warning: 429, critical: 503, maintenance: 503 } as const;
type Aggregate = keyof typeof STATUS;
const ORDER = Object.keys(STATUS) as readonly Aggregate[];

interface ServiceHealth {
  readonly status: Aggregate;
  readonly answer: Json;
}

async function byId(call: ConsulCall): Promise<ConsulAnswer> {
  const id = required(call, 'id', 'service ID');
  const node = nodeOfCall(call).facts.name;
  const found = await readNow(call, (catalogue, permits) =>
    servicesAt(catalogue, node)
      .filter(({ facts }) => facts.id === id)
      .map((one) => healthOf(call, { catalogue, permits }, one)),
  );
  const missing = { AggregatedStatus: 'critical', Service: null, Checks: null };
  return answerOf(call, found, found[0]?.answer ?? missing, `ServiceId ${id} not found`);
}

async function byName(call: ConsulCall): Promise<ConsulAnswer> {
  const name = required(call, 'name', 'service Name');
  const node = nodeOfCall(call).facts.name;
  const found = await readNow(call, (catalogue, permits) =>
    servicesAt(catalogue, node)
      .filter(({ facts }) => facts.name === name)
      .map((one) => healthOf(call, { catalogue, permits }, one)),
  );
  const answers = found.map(({ answer }) => answer);
  return answerOf(call, found, answers, `ServiceName ${name} Not Found`);
}

function healthOf(
  call: ConsulCall,
  { catalogue, permits }: { readonly catalogue: Catalogue; readonly permits: Permits },
  one: Stored<CatalogueService>,
): ServiceHealth {
  const { node, id, name } = one.facts;
  permits.require('read', { kind: 'service', name });
  const checks = checksAt(catalogue, node).filter(
    ({ facts }) => facts.serviceId === '' || facts.serviceId === id,
  );
  const status = worst(checks.map(({ facts }) => (isMaintenance(facts) ? 'maintenance' : facts.status)));
  return {
    status,
    answer: {
      AggregatedStatus: status,
      Service: agentServiceAnswer(one, call.member.datacenter),
      Checks: checks
        .filter(({ facts }) => seesOwner(catalogue, permits, facts))
        .map((check) => inClientForm(answerIn(catalogue, check))),
    },
  };
}

/** These endpoints write a check as Go's client does: with the zero values of its definition. */
function inClientForm({ Interval: _, Timeout: __, ...check }: Json): Json {
  const durations = { Interval: '0s', Timeout: '0s', DeregisterCriticalServiceAfter: '0s' };
  const http = { HTTP: '', Header: null, Method: '', Body: '', TLSServerName: '', TLSSkipVerify: false };
  const others = { TCP: '', TCPUseTLS: false, UDP: '', GRPC: '', OSService: '', GRPCUseTLS: false };
  return { ...check, Definition: { ...durations, ...http, ...others } };
}

function worst(statuses: readonly Aggregate[]): Aggregate {
  return ORDER[Math.max(0, ...statuses.map((status) => ORDER.indexOf(status)))]!;
}

function answerOf(
  call: ConsulCall,
  found: readonly ServiceHealth[],
  value: unknown,
  missing: string,
): ConsulAnswer {
  const isThere = found.length > 0;
  const aggregate = worst(found.map(({ status }) => status));
  const status = isThere ? STATUS[aggregate] : 404;
  const reason = isThere ? aggregate : missing;
  const facts = { status, headers: { 'x-consul-reason': reason } };
  const format =
    call.query.get('format') ?? (call.headers.accept?.startsWith('text/plain') ? 'text' : 'json');
  return format === 'text' ? text(reason, facts) : json(value, facts);
}
