/** What all reads of the catalogue have in common: filters, order, and the headers of their answers. */
import {
  type Catalogue,
  type CatalogueCheck,
  type CatalogueNode,
  type CatalogueService,
  catalogueModule,
  ownerOfCheck,
  type Pairs,
  type Stored,
} from '@synod/coordination';
import { type ConsulAnswer, type IndexedAnswer, json } from '../calls/answer.ts';
import type { ConsulCall } from '../calls/consul-call.ts';
import { badRequest, ConsulError } from '../calls/consul-error.ts';
import type { Permits } from '../calls/permits.ts';
import { type RecordFilter, recordFilter, type Shape } from '../filter/record-filter.ts';
import { nodeOfCall } from './agent-node.ts';

export interface CatalogueView {
  readonly value: unknown;
  readonly index: number;
  /** What wakes a blocking read. */
  readonly topics: readonly string[];
}

/** Answers a read, which may block. */
export function readCatalogue(
  call: ConsulCall,
  read: (catalogue: Catalogue, permits: Permits) => CatalogueView,
): Promise<ConsulAnswer> {
  const { mode, cacheHeaders } = call.options;
  const headers = {
    'x-consul-effective-consistency': mode === 'default' ? 'leader' : mode,
    ...cacheHeaders,
  };
  // There are no peers, so nothing comes from one.
  const isOfPeer = (call.query.get('peer') ?? '') !== '';
  return call.readState(catalogueModule, (catalogue, permits) => {
    const { value, index, topics } = read(catalogue, permits);
    const answer: IndexedAnswer = json(isOfPeer ? [] : value, { index, headers });
    return { answer, topics };
  });
}

/** The index and the topics of a read that depends on whole tables. */
export function ofTables(
  { indexes }: Catalogue,
  ...topics: readonly (keyof Catalogue['indexes'])[]
): Omit<CatalogueView, 'value'> {
  return { index: Math.max(...topics.map((table) => indexes[table])), topics };
}

/** The instances of a service whose nodes the caller may read as well. */
export function instancesSeen(
  catalogue: Catalogue,
  permits: Permits,
  name: string,
): readonly Stored<CatalogueService>[] {
  return catalogue
    .instancesOf(name)
    .filter(({ facts }) => permits.sees('service', name) && permits.sees('node', facts.node));
}

/** Whether the caller may read the service or node that a check belongs to. */
export function seesOwner(catalogue: Catalogue, permits: Permits, check: CatalogueCheck): boolean {
  return ownerOfCheck(catalogue, check).every(({ kind, name }) => permits.sees(kind, name));
}

/** The filter of a request, which lets everything through if there is none. @throws ConsulError */
export function filterOf({ query }: Pick<ConsulCall, 'query'>, shape: Shape): RecordFilter {
  const source = query.get('filter') ?? '';
  if (source === '') return () => true;
  try {
    return recordFilter(source, shape);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    throw new ConsulError(500, `Failed to create boolean expression evaluator: ${error.message}`);
  }
}

/** `?node-meta=key:value`, all of which must match. */
export function nodeFilterOf({ query }: ConsulCall): (node: CatalogueNode) => boolean {
  const wanted = query.getAll('node-meta').map((pair): readonly [string, string] => {
    const colon = pair.indexOf(':');
    return colon < 0 ? [pair, ''] : [pair.slice(0, colon), pair.slice(colon + 1)];
  });
  return ({ meta }) => wanted.every(([name, value]) => valueIn(meta, name) === value);
}

function valueIn(meta: Pairs | undefined, name: string): string | undefined {
  return meta?.find((pair) => pair.name === name)?.value;
}

/**
 * `?near=NODE`. Members do not measure how far nodes are from each other, so only the named node comes first. `_agent` is the client's
 * own node.
 */
export function nearestFirst<Item>(
  call: ConsulCall,
  items: readonly Item[],
  nodeOf: (item: Item) => string,
): readonly Item[] {
  const near = call.query.get('near') ?? '';
  if (near === '') return items;
  const name = (near === '_agent' ? nodeOfCall(call).facts.name : near).toLowerCase();
  const isNear = (item: Item): boolean => nodeOf(item).toLowerCase() === name;
  return [...items.filter(isNear), ...items.filter((item) => !isNear(item))];
}

/** The value of a part of the path. @throws ConsulError if it is empty */
export function required(call: ConsulCall, parameter: string, what: string): string {
  const value = call.parameters[parameter] ?? '';
  if (value === '') throw badRequest(`Missing ${what}`);
  return value;
}

export function nodeOf(catalogue: Catalogue, name: string): Stored<CatalogueNode> {
  const node = catalogue.node(name);
  if (node === undefined) throw new Error(`the catalogue has the node ${name} of a service`);
  return node;
}
