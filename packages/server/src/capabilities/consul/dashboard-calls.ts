/** Services and their health: those of the catalogue, and those that the SDK registers as keys. */

import { unescapedName } from '@synod/client/key-names.ts';
import { addressOfInstance, isCopyOfKey, SERVICE_KEYS } from '@synod/client/service-records.ts';
import { byBytes, catalogueModule, type KeyRecord } from '@synod/coordination';
import type { Catalogue } from '@synod/coordination/catalogue/catalogue.ts';
import type { CatalogueCheck, CatalogueService } from '@synod/coordination/catalogue/catalogue-records.ts';
import type { CatalogueView, RecordSteps } from '@synod/coordination/catalogue/catalogue-view.ts';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import { sortedInSteps } from '@synod/coordination/order/sorting.ts';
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
import { FirstRows, previewOf, shortened, spanOfPrefix } from '../../host/page-calls/shown-values.ts';
import { keysInPieces } from '../../host/read-in-steps.ts';

const WORST_FIRST: readonly ShownHealth[] = ['critical', 'warning', 'passing'];

interface NamedInstance extends ShownInstance {
  readonly service: string;
}

export const DASHBOARD_PART: DashboardPart = {
  calls: { services: listServices, nodes: listNodes } satisfies PageCallTable,
};

/** Keeps the first rows of each health, so that a long list needs no sorting. */
class WorstFirst<Row extends { readonly health: ShownHealth }> {
  private readonly byHealth = WORST_FIRST.map(() => new FirstRows<Row>());
  private readonly rowsMax: number;

  constructor(rowsMax: number) {
    this.rowsMax = rowsMax;
  }

  add(row: Row): void {
    this.byHealth[WORST_FIRST.indexOf(row.health)]!.add(row, this.rowsMax);
  }

  shown(): ShownRows<Row> {
    return {
      rows: this.byHealth.flatMap(({ rows }) => rows).slice(0, this.rowsMax),
      total: this.byHealth.reduce((sum, { total }) => sum + total, 0),
    };
  }
}

interface Tally {
  readonly name: string;
  health: ShownHealth;
  passingCount: number;
  instanceCount: number;
  /** Undefined: none matches the filter. */
  instances?: WorstFirst<NamedInstance>;
}

async function listServices(call: PageCall): Promise<ShownRows<ShownService>> {
  const { visitor } = call;
  const filter = call.fields.text('filter').toLowerCase();
  const tallies = new Map<string, Tally>();
  const matching: Tally[] = [];
  const count = (instance: NamedInstance): void => {
    const { service: name, id, address, node, tags, health } = instance;
    const tally: Tally = tallies.get(name) ?? { name, health, passingCount: 0, instanceCount: 0 };
    tallies.set(name, tally);
    if (byHealth(instance, tally) < 0) tally.health = health;
    if (health === 'passing') tally.passingCount++;
    tally.instanceCount++;
    if (![name, id, address, node, ...tags].some((text) => text.toLowerCase().includes(filter))) return;
    if (tally.instances === undefined) matching.push(tally);
    tally.instances ??= new WorstFirst(INNER_ROWS_MAX);
    tally.instances.add(instance);
  };
  await eachRecord(
    call,
    (view) => view.services(),
    (facts, view) => {
      const isVisible = visitor.maySee(
        { kind: 'service', name: facts.name },
        { kind: 'node', name: facts.node },
      );
      if (isVisible && !isCopyOfKey(facts)) count(checkedInstance(view, facts));
    },
  );
  return await call.steps(keyspaceModule, function* (keyspace) {
    for (const part of visitor.readableParts(spanOfPrefix(SERVICE_KEYS)))
      for (const keys of keysInPieces(keyspace, part))
        for (const key of keys) {
          for (const instance of registeredInstance(keyspace.recordOf(key))) count(instance);
          yield;
        }
    const sorted = yield* sortedInSteps(matching, (a, b) => byHealth(a, b) || byBytes(a.name, b.name));
    const rows = sorted
      .slice(0, ROWS_MAX)
      .map((tally) => ({ ...tally, instances: tally.instances!.shown() }));
    return { rows, total: sorted.length };
  });
}

async function listNodes(call: PageCall): Promise<ShownRows<ShownNode>> {
  const filter = call.fields.text('filter').toLowerCase();
  const nodes = new WorstFirst<ShownNode>(ROWS_MAX);
  await eachRecord(
    call,
    (view) => view.nodes(),
    ({ name, address, member }, view, catalogue) => {
      const isWatched = member !== '' || catalogue.hasAgent(name);
      const isWanted = [name, address].some((text) => text.toLowerCase().includes(filter));
      if (isWatched && isWanted && call.visitor.maySee({ kind: 'node', name }))
        nodes.add({
          name,
          address,
          runs: member === '' ? 'agent' : 'member',
          ...healthOf(view.checksOf(name, '')),
        });
    },
  );
  return nodes.shown();
}

/** In steps, from one view. */
function eachRecord<Facts>(
  call: PageCall,
  list: (view: CatalogueView) => RecordSteps<Facts>,
  look: (facts: Facts, view: CatalogueView, catalogue: Catalogue) => void,
): Promise<void> {
  return call.steps(catalogueModule, function* (catalogue) {
    const view = catalogue.view();
    try {
      for (const { facts } of yield* list(view)) yield look(facts, view, catalogue);
    } finally {
      view.close();
    }
  });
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

function checkedInstance(
  catalogue: CatalogueView,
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

/** The SDK removes the key of an instance whose check fails, so every key is a healthy instance. */
function registeredInstance(record: KeyRecord | undefined): NamedInstance[] {
  if (record === undefined || !previewOf(record.value).includes('"Addr":')) return [];
  const [, name = '', ...address] = Buffer.from(record.key, 'latin1').toString().split('/');
  const service = unescapedName(name);
  return [{ service, id: '', address: address.join('/'), node: '', tags: [], health: 'passing', checks: [] }];
}
