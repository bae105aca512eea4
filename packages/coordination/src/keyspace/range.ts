/**
 * Reads of ranges, with all options of etcd. The steps are in etcd's order: find the keys, filter by revision, sort,
 * then limit. `count` is the number of keys found, before the filters.
 */
import { type Order, sortedInSteps } from '../order/sorting.ts';
import { type ApplyMeter, UNMETERED } from '../state/apply-meter.ts';
import type { FailureOf, Key, KeyRecord, Revision } from '../state/values.ts';
import type { KeyEntry } from './key-entry.ts';
import type {
  KeyspaceFailure,
  PageQuery,
  PageResult,
  RangeQuery,
  RangeResult,
  SortTarget,
} from './keyspace-commands.ts';
import type { KeyspaceStore } from './store.ts';

/** Answers a query. `current`: the current revision. Inside a transaction it includes the transaction's own changes. */
export function rangeAt(
  store: KeyspaceStore,
  query: RangeQuery,
  current: Revision,
): RangeResult | FailureOf<KeyspaceFailure> {
  const failure = rangeFailure(store, query.revision, current);
  if (failure !== undefined) return failure;
  const reading = new RangeReading(store, query, current);
  reading.read(UNMETERED);
  // The sort is stable, so equal records stay in key order.
  if (query.sort !== undefined) reading.records.sort(recordOrder(query.sort));
  return reading.answer(reading.records);
}

/** As `rangeAt`, but yields when the work of a turn is done. The caller has checked the revision with `rangeFailure`. */
export function* rangeInSteps(
  store: KeyspaceStore,
  query: RangeQuery,
  current: Revision,
  meter: ApplyMeter,
): Generator<void, RangeResult> {
  const reading = new RangeReading(store, query, current);
  while (!reading.read(meter)) yield;
  const { records } = reading;
  return reading.answer(
    query.sort === undefined ? records : yield* sortedInSteps(records, recordOrder(query.sort)),
  );
}

/** A range that is being read. The index must not change meanwhile. */
class RangeReading {
  /** The records found so far that are within the query's revision bounds. */
  readonly records: KeyRecord[] = [];
  private readonly store: KeyspaceStore;
  private readonly query: RangeQuery;
  private readonly current: Revision;
  private readonly atRevision: number;
  private readonly isFiltered: boolean;
  /** One record more than the limit tells whether there are more. A query that sorts or filters has to read all of them. */
  private readonly readMax: number;
  private readonly entries: Iterator<KeyEntry>;
  /** The keys that were found or counted. */
  private count = 0;
  /** Once there are enough records: the first key that is not counted yet. */
  private uncounted: Key | undefined;

  constructor(store: KeyspaceStore, query: RangeQuery, current: Revision) {
    const { span, limit, sort, countOnly } = query;
    this.store = store;
    this.query = query;
    this.current = current;
    this.atRevision = query.revision > 0 ? query.revision : current;
    this.isFiltered = hasBounds(query);
    this.readMax = limit > 0 && sort === undefined && !this.isFiltered ? limit + 1 : Number.POSITIVE_INFINITY;
    this.uncounted = countOnly ? span.from : undefined;
    this.entries = store.index.entriesAt(span, this.atRevision);
  }

  /** Reads until the work of a turn is done. @returns whether everything is read */
  read(meter: ApplyMeter): boolean {
    const { store, query, atRevision } = this;
    while (this.uncounted === undefined) {
      const { done, value: entry } = this.entries.next();
      if (done === true) return true;
      if (this.records.length >= this.readMax) {
        this.uncounted = entry.key;
        break;
      }
      const place = entry.changeAt(atRevision);
      const record = place !== undefined && place.version > 0 ? store.row(place) : undefined;
      if (record !== undefined) {
        this.count++;
        if (!this.isFiltered || isWithinBounds(record, query)) this.records.push(record);
      }
      if (meter.spend(1, record?.value.length)) return false;
    }
    const rest = { from: this.uncounted, to: query.span.to };
    const { count, examined, next } = store.index.countAt(rest, atRevision, meter.limits.keysATurn);
    this.count += count;
    this.uncounted = next;
    // A count of the latest revision examines two blocks at most.
    if (atRevision < store.indexRevision) meter.spend(examined);
    return next === undefined;
  }

