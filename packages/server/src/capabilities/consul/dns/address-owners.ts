/** Finds nodes and services by their address, so that a reverse lookup does not read the whole catalogue. */
import { isIPv6 } from 'node:net';
import type { Catalogue, GuardedName } from '@synod/coordination';
import { plainIpv6 } from './dns-name.ts';

export class AddressOwners {
  /** Undefined: nodes or services have changed since the last lookup. */
  private byAddress: Map<string, GuardedName[]> | undefined;

  /** Nodes first. */
  of(catalogue: Catalogue, address: string): readonly GuardedName[] {
    this.byAddress ??= this.collect(catalogue);
    return this.byAddress.get(address) ?? [];
  }

  private collect(catalogue: Catalogue): Map<string, GuardedName[]> {
    const stopWaiting = catalogue.waiters.wait(['nodes', 'services'], () => {
      this.byAddress = undefined;
      stopWaiting();
    });
    return ownersByAddress({
      node: catalogue.nodes().map(({ facts }) => facts),
      service: catalogue.services().map(({ facts }) => facts),
    });
  }
}

export function ownersByAddress(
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
