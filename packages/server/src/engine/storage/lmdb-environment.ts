/**
 * One LMDB environment: a single file with all tables. Keys are prefixed with the number of their table. Every
 * transaction is synced; no setting trades durability for speed.
 */
import { close, closeSync, fstatSync, fsync, fsyncSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';
import { latin1Decode, useLatin1Decoder } from '@synod/consensus';
import { DiskFailure } from '@synod/consensus/journal/journal-error.ts';
import { type BackendReader, type Row, type ScanOptions, TABLE, type Table } from '@synod/coordination';
import { syncAhead, syncPath } from '@synod/network/files/durable-files.ts';
import { crc32 } from '@synod/runtime/checksums/fast-crc.ts';
import { toDiskError } from '@synod/runtime/storage/disk-error.ts';
import { spaceNow } from '@synod/runtime/volume/volume-space.ts';
import { open, type RootDatabase, TransactionFlags } from 'lmdb';
import { type OverlayWrite, REMOVED } from './overlay.ts';
import { allowsSum, encodeSum, rowSum, SUM_KEY, SUM_TABLE } from './store-sum.ts';

// Keys are decoded at every start and by every put. This takes a fifth of the time of Node's own method.
useLatin1Decoder((bytes) => Buffer.prototype.latin1Slice.call(bytes, 0, bytes.length));

/** Address space, not memory, since LMDB maps the file. It grows by itself; this only avoids remapping. */
const MAP_BYTES = 1024 * 1024 * 1024;

const OWNER_ONLY = 0o600;

/** Pages that every LMDB file uses, even an empty one. */
const META_PAGES = 2;

/** A disk with no more free space than this counts as full, because a transaction of LMDB often needs more. */
const FULL_DISK_FREE_BYTES_MAX = 16 * 1024 * 1024;

/** Rows and bytes of a replacement written in one transaction, whichever limit is reached first. */
const FILL_ROWS = 10_000;
const FILL_BYTES = 4 * 1024 * 1024;

/** A replacement is synced in the background. If the disk lags by this much, the thread waits for it. */
const FILL_UNSYNCED_BYTES_MAX = 32 * 1024 * 1024;

/** Old rows are read for the checksum in slices. A slice is as long as the pause before it, within these bounds. */
const LOOKUP_SLICE_MS = { least: 0.5, most: 10 };
const LOOKUPS_A_CLOCK_READ = 32;

/**
 * macOS lets a process hold ten locks of LMDB (kern.sysv.semume), and a transaction that is refused its lock never ends. The other
 * locks are for synchronous transactions, new readers and copies.
 */
const WRITERS_MAX = 6;
/** Of all stores in this process. */
const turns = { taken: 0, waiting: [] as (() => void)[] };

type Database = RootDatabase<Uint8Array, Uint8Array>;
type Transaction = ReturnType<Database['useReadTransaction']>;

/** LMDB keeps its table of readers beside the data. It is useless after the process ends. */
const readersPath = (path: string): string => `${path}-lock`;

/** More than LMDB needs for its 126 readers. */
const READERS_BYTES = 16 * 1024;

export function removeEnvironment(path: string): void {
  rmSync(path, { force: true });
  rmSync(readersPath(path), { force: true });
}

/**
 * Fills LMDB's reader table with zeros. LMDB itself only maps the file, so on a full disk the first access would kill
 * the process (SIGBUS). Here a full disk is an error.
 * @throws Error of the file system
 */
function makeReaders(path: string): void {
  rmSync(readersPath(path), { force: true });
  writeFileSync(readersPath(path), new Uint8Array(READERS_BYTES), { flag: 'wx', mode: OWNER_ONLY });
}

export class LmdbEnvironment implements BackendReader {
  /** Path of the data file. The file stays open, so renaming it has no effect here. */
  readonly path: string;
  /** Where the store stays. A copy is opened in a directory that is then removed. */
  private readonly directory: string;
  private readonly database: Database;
  /** Open as long as the environment, to sync the file whatever its current name is. */
  private readonly descriptor: number;
  /** Rows of a replacement that are not part of a transaction yet: each key with its table, and then its value. */
  private filling: Uint8Array = NO_BYTES;
  /** Where each of those keys and values ends. */
  private fillingEnds: number[] = [];
  /** The highest key of the replacement. */
  private lastFilled: Uint8Array = NO_BYTES;
  /** Whether the replacement gets a checksum. */
  private fillsSum = false;
  private unsyncedBytes = 0;
  /** The sync of a replacement that runs in the background. */
  private fillSync: Promise<void> | undefined;
  private fillError: Error | undefined;
  /** Readers of older trees. LMDB must not be closed while there are any. */
  private openReads = 0;
  /** Called when the last reader ends, while a close waits for it. */
  private whenUnread: (() => void) | undefined = undefined;

  /** The last transaction, which may still wait for its turn. */
  private writing: Promise<unknown> | undefined = undefined;

  /** The checksum of the rows, including those of a running transaction (store-sum.ts). */
  private sum: number;

  /** The directory must exist. @throws the error of LMDB if the file cannot be opened */
  constructor(path: string, copyOf?: LmdbEnvironment) {
    this.path = path;
    this.directory = copyOf?.directory ?? dirname(path);
    makeReaders(path);
    const options = {
      path,
      noSubdir: true,
      encoder: BORROWED_VALUES,
      keyEncoder: ROW_KEYS,
      mapSize: MAP_BYTES,
      permissionsMode: OWNER_ONLY,
      // A commit ends when it is synced.
      overlappingSync: false,
      // Make each commit a batch of its own. For batches that the binding collects in a turn, it creates a promise
      // whose rejection cannot be handled.
      eventTurnBatching: false,
      cache: false,
    };
    this.database = open<Uint8Array, Uint8Array>(options);
    this.descriptor = openSync(path, 'r+');
    try {
      // LMDB does not sync the meta pages of a new file. Without them, the pages of the first commit would look like damage.
      fsyncSync(this.descriptor);
      this.startFreeList();
    } catch (error) {
      void this.close();
      throw error;
    }
    this.sum = copyOf?.sum ?? this.readSum();
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return this.database.get(prefixed(table, key))?.slice();
  }

  scan(table: Table, options: ScanOptions): Iterable<Row> {
    return scanRows(this.database, table, options, undefined);
  }

  /** Writes rows in one durable transaction. @returns the error, if there was one */
  write(writes: Iterable<OverlayWrite>): Promise<Error | undefined> {
    const writing = this.writeInTurn(writes);
    this.writing = writing;
    return writing;
  }

  /** Adds a row to a store that is not in use yet. Durable only after `syncNow`, or `endFill` and `syncFill`. */
  fill(table: Table, key: Uint8Array, value: Uint8Array): void {
    const bytes = 1 + key.length + value.length;
    if (this.fillingEnds.length >= 2 * FILL_ROWS || (this.fillingEnds.at(-1) ?? 0) + bytes > FILL_BYTES) {
      this.writeFilling();
      this.syncMeanwhile();
    }
    if (bytes > this.filling.length) this.filling = new Uint8Array(Math.max(FILL_BYTES, bytes));
    const start = this.fillingEnds.at(-1) ?? 0;
    this.filling[start] = table;
    this.filling.set(key, start + 1);
    this.filling.set(value, start + 1 + key.length);
    this.fillingEnds.push(start + 1 + key.length, start + bytes);
    this.fillsSum ||= table === TABLE.meta && allowsSum(value);
    this.unsyncedBytes += bytes;
  }

  /** Whether a caller of `fill` should pause, so that the thread need not wait for the disk. If so, `resume` is called later. */
  waitsForDisk(resume: () => void): boolean {
    if (this.fillSync === undefined || this.unsyncedBytes < FILL_UNSYNCED_BYTES_MAX - 2 * FILL_BYTES)
      return false;
    void this.fillSync.then(() => setImmediate(resume));
    return true;
  }

  /** Makes all rows of `fill` readable. */
  endFill(): void {
    if (this.filling.length === 0) return;
    this.writeFilling(this.fillsSum);
    this.filling = NO_BYTES;
  }

  /** As `syncNow`, off the thread. */
  async syncFill(): Promise<void> {
    const synced = promisify(fsync)(this.descriptor);
    this.writing = synced.catch(ended);
    await synced;
    await this.fillSync;
    if (this.fillError !== undefined) throw this.fillError;
  }

  /** Makes the rows count as correct from the next transaction on. */
  acceptRows(): void {
    this.sum = this.sumOfRows();
  }

  /**
   * Throws if a write was lost. The local file systems of Linux report the loss to every open descriptor: see fsync(2).
   * @returns the error of a background sync that is still running, for systems that report it only once
   */
  syncNow(): Promise<Error | undefined> {
    if (this.fillError !== undefined) throw this.fillError;
    this.endFill();
    fsyncSync(this.descriptor);
    return Promise.resolve(this.fillSync).then(() => this.fillError);
  }

  /** The current tree, unchanged until `close`. */
  beginRead(): BackendReader & { close(): void } {
    const transaction = this.database.useReadTransaction();
    const { database } = this;
    this.openReads++;
    let isOpen = true;
    return {
      get: (table, key) => {
        for (const row of scanRows(database, table, { from: key, limit: 1 }, transaction))
          if (Buffer.compare(row.key, key) === 0) return row.value;
        return undefined;
      },
      scan: (table, options) => scanRows(database, table, options, transaction),
      close: () => {
        if (!isOpen) return;
        isOpen = false;
        transaction.done();
        this.readEnded();
      },
    };
  }

  /**
   * Writes the current tree to a new file, without unused pages. LMDB does this on a thread of its own. The file is
   * durable when this resolves.
   * @returns the error, if there was one
   */
  async copyTo(path: string): Promise<Error | undefined> {
    this.openReads++;
    try {
      await this.database.backup(path, true);
      await syncPath(path);
      return undefined;
    } catch (error) {
      return inPlainWords(asError(error), this.directory);
    } finally {
      this.readEnded();
    }
  }

  sizes(): { totalBytes: number; usedBytes: number } {
    const totalBytes = fstatSync(this.descriptor).size;
    const stats = this.database.getStats() as Readonly<Record<string, number | undefined>>;
    const pages =
      META_PAGES +
      (stats['treeBranchPageCount'] ?? 0) +
      (stats['treeLeafPageCount'] ?? 0) +
      (stats['overflowPages'] ?? 0);
    return { totalBytes, usedBytes: Math.min(totalBytes, pages * (stats['pageSize'] ?? 0)) };
  }

  /** Waits for the running transaction and for all readers of older trees. */
  async close(): Promise<void> {
    await this.writing;
    // The caller that waited for the commit got this error already.
    await this.database.committed.then(ended, ended);
    if (this.openReads > 0) await new Promise<void>((resolve) => (this.whenUnread = resolve));
    await this.database.close();
    // The last close of a replaced file frees all its pages.
    await promisify(close)(this.descriptor);
  }

  private async writeInTurn(writes: Iterable<OverlayWrite>): Promise<Error | undefined> {
    if (++turns.taken > WRITERS_MAX) await new Promise<void>((resolve) => turns.waiting.push(resolve));
    try {
      const rows = await this.subtractOldRows(writes);
      await this.database.batch(() => this.writeRows(rows));
      await this.database.flushed;
      return undefined;
    } catch (error) {
      return inPlainWords(await reasonOf(error), this.directory);
    } finally {
      turns.taken--;
      turns.waiting.shift()?.();
    }
  }

  /**
   * Works around a bug of lmdb 3.5. A defragmented file has an empty tree of free pages. If the first record of that tree
   * is too large for a leaf, `mdb_page_alloc` reads the empty leaf and crashes. Rewriting one row adds a small record
   * first, and the tree never becomes empty again.
   */
  private startFreeList(): void {
    const { database } = this;
    const { free, entryCount } = database.getStats() as { free: { entryCount: number }; entryCount: number };
    if (free.entryCount > 0 || entryCount === 0) return;
    for (let table = 0; table < SUM_TABLE; table++) {
      const [row] = this.scan(table, { limit: 1 });
      if (row === undefined) continue;
      database.transactionSync(() => void database.putSync(prefixed(table, row.key), row.value));
      return;
    }
  }

  private readSum(): number {
    const stored = this.database.get(SUM_KEY);
    return stored === undefined ? this.sumOfRows() : Buffer.from(stored).readUInt32LE();
  }

  private sumOfRows(): number {
    let sum = 0;
    for (let table = 0; table < SUM_TABLE; table++)
      for (const { key, value } of this.scan(table, { borrowed: true }))
        sum = (sum + rowSum(prefixed(table, key), value)) >>> 0;
    return sum;
  }

  /** Each key may come only once, because reads do not see the running transaction. */
  private async subtractOldRows(writes: Iterable<OverlayWrite>): Promise<OverlayWrite[]> {
    const isNew = this.newRowTest();
    const rows: OverlayWrite[] = [];
    let lookups = 0;
    let sliceEndMs = performance.now() + LOOKUP_SLICE_MS.least;
    for (const row of writes) {
      rows.push(row);
      if (isNew(row.table, row.key)) continue;
      this.subtractRow(borrowedKey(row.table, row.key));
      if (++lookups % LOOKUPS_A_CLOCK_READ > 0 || performance.now() < sliceEndMs) continue;
      const pausedMs = performance.now();
      await nextTurn();
      const nowMs = performance.now();
      sliceEndMs = nowMs + Math.min(LOOKUP_SLICE_MS.most, Math.max(LOOKUP_SLICE_MS.least, nowMs - pausedMs));
    }
    return rows;
  }

  /** Most rows come after all others of their table, and so need no lookup. The test is for the rows of one transaction. */
  private newRowTest(): (table: Table, key: string) => boolean {
    const lastKeys: string[] = [];
    return (table, key) => {
      if (lastKeys[table] === undefined) {
        const [last] = this.scan(table, { reverse: true, limit: 1 });
        lastKeys[table] = latin1Decode(last?.key ?? NO_BYTES);
      }
      if (key <= lastKeys[table]) return false;
      lastKeys[table] = key;
      return true;
    };
  }

  /** This must not pause. While a transaction of the binding is open across turns, views see its rows, and the process cannot exit. */
  private writeRows(rows: readonly OverlayWrite[]): void {
    let hasSum = this.database.doesExist(SUM_KEY);
    for (const { table, key, value } of rows) {
      const bytes = borrowedKey(table, key);
      if (value === REMOVED) void this.database.remove(bytes);
      else {
        this.sum = (this.sum + rowSum(bytes, value)) >>> 0;
        hasSum ||= table === TABLE.meta && allowsSum(value);
        void this.database.put(bytes, value);
      }
    }
    if (hasSum) void this.database.put(SUM_KEY, encodeSum(this.sum));
  }

  private subtractRow(key: Uint8Array): void {
    const value = this.database.get(key);
    if (value !== undefined) this.sum = (this.sum - rowSum(key, value)) >>> 0;
  }

  private readEnded(): void {
    this.openReads--;
    if (this.openReads === 0) this.whenUnread?.();
  }

  /** Rows that come in order are appended, which fills their pages. So the checksum, whose key is the highest, comes last. */
  private writeFilling(withSum = false): void {
    const { database, filling, fillingEnds: ends } = this;
    this.fillingEnds = [];
    const { ABORTABLE, SYNCHRONOUS_COMMIT, NO_SYNC_FLUSH } = TransactionFlags;
    database.transactionSync(
      () => {
        let last = this.lastFilled;
        for (let at = 0, start = 0; at < ends.length; start = ends[at + 1]!, at += 2) {
          const key = filling.subarray(start, ends[at]);
          const value = filling.subarray(ends[at], ends[at + 1]);
          if (isBefore(last, key)) {
            database.putSync(key, value, APPEND);
            last = key;
          } else {
            this.subtractRow(key);
            database.putSync(key, value);
          }
          this.sum = (this.sum + crc32(filling.subarray(start, ends[at + 1]))) >>> 0;
        }
        this.lastFilled = last.slice();
        if (withSum) database.putSync(SUM_KEY, encodeSum(this.sum));
      },
      ABORTABLE | SYNCHRONOUS_COMMIT | NO_SYNC_FLUSH,
    );
  }

  /** Leaves little for the last sync. */
  private syncMeanwhile(): void {
    if (this.fillSync !== undefined && this.unsyncedBytes < FILL_UNSYNCED_BYTES_MAX) return;
    this.unsyncedBytes = 0;
    if (this.fillSync !== undefined) fsyncSync(this.descriptor);
    this.fillSync ??= syncAhead(this.path).then((error) => {
      this.fillError ??= error;
      this.fillSync = undefined;
    });
  }
}

/** The binding first reports that a commit failed. The reason follows a moment later, by a promise in that error. */
async function reasonOf(error: unknown): Promise<Error> {
  const why = error instanceof Error && 'commitError' in error ? error.commitError : undefined;
  return Promise.resolve(why).then(
    () => asError(error),
    (reason) => asError(reason),
  );
}

/** LMDB reports a write that a full disk cut short as an input/output error. Name the real cause for operators. */
function inPlainWords(reason: Error, directory: string): Error {
  const { freeBytes } = spaceNow(directory);
  if (freeBytes > FULL_DISK_FREE_BYTES_MAX) return reason;
  const message = `no space left on the device: ${freeBytes} bytes free (${reason.message})`;
  return Object.assign(new Error(message, { cause: reason }), { code: 'ENOSPC' });
}

/** Marks errors of the system and of LMDB, which have a code, so that they are not reported as bugs. */
export function onDisk<Result>(path: string, step: () => Result): Result {
  try {
    return step();
  } catch (error) {
    if (!(error instanceof Error && 'code' in error)) throw error;
    throw new DiskFailure(toDiskError(path, inPlainWords(error, dirname(path))));
  }
}

function ended(): void {}

function asError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}

