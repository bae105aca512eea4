/** Derives from the rows of the keyspace what it keeps in memory. */
import { type BackendReader, type Row, type RowCache, TABLE } from '../backend/backend.ts';
import { SortedKeys } from '../order/sorting.ts';
import { eachRow, type LoadSteps, ROWS_A_STEP } from '../state/load-steps.ts';
import { readMeta } from '../state/meta-row.ts';
import { TextMap } from '../state/text-map.ts';
import {
  type Key,
  type LeaseId,
  NO_LEASE,
  NO_SESSION,
  type SessionId,
  revision as toRevision,
} from '../state/values.ts';
import { IndexBuilder } from './index-builder.ts';
import { decodeRow, placeOfRowKey, rowKey } from './row.ts';
import { readSavedIndex } from './saved-index.ts';
import { type DerivedKeyspace, FIRST_REVISION, NEVER_COMPACTED } from './store.ts';

/**
 * Ignores rows above the revision, which went ahead of a commit that never ended.
 * @param cache of the same rows. With a saved index, only the later rows are read
 * @throws MalformedBytes
 */
export function* deriveKeyspace(rows: BackendReader, cache?: RowCache): LoadSteps<DerivedKeyspace> {
  const { revision = FIRST_REVISION, compactedTo = NEVER_COMPACTED } = readMeta(rows) ?? {};
  const found = cache && (yield* readSavedIndex(cache.read()));
  const saved = found !== undefined && found.revision <= revision ? found : undefined;
  const builder = new IndexBuilder();
  const { leaseOfKey = new TextMap<Key, LeaseId>(), sessionOfKey = new TextMap<Key, SessionId>() } =
    saved ?? {};
  const savedRowCount = saved?.rowCount ?? 0;
  let rowCount = savedRowCount;
  const span = { from: saved && rowKey(saved.revision + 1, 0), to: rowKey(revision + 1, 0) };
  const add = ({ key, value }: Row): void => {
    rowCount++;
    const place = placeOfRowKey(key);
    const row = decodeRow(place.revision, value);
    if (saved === undefined) builder.add(row, place.sub);
    else saved.index.change(row.key, place.revision, place.sub, row.version, row.createRevision);
    if (row.lease !== NO_LEASE) leaseOfKey.set(row.key, row.lease);
    else if (leaseOfKey.size > 0) leaseOfKey.delete(row.key);
    const session = row.lock?.session ?? NO_SESSION;
    if (session !== NO_SESSION) sessionOfKey.set(row.key, session);
    else if (sessionOfKey.size > 0) sessionOfKey.delete(row.key);
  };
  for (const _ of eachRow(rows, TABLE.revisions, add, span)) {
    yield* builder.makeRoom();
    yield;
  }
  const index = saved?.index ?? (yield* builder.finish());
  const keysOfLease = yield* keysByLease(leaseOfKey);
  return {
    revision: toRevision(revision),
    compactedTo,
    rowCount,
    savedRowCount,
    index,
    leaseOfKey,
    keysOfLease,
    sessionOfKey,
  };
}

function* keysByLease(leaseOfKey: TextMap<Key, LeaseId>): LoadSteps<Map<LeaseId, SortedKeys>> {
  const keysOfLease = new Map<LeaseId, SortedKeys>();
  let count = 0;
  for (const [key, lease] of leaseOfKey) {
    const keys = keysOfLease.get(lease) ?? new SortedKeys();
    keysOfLease.set(lease, keys);
    keys.add(key);
    if (++count % ROWS_A_STEP === 0) yield;
  }
  return keysOfLease;
}
