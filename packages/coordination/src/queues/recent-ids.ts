/**
 * Ids with a value each, remembered for a window of queue time. Ids that came together share a row, so random ids
 * cause no random writes. Memory has only a hash of each id with the number of its row.
 */

import { COUNT, fieldsOf, LATIN1, listOf } from '@synod/consensus/bytes/fields.ts';
import type { Backend, BackendReader, Row } from '../backend/backend.ts';
import { SortedPairs } from '../order/sorted-pairs.ts';
import { rowOf } from '../state/field-codec.ts';
import { eachRow, type LoadSteps } from '../state/load-steps.ts';
import { present } from '../state/present.ts';
import { REMEMBERED_IDS_MAX } from './limits.ts';
import type { StampTime } from './queue-part.ts';
import { FACTS_TABLE, rowKey, rowsOf, secondOf } from './queue-rows.ts';

interface RecentId {
  readonly stamp: number;
  readonly id: string;
  readonly value: string;
}

interface Bundle {
  /** In queue time. */
  readonly endsMs: number;
  readonly ids: readonly RecentId[];
}

const BUNDLE_ROW = rowOf(
  1,
  fieldsOf<Bundle>({
    endsMs: COUNT,
    ids: listOf(fieldsOf<RecentId>({ stamp: COUNT, id: LATIN1, value: LATIN1 })),
  }),
);
const BUNDLE_IDS_MAX = 32;
/** Has the ids that await a tick. Bundles are numbered from 1, and later ones end later. */
const AWAITING_ROW = 0;

export class RecentIds {
  private readonly backend: Backend;
  private readonly section: number;
  /** Never falls. */
  private readonly windowMs: () => number;
  /** The rows of bundles, by the hashes of their ids and by their ends. */
  private byHash = new SortedPairs();
  private byEnd = new SortedPairs();
  /** By id, in the order in which they came. */
  private awaiting = new Map<string, RecentId>();

  constructor(
    backend: Backend,
    { section, windowMs }: { readonly section: number; readonly windowMs: () => number },
  ) {
    this.backend = backend;
    this.section = section;
    this.windowMs = windowMs;
  }

  get isFull(): boolean {
    return this.byHash.size + this.awaiting.size >= REMEMBERED_IDS_MAX;
  }

  get awaitsTick(): boolean {
    return this.awaiting.size > 0;
  }

  get nextExpiryMs(): number {
    return this.byEnd.first()?.rank ?? Number.POSITIVE_INFINITY;
  }

  /** The latest value of an id. */
  get(id: string): string | undefined {
    let found = this.awaiting.get(id);
    const hash = hashOf(id);
    for (const row of this.byHash.numbers(Number.POSITIVE_INFINITY, { from: hash, to: hash }).reverse())
      found ??= this.read(row).ids.find((recent) => recent.id === id);
    return found?.value;
  }

  remember(recent: RecentId): void {
    this.awaiting.set(recent.id, recent);
  }

  learnTime({ seen, atMs }: StampTime): void {
    const ids = [...this.awaiting.values()].filter(({ stamp }) => stamp <= seen);
    for (const { id } of ids) this.awaiting.delete(id);
    for (let at = 0; at < ids.length; at += BUNDLE_IDS_MAX) {
      const row = (this.byEnd.last()?.number ?? AWAITING_ROW) + 1;
      const bundle = { endsMs: atMs + this.windowMs(), ids: ids.slice(at, at + BUNDLE_IDS_MAX) };
      this.write(row, bundle);
      this.index(row, bundle);
    }
  }

  /** Forgets about `countMax` ids whose window has ended. */
  passTime(nowMs: number, countMax: number): void {
    for (let count = 0; count < countMax && this.nextExpiryMs <= nowMs; ) {
      const row = present(this.byEnd.first(), 'ids expire only if there are some').number;
      const { endsMs, ids } = this.read(row);
      for (const { id } of ids) this.byHash.delete(hashOf(id), row);
      this.byEnd.delete(endsMs, row);
      this.backend.remove(FACTS_TABLE, rowKey(this.section, row));
      count += ids.length;
    }
  }

  clear(): void {
    this.byHash = new SortedPairs();
    this.byEnd = new SortedPairs();
    this.awaiting.clear();
  }

  *prepareLoad(rows: BackendReader): LoadSteps<() => void> {
    const next = new RecentIds(this.backend, { section: this.section, windowMs: this.windowMs });
    yield* eachRow(rows, FACTS_TABLE, (row) => next.loadRow(row), rowsOf(this.section));
    return () => {
      this.byHash = next.byHash;
      this.byEnd = next.byEnd;
      this.awaiting = next.awaiting;
    };
  }

  store(): void {
    this.write(AWAITING_ROW, { endsMs: 0, ids: [...this.awaiting.values()] });
  }

  private loadRow({ key, value }: Row): void {
    const bundle = BUNDLE_ROW.decode(value);
    if (secondOf(key) !== AWAITING_ROW) this.index(secondOf(key), bundle);
    else for (const recent of bundle.ids) this.remember(recent);
  }

  private index(row: number, { endsMs, ids }: Bundle): void {
    this.byEnd.add(endsMs, row);
    for (const hash of new Set(ids.map(({ id }) => hashOf(id)))) this.byHash.add(hash, row);
  }

  private read(row: number): Bundle {
    return BUNDLE_ROW.decode(
      present(this.backend.get(FACTS_TABLE, rowKey(this.section, row)), 'an indexed row of ids is stored'),
    );
  }

  private write(row: number, bundle: Bundle): void {
    this.backend.put(FACTS_TABLE, rowKey(this.section, row), BUNDLE_ROW.encode(bundle));
  }
}

/** FNV-1a. Two ids with one hash only cost a read. */
function hashOf(id: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < id.length; at++) hash = Math.imul(hash ^ id.charCodeAt(at), 0x01000193);
  return hash;
}
