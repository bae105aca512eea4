/**
 * A Backend in memory, for tests and simulations. It keeps committed and merely written rows apart, so that `crash`
 * can lose the latter as a power cut would.
 */
import { assert, crc32c, latin1Decode, latin1Encode } from '@synod/consensus';
import {
  type Backend,
  type BackendReader,
  type BackendReplacement,
  type BackendView,
  type FilledStore,
  type ReceivedStores,
  type Row,
  type RowCache,
  type ScanOptions,
  TABLE,
  type Table,
} from './backend.ts';
import { SortedRows } from './sorted-rows.ts';

/** One write. Without a value, the row was removed. */
interface Write {
  readonly table: Table;
  readonly key: string;
  readonly value: Uint8Array | undefined;
}

/** Rows of all tables. Values are never changed in place, so it is enough to copy the maps. */
class Tables implements BackendReader {
  private readonly tables = new Map<Table, SortedRows>();

  copy(): Tables {
    const copy = new Tables();
    for (const [table, rows] of this.tables) copy.tables.set(table, rows.copy());
    return copy;
  }

  write({ table, key, value }: Write): void {
    let rows = this.tables.get(table);
    if (rows === undefined) {
      rows = new SortedRows();
      this.tables.set(table, rows);
    }
    if (value === undefined) rows.remove(key);
    else rows.put(key, value);
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return this.tables.get(table)?.get(latin1Decode(key));
  }

  *scan(table: Table, options: ScanOptions): Generator<Row> {
    const rows = this.tables.get(table);
    if (rows === undefined) return;
    const from = options.from === undefined ? '' : latin1Decode(options.from);
    const to = options.to === undefined ? undefined : latin1Decode(options.to);
    let left = options.limit ?? Number.POSITIVE_INFINITY;
    for (const key of rows.span(from, to, options.reverse === true)) {
      if (left <= 0) return;
      const value = rows.get(key);
      if (value === undefined) continue;
      left--;
      yield { key: latin1Encode(key), value };
    }
  }

  get bytes(): number {
    let bytes = 0;
    for (const rows of this.tables.values())
      for (const [key, value] of rows.entries()) bytes += key.length + value.length;
    return bytes;
  }
}

/** A commit that is waiting or under way. */
interface Commit {
  readonly rows: number;
  /** Rows that become durable before the commit ends. */
  readonly ahead: readonly Write[];
  readonly change: (committed: Tables) => Tables;
  readonly done: (error: Error | undefined) => void;
}

export class MemoryBackend implements Backend {
  private current = new Tables();
  /** What a crash leaves. */
  private committed = new Tables();
  /** The received stores that a crash leaves. */
  private kept = new Map<number, Tables>();
  /** What the cache holds, and a checksum of the committed rows from which it was derived. */
  private cached:
    | { readonly end: Uint8Array; readonly rows: number; readonly pieces: Uint8Array[] }
    | undefined;
  /** Written since the last call of `commit`. */
  private fresh: Write[] = [];
  private readonly defer: (job: () => void) => void;
  private readonly commitRowsMax: number;
  /** Oldest first. The first one is under way. */
  private readonly commits: Commit[] = [];
  /** Rises with every crash. Commits that began before a crash never end. */
  private lives = 0;

  /**
   * `defer` decides when a commit ends; by default at once. A commit of more than `commitRowsMax` rows makes half of
   * its rows in the revisions' table durable before it ends.
   */
  constructor(
    defer: (job: () => void) => void = (job) => job(),
    commitRowsMax: number = Number.POSITIVE_INFINITY,
  ) {
    this.defer = defer;
    this.commitRowsMax = commitRowsMax;
  }

  get(table: Table, key: Uint8Array): Uint8Array | undefined {
    return this.current.get(table, key);
  }

  scan(table: Table, options: ScanOptions): Iterable<Row> {
    return this.current.scan(table, options);
  }

  put(table: Table, key: Uint8Array, value: Uint8Array): void {
    this.write({ table, key: latin1Decode(key), value: value.slice() });
  }

  remove(table: Table, key: Uint8Array): void {
    this.write({ table, key: latin1Decode(key), value: undefined });
  }

  commit(done: (error: Error | undefined) => void): void {
    const writes = this.fresh;
    this.fresh = [];
    this.enqueue({
      rows: writes.length,
      ahead:
        writes.length > this.commitRowsMax ? writes.filter(mayGoAhead).filter((_, at) => at % 2 === 0) : [],
      done,
      change: (committed) => {
        for (const write of writes) committed.write(write);
        return committed;
      },
    });
  }

  writeAhead(done: (error: Error | undefined) => void): void {
    const writes = this.fresh.filter(mayGoAhead);
    this.enqueue({
      rows: 0,
      ahead: [],
      done,
      change: (committed) => {
        for (const write of writes) committed.write(write);
        return committed;
      },
    });
  }

