/** The catalogue of one moment, for reads that take several turns. Its methods are the catalogue's, but long lists are sorted in steps. */
import { sortedInSteps } from '../order/sorting.ts';
import { byBytes } from '../state/values.ts';
import type { CatalogueCheck, CatalogueNode, CatalogueService } from './catalogue-records.ts';
import type { CatalogueStore } from './catalogue-store.ts';
import { onNode, plain, type RecordView, type Stored } from './record-table.ts';

/** Its result is sorted by node, then by id. */
export type RecordSteps<Facts> = Generator<void, Iterable<Stored<Facts>>, void>;

export class CatalogueView {
  private readonly ofNodes: RecordView<CatalogueNode>;
  private readonly ofServices: RecordView<CatalogueService>;
  private readonly ofChecks: RecordView<CatalogueCheck>;

  constructor({ nodes, services, checks }: CatalogueStore) {
    this.ofNodes = nodes.view();
    this.ofServices = services.view();
    this.ofChecks = checks.view();
  }

  close(): void {
    for (const view of [this.ofNodes, this.ofServices, this.ofChecks]) view.close();
  }

  node(nameOrId: string): Stored<CatalogueNode> | undefined {
    return this.ofNodes.get(plain(nameOrId)) ?? this.nodeWithId(nameOrId);
  }

  nodeWithId(id: string): Stored<CatalogueNode> | undefined {
    return inGroup(this.ofNodes, `id ${plain(id)}`)[0];
  }

  service(node: string, id: string): Stored<CatalogueService> | undefined {
    return this.ofServices.get(onNode(node, id));
  }

  check(node: string, id: string): Stored<CatalogueCheck> | undefined {
    return this.ofChecks.get(onNode(node, id));
  }

  checksOf(node: string, serviceId: string): Stored<CatalogueCheck>[] {
    return inGroup(this.ofChecks, `of ${onNode(node, serviceId)}`);
  }

  nodes(): RecordSteps<CatalogueNode> {
    return inSteps(this.ofNodes);
  }

  services(): RecordSteps<CatalogueService> {
    return inSteps(this.ofServices);
  }

  servicesOn(node: string): RecordSteps<CatalogueService> {
    return inSteps(this.ofServices, `node ${plain(node)}`);
  }

  instancesOf(name: string): RecordSteps<CatalogueService> {
    return inSteps(this.ofServices, `name ${plain(name)}`);
  }

  checks(): RecordSteps<CatalogueCheck> {
    return inSteps(this.ofChecks);
  }

  /** Passing checks are in no such group, because nearly all checks pass. */
  checksThatAre(status: 'warning' | 'critical'): RecordSteps<CatalogueCheck> {
    return inSteps(this.ofChecks, `status ${status}`);
  }

  checksOn(node: string): RecordSteps<CatalogueCheck> {
    return inSteps(this.ofChecks, `node ${plain(node)}`);
  }
}

function inGroup<Facts>(view: RecordView<Facts>, group: string): Stored<Facts>[] {
  return view
    .keys(group)
    .sort()
    .map((key) => view.get(key)!);
}

function* inSteps<Facts>(view: RecordView<Facts>, group?: string): RecordSteps<Facts> {
  const keys = yield* sortedInSteps(view.keys(group), byBytes);
  return { [Symbol.iterator]: () => recordsOf(view, keys) };
}

function* recordsOf<Facts>(view: RecordView<Facts>, keys: readonly string[]): Generator<Stored<Facts>> {
  for (const key of keys) yield view.get(key)!;
}
