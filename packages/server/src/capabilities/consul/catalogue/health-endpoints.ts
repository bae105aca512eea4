/** /v1/health: services and nodes with the results of their checks. */

import type { Catalogue, CatalogueCheck, Stored } from '@synod/coordination';
import type { CatalogueView, RecordSteps } from '@synod/coordination/catalogue/catalogue-view.ts';
import type { ConsulAnswer } from '../calls/answer.ts';
import type { ConsulCall } from '../calls/consul-call.ts';
import { badRequest } from '../calls/consul-error.ts';
import { shownInSteps } from '../calls/long-json.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { checkAnswer, type Json, nodeAnswer, nodeServiceAnswer } from './answers.ts';
import { noMesh, tagFilterOf } from './catalogue-endpoints.ts';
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
  seesOwner,
} from './catalogue-reading.ts';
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
  return readCatalogue(call, ofService(name), (catalogue, permits) =>
    nearestFirst(
      call,
      catalogue.instancesOf(name),
      ({ facts }) => facts.node,
      (one) => {
        if (!seesInstance(permits, name, one.facts) || !hasTags(one.facts)) return undefined;
        const on = nodeOf(catalogue, one.facts.node);
        if (!isWanted(on.facts)) return undefined;
        const own = [
          ...catalogue.checksOf(on.facts.name, ''),
          ...catalogue.checksOf(on.facts.name, one.facts.id),
        ];
        if (needsPassing && own.some(({ facts }) => facts.status !== 'passing')) return undefined;
        return passing(passes, {
          Node: nodeAnswer(on, call.member.datacenter),
          Service: nodeServiceAnswer(one),
          Checks: own.map((check) => answerIn(catalogue, check)),
        });
      },
    ),
  );
}

/** `?passing`, alone or with a boolean. @throws ConsulError */
function asksForPassing({ query }: ConsulCall): boolean {
  const given = query.get('passing');
  if (given === null) return false;
  if (/^(1|t|true|)$/i.test(given)) return true;
  if (/^(0|f|false)$/i.test(given)) return false;
  throw badRequest('Invalid value for ?passing');
}

export function answerIn(catalogue: Pick<Catalogue, 'service'>, check: Stored<CatalogueCheck>): Json {
  const { node, serviceId } = check.facts;
  return checkAnswer(check, serviceId === '' ? undefined : catalogue.service(node, serviceId)?.facts);
}

/** Reads checks of all kinds. They show the names and tags of their services, so changes of those count too. */
function readChecks(
  call: ConsulCall,
  find: (catalogue: CatalogueView) => RecordSteps<CatalogueCheck>,
  status = 'any',
): Promise<ConsulAnswer> {
  const [isWanted, passes] = [nodeFilterOf(call), filterOf(call, CHECK)];
  const waits = ofTables('checks', 'services', ...(call.query.has('node-meta') ? (['nodes'] as const) : []));
  return readCatalogue(call, waits, (catalogue, permits) =>
    nearestFirst(
      call,
      find(catalogue),
      ({ facts }) => facts.node,
      (check) => {
        const { facts } = check;
        const isShown =
          (status === 'any' || facts.status === status) &&
          permits.sees('node', facts.node) &&
          seesOwner(catalogue, permits, facts) &&
          isWanted(nodeOf(catalogue, facts.node).facts);
        return isShown ? passing(passes, answerIn(catalogue, check)) : undefined;
      },
    ),
  );
}

function node(call: ConsulCall): Promise<ConsulAnswer> {
  const name = required(call, 'node', 'node name');
  return readChecks(call, (catalogue) => catalogue.checksOn(catalogue.node(name)?.facts.name ?? name));
}

function checks(call: ConsulCall): Promise<ConsulAnswer> {
  const name = required(call, 'service', 'service name');
  return readChecks(call, function* (catalogue) {
    const found: Stored<CatalogueCheck>[] = [];
    const instances = yield* catalogue.instancesOf(name);
    yield* shownInSteps(
      instances,
      ({ facts }) => void found.push(...catalogue.checksOf(facts.node, facts.id)),
    ) as Generator<void>;
    return found;
  });
}

function state(call: ConsulCall): Promise<ConsulAnswer> {
  const status = required(call, 'state', 'check state');
  const isFailing = status === 'warning' || status === 'critical';
  return readChecks(
    call,
    (catalogue) => (isFailing ? catalogue.checksThatAre(status) : catalogue.checks()),
    status,
  );
}
