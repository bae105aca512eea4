/** An agent's copy of the nodes and healthy instances. DNS answers from it, also while the cluster is away. */

import { isIPv6 } from 'node:net';
import type { GuardedName } from '@synod/coordination';
import { plain } from '@synod/coordination/state/plain-name.ts';
import { plainIpv6 } from '../dns/dns-name.ts';
import type { HealthyInstance, NamedNode, NameSource } from '../dns/name-source.ts';
import { atRandom } from '../dns/name-source.ts';
import type { NameChanges } from '../hosts/host-messages.ts';

export class NameCopy implements NameSource {
  /** Undefined: nothing is known yet. */
  position: Omit<NameChanges, 'nodeNames' | 'nodes' | 'serviceNames' | 'services'> | undefined;
  private readonly nodes = new Map<string, NamedNode>();
  private readonly services = new Map<string, readonly HealthyInstance[]>();
  private owners: ReadonlyMap<string, readonly GuardedName[]> | undefined;

  get nodeCount(): number {
    return this.nodes.size;
  }

  take({ nodeNames, nodes, serviceNames, services, ...position }: NameChanges): void {
    this.position = position;
    this.owners = undefined;
    keepOnly(this.nodes, nodeNames);
    keepOnly(this.services, serviceNames);
    for (const node of nodes) this.nodes.set(plain(node.name), node);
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

  instances(service: string, isWanted: (instance: HealthyInstance) => boolean): Iterable<HealthyInstance> {
    return atRandom((this.services.get(plain(service)) ?? []).filter(isWanted));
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

function keepOnly(byName: Map<string, unknown>, names: readonly string[] | undefined): void {
  if (names === undefined) return;
  const kept = new Set(names);
  for (const name of byName.keys()) if (!kept.has(name)) byName.delete(name);
}

function ownersByAddress(
  all: Record<'node' | 'service', Iterable<{ readonly name: string; readonly address: string }>>,
): Map<string, GuardedName[]> {
  const byAddress = new Map<string, GuardedName[]>();
  for (const kind of ['node', 'service'] as const)
    for (const { name, address } of all[kind]) {
      const key = isIPv6(address) ? plainIpv6(address) : address;
      const owners = byAddress.get(key);
      if (owners === undefined) byAddress.set(key, [{ kind, name }]);
      else owners.push({ kind, name });
    }
  return byAddress;
}
