/** What a member does for `synod agent` besides Consul's API: heartbeats, results of checks, and the names for its DNS. */

import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { CatalogueNode, Stored } from '@synod/coordination';
import {
  type Catalogue,
  type CheckReport,
  catalogueModule,
  type GuardedName,
  isPlainLearner,
  key,
  NODE_ALIVE,
  plain,
} from '@synod/coordination';
import type { CatalogueView } from '@synod/coordination/catalogue/catalogue-view.ts';
import { type ConsulAnswer, empty, json } from '../calls/answer.ts';
import { type CallingAgent, ConsulCall, readModule } from '../calls/consul-call.ts';
import { badRequest, ConsulError, permissionDenied, serviceError } from '../calls/consul-error.ts';
import { RECORDS_A_STEP } from '../calls/limits.ts';
import { type ListSteps, longJson } from '../calls/long-json.ts';
import { Permits } from '../calls/permits.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { uuidFrom } from '../calls/uuid.ts';
import { clusterOf } from '../catalogue/agent-endpoints.ts';
import { checksAt, readNow } from '../catalogue/agent-state.ts';
import { ofTables } from '../catalogue/catalogue-reading.ts';
import { changeCatalogue, renewCheck, reportChecks } from '../catalogue/changes.ts';
import { STATUSES } from '../catalogue/check-definition.ts';
import { type HealthyInstance, healthyInstance } from '../dns/name-source.ts';
import { describedNode, isAlive, stepsToClaim } from './host-claim.ts';
import { HOST_API, type HostHeartbeatAnswer, type HostRecords, type NameChanges } from './host-messages.ts';

/** The keys that stand for the names of services and nodes. */
const GUARDED_NAMES = { from: key('//'), to: key('/0') };

export function hostRoutes(): readonly ConsulRoute[] {
  // A restore takes indexes back, and starts the member again.
  const run = randomUUID();
  return [
    forAgents('PUT', `${HOST_API}heartbeat`, heartbeat),
    forAgents('GET', `${HOST_API}records`, records),
    forAgents('PUT', `${HOST_API}results`, results),
    forAgents('GET', `${HOST_API}names`, (call, agent) => names(call, agent, run)),
    // The agent acts once the member has permitted it.
    forAgents('PUT', '/v1/agent/reload', permitControl),
    forAgents('PUT', '/v1/agent/leave', permitControl),
  ];
}

function forAgents(
  method: ConsulRoute['method'],
  path: string,
  answer: (call: ConsulCall, agent: CallingAgent) => Promise<ConsulAnswer>,
): ConsulRoute {
  const handler = (call: ConsulCall): Promise<ConsulAnswer> => {
    if (call.agent === undefined)
      throw permissionDenied(
        'this is a member, and the request is for `synod agent`: send it to the agent of the host',
      );
    return answer(call, call.agent);
  };
  return { method, path, access: 'user', handler };
}

/** Writes to the log only if the node is absent, has failed, or is described differently. */
async function heartbeat(call: ConsulCall, agent: CallingAgent): Promise<ConsulAnswer> {
  // Without the usual wait, so that the agent asks another member.
  if (!call.service.hasLeader) throw serviceError('noLeader');
  const node = describedNode(agent, call.fields());
  const isKnown = (catalogue: Catalogue): boolean =>
    catalogue.hasAgent(node.name) && isDeepStrictEqual(catalogue.node(node.name)?.facts, node);
  const isRenewed =
    (await call.read(catalogueModule, isKnown, false)) &&
    (await renewCheck(call, { node: node.name, id: NODE_ALIVE, status: 'passing' })) === 'renewed';
  const claim = (catalogue: Catalogue) => {
    const { id, address } = catalogue.node(node.name)?.facts ?? node;
    if (id === node.id && address !== node.address && isAlive(catalogue, node.name))
      throw new ConsulError(
        409,
        `an agent with this credential is alive at ${address}. If this host is a copy of that one, delete its data directory and start it with a token and another --name`,
      );
    return stepsToClaim(catalogue, node);
  };
  if (!isRenewed) await changeCatalogue(call, await call.read(catalogueModule, claim, true));
  const { members } = await clusterOf(call);
  const endpoints = members.flatMap((member) =>
    isPlainLearner(member) ? [] : (member.clientUrls.find((url) => url.startsWith('http')) ?? []),
  );
  return json({ endpoints } satisfies HostHeartbeatAnswer);
}

