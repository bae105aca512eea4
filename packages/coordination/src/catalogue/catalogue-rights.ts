/** The names that a caller needs rights to, for each change and read of the catalogue (`auth/guarded-names.ts`). */
import { unreachable } from '@synod/consensus';
import type { GuardedName } from '../auth/guarded-names.ts';
import { NODE_ALIVE } from '../sessions/node-checks.ts';
import type { CatalogueStep, FoundRecord } from './catalogue-commands.ts';
import type { CatalogueCheck, CatalogueNode, CatalogueService } from './catalogue-records.ts';
import { isSame } from './catalogue-rows.ts';
import type { Stored } from './record-table.ts';

interface Records {
  node(nameOrId: string): Stored<CatalogueNode> | undefined;
  nodeWithId(id: string): Stored<CatalogueNode> | undefined;
  service(node: string, id: string): Stored<CatalogueService> | undefined;
  check(node: string, id: string): Stored<CatalogueCheck> | undefined;
}

/**
 * Includes the owners of what the step replaces. `records` is the state before the command. That is enough, because the caller needs
 * the rights to whatever earlier steps create.
 */
export function namesWritten(records: Records, step: CatalogueStep): readonly GuardedName[] {
  switch (step.kind) {
    case 'setNode':
      return nodesChanged(records, step.node);
    // An agent takes these two on behalf of its client. Neither touches a service.
    case 'ensureNode':
    case 'releaseNode':
      return [];
    case 'removeNode':
      return [{ kind: 'node', name: step.node }];
    case 'setService':
      return [{ kind: 'service', name: step.service.name }, ...nameOfService(records, step.service)];
    case 'removeService':
      return nameOfService(records, step);
    case 'keepChecks':
      return ownerOfCheck(records, step);
    case 'setCheck': {
      const { check, keepsStatus } = step;
      const isFromAgent = check.id === NODE_ALIVE && check.run === undefined && keepsStatus === true;
      return isFromAgent ? [] : [...ownerOfCheck(records, check), ...ownerOfStored(records, check)];
    }
    case 'removeCheck':
      return ownerOfStored(records, step);
    default:
      return unreachable(step);
  }
}

export function nodeOfStep(step: CatalogueStep): string {
  if (step.kind === 'setService') return step.service.node;
  if (step.kind === 'setCheck') return step.check.node;
  return typeof step.node === 'string' ? step.node : step.node.name;
}

export function namesRead(records: Records, found: FoundRecord): readonly GuardedName[] {
  return found.kind === 'check'
    ? ownerOfCheck(records, found.record.facts)
    : [{ kind: found.kind, name: found.record.facts.name }];
}

/** A check belongs to its service, or else to its node. Empty: there is no such service. */
export function ownerOfCheck(
  records: Records,
  { node, serviceId }: Pick<CatalogueCheck, 'node' | 'serviceId'>,
): readonly GuardedName[] {
  return serviceId === '' ? [{ kind: 'node', name: node }] : nameOfService(records, { node, id: serviceId });
}

/** Empty: there is no such check. */
export function ownerOfStored(
  records: Records,
  { node, id }: Pick<CatalogueCheck, 'node' | 'id'>,
): readonly GuardedName[] {
  const check = records.check(node, id);
  return check === undefined ? [] : ownerOfCheck(records, check.facts);
}

function nameOfService(
  records: Records,
  { node, id }: Pick<CatalogueService, 'node' | 'id'>,
): readonly GuardedName[] {
  const service = records.service(node, id);
  return service === undefined ? [] : [{ kind: 'service', name: service.facts.name }];
}

/** Registrations of services repeat their node, which needs no right. A node that takes another one's id replaces that one. */
function nodesChanged(records: Records, node: CatalogueNode): readonly GuardedName[] {
  const before = records.node(node.name);
  if (before !== undefined && isSame('nodes', before.facts, node)) return [];
  return [node, records.nodeWithId(node.id)?.facts ?? node].map(({ name }) => ({ kind: 'node', name }));
}
