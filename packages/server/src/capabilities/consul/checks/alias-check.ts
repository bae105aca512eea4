/** Computes a check that stands for the health of another service or node. */
import { type Catalogue, type CatalogueCheck, onNode } from '@synod/coordination';
import { type CheckTask, readPlan } from './check-plan.ts';
import type { CheckResult } from './check-result.ts';

type AliasTask = Extract<CheckTask, { kind: 'alias' }>;

/** The worst of the checks there. Other aliases count by their targets, since a circle of them would never recover. */
export function checkAlias(catalogue: Catalogue, first: AliasTask): CheckResult {
  const checks: CatalogueCheck[] = [];
  // Grows while it is read.
  const targets = new Map([[onNode(first.node, first.serviceId), first]]);
  for (const target of targets.values()) {
    const absence = absenceOf(catalogue, target);
    if (absence !== undefined) return { status: 'critical', output: absence };
    for (const { facts } of [...new Set(['', target.serviceId])].flatMap((id) =>
      catalogue.checksOf(target.node, id),
    )) {
      const task =
        facts.run !== undefined && facts.definition !== '' ? readPlan(facts.definition).task : undefined;
      if (task?.kind === 'alias') targets.set(onNode(task.node, task.serviceId), task);
      else checks.push(facts);
    }
  }
  return worstOf(checks);
}

function absenceOf(catalogue: Catalogue, { node, serviceId }: AliasTask): string | undefined {
  if (serviceId !== '' && catalogue.service(node, serviceId) === undefined)
    return `Service ${serviceId} could not be found on node ${node}`;
  return catalogue.node(node) === undefined ? `Node ${node} could not be found` : undefined;
}

function worstOf(checks: readonly CatalogueCheck[]): CheckResult {
  const worst =
    checks.find(({ status }) => status === 'critical') ?? checks.find(({ status }) => status === 'warning');
  if (worst !== undefined)
    return { status: worst.status, output: `Aliased check "${worst.name}" failing: ${worst.output}` };
  return { status: 'passing', output: checks.length === 0 ? 'No checks found.' : 'All checks passing.' };
}
