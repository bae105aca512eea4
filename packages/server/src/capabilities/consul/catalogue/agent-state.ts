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
import { ConsulError } from '../calls/consul-error.ts';
import type { Permits } from '../calls/permits.ts';
import { readPlan } from '../checks/check-plan.ts';
import { type AgentNode, agentNodeOf, SERVER_SERVICE } from './agent-node.ts';

export function nodeOfCall(call: ConsulCall): AgentNode {
  return agentNodeOf(call.member, call.remoteAddress);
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
  if (found === undefined)
    throw new ConsulError(
      404,
      `Unknown service ID ${JSON.stringify(id)}. Ensure that the service ID is passed, not the service name.`,
    );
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
  if (found === undefined)
    throw new ConsulError(
      404,
      `Unknown check ID ${JSON.stringify(id)}. Ensure that the check ID is passed, not the check name.`,
    );
  return found;
}