  /** `sorted`: the records in the order that the query wants. */
  answer(sorted: readonly KeyRecord[]): RangeResult {
    const { limit, keysOnly } = this.query;
    const more = limit > 0 && sorted.length > limit;
    const shown = more ? sorted.slice(0, limit) : sorted;
    const records = keysOnly ? shown.map(withoutValue) : shown;
    return { kind: 'range', revision: this.current, records, more, count: this.count };
  }
}

/** Why a revision cannot be read. Undefined: it can. */
export function rangeFailure(
  store: KeyspaceStore,
  atRevision: number,
  current: Revision,
): FailureOf<KeyspaceFailure> | undefined {
  if (atRevision > current)
    return {
      kind: 'failure',
      reason: { code: 'revisionInFuture', currentRevision: current },
      revision: current,
    };
  if (atRevision > 0 && atRevision < store.compactRevision)
    return {
      kind: 'failure',
      reason: { code: 'revisionCompacted', compactRevision: store.compactRevision },
      revision: current,
    };
  return undefined;
}

type RevisionBounds = Pick<
  RangeQuery,
  'minModRevision' | 'maxModRevision' | 'minCreateRevision' | 'maxCreateRevision'
>;

/** Whether a query filters records by revision. */
export function hasBounds(query: RevisionBounds): boolean {
  return (
    query.minModRevision > 0 ||
    query.maxModRevision > 0 ||
    query.minCreateRevision > 0 ||
    query.maxCreateRevision > 0
  );
}

/** Whether a record is within a query's revision bounds. */
export function isWithinBounds(record: KeyRecord, query: RevisionBounds): boolean {
  return (
    (query.maxModRevision === 0 || record.modRevision <= query.maxModRevision) &&
    (query.minModRevision === 0 || record.modRevision >= query.minModRevision) &&
    (query.maxCreateRevision === 0 || record.createRevision <= query.maxCreateRevision) &&
    (query.minCreateRevision === 0 || record.createRevision >= query.minCreateRevision)
  );
}

const ORDERS: Readonly<Record<SortTarget, Order<KeyRecord>>> = {
  key: (a, b) => (a.key < b.key ? -1 : a.key > b.key ? 1 : 0),
  version: (a, b) => a.version - b.version,
  createRevision: (a, b) => a.createRevision - b.createRevision,
  modRevision: (a, b) => a.modRevision - b.modRevision,
  value: (a, b) => compareBytes(a.value, b.value),
};

export function recordOrder({ target, order }: NonNullable<RangeQuery['sort']>): Order<KeyRecord> {
  const ascending = ORDERS[target];
  return order === 'descending' ? (a, b) => ascending(b, a) : ascending;
}

/** Lexicographic order. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const difference = a[i]! - b[i]!;
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

const NO_BYTES = new Uint8Array(0);

/** The record as `keysOnly` returns it. */
export function withoutValue(record: KeyRecord): KeyRecord {
  return { ...record, value: NO_BYTES };
}

/** The record of a key at a revision. */
export function recordAt(
  store: KeyspaceStore,
  key: KeyRecord['key'],
  atRevision: number,
): KeyRecord | undefined {
  const place = store.index.get(key)?.changeAt(atRevision);
  return place === undefined || place.version === 0 ? undefined : store.row(place);
}

/** Reads or counts one page of a range, in key order, and tells where the next one begins. */
export function rangePage(
  store: KeyspaceStore,
  query: PageQuery,
  current: Revision,
): PageResult | FailureOf<KeyspaceFailure> {
  const failure = rangeFailure(store, query.revision, current);
  if (failure !== undefined) return failure;
  const atRevision = query.revision > 0 ? query.revision : current;
  if (query.countOnly) {
    const { count, next } = store.index.countAt(query.span, atRevision, query.keysMax, query.countMax);
    return { kind: 'page', revision: current, records: [], count, next };
  }
  const records: KeyRecord[] = [];
  const keys: Key[] = [];
  let bytes = 0;
  let looked = 0;
  let next: Key | undefined;
  for (const entry of store.index.entriesAt(query.span, atRevision)) {
    if (records.length >= query.recordsMax || bytes >= query.bytesMax || looked >= query.keysMax) {
      next = entry.key;
      break;
    }
    looked++;
    const place = entry.changeAt(atRevision);
    if (place === undefined || place.version === 0) continue;
    if (query.skipsRecords) keys.push(entry.key);
    const record = query.skipsRecords ? undefined : store.row(place);
    if (record === undefined) continue;
    records.push(record);
    bytes += record.key.length + record.value.length;
  }
  return { kind: 'page', revision: current, records, keys, next };
}
