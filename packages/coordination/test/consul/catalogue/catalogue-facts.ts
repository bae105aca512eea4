/** Nodes, services and checks for tests, with defaults for all that a test does not care about. */
import type { CatalogueCheck, CatalogueNode, CatalogueService, CatalogueStep } from '@synod/coordination';

export function node(name: string, facts: Partial<CatalogueNode> = {}): CatalogueNode {
  return {
    name,
    id: '',
    address: '192.0.2.1',
    taggedAddresses: undefined,
    meta: undefined,
    member: '',
    ...facts,
  };
}

export function service(on: string, id: string, facts: Partial<CatalogueService> = {}): CatalogueService {
  return {
    node: on,
    id,
    name: id,
    kind: '',
    tags: [],
    address: '',
    port: 80,
    socketPath: '',
    taggedAddresses: [],
    meta: undefined,
    passingWeight: 1,
    warningWeight: 1,
    enableTagOverride: false,
    details: '',
    ...facts,
  };
}

export function check(on: string, id: string, facts: Partial<CatalogueCheck> = {}): CatalogueCheck {
  return {
    node: on,
    id,
    name: id,
    status: 'passing',
    notes: '',
    output: '',
    serviceId: '',
    type: '',
    interval: '',
    timeout: '',
    definition: '',
    run: undefined,
    ...facts,
  };
}

export const setNode = (...given: Parameters<typeof node>): CatalogueStep => ({
  kind: 'setNode',
  node: node(...given),
});
export const setService = (...given: Parameters<typeof service>): CatalogueStep => ({
  kind: 'setService',
  service: service(...given),
});
export const setCheck = (...given: Parameters<typeof check>): CatalogueStep => ({
  kind: 'setCheck',
  check: check(...given),
});
