/** /v1/agent/check: health checks at their agent, and what clients say about those with a TTL. */
import type { CatalogueCheck, CatalogueStep, CheckStatus } from '@synod/coordination';
import { type ConsulAnswer, empty, json } from '../calls/answer.ts';
import type { ConsulCall } from '../calls/consul-call.ts';
import { badRequest, ConsulError } from '../calls/consul-error.ts';
import type { ConsulRoute } from '../calls/route.ts';
import { limitedOutput } from '../checks/check-output.ts';
import { nodeOfCall, stepsForNode } from './agent-node.ts';
import { checkContextOf, checkHere, checksAt, permitAliases, readNow } from './agent-state.ts';
import { filterOf, required, seesOwner } from './catalogue-reading.ts';
import { changeCatalogue, renewCheck, reportChecks } from './changes.ts';
import { STATUSES, singleCheckOf } from './check-definition.ts';
import { answerIn } from './health-endpoints.ts';
import { enableOf, maintenanceCheck } from './maintenance.ts';
import { CHECK } from './shapes.ts';

export const AGENT_CHECK_ROUTES: readonly ConsulRoute[] = [
  { method: 'GET', path: '/v1/agent/checks', access: 'user', handler: checks },
  { method: 'PUT', path: '/v1/agent/check/register', access: 'user', handler: register },
  { method: 'PUT', path: '/v1/agent/check/deregister/*id', access: 'user', handler: deregister },
  {
    method: 'PUT',
    path: '/v1/agent/check/pass/*id',
    access: 'user',
    handler: (call) => tellNote(call, 'passing'),
  },
  {
    method: 'PUT',
    path: '/v1/agent/check/warn/*id',
    access: 'user',
    handler: (call) => tellNote(call, 'warning'),
  },
  {
    method: 'PUT',
    path: '/v1/agent/check/fail/*id',
    access: 'user',
    handler: (call) => tellNote(call, 'critical'),
  },
  { method: 'PUT', path: '/v1/agent/check/update/*id', access: 'user', handler: update },
  { method: 'PUT', path: '/v1/agent/maintenance', access: 'user', handler: nodeMaintenance },
];

const OUTPUT_BYTES_MAX = 4_096;

async function checks(call: ConsulCall): Promise<ConsulAnswer> {
  const passes = filterOf(call, CHECK);
  const node = nodeOfCall(call).facts.name;
  const answers = await readNow(call, (catalogue, permits) =>
    checksAt(catalogue, node)
      .filter(({ facts }) => seesOwner(catalogue, permits, facts))
      .map((check) => answerIn(catalogue, check)),
  );
  return json(Object.fromEntries(answers.filter(passes).map((one) => [one['CheckID'], one])));
}

async function register(call: ConsulCall): Promise<ConsulAnswer> {
  const node = nodeOfCall(call);
  const check = singleCheckOf(call.fields(), await checkContextOf(call));
  const { serviceId } = check;
  await permitAliases(call, [check]);
  if (serviceId !== '') {
    const isThere = await readNow(
      call,
      (catalogue) => catalogue.service(check.node, serviceId) !== undefined,
    );
    if (!isThere) throw new ConsulError(404, `ServiceID ${JSON.stringify(serviceId)} does not exist`);
  }
  await changeCatalogue(call, [...stepsForNode(node), { kind: 'setCheck', check, keepsStatus: true }]);
  return empty();
}

async function deregister(call: ConsulCall): Promise<ConsulAnswer> {
  const { facts } = await checkHere(call, required(call, 'id', 'check ID'));
  await changeCatalogue(call, removal(call, facts));
  return empty();
}

function removal(call: ConsulCall, { node, id }: CatalogueCheck): readonly CatalogueStep[] {
  const steps: CatalogueStep[] = [{ kind: 'removeCheck', node, id }];
  if (nodeOfCall(call).owner === 'client') steps.push({ kind: 'releaseNode', node });
  return steps;
}

function tellNote(call: ConsulCall, status: CheckStatus): Promise<ConsulAnswer> {
  return tell(call, status, call.query.get('note') ?? '');
}

function update(call: ConsulCall): Promise<ConsulAnswer> {
  const fields = call.fields();
  const status = fields.text('Status') ?? '';
  if (!(STATUSES as readonly string[]).includes(status))
    throw badRequest(`Invalid check status: '${status}'`);
  return tell(call, status as CheckStatus, fields.text('Output') ?? '');
}

/** A word that repeats what is known only restarts the TTL, at the leader's clock. */
async function tell(call: ConsulCall, status: CheckStatus, note: string): Promise<ConsulAnswer> {
  const { facts } = await checkHere(call, required(call, 'id', 'check ID'));
  if (facts.run === undefined || facts.run.ttlMs === 0)
    throw new ConsulError(500, `CheckID ${JSON.stringify(facts.id)} does not have associated TTL`);
  const output = limitedOutput(note, OUTPUT_BYTES_MAX);
  const { node, id } = facts;
  if (
    (await renewCheck(call, { node, id, status })) === 'reportNeeded' ||
    call.member.agent.outputs.mayTell(facts, output)
  )
    await reportChecks(call, [{ node, id, status, output }]);
  return empty();
}

async function nodeMaintenance(call: ConsulCall): Promise<ConsulAnswer> {
  const isEnabled = enableOf(call);
  const node = nodeOfCall(call);
  const check = maintenanceCheck(node.facts.name, '', call.query.get('reason') ?? '');
  await readNow(call, (_, permits) => permits.require('write', { kind: 'node', name: check.node }));
  await changeCatalogue(
    call,
    isEnabled ? [...stepsForNode(node), { kind: 'setCheck', check }] : removal(call, check),
  );
  return empty();
}
