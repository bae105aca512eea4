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
  /** In random order, so that clients that take the first one spread. Each is looked up when it is asked for. */
  instances(
    service: string,
    isWanted: (instance: Pick<HealthyInstance, 'tags'>) => boolean,
  ): Iterable<HealthyInstance>;
  /** Nodes first. */
  ownersOf(address: string): readonly GuardedName[];
}

/** Undefined if a check is critical, or the asker may not read the node. */
export function healthyInstance(
  catalogue: Pick<Catalogue, 'checksOf'>,
  { node, id, tags, address, port, warningWeight, passingWeight }: CatalogueService,
  sees: (name: GuardedName) => boolean,
): HealthyInstance | undefined {
  const statuses = [...catalogue.checksOf(node, ''), ...catalogue.checksOf(node, id)].map(
    (check) => check.facts.status,
  );
  if (statuses.includes('critical') || !sees({ kind: 'node', name: node })) return undefined;
  const hasWarning = statuses.includes('warning');
  return { node, tags, address, port, hasWarning, weight: hasWarning ? warningWeight : passingWeight };
}

/** Shuffles the list only as far as it is read. */
export function* atRandom<Item>(items: Item[]): Generator<Item> {
  for (let left = items.length; left > 0; left--) {
    const at = Math.floor(Math.random() * left);
    yield items[at]!;
    items[at] = items[left - 1]!;
  }
}
