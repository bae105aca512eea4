/** /v1/health: services and nodes with the results of their checks. */
import { type Catalogue, type CatalogueCheck, type Stored, serviceTopic } from '@synod/coordination';
import type { ConsulAnswer } from '../calls/answer.ts';
import type { ConsulCall } from '../calls/consul-call.ts';
import { badRequest } from '../calls/consul-error.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { checkAnswer, type Json, nodeAnswer, nodeServiceAnswer } from './answers.ts';
import { noMesh, tagFilterOf } from './catalogue-endpoints.ts';
import {
  filterOf,
  instancesSeen,
  nearestFirst,
  nodeFilterOf,
  nodeOf,
  ofTables,
  readCatalogue,
  required,
  seesOwner,
} from './catalogue-reading.ts';
import { STATUSES } from './check-definition.ts';
import { CHECK, SERVICE_ENTRY } from './shapes.ts';

export const HEALTH_ROUTES: readonly ConsulRoute[] = [
  { method: 'GET', path: '/v1/health/service/*service', access: 'user', handler: service },
  { method: 'GET', path: '/v1/health/node/*node', access: 'user', handler: node },
  { method: 'GET', path: '/v1/health/checks/*service', access: 'user', handler: checks },
  { method: 'GET', path: '/v1/health/state/*state', access: 'user', handler: state },
  { method: 'GET', path: '/v1/health/connect/*service', access: 'user', handler: entriesOfMesh },
  { method: 'GET', path: '/v1/health/ingress/*service', access: 'user', handler: entriesOfMesh },
];

function entriesOfMesh(call: ConsulCall): Promise<ConsulAnswer> {
  filterOf(call, SERVICE_ENTRY);
  call.query.delete('filter');
  return noMesh(call);
}

function service(call: ConsulCall): Promise<ConsulAnswer> {
  const name = required(call, 'service', 'service name');
  const [isWanted, passes, hasTags] = [nodeFilterOf(call), filterOf(call, SERVICE_ENTRY), tagFilterOf(call)];
  const needsPassing = asksForPassing(call);
  return readCatalogue(call, (catalogue, permits) => {
    const entries: Json[] = [];
    const found = instancesSeen(catalogue, permits, name).filter(({ facts }) => hasTags(facts));
    for (const one of nearestFirst(call, found, ({ facts }) => facts.node)) {
      const on = nodeOf(catalogue, one.facts.node);
      if (!isWanted(on.facts)) continue;
      const own = [
        ...catalogue.checksOf(on.facts.name, ''),
        ...catalogue.checksOf(on.facts.name, one.facts.id),
      ];
      if (needsPassing && own.some(({ facts }) => facts.status !== 'passing')) continue;
      const entry = {
        Node: nodeAnswer(on, call.member.datacenter),
        Service: nodeServiceAnswer(one),
        Checks: own.map((check) => answerIn(catalogue, check)),
      };
      if (passes(entry)) entries.push(entry);
    }
    return { value: entries, index: catalogue.serviceIndex(name), topics: [serviceTopic(name)] };
  });
}

/** `?passing`, alone or with a boolean. @throws ConsulError */
function asksForPassing({ query }: ConsulCall): boolean {
  const given = query.get('passing');
  if (given === null) return false;
  if (/^(1|t|true|)$/i.test(given)) return true;
  if (/^(0|f|false)$/i.test(given)) return false;
  throw badRequest('Invalid value for ?passing');
}

export function answerIn(catalogue: Catalogue, check: Stored<CatalogueCheck>): Json {
  const { node, serviceId } = check.facts;
  return checkAnswer(check, serviceId === '' ? undefined : catalogue.service(node, serviceId)?.facts);
}

/** Reads checks of all kinds. They show the names and tags of their services, so changes of those count too. */
function readChecks(
  call: ConsulCall,
  find: (catalogue: Catalogue) => readonly Stored<CatalogueCheck>[],
): Promise<ConsulAnswer> {
  const [isWanted, passes] = [nodeFilterOf(call), filterOf(call, CHECK)];
  return readCatalogue(call, (catalogue, permits) => {
    const found = find(catalogue).filter(
      ({ facts }) =>
        permits.sees('node', facts.node) &&
        seesOwner(catalogue, permits, facts) &&
        isWanted(nodeOf(catalogue, facts.node).facts),
    );
    return {
      value: nearestFirst(call, found, ({ facts }) => facts.node)
        .map((check) => answerIn(catalogue, check))
        .filter(passes),
      ...ofTables(
        catalogue,
        'checks',
        'services',
        ...(call.query.has('node-meta') ? (['nodes'] as const) : []),
      ),
    };
  });
}

function node(call: ConsulCall): Promise<ConsulAnswer> {
  const name = required(call, 'node', 'node name');
  return readChecks(call, (catalogue) => catalogue.checksOn(catalogue.node(name)?.facts.name ?? name));
}

function checks(call: ConsulCall): Promise<ConsulAnswer> {
  const name = required(call, 'service', 'service name');
  return readChecks(call, (catalogue) =>
    catalogue.instancesOf(name).flatMap(({ facts }) => catalogue.checksOf(facts.node, facts.id)),
  );
}

function state(call: ConsulCall): Promise<ConsulAnswer> {
  const wanted = required(call, 'state', 'check state');
  if (wanted !== 'any' && !(STATUSES as readonly string[]).includes(wanted))
    return readChecks(call, () => []);
  return readChecks(call, (catalogue) =>
    catalogue.checks().filter(({ facts }) => wanted === 'any' || facts.status === wanted),
  );
}
