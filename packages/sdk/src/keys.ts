/** Reads and writes of single keys, and lists fetched page by page. */
import type { RangeRequest } from '@synod/client/etcd-messages.ts';
import { RPC } from '@synod/client/rpc.ts';
import type { Cancellable } from './cancellation.ts';
import { type Keys, keyOf, rangeOf } from './key-selection.ts';
import {
  type DeleteOptions,
  type DeleteResult,
  deleteRequest,
  entryOf,
  type PutOptions,
  type PutResult,
  putRequest,
} from './operations.ts';
import type { Requests } from './requests.ts';
import { StoredValue } from './stored-value.ts';
import type { Data } from './text.ts';

/** How to read. */
export interface ReadOptions extends Cancellable {
  /** Reads the state at this revision. */
  readonly revision?: number;
  /** Allows an answer from a member that lags behind. Faster, and works without a leader. */
  readonly stale?: boolean;
}

/** What `synod.list()` yields, and in which order. */
export interface ListOptions extends ReadOptions {
  /** At most so many entries. Default: all. */
  readonly limit?: number;
  /** The order by key. */
  readonly order?: 'ascending' | 'descending';
  /** Leaves the values empty. */
  readonly keysOnly?: boolean;
  /** The number of entries per request. */
  readonly pageSize?: number;
}

const PAGE_ENTRIES = 1_000;
const SORT_BY_KEY = 0;
const SORT_ORDER = { ascending: 0, descending: 2 } as const;

export async function get(
  requests: Requests,
  key: Data,
  options: ReadOptions,
): Promise<StoredValue | undefined> {
  const answer = await requests.call(RPC.range, { key: keyOf(key), ...readFields(options) }, options);
  return entryOf(answer.kvs[0]);
}

export async function count(requests: Requests, keys: Keys, options: ReadOptions): Promise<number> {
  const request = { ...rangeOf(keys), ...readFields(options), count_only: true };
  return (await requests.call(RPC.range, request, options)).count;
}

export async function put(
  requests: Requests,
  key: Data,
  value: Data,
  options: PutOptions & Cancellable,
): Promise<PutResult> {
  const answer = await requests.call(RPC.put, putRequest(key, value, options), options);
  return { revision: answer.header?.revision ?? 0, previous: entryOf(answer.prev_kv) };
}

export async function remove(
  requests: Requests,
  keys: Data | Keys,
  options: DeleteOptions & Cancellable,
): Promise<DeleteResult> {
  const answer = await requests.call(RPC.deleteRange, deleteRequest(keys, options), options);
  const previous = answer.prev_kvs.map((record) => new StoredValue(record));
  return { revision: answer.header?.revision ?? 0, count: answer.deleted, previous };
}

export interface Page {
  readonly entries: readonly StoredValue[];
  /** The revision of the state. The same for all pages of a list. */
  readonly revision: number;
}

/** All pages show the state at the same revision, even if keys change in the meantime. */
export async function* pages(requests: Requests, keys: Keys, options: ListOptions): AsyncGenerator<Page> {
  const { limit = Number.POSITIVE_INFINITY, order = 'ascending', pageSize = PAGE_ENTRIES } = options;
  let range = rangeOf(keys);
  let fields: Partial<RangeRequest> = { ...readFields(options), keys_only: options.keysOnly === true };
  if (order === 'descending')
    fields = { ...fields, sort_order: SORT_ORDER.descending, sort_target: SORT_BY_KEY };
  let left = limit;
  while (left > 0) {
    const answer = await requests.call(
      RPC.range,
      { ...range, ...fields, limit: Math.min(left, pageSize) },
      options,
    );
    const revision = fields.revision || (answer.header?.revision ?? 0);
    yield { entries: answer.kvs.map((record) => new StoredValue(record)), revision };
    const last = answer.kvs.at(-1);
    if (!answer.more || last === undefined) return;
    left -= answer.kvs.length;
    fields = { ...fields, revision };
    range = order === 'ascending' ? { ...range, key: `${last.key}\0` } : { ...range, range_end: last.key };
  }
}

export async function* list(
  requests: Requests,
  keys: Keys,
  options: ListOptions,
): AsyncGenerator<StoredValue> {
  for await (const page of pages(requests, keys, options)) yield* page.entries;
}

function readFields({ revision = 0, stale = false }: ReadOptions): Partial<RangeRequest> {
  return { revision, serializable: stale };
}
