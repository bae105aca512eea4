/** /v1/agent/service: services that run beside their agent, or on the machine of the client. */
import { createHash } from 'node:crypto';
import { type CatalogueStep, catalogueModule, serviceTopic } from '@synod/coordination';
import { type ConsulAnswer, empty, type IndexedAnswer, json } from '../calls/answer.ts';
import { readWhenAbove } from '../calls/blocking-read.ts';
import type { ConsulCall } from '../calls/consul-call.ts';
import { ConsulError } from '../calls/consul-error.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { nodeOfCall, stepsForNode } from './agent-node.ts';
import { checkContextOf, permitAliases, readNow, serviceHere, servicesAt } from './agent-state.ts';
import { agentServiceAnswer } from './answers.ts';
import { filterOf, required } from './catalogue-reading.ts';
import { changeCatalogue } from './changes.ts';
import { enableOf, maintenanceCheck } from './maintenance.ts';
import { registrationOf, replacesChecks } from './service-definition.ts';
import { SERVICE } from './shapes.ts';

export const AGENT_SERVICE_ROUTES: readonly ConsulRoute[] = [
  { method: 'GET', path: '/v1/agent/services', access: 'user', handler: services },
  { method: 'GET', path: '/v1/agent/service/*id', access: 'user', handler: service },
  { method: 'PUT', path: '/v1/agent/service/register', access: 'user', handler: register },
  { method: 'PUT', path: '/v1/agent/service/deregister/*id', access: 'user', handler: deregister },
  { method: 'PUT', path: '/v1/agent/service/maintenance/*id', access: 'user', handler: maintenance },
];

async function services(call: ConsulCall): Promise<ConsulAnswer> {
  const passes = filterOf(call, SERVICE);
  const node = nodeOfCall(call).facts.name;
  const found = await readNow(call, (catalogue, permits) =>
    servicesAt(catalogue, node).filter(({ facts }) => permits.sees('service', facts.name)),
  );
  const answers = found.map((one) => agentServiceAnswer(one, call.member.datacenter)).filter(passes);
  return json(Object.fromEntries(answers.map((one) => [one['ID'], one])));
}

/** With `?hash=` it waits until the service differs from what had this hash. */
async function service(call: ConsulCall): Promise<ConsulAnswer> {
  const id = required(call, 'id', 'service ID');
  const node = nodeOfCall(call).facts.name;
  const known = call.query.get('hash') ?? '';
  const answer = await readWhenAbove(
    {
      read: (linearizable, waiting) =>
        readService(call, { node, id, known, linearizable, wake: waiting?.wake }),
    },
    { options: { ...call.options, index: known === '' ? 0 : SAME }, ended: call.ended },
  );
  const { index: _, ...withoutIndex } = answer;
  return withoutIndex;
}

/** Stand for indexes, which the hash replaces. */
const SAME = 1;
const OTHER = 2;

interface ServiceReading {
  readonly node: string;
  readonly id: string;
  /** The hash that the client knows. */
  readonly known: string;
  readonly linearizable: boolean;
  readonly wake: (() => void) | undefined;
}

function readService(call: ConsulCall, { node, id, known, linearizable, wake }: ServiceReading) {
  return call.read(
    catalogueModule,
    (catalogue, permits) => {
      const one = catalogue.service(node, id);
      if (one === undefined) throw new ConsulError(404, `unknown service ID: ${id}`);
      const { name } = one.facts;
      permits.require('read', { kind: 'service', name });
      const shown = agentServiceAnswer(one, call.member.datacenter);
      const hash = createHash('sha256').update(JSON.stringify(shown)).digest('hex').slice(0, 16);
      const isSame = hash === known;
      const answer: IndexedAnswer = json(
        { ...shown, ContentHash: hash },
        { index: isSame ? SAME : OTHER, headers: { 'x-consul-contenthash': hash } },
      );
      const mustWait = isSame && wake !== undefined;
      return { answer, stop: mustWait ? catalogue.waiters.wait([serviceTopic(name)], wake) : undefined };
    },
    linearizable,
  );
}

async function register(call: ConsulCall): Promise<ConsulAnswer> {
  const node = nodeOfCall(call);
  const { service: given, checks } = registrationOf(call.fields(), await checkContextOf(call));
  await permitAliases(call, checks);
  const steps: CatalogueStep[] = [
    ...stepsForNode(node),
    { kind: 'setService', service: given },
    ...checks.map((check): CatalogueStep => ({ kind: 'setCheck', check, keepsStatus: true })),
  ];
  if (replacesChecks(call.query))
    steps.push({
      kind: 'keepChecks',
      node: node.facts.name,
      serviceId: given.id,
      ids: [...checks, maintenanceCheck(given.node, given.id, '')].map(({ id }) => id),
    });
  await changeCatalogue(call, steps);
  return empty();
}

async function deregister(call: ConsulCall): Promise<ConsulAnswer> {
  const { facts } = await serviceHere(call, required(call, 'id', 'service ID'));
  const steps: CatalogueStep[] = [{ kind: 'removeService', node: facts.node, id: facts.id }];
  if (nodeOfCall(call).owner === 'client') steps.push({ kind: 'releaseNode', node: facts.node });
  await changeCatalogue(call, steps);
  return empty();
}

async function maintenance(call: ConsulCall): Promise<ConsulAnswer> {
  const id = required(call, 'id', 'service ID');
  const isEnabled = enableOf(call);
  const { facts } = await serviceHere(call, id);
  const check = maintenanceCheck(facts.node, facts.id, call.query.get('reason') ?? '');
  const step: CatalogueStep = isEnabled
    ? { kind: 'setCheck', check }
    : { kind: 'removeCheck', node: facts.node, id: check.id };
  await changeCatalogue(call, [step]);
  return empty();
}
