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
    const byAddress = new Map<string, GuardedName[]>();
    const add = (address: string, owner: GuardedName): void => {
      const key = isIPv6(address) ? plainIpv6(address) : address;
      const owners = byAddress.get(key);
      if (owners === undefined) byAddress.set(key, [owner]);
      else owners.push(owner);
    };
    for (const { facts } of catalogue.nodes()) add(facts.address, { kind: 'node', name: facts.name });
    for (const { facts } of catalogue.services()) add(facts.address, { kind: 'service', name: facts.name });
    return byAddress;
  }
}
