/**
 * The keyspace's history for watches: the changes of each revision, and the record of a key before a change. The
 * watch hub reads it outside of `apply`, except for `recordBefore`, which it also calls while it is told of that
 * change.
 */
import { TABLE } from '../backend/backend.ts';
import {
  type Key,
  type KeyEvent,
  type KeyRecord,
  type Revision,
  revision as toRevision,
} from '../state/values.ts';
import { recordAt } from './range.ts';
import { decodeRow, placeOfRowKey, type RowPlace, rowKey } from './row.ts';
import type { KeyspaceStore } from './store.ts';

/** All changes of one revision, in sub-revision order. */
export interface RevisionEvents {
  readonly revision: Revision;
  readonly events: readonly KeyEvent[];
}

/** Consecutive revisions. */
export interface HistoryChunk {
  /** Whole revisions in ascending order (C10). None of them is large. */
  readonly revisions: readonly RevisionEvents[];
  /** The first revision after this chunk. Above the current one if there is no more. */
  readonly nextRevision: Revision;
  /** Whether `nextRevision` has too many changes for a chunk. `changesOf` reads it in parts. */
  readonly isLargeNext: boolean;
  /** Bytes of the keys and values read. */
  readonly bytes: number;
}

/** Some of the changes of one revision, in sub-revision order. */
export interface RevisionPart {
  readonly events: readonly KeyEvent[];
  /** The sub-revision at which the next part begins. Undefined: this is the last part. */
  readonly nextSub: number | undefined;
  /** Bytes of the keys and values read. */
  readonly bytes: number;
}

export interface HistoryLimits {
  /** Once this many changes were read, no other revision is begun, or no other change of a large revision. */
  readonly rowsMax: number;
  /** The same limit in bytes of keys and values. */
  readonly bytesMax: number;
}

export interface HistoryChunkLimits extends HistoryLimits {
  /** A revision with more changes is large. */
  readonly changesMax: number;
}

export interface WatchHistory {
  /** True: no change can be read until a restore has ended. */
  readonly isUnloaded?: boolean;
  readonly revision: Revision;
  /** No watch may begin before this revision. 0: nothing was compacted. */
  readonly compactRevision: Revision;
  /** Changes before this revision are gone. Those of the revision itself are kept, including deletions. */
  readonly keptRevision: Revision;
  /** Raises the kept revision to the compact revision. From the first call on, a compaction no longer does so by itself. */
  release(): void;
  /**
   * The changes from revision `from` on, up to the limits, but at least one revision unless the next one is large.
   * `from` is between the kept revision and the current one.
   */
  eventsFrom(from: Revision, limits: HistoryChunkLimits): HistoryChunk;
  /**
   * The changes of one revision from `fromSub` on, up to the limits. There are none if their rows are not written yet. The
   * revision must be kept.
   */
  changesOf(revision: Revision, fromSub: number, limits: HistoryLimits): RevisionPart;
  /** The key's record at the revision before this one. Undefined if there was none or it is not kept. */
  recordBefore(key: Key, revision: Revision): KeyRecord | undefined;
}

export class KeyspaceHistory implements WatchHistory {
  private readonly store: KeyspaceStore;

  constructor(store: KeyspaceStore) {
    this.store = store;
  }

  get isUnloaded(): boolean {
    return this.store.isUnloaded;
  }

  get revision(): Revision {
    return this.store.revision;
  }

  get compactRevision(): Revision {
    return this.store.compactRevision;
  }

  get keptRevision(): Revision {
    return this.store.keptRevision;
  }

  release(): void {
    this.store.heldRevision = this.store.compactRevision;
  }

  eventsFrom(from: Revision, limits: HistoryChunkLimits): HistoryChunk {
    const revisions: RevisionEvents[] = [];
    let rows = 0;
    let bytes = 0;
    let events: KeyEvent[] = [];
    let gathered = 0;
    // Rows above the current revision belong to an entry that is partly applied.
    const afterLast = toRevision(this.store.revision + 1);
    const end = this.store.tombstones.firstMissing(from)?.revision ?? afterLast;
    const span = { from: rowKey(from, 0), to: rowKey(end, 0) };
    for (const { key, value } of this.store.backend.scan(TABLE.revisions, span)) {
      const place = placeOfRowKey(key);
      if (place.revision !== gathered) {
        if (rows >= limits.rowsMax || bytes >= limits.bytesMax)
          return { revisions, nextRevision: place.revision, isLargeNext: false, bytes };
        gathered = place.revision;
        events = [];
        revisions.push({ revision: place.revision, events });
      }
      if (events.length === limits.changesMax) {
        revisions.pop();
        return { revisions, nextRevision: place.revision, isLargeNext: true, bytes };
      }
      events.push(eventOf(place, value));
      rows++;
      bytes += value.length;
    }
    return { revisions, nextRevision: end, isLargeNext: end < afterLast, bytes };
  }

  changesOf(revision: Revision, fromSub: number, limits: HistoryLimits): RevisionPart {
    const events: KeyEvent[] = [];
    let bytes = 0;
    const missing = this.store.tombstones.firstMissing(revision);
    const missingSub = missing?.revision === revision ? missing.sub : undefined;
    const to = missingSub === undefined ? rowKey(revision + 1, 0) : rowKey(revision, missingSub);
    const span = { from: rowKey(revision, fromSub), to };
    for (const { key, value } of this.store.backend.scan(TABLE.revisions, span)) {
      const place = placeOfRowKey(key);
      if (events.length >= limits.rowsMax || bytes >= limits.bytesMax)
        return { events, nextSub: place.sub, bytes };
      events.push(eventOf(place, value));
      bytes += value.length;
    }
    return { events, nextSub: missingSub, bytes };
  }

  recordBefore(key: Key, revision: Revision): KeyRecord | undefined {
    // The answer must not depend on how far the sweep has come (S4).
    if (revision - 1 < this.store.keptRevision) return undefined;
    return recordAt(this.store, key, revision - 1);
  }
}

function eventOf(place: RowPlace, row: Uint8Array): KeyEvent {
  const record = decodeRow(place.revision, row);
  return { kind: record.version === 0 ? 'delete' : 'put', record };
}