function records(call: ConsulCall, { name }: CallingAgent): Promise<ConsulAnswer> {
  return readNow(call, (catalogue) => {
    if (!catalogue.hasAgent(name)) throw new ConsulError(500, `the node ${name} is not registered yet`);
    return json({
      services: catalogue.servicesOn(name).map(({ facts }) => facts),
      checks: checksAt(catalogue, name).map(({ facts }) => facts),
    } satisfies HostRecords);
  });
}

async function results(call: ConsulCall, { name }: CallingAgent): Promise<ConsulAnswer> {
  const reports = call
    .fields()
    .objects('results')
    .map((one): CheckReport => {
      const status = STATUSES.find((known) => known === one.text('status'));
      if (status === undefined) throw badRequest('Bad check status');
      return { node: name, id: one.identifier('id'), status, output: one.text('output') ?? '' };
    });
  await reportChecks(call, reports);
  return empty();
}

/** A blocking read. */
async function names(call: ConsulCall, agent: CallingAgent, run: string): Promise<ConsulAnswer> {
  const origin = await call.read(
    catalogueModule,
    ({ rights }) => uuidFrom(run + JSON.stringify(rights.permittedParts(call.caller, GUARDED_NAMES, 'read'))),
    false,
  );
  const since = call.query.get('origin') === origin ? call.options.index : 0;
  await new ConsulCall({ ...call, options: { ...call.options, index: since } }).readState(
    catalogueModule,
    (catalogue) => {
      const { index, topics } = ofTables('nodes', 'services', 'checks')(catalogue);
      return { answer: empty({ index }), topics };
    },
  );
  const begin = () =>
    readModule(call.service, catalogueModule, false, (catalogue) => {
      const own = [...catalogue.servicesOn(agent.name), ...catalogue.checksOn(agent.name)];
      const permits = new Permits(catalogue.rights, call.caller, call.service.authEnabled);
      return changesSince(since, catalogue, permits, {
        origin,
        index: ofTables('nodes', 'services', 'checks')(catalogue).index,
        datacenter: call.member.datacenter,
        ownMark: uuidFrom(origin + own.map(({ modifyIndex }) => modifyIndex).join()),
      });
    });
  return await longJson(call, { begin });
}

/** Takes what it needs of the catalogue now, and reads that in steps. */
function changesSince(
  since: number,
  catalogue: Catalogue,
  permits: Permits,
  facts: Pick<NameChanges, 'origin' | 'index' | 'datacenter' | 'ownMark'>,
): ListSteps {
  const sees = (name: GuardedName): boolean => permits.has('read', name);
  const all = catalogue.serviceNames().filter((name) => sees({ kind: 'service', name }));
  const changed = all.filter((name) => catalogue.serviceIndex(name) > since);
  const hasNewNodes = catalogue.indexes.nodes > since;
  // No service has the empty name, so its index is that of the last one that has gone.
  const serviceNames = since === 0 || catalogue.serviceIndex('') > since ? all : undefined;
  function* steps(view: CatalogueView): ListSteps {
    const seen: Stored<CatalogueNode>[] = [];
    const services: [string, HealthyInstance[]][] = [];
    let count = 0;
    try {
      for (const node of hasNewNodes ? yield* view.nodes() : []) {
        if (sees({ kind: 'node', name: node.facts.name })) seen.push(node);
        if (++count % RECORDS_A_STEP === 0) yield;
      }
      for (const name of changed) {
        const instances: HealthyInstance[] = [];
        services.push([name, instances]);
        for (const one of yield* view.instancesOf(name)) {
          const instance = healthyInstance(view, one.facts, sees);
          if (instance !== undefined) instances.push(instance);
          if (++count % RECORDS_A_STEP === 0) yield;
        }
      }
    } finally {
      view.close();
    }
    permits.check();
    const nodeNames = hasNewNodes ? seen.map((node) => plain(node.facts.name)) : undefined;
    const nodes = seen
      .filter(({ modifyIndex }) => modifyIndex > since)
      .map(({ facts: { name, id, address, meta } }) => ({ name, id, address, meta }));
    const value: NameChanges = { nodeNames, nodes, serviceNames, services, ...facts };
    return { index: facts.index, hasHidden: false, value };
  }
  return steps(catalogue.view());
}

async function permitControl(call: ConsulCall, { name }: CallingAgent): Promise<ConsulAnswer> {
  await readNow(call, (_, permits) => permits.require('write', { kind: 'node', name }));
  return empty();
}
