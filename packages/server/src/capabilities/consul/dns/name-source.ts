/** What DNS knows: at a member the catalogue, and at an agent a copy of this part of it. */
import type { Catalogue, CatalogueNode, CatalogueService, GuardedName } from '@synod/coordination';

export type NamedNode = Pick<CatalogueNode, 'name' | 'id' | 'address' | 'meta'>;

/** An instance without a critical check. */
export interface HealthyInstance extends Pick<CatalogueService, 'node' | 'tags' | 'address' | 'port'> {
  readonly weight: number;
  readonly hasWarning: boolean;
}

/** What the asker may not read does not exist. */
export interface NameSource {
  node(nameOrId: string): NamedNode | undefined;
  instances(service: string): readonly HealthyInstance[];
  /** Nodes first. */
  ownersOf(address: string): readonly GuardedName[];
}

export function healthyInstances(
  catalogue: Catalogue,
  name: string,
  sees: (name: GuardedName) => boolean,
): readonly HealthyInstance[] {
  if (!sees({ kind: 'service', name })) return [];
  return catalogue.instancesOf(name).flatMap(({ facts }) => {
    const { node, id, tags, address, port } = facts;
    const statuses = [...catalogue.checksOf(node, ''), ...catalogue.checksOf(node, id)].map(
      (check) => check.facts.status,
    );
    if (statuses.includes('critical') || !sees({ kind: 'node', name: node })) return [];
    const hasWarning = statuses.includes('warning');
    return [
      {
        node,
        tags,
        address,
        port,
        hasWarning,
        weight: hasWarning ? facts.warningWeight : facts.passingWeight,
      },
    ];
  });
}