  view(): BackendView {
    const tables = this.current.copy();
    return {
      get: (table, key) => tables.get(table, key),
      scan: (table, options) => tables.scan(table, options),
      close: () => {},
    };
  }

  beginReplace(): BackendReplacement {
    const tables = new Tables();
    let hasEnded = false;
    return {
      put: (table, key, value) => {
        assert(!hasEnded, 'a replacement is filled before it is finished or aborted');
        tables.write({ table, key: latin1Decode(key), value: value.slice() });
      },
      rows: () => tables,
      finish: (done) => {
        hasEnded = true;
        this.replaceBy(tables, done);
      },
      abort: () => {
        hasEnded = true;
      },
    };
  }

  readonly received: ReceivedStores = {
    begin: (index) => {
      const tables = new Tables();
      let life = this.lives;
      return {
        put: (table, key, value) => tables.write({ table, key: latin1Decode(key), value: value.slice() }),
        waits: () => false,
        keep: (done) =>
          this.defer(() => {
            if (life !== this.lives) return;
            this.kept.set(index, tables);
            done(undefined);
          }),
        abort() {
          life = -1;
        },
      };
    },
    open: (index): FilledStore | undefined => {
      const tables = this.kept.get(index);
      return (
        tables && { rows: () => tables, finish: (done) => this.replaceBy(tables.copy(), done), abort() {} }
      );
    },
    discard: (isStale) => {
      for (const index of this.kept.keys()) if (isStale(index)) this.kept.delete(index);
    },
  };

  readonly cache: RowCache = {
    read: () =>
      this.cached && this.cached.rows === sumBelow(this.current, this.cached.end) ? this.cached.pieces : [],
    save: (content, done) => {
      const life = this.lives;
      const cached = {
        end: content.end,
        rows: sumBelow(this.committed, content.end),
        pieces: [] as Uint8Array[],
      };
      const step = (): void => {
        if (life !== this.lives) return;
        const isWanted = content.isWanted();
        const piece = isWanted ? content.next() : undefined;
        if (piece !== undefined) {
          cached.pieces.push(piece);
          this.defer(step);
          return;
        }
        if (isWanted) this.cached = cached;
        done(isWanted);
      };
      this.defer(step);
    },
    discard: () => {
      this.cached = undefined;
    },
  };

  get pendingRows(): number {
    return this.commits.reduce((sum, { rows }) => sum + rows, this.fresh.length);
  }

  /** There is no unused space in memory. */
  defragment(done: (error: Error | undefined) => void): void {
    done(undefined);
  }

  /** Always 0, because `sizes` counts every write at once. */
  readonly pendingBytes = 0;

  sizes(): { totalBytes: number; usedBytes: number } {
    const { bytes } = this.current;
    return { totalBytes: bytes, usedBytes: bytes };
  }

  /** Simulates a power cut: uncommitted rows are lost, and commits under way never end. */
  crash(): void {
    this.lives++;
    for (const write of this.commits[0]?.ahead ?? []) this.committed.write(write);
    this.commits.length = 0;
    this.fresh = [];
    this.current = this.committed.copy();
  }

  /** A backend with the rows that are committed now. */
  copy(): MemoryBackend {
    const copy = new MemoryBackend(this.defer, this.commitRowsMax);
    copy.committed = this.committed.copy();
    copy.current = this.committed.copy();
    copy.kept = new Map(this.kept);
    copy.cached = this.cached;
    return copy;
  }

  async close(): Promise<void> {
    this.commits.length = 0;
  }

  private replaceBy(tables: Tables, done: (error: Error | undefined) => void): void {
    this.current = tables;
    this.fresh = [];
    const replaced = tables.copy();
    this.enqueue({ rows: 0, ahead: [], done, change: () => replaced });
  }

  private write(write: Write): void {
    this.current.write(write);
    this.fresh.push(write);
  }

  private enqueue(commit: Commit): void {
    this.commits.push(commit);
    if (this.commits.length === 1) this.commitNext();
  }

  private commitNext(): void {
    const life = this.lives;
    this.defer(() => {
      if (life !== this.lives) return;
      const commit = this.commits.shift();
      if (commit === undefined) return;
      this.committed = commit.change(this.committed);
      if (this.commits.length > 0) this.commitNext();
      commit.done(undefined);
    });
  }
}

function sumBelow(tables: Tables, end: Uint8Array): number {
  let sum = 0;
  for (const { key, value } of tables.scan(TABLE.revisions, { to: end }))
    sum = crc32c(value, 0, value.length, crc32c(key, 0, key.length, sum));
  return sum;
}

/** Whether a row may become durable before the rest of its commit. */
function mayGoAhead({ table, value }: Write): boolean {
  return table === TABLE.revisions && value !== undefined;
}
