/** The records that simulated clients register, with defaults for all that no checker looks at. */
import type { CatalogueCheck, CatalogueStep } from '@synod/coordination';

export function setNode(name: string, { member } = { member: '' }): CatalogueStep {
  const node = { name, id: '', address: '192.0.2.1', taggedAddresses: undefined, meta: undefined, member };
  return { kind: 'setNode', node };
}

export function setService(node: string, id: string, { name } = { name: id }): CatalogueStep {
  const place = { address: '', port: 80, socketPath: '', taggedAddresses: [] };
  const rest = { kind: '', tags: [], meta: undefined, enableTagOverride: false, details: '' };
  return {
    kind: 'setService',
    service: { node, id, name, passingWeight: 1, warningWeight: 1, ...place, ...rest },
  };
}

export function check(node: string, id: string, facts: Partial<CatalogueCheck>): CatalogueCheck {
  const texts = { notes: '', output: '', type: '', interval: '', timeout: '', definition: '' };
  return { node, id, name: id, status: 'passing', serviceId: '', run: undefined, ...texts, ...facts };
}
