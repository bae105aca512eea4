/** /v1/catalog: nodes and services as all members know them, and registrations on behalf of others. */

import type { CatalogueNode, CatalogueService, CatalogueStep } from '@synod/coordination';
import { type ConsulAnswer, json } from '../calls/answer.ts';
import type { ConsulCall } from '../calls/consul-call.ts';
import { ConsulError } from '../calls/consul-error.ts';
import { JsonFields } from '../calls/json.ts';
import { shownInSteps } from '../calls/long-json.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { readNow } from './agent-state.ts';
import { type Json, nodeAnswer, nodeServiceAnswer, serviceNodeAnswer } from './answers.ts';
import {
  filterOf,
  nearestFirst,
  nodeFilterOf,
  nodeOf,
  ofService,
  ofTables,
  passing,
  readCatalogue,
  required,
  seesInstance,
} from './catalogue-reading.ts';
import { changeCatalogue } from './changes.ts';
import { externalCheck, externalNode, externalService } from './external-records.ts';
import { checksIn } from './service-definition.ts';
import { NODE, SERVICE, SERVICE_NODE } from './shapes.ts';

export const CATALOGUE_ROUTES: readonly ConsulRoute[] = [
  { method: 'PUT', path: '/v1/catalog/register', access: 'user', handler: register },
  { method: 'PUT', path: '/v1/catalog/deregister', access: 'user', handler: deregister },
  {
    method: 'GET',
    path: '/v1/catalog/datacenters',
    access: 'public',
    handler: ({ member }) => json([member.datacenter]),
  },
  { method: 'GET', path: '/v1/catalog/nodes', access: 'user', handler: nodes },
  { method: 'GET', path: '/v1/catalog/services', access: 'user', handler: services },
  { method: 'GET', path: '/v1/catalog/service/*service', access: 'user', handler: service },
  { method: 'GET', path: '/v1/catalog/node/*node', access: 'user', handler: (call) => node(call, asMap) },
  {
    method: 'GET',
    path: '/v1/catalog/node-services/*node',
    access: 'user',
    handler: (call) => node(call, asList),
  },
  { method: 'GET', path: '/v1/catalog/connect/*service', access: 'user', handler: noMesh },
  { method: 'GET', path: '/v1/catalog/gateway-services/*gateway', access: 'user', handler: noMesh },
];

/** There is no mesh, so no service has a proxy or a gateway. */
export function noMesh(call: ConsulCall): Promise<ConsulAnswer> {
  filterOf(call, SERVICE_NODE);
  return readCatalogue(call, ofTables('services'));
}

function nodes(call: ConsulCall): Promise<ConsulAnswer> {
  const [isWanted, passes] = [nodeFilterOf(call), filterOf(call, NODE)];
  return readCatalogue(call, ofTables('nodes'), (catalogue, permits) =>
    nearestFirst(
      call,
      catalogue.nodes(),
      ({ facts }) => facts.name,
      (one) =>
        permits.sees('node', one.facts.name) && isWanted(one.facts)
          ? passing(passes, nodeAnswer(one, call.member.datacenter))
          : undefined,
    ),
  );
}

/** What filters see of a node that the caller may not read. Otherwise their matches would reveal it. */
const HIDDEN_NODE: CatalogueNode = {
  name: '',
  id: '',
  address: '',
  taggedAddresses: undefined,
  meta: undefined,
  member: '',
};

/** The names of all services, each with the tags of all its instances. */
function services(call: ConsulCall): Promise<ConsulAnswer> {
  const [isWanted, passes] = [nodeFilterOf(call), filterOf(call, SERVICE_NODE)];
  const isPlain = !call.query.has('filter') && !call.query.has('node-meta');
  // A node's metadata may change what passes.
  const waits = isPlain ? ofTables('services') : ofTables('services', 'nodes');
  return readCatalogue(call, waits, function* (catalogue, permits) {
    const tags = new Map<string, Set<string>>();
    yield* shownInSteps(yield* catalogue.services(), (one) => {
      if (!permits.sees('service', one.facts.name)) return;
      if (!isPlain) {
        const on = permits.has('read', { kind: 'node', name: one.facts.node })
          ? nodeOf(catalogue, one.facts.node)
          : { ...one, facts: HIDDEN_NODE };
        if (!isWanted(on.facts) || !passes(serviceNodeAnswer(one, on, call.member.datacenter))) return;
      }
      const known = tags.get(one.facts.name) ?? new Set();
      tags.set(one.facts.name, known);
      for (const tag of one.facts.tags) known.add(tag);
    });
    return Object.fromEntries([...tags.keys()].sort().map((name) => [name, [...tags.get(name)!]]));
  });
}