/** Syncs a directory, which makes the names in it durable. */
export function syncDirectory(directory: string, done: (error: Error | undefined) => void): void {
  const descriptor = openSync(directory, 'r');
  fsync(descriptor, (error) => {
    closeSync(descriptor);
    done(error ?? undefined);
  });
}

/**
 * LMDB's binding reads every value into one buffer, which the next read overwrites. Returning a view of that buffer is
 * much cheaper than the copy that the binding would make. Callers that keep the bytes must copy them.
 */
const BORROWED_VALUES = {
  encode: (value: Uint8Array): Uint8Array => value,
  // The binding sets the buffer's length to that of the value.
  decode: (shared: Uint8Array): Uint8Array => new Uint8Array(shared.buffer, shared.byteOffset, shared.length),
};

/** Removes the table's number from the keys of a scan. */
const ROW_KEYS = {
  writeKey(key: Uint8Array, target: Uint8Array, start: number): number {
    target.set(key, start);
    return start + key.length;
  },
  readKey(shared: Uint8Array, start: number, end: number): Uint8Array {
    return new Uint8Array(shared.buffer, shared.byteOffset + start + 1, end - start - 1);
  },
};

function scanRows(
  database: Database,
  table: Table,
  options: ScanOptions,
  transaction: Transaction | undefined,
): Iterable<Row> {
  const start = prefixed(table, options.from ?? NO_BYTES);
  const end = options.to === undefined ? Uint8Array.of(table + 1) : prefixed(table, options.to);
  const rows: Iterable<Row> = database.getRange({
    start: options.reverse ? end : start,
    end: options.reverse ? start : end,
    reverse: options.reverse ?? false,
    // LMDB includes the first bound of a range and excludes the last, in either direction.
    exclusiveStart: options.reverse ?? false,
    inclusiveEnd: options.reverse ?? false,
    ...(options.limit === undefined ? {} : { limit: options.limit }),
    ...(transaction === undefined ? {} : { transaction }),
  });
  return options.borrowed ? rows : copied(rows);
}

function* copied(rows: Iterable<Row>): Generator<Row> {
  for (const { key, value } of rows) yield { key: key.slice(), value: value.slice() };
}

const NO_BYTES = new Uint8Array(0);
const APPEND = { append: true };

function isBefore(one: Uint8Array, other: Uint8Array): boolean {
  let at = 0;
  while (at < one.length && one[at] === other[at]) at++;
  return (one[at] ?? -1) < (other[at] ?? -1);
}

/** One array for each length of key. */
const BORROWED_KEYS: Uint8Array[] = [];

/** As `prefixed`, valid until the next call. The binding copies a key before `put` or `remove` returns. */
function borrowedKey(table: Table, key: string): Uint8Array {
  BORROWED_KEYS[key.length] ??= new Uint8Array(key.length + 1);
  const bytes = BORROWED_KEYS[key.length]!;
  bytes[0] = table;
  for (let i = 0; i < key.length; i++) bytes[i + 1] = key.charCodeAt(i);
  return bytes;
}

export function prefixed(table: Table, key: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(key.length + 1);
  bytes[0] = table;
  bytes.set(key, 1);
  return bytes;
}
