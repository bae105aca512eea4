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
  serviceTopic,
} from '@synod/coordination';
import type { CatalogueView } from '@synod/coordination/catalogue/catalogue-view.ts';
import { type ConsulAnswer, json } from '../calls/answer.ts';
import { type ConsulCall, readModule } from '../calls/consul-call.ts';
import { badRequest, ConsulError } from '../calls/consul-error.ts';
import { type ListSteps, longJson, shownInSteps } from '../calls/long-json.ts';
import { Permits } from '../calls/permits.ts';
import { type RecordFilter, recordFilter, type Shape } from '../filter/record-filter.ts';
import { nodeOfCall } from './agent-node.ts';
import type { Json } from './answers.ts';

/** When a blocking read ends. */
export interface CatalogueWait {
  readonly index: number;
  /** What wakes it. */
  readonly topics: readonly string[];
}

/**
 * Yields the items of a list, or returns the whole answer. For a common read, do not write it as `function*` inside the handler: V8
 * makes a new prototype and hidden class for each such function, which only a full collection frees.
 */
export type CatalogueSteps = (catalogue: CatalogueView, permits: Permits) => ListSteps<unknown>;

/** Answers a read, which may block. Without `list` the answer is an empty list. */
export async function readCatalogue(
  call: ConsulCall,
  waitOf: (catalogue: Catalogue) => CatalogueWait,
  list?: CatalogueSteps,
): Promise<ConsulAnswer> {
  const { service, caller, query } = call;
  const { mode, cacheHeaders } = call.options;
  const headers = { 'x-consul-effective-consistency': mode === 'default' ? 'leader' : mode, ...cacheHeaders };
  let known!: Catalogue;
  const nothing = await call.readState(catalogueModule, (catalogue) => {
    const { index, topics } = waitOf(catalogue);
    known = catalogue;
    return { answer: json([], { index, headers }), topics };
  });
  // There are no peers, so nothing comes from one.
  if (list === undefined || (query.get('peer') ?? '') !== '') return nothing;
  const answer = await longJson(call, {
    key: nearOf(call),
    version: () => known.index,
    begin: () =>
      readModule(service, catalogueModule, false, (catalogue) => {
        const permits = new Permits(catalogue.rights, caller, service.authEnabled);
        return listed(catalogue.view(), permits, waitOf(catalogue).index, list);
      }),
  });
  return { ...answer, headers: { ...headers, ...answer.headers } };
}

function* listed(view: CatalogueView, permits: Permits, index: number, list: CatalogueSteps): ListSteps {
  try {
    const value = yield* list(view, permits);
    permits.check();
    return { index, value, hasHidden: permits.hasHidden };
  } finally {
    view.close();
  }
}

/** For a read that depends on whole tables. */
export function ofTables(
  ...topics: readonly (keyof Catalogue['indexes'])[]
): (catalogue: Catalogue) => CatalogueWait {
  return ({ indexes }) => ({ index: Math.max(...topics.map((table) => indexes[table])), topics });
}

export function ofService(name: string): (catalogue: Catalogue) => CatalogueWait {
  return (catalogue) => ({ index: catalogue.serviceIndex(name), topics: [serviceTopic(name)] });
}

/** Whether the caller may read an instance of a service, and its node as well. */
export function seesInstance(permits: Permits, name: string, { node }: CatalogueService): boolean {
  return permits.sees('service', name) && permits.sees('node', node);
}

/** Whether the caller may read the service or node that a check belongs to. */
export function seesOwner(
  catalogue: Catalogue | CatalogueView,
  permits: Permits,
  check: CatalogueCheck,
): boolean {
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

/** `?near=NODE`, in lower case. `_agent` is the client's own node. */
function nearOf(call: ConsulCall): string {
  const near = call.query.get('near') ?? '';
  return (near === '_agent' ? nodeOfCall(call).facts.name : near).toLowerCase();
}

/** As `shownInSteps`. Members do not measure how far nodes are from each other, so only the node of `?near` comes first. */
export function* nearestFirst<Item>(
  call: ConsulCall,
  finding: Generator<void, Iterable<Item>, void>,
  nodeOf: (record: Item) => string,
  show: (record: Item) => unknown,
): ListSteps<void> {
  const records = yield* finding;
  const near = nearOf(call);
  if (near === '') return yield* shownInSteps(records, show);
  for (const isNear of [true, false])
    yield* shownInSteps(records, (record) =>
      (nodeOf(record).toLowerCase() === near) === isNear ? show(record) : undefined,
    );
}

/** Undefined if the filter does not let the item pass. */
export function passing(passes: RecordFilter, item: Json): Json | undefined {
  return passes(item) ? item : undefined;
}

/** The value of a part of the path. @throws ConsulError if it is empty */
export function required(call: ConsulCall, parameter: string, what: string): string {
  const value = call.parameters[parameter] ?? '';
  if (value === '') throw badRequest(`Missing ${what}`);
  return value;
}

export function nodeOf(catalogue: Pick<Catalogue, 'node'>, name: string): Stored<CatalogueNode> {
  const node = catalogue.node(name);
  if (node === undefined) throw new Error(`the catalogue has the node ${name} of a service`);
  return node;
}
