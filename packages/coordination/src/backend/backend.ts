/**
 * The Backend port: an ordered byte store for state that outgrows the heap.
 *
 * Reads see writes at once. `commit` makes everything written before the call durable as one atomic step. After a
 * power cut the store has exactly the state of an earlier commit. The applied index is in the same commit, so it
 * always matches, and replay of the journal restores the rest.
 *
 * One exception lets an implementation write a large commit in parts: rows put into the revisions' table may become
 * durable before the rest of their commit. After a power cut some of them may be there without it. The keyspace
 * recognises them by their revision, which is above the committed one, and removes them when it loads.
 *
 * A row is found by table and key. Keys are in byte order. Implementations pass the contract suite in
 * ../../test/backend/contract-suite.ts.
 */

import type { DiskCallback } from '@synod/consensus';

/** The number of a table, from 0 to 254. Part of the store's format. */
export type Table = number;

/** The tables of the first release. Later modules define their own (state/state-module.ts). */
export const TABLE = {
  meta: 0,
  revisions: 1,
  leases: 2,
  members: 3,
  origins: 4,
  alarms: 5,
  auth: 6,
} as const;

export interface Row {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface ScanOptions {
  /** The first key, inclusive. Undefined: from the start. */
  readonly from?: Uint8Array | undefined;
  /** The end, exclusive. Undefined: to the last key. */
  readonly to?: Uint8Array | undefined;
  readonly reverse?: boolean;
  readonly limit?: number;
  /**
   * The bytes of a row are valid only until the next read. For scans of everything, where copies would cost more than
   * all the rest.
   */
  readonly borrowed?: boolean;
}

export interface BackendReader {
  /** The row's value. The caller may keep the bytes but must not change them. */
  get(table: Table, key: Uint8Array): Uint8Array | undefined;
  /** Rows in key order. Rows may be written during the scan, which may or may not show them. */
  scan(table: Table, options: ScanOptions): Iterable<Row>;
}

export interface Backend extends BackendReader {
  put(table: Table, key: Uint8Array, value: Uint8Array): void;
  remove(table: Table, key: Uint8Array): void;
  /**
   * Makes everything written so far durable in one step. Reads and writes go on meanwhile. Further calls wait their
   * turn.
   */
  commit(done: (error: Error | undefined) => void): void;
  /** Commits wait until the store is copied, however long that takes. */
  readonly isDefragmenting?: boolean;
  /** As `commit`, but only for rows that may go ahead of their commit (see above), so that they leave the memory. */
  writeAhead?(done: (error: Error | undefined) => void): void;
  /** A consistent view of everything written so far, committed or not. Later writes do not change it. */
  view(): BackendView;
  /** Begins an empty store that is filled and then replaces this one in one durable step. */
  beginReplace(): BackendReplacement;
  /** Without them, a snapshot is a file before it is a store. */
  readonly received?: ReceivedStores;
  /** Without it, every start builds the index of keys from all rows. */
  readonly cache?: RowCache;
  /**
   * Returns unused space to the disk. Reads and writes go on, commits wait. An error leaves the store as it was. A
   * call during another one ends together with it.
   */
  defragment(done: (error: Error | undefined) => void): void;
  /** Changes whenever a long commit or a defragmentation gets further. */
  readonly progress?: number;
  /** Rows written and not yet durable. After a crash the journal's replay has to restore them. */
  readonly pendingRows: number;
  /** Bytes written that `sizes` does not count yet. */
  readonly pendingBytes: number;
  /** How many bytes the store takes on disk, and how many of them are in use. */
  sizes(): { readonly totalBytes: number; readonly usedBytes: number };
  close(): Promise<void>;
}

export interface BackendView extends BackendReader {
  /** By how much the store has grown, because it cannot use the pages of this view again. */
  heldBytes?(): number;
  close(): void;
}

export interface BackendReplacement extends FilledStore {
  put(table: Table, key: Uint8Array, value: Uint8Array): void;
}

export interface FilledStore {
  /** Reads what was put. Nothing is put after this call. */
  rows?(): BackendReader;
  /** When it returns, reads see the new rows. `done` is called once they are durable. */
  finish(done: (error: Error | undefined) => void): void;
  abort(): void;
}

/** The stores that other members have sent, by their applied index. See `ImageStreams`. */
export interface ReceivedStores {
  begin(index: number): ArrivingStore;
  /** A store that was kept. Its `abort` leaves it there. Undefined: it is missing or damaged. */
  open(index: number): FilledStore | undefined;
  discard(isStale: (index: number) => boolean): void;
}

export interface ArrivingStore extends Pick<BackendReplacement, 'put' | 'abort'> {
  waits(resume: () => void): boolean;
  /** The store survives a power cut from `done` on. */
  keep(done: DiskCallback): void;
}

/** Holds bytes that were derived from the first rows of the revisions' table, for as long as these rows stay the same. It may lose them at any time. */
export interface RowCache {
  /** The saved pieces, or none. An empty piece is only a pause. Those that were read count only if the end is reached. @throws MalformedBytes */
  read(): Iterable<Uint8Array>;
  /** Takes the pieces in spare time, and then replaces the saved ones. The rows must be committed. Only one save runs at a time. */
  save(content: CacheContent, done: (isSaved: boolean) => void): void;
  discard(): void;
}

export interface CacheContent {
  /** The rows are those below this key. */
  readonly end: Uint8Array;
  readonly rowCount: number;
  /** Asked before each step. It must be false once one of the rows may have changed. */
  isWanted(): boolean;
  /** Undefined at the end. */
  next(): Uint8Array | undefined;
}
