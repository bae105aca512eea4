/** What all requests to an agent do: find something that was registered there, and read its lists. */

import {
  type Catalogue,
  type CatalogueCheck,
  type CatalogueService,
  catalogueModule,
  NODE_ALIVE,
  ownerOfCheck,
  type Stored,
} from '@synod/coordination';
import type { ConsulCall } from '../calls/consul-call.ts';
import { badRequest, unknownId } from '../calls/consul-error.ts';
import type { Permits } from '../calls/permits.ts';
import { readPlan } from '../checks/check-plan.ts';
import { isThisMachine, nodeOfCall, SERVER_SERVICE } from './agent-node.ts';
import type { CheckContext } from './check-definition.ts';

/** Where the checks of a registration are, and who runs them. @throws ConsulError */
export async function checkContextOf(call: ConsulCall): Promise<CheckContext> {
  const { facts, owner } = nodeOfCall(call);
  const node = facts.name;
  // The agent decides about scripts, because it runs them.
  if (owner === 'agent') return { node, home: '', scriptRefusal: undefined, localhost: 'runner' };
  // An agent may have the name that this client's address gives. It would remove what it has not registered.
  if (owner === 'client' && (await readNow(call, (catalogue) => catalogue.hasAgent(node))))
    throw badRequest(`the node ${node} has an agent: register there, at localhost:8500`);
  const context = {
    node,
    home: call.service.memberId,
    scriptRefusal: call.member.agent.allowsScripts
      ? undefined
      : 'to enable, start the member with --consul-script-checks',
  };
  if (owner === 'client') return { ...context, localhost: 'client' };
  return { ...context, localhost: isThisMachine(call.remoteAddress) ? 'runner' : 'unknown' };
}

/** Reads the catalogue as it is after all registrations that were answered before. */
export function readNow<Answer>(
  call: ConsulCall,
  read: (catalogue: Catalogue, permits: Permits) => Answer,
): Promise<Answer> {
  return call.read(catalogueModule, read);
}

/** An alias shows the results of other checks, so it needs the right to read them. @throws ConsulError */
export async function permitAliases(call: ConsulCall, checks: readonly CatalogueCheck[]): Promise<void> {
  for (const { type, definition } of checks) {
    const task = type === 'alias' ? readPlan(definition).task : undefined;
    if (task?.kind !== 'alias') continue;
    const { node, serviceId } = task;
    await readNow(call, (catalogue, permits) => {
      permits.require('read', { kind: 'node', name: node });
      if (serviceId !== '')
        permits.require('read', {
          kind: 'service',
          name: catalogue.service(node, serviceId)?.facts.name ?? serviceId,
        });
    });
  }
}

/** Without the member itself. */
export function servicesAt(catalogue: Catalogue, node: string): readonly Stored<CatalogueService>[] {
  return catalogue.servicesOn(node).filter(({ facts }) => facts.name !== SERVER_SERVICE);
}

/** Without the one that the leader makes. */
export function checksAt(catalogue: Catalogue, node: string): readonly Stored<CatalogueCheck>[] {
  return catalogue.checksOn(node).filter(({ facts }) => facts.id !== NODE_ALIVE);
}

/** @throws ConsulError if no such service was registered here */
export async function serviceHere(call: ConsulCall, id: string): Promise<Stored<CatalogueService>> {
  const node = nodeOfCall(call).facts.name;
  const found = await readNow(call, (catalogue) => catalogue.service(node, id));
  if (found === undefined) throw unknownId('service', id);
  return found;
}

/** @throws ConsulError if no such check was registered here, or the caller may not change it */
export async function checkHere(call: ConsulCall, id: string): Promise<Stored<CatalogueCheck>> {
  const node = nodeOfCall(call).facts.name;
  const found = await readNow(call, (catalogue, permits) => {
    const check = catalogue.check(node, id);
    if (check !== undefined) permits.require('write', ...ownerOfCheck(catalogue, check.facts));
    return check;
  });
  if (found === undefined || found.facts.id === NODE_ALIVE) throw unknownId('check', id);
  return found;
}
