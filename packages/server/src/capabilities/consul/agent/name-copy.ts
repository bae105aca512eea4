/** An agent's copy of the nodes and healthy instances. DNS answers from it, also while the cluster is away. */
import type { GuardedName } from '@synod/coordination';
import { plain } from '@synod/coordination/state/plain-name.ts';
import { ownersByAddress } from '../dns/address-owners.ts';
import type { HealthyInstance, NamedNode, NameSource } from '../dns/name-source.ts';
import type { NameChanges } from '../hosts/host-messages.ts';

export class NameCopy implements NameSource {
  /** Undefined: nothing is known yet. */
  position: Omit<NameChanges, 'nodes' | 'serviceNames' | 'services'> | undefined;
  private nodes = new Map<string, NamedNode>();
  private services = new Map<string, readonly HealthyInstance[]>();
  private owners: ReadonlyMap<string, readonly GuardedName[]> | undefined;

  take({ nodes, serviceNames, services, ...position }: NameChanges): void {
    this.position = position;
    this.owners = undefined;
    if (nodes !== undefined) this.nodes = new Map(nodes.map((node) => [plain(node.name), node]));
    if (serviceNames !== undefined)
      this.services = new Map(serviceNames.map((name) => [name, this.instances(name)]));
    for (const [name, instances] of services) this.services.set(name, instances);
  }

  /** What makes an empty copy equal to this one. */
  whole(): NameChanges | undefined {
    return (
      this.position && { ...this.position, nodes: [...this.nodes.values()], services: [...this.services] }
    );
  }

  node(nameOrId: string): NamedNode | undefined {
    const wanted = plain(nameOrId);
    return this.nodes.get(wanted) ?? [...this.nodes.values()].find(({ id }) => plain(id) === wanted);
  }

  instances(service: string): readonly HealthyInstance[] {
    return this.services.get(plain(service)) ?? [];
  }

  ownersOf(wanted: string): readonly GuardedName[] {
    this.owners ??= ownersByAddress({
      node: this.nodes.values(),
      service: [...this.services].flatMap(([name, instances]) =>
        instances.map(({ address }) => ({ name, address })),
      ),
    });
    return this.owners.get(wanted) ?? [];
  }
}