function service(call: ConsulCall): Promise<ConsulAnswer> {
  const name = required(call, 'service', 'service name');
  const [isWanted, passes] = [nodeFilterOf(call), filterOf(call, SERVICE_NODE)];
  const hasTags = tagFilterOf(call);
  return readCatalogue(call, ofService(name), (catalogue, permits) =>
    nearestFirst(
      call,
      catalogue.instancesOf(name),
      ({ facts }) => facts.node,
      (one) => {
        if (!seesInstance(permits, name, one.facts) || !hasTags(one.facts)) return undefined;
        const on = nodeOf(catalogue, one.facts.node);
        return isWanted(on.facts)
          ? passing(passes, serviceNodeAnswer(one, on, call.member.datacenter))
          : undefined;
      },
    ),
  );
}

/** `?tag=`, repeatable: an instance must have all of them, in any case. */
export function tagFilterOf({ query }: ConsulCall): (service: CatalogueService) => boolean {
  const wanted = [...new Set(query.getAll('tag').map((tag) => tag.toLowerCase()))].filter(
    (tag) => tag !== '',
  );
  if (wanted.length === 0) return () => true;
  return ({ tags }) => {
    const own = new Set(tags.map((tag) => tag.toLowerCase()));
    return wanted.every((tag) => own.has(tag));
  };
}

type NodeView = (node: Json, services: readonly Json[]) => unknown;

const asMap: NodeView = (node, found) => ({
  Node: node,
  Services: Object.fromEntries(found.map((one) => [one['ID'], one])),
});
const asList: NodeView = (node, found) => ({ Node: node, Services: found });

function node(call: ConsulCall, view: NodeView): Promise<ConsulAnswer> {
  const name = required(call, 'node', 'node name');
  const passes = filterOf(call, SERVICE);
  return readCatalogue(call, ofTables('nodes', 'services'), function* (catalogue, permits) {
    const found = catalogue.node(name);
    if (found === undefined || !permits.sees('node', found.facts.name)) return null;
    const shown: Json[] = [];
    yield* shownInSteps(yield* catalogue.servicesOn(found.facts.name), (one) => {
      const answer = permits.sees('service', one.facts.name) && passing(passes, nodeServiceAnswer(one));
      if (answer) shown.push(answer);
    });
    return view(nodeAnswer(found, call.member.datacenter), shown);
  });
}

async function register(call: ConsulCall): Promise<ConsulAnswer> {
  const fields = new JsonFields(call.json());
  checkDatacenter(call, fields);
  const facts = externalNode(fields, 'NodeMeta');
  const steps = await nodeSteps(call, facts, fields.boolean('SkipNodeUpdate') ?? false);
  const given = fields.object('Service');
  if (given !== undefined) steps.push({ kind: 'setService', service: externalService(given, facts.name) });
  for (const one of checksIn(fields)) steps.push({ kind: 'setCheck', check: externalCheck(one, facts.name) });
  await changeCatalogue(call, steps);
  return json(true);
}

async function nodeSteps(
  call: ConsulCall,
  facts: CatalogueNode,
  skipsUpdate: boolean,
): Promise<CatalogueStep[]> {
  if (!skipsUpdate) {
    if (facts.address === '') throw new ConsulError(500, 'Must provide address if SkipNodeUpdate is not set');
    return [{ kind: 'setNode', node: facts }];
  }
  // Not `ensureNode`, which is for agents and needs no rights.
  const isThere = await readNow(call, (catalogue) => catalogue.node(facts.name) !== undefined);
  return isThere ? [] : [{ kind: 'setNode', node: facts }];
}

async function deregister(call: ConsulCall): Promise<ConsulAnswer> {
  const fields = new JsonFields(call.json());
  checkDatacenter(call, fields);
  const name = fields.text('Node') ?? '';
  if (name === '') throw new ConsulError(500, 'Must provide node');
  const [serviceId, checkId] = [fields.text('ServiceID') ?? '', fields.text('CheckID') ?? ''];
  const step: CatalogueStep =
    serviceId !== ''
      ? { kind: 'removeService', node: name, id: serviceId }
      : checkId !== ''
        ? { kind: 'removeCheck', node: name, id: checkId }
        : { kind: 'removeNode', node: name };
  await changeCatalogue(call, [step]);
  return json(true);
}

function checkDatacenter({ member }: ConsulCall, fields: JsonFields): void {
  const asked = fields.text('Datacenter') ?? '';
  if (asked !== '' && asked !== member.datacenter) throw new ConsulError(500, 'No path to datacenter');
}
