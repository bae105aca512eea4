/** Services and their health: those of the catalogue, and those that the SDK registers as keys. */

import { unescapedName } from '@synod/client/key-names.ts';
import { addressOfInstance, isCopyOfKey, SERVICE_KEYS } from '@synod/client/service-records.ts';
import { byBytes, catalogueModule, type KeyRecord } from '@synod/coordination';
import type { Catalogue } from '@synod/coordination/catalogue/catalogue.ts';
import type { CatalogueCheck, CatalogueService } from '@synod/coordination/catalogue/catalogue-records.ts';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import type {
  ShownHealth,
  ShownInstance,
  ShownNode,
  ShownRows,
  ShownService,
} from '@synod/dashboard/api/calls.ts';
import type { DashboardPart } from '../../host/contract/capability.ts';
import { INNER_ROWS_MAX, ROWS_MAX } from '../../host/page-calls/limits.ts';
import type { PageCall, PageCallTable } from '../../host/page-calls/page-call.ts';
import { firstRows, previewOf, shortened, spanOfPrefix } from '../../host/page-calls/shown-values.ts';

const WORST_FIRST: readonly ShownHealth[] = ['critical', 'warning', 'passing'];

interface NamedInstance extends ShownInstance {
  readonly service: string;
}

export const DASHBOARD_PART: DashboardPart = {
  calls: { services: listServices, nodes: listNodes } satisfies PageCallTable,
};

async function listServices(call: PageCall): Promise<ShownRows<ShownService>> {
  const filter = call.fields.text('filter').toLowerCase();
  const instances = [...(await ofCatalogue(call)), ...(await ofKeys(call))].sort(byHealth);
  const matches = ({ service, id, address, node, tags }: NamedInstance): boolean =>
    [service, id, address, node, ...tags].some((text) => text.toLowerCase().includes(filter));
  const services = [...Map.groupBy(instances, ({ service }) => service)]
    .map(([name, own]) => ({
      name,
      health: own[0]!.health,
      passingCount: own.filter(({ health }) => health === 'passing').length,
      instanceCount: own.length,
      instances: firstRows(own.filter(matches), INNER_ROWS_MAX),
    }))
    .filter((service) => service.instances.total > 0);
  return firstRows(
    services.sort((a, b) => byHealth(a, b) || byBytes(a.name, b.name)),
    ROWS_MAX,
  );
}

async function listNodes(call: PageCall): Promise<ShownRows<ShownNode>> {
  const filter = call.fields.text('filter').toLowerCase();
  const all = await call.read(catalogueModule, (catalogue) => catalogue.nodes());
  const nodes = await call.scan(
    catalogueModule,
    all,
    (catalogue, { facts: { name, address, member } }): ShownNode[] => {
      const isWatched = member !== '' || catalogue.hasAgent(name);
      const isWanted = [name, address].some((text) => text.toLowerCase().includes(filter));
      if (!isWatched || !isWanted || !call.visitor.maySee({ kind: 'node', name })) return [];
      return [
        {
          name,
          address,
          runs: member === '' ? 'agent' : 'member',
          ...healthOf(catalogue.checksOf(name, '')),
        },
      ];
    },
  );
  return firstRows(nodes.toSorted(byHealth), ROWS_MAX);
}

function healthOf(all: readonly { readonly facts: CatalogueCheck }[]): Pick<ShownNode, 'health' | 'checks'> {
  const checks = all.map(({ facts }) => ({
    name: facts.name || facts.id,
    status: facts.status,
    output: facts.status === 'passing' ? '' : shortened(facts.output),
  }));
  return {
    checks,
    health: WORST_FIRST.find((worst) => checks.some(({ status }) => status === worst)) ?? 'passing',
  };
}

function byHealth(a: { readonly health: ShownHealth }, b: { readonly health: ShownHealth }): number {
  return WORST_FIRST.indexOf(a.health) - WORST_FIRST.indexOf(b.health);
}

async function ofCatalogue(call: PageCall): Promise<NamedInstance[]> {
  const all = await call.read(catalogueModule, (catalogue) => catalogue.services());
  return call.scan(catalogueModule, all, (catalogue, { facts }) =>
    !isCopyOfKey(facts) &&
    call.visitor.maySee({ kind: 'service', name: facts.name }, { kind: 'node', name: facts.node })
      ? [checkedInstance(catalogue, facts)]
      : [],
  );
}

function checkedInstance(
  catalogue: Catalogue,
  { name, id, node, address, port, tags }: CatalogueService,
): NamedInstance {
  const host = address || (catalogue.node(node)?.facts.address ?? '');
  return {
    service: name,
    id: id === name ? '' : id,
    address: addressOfInstance(host, port),
    node,
    tags,
    ...healthOf([...catalogue.checksOf(node, ''), ...catalogue.checksOf(node, id)]),
  };
}

async function ofKeys(call: PageCall): Promise<NamedInstance[]> {
  const keys = await call.read(keyspaceModule, (keyspace) =>
    call.visitor.readableParts(spanOfPrefix(SERVICE_KEYS)).flatMap((part) => [...keyspace.keysOf(part)]),
  );
  return call.scan(keyspaceModule, keys, (keyspace, key) => registeredInstance(keyspace.recordOf(key)));
}

/** The SDK removes the key of an instance whose check fails, so every key is a healthy instance. */
function registeredInstance(record: KeyRecord | undefined): NamedInstance[] {
  if (record === undefined || !previewOf(record.value).includes('"Addr":')) return [];
  const [, name = '', ...address] = Buffer.from(record.key, 'latin1').toString().split('/');
  const service = unescapedName(name);
  return [{ service, id: '', address: address.join('/'), node: '', tags: [], health: 'passing', checks: [] }];
}
