/** Rows that are not in the file yet, by table. Keys are latin1 strings internally. */
import { latin1Decode } from '@synod/consensus';
import { type ScanOptions, TABLE, type Table } from '@synod/coordination';
import { RisingRows } from './rising-rows.ts';

/** Stands for the value of a removed row. */
export const REMOVED = Symbol('removed');
export type Written = Uint8Array | typeof REMOVED;

export interface OverlayRow {
  readonly key: string;
  readonly value: Written;
}

/** A row as the file should have it. */
export interface OverlayWrite extends OverlayRow {
  readonly table: Table;
}

/** The rows of a table by their place in the order of keys. */
interface OrderedRows {
  readonly size: number;
  keyAt(row: number): string;
  valueAt(row: number): Written;
}

/** Rows that arrive in any order. Their keys are sorted when a scan needs that. */
class TableRows {
  readonly rows = new Map<string, Written>();
  /** The keys of `rows`, in order while `isSorted` is true. */
  private readonly keys: string[] = [];
  private isSorted = true;

  constructor(first: Iterable<readonly [string, Written]>) {
    for (const [key, value] of first) this.put(key, value);
  }

  get size(): number {
    return this.rows.size;
  }

  get(key: Uint8Array): Written | undefined {
    return this.rows.get(latin1Decode(key));
  }

  put(key: string, value: Written): void {
    this.rows.set(key, value);
    if (this.rows.size === this.keys.length) return;
    if (this.keys.length > 0 && key < this.keys.at(-1)!) this.isSorted = false;
    this.keys.push(key);
  }

  ordered(): OrderedRows {
    const { keys, rows } = this;
    if (!this.isSorted) keys.sort();
    this.isSorted = true;
    return { size: keys.length, keyAt: (row) => keys[row]!, valueAt: (row) => rows.get(keys[row]!)! };
  }
}

export class Overlay {
  /** A row here replaces the same row in `rising` or `late`. */
  private readonly tables = new Map<Table, TableRows>();
  /** New rows of the revisions table arrive in the order of their keys. */
  private rising = new RisingRows();
  /** So do the rows of large deletions, but they come after those of later revisions. */
  private late = new RisingRows();
  /** Bytes of keys and values, including overwritten ones. */
  bytes = 0;
  private tableBytes = 0;

  get rowCount(): number {
    let count = this.rising.size + this.late.size;
    for (const { size } of this.tables.values()) count += size;
    return count;
  }

  put(table: Table, key: Uint8Array, value: Written): void {
    const bytes = key.length + (value === REMOVED ? 0 : value.length);
    this.bytes += bytes;
    const rows = this.tables.get(table);
    if (table === TABLE.revisions && value !== REMOVED && rows?.get(key) === undefined) {
      if (this.rising.append(key, value)) return;
      if (this.rising.get(key) === undefined && this.late.append(key, value)) return;
    }
    this.tableBytes += bytes;
    if (rows === undefined) this.tables.set(table, new TableRows([[latin1Decode(key), value]]));
    else rows.put(latin1Decode(key), value);
  }

  get(table: Table, key: Uint8Array): Written | undefined {
    const written = this.tables.get(table)?.get(key);
    return table === TABLE.revisions ? (written ?? this.rising.get(key) ?? this.late.get(key)) : written;
  }

  /** The rows of a span in the requested order, including removed ones. The newest sequence comes first. The caller applies `limit`. */
  sequences(table: Table, options: ScanOptions): Iterable<OverlayRow>[] {
    const all = [this.tables.get(table), ...this.runsOf(table)];
    return all.flatMap((rows) => (rows === undefined || rows.size === 0 ? [] : [rowsIn(rows, options)]));
  }

  copy(): Overlay {
    const copy = new Overlay();
    for (const [table, { rows }] of this.tables) copy.tables.set(table, new TableRows(rows));
    copy.rising = this.rising.frozen();
    copy.late = this.late.frozen();
    copy.bytes = this.bytes;
    return copy;
  }

  /** Moves the new revisions to an overlay that counts as older than this one. */
  takeRevisions(): Overlay {
    const taken = new Overlay();
    [taken.rising, this.rising] = [this.rising, taken.rising];
    [taken.late, this.late] = [this.late, taken.late];
    [taken.bytes, this.bytes] = [this.bytes - this.tableBytes, this.tableBytes];
    return taken;
  }

  /** The rows of all tables but that of the revisions. Do not write to the overlay meanwhile. */
  *otherWrites(): Generator<OverlayWrite> {
    for (const table of this.tables.keys()) if (table !== TABLE.revisions) yield* this.writesOf(table);
  }

  /** All rows of one table, each once. Do not write to it meanwhile. */
  *writesOf(table: Table): Generator<OverlayWrite> {
    const newer = this.tables.get(table)?.rows;
    for (const run of this.runsOf(table))
      for (let row = 0; row < run.size; row++) {
        const key = run.keyAt(row);
        if (newer?.has(key) !== true) yield { table, key, value: run.valueAt(row) };
      }
    for (const [key, value] of newer ?? []) yield { table, key, value };
  }

  private runsOf(table: Table): RisingRows[] {
    return table === TABLE.revisions ? [this.late, this.rising] : [];
  }
}

function* rowsIn(unordered: TableRows | RisingRows, options: ScanOptions): Generator<OverlayRow> {
  const rows = unordered instanceof TableRows ? unordered.ordered() : unordered;
  const first = options.from === undefined ? 0 : lowerBound(rows, latin1Decode(options.from));
  const end = options.to === undefined ? rows.size : lowerBound(rows, latin1Decode(options.to));
  for (let offset = 0; offset < end - first; offset++) {
    const row = options.reverse ? end - 1 - offset : first + offset;
    yield { key: rows.keyAt(row), value: rows.valueAt(row) };
  }
}

function lowerBound(rows: OrderedRows, key: string): number {
  let low = 0;
  let high = rows.size;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (rows.keyAt(middle) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
