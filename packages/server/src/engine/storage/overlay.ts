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

  constructor(first: Iterable<OverlayRow>) {
    for (const { key, value } of first) this.put(key, value);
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
  /** Revisions rise, until a compaction removes some. */
  private readonly tables = new Map<Table, TableRows | RisingRows>();
  /** Bytes of keys and values, including overwritten ones. */
  bytes = 0;

  get rowCount(): number {
    let count = 0;
    for (const { size } of this.tables.values()) count += size;
    return count;
  }

  hasRows(table: Table): boolean {
    return this.tables.has(table);
  }

  put(table: Table, key: Uint8Array, value: Written): void {
    this.bytes += key.length + (value === REMOVED ? 0 : value.length);
    if (table === TABLE.revisions && !this.tables.has(table)) this.tables.set(table, new RisingRows());
    let rows = this.tables.get(table);
    if (!(rows instanceof TableRows)) {
      if (value !== REMOVED && rows?.append(key, value)) return;
      rows = new TableRows(this.writesOf(table));
      this.tables.set(table, rows);
    }
    rows.put(latin1Decode(key), value);
  }

  get(table: Table, key: Uint8Array): Written | undefined {
    return this.tables.get(table)?.get(key);
  }

  /** The rows of a span in the requested order, including removed ones. The caller applies `limit`. */
  *rows(table: Table, options: ScanOptions): Generator<OverlayRow> {
    const tableRows = this.tables.get(table);
    if (tableRows === undefined) return;
    const rows = tableRows instanceof TableRows ? tableRows.ordered() : tableRows;
    const first = options.from === undefined ? 0 : lowerBound(rows, latin1Decode(options.from));
    const end = options.to === undefined ? rows.size : lowerBound(rows, latin1Decode(options.to));
    for (let offset = 0; offset < end - first; offset++) {
      const row = options.reverse ? end - 1 - offset : first + offset;
      yield { key: rows.keyAt(row), value: rows.valueAt(row) };
    }
  }

  copy(): Overlay {
    const copy = new Overlay();
    for (const table of this.tables.keys()) copy.tables.set(table, new TableRows(this.writesOf(table)));
    copy.bytes = this.bytes;
    return copy;
  }

  /** All rows, for the commit. Do not write to the overlay meanwhile. */
  *writes(except?: Table): Generator<OverlayWrite> {
    for (const table of this.tables.keys()) if (table !== except) yield* this.writesOf(table);
  }

  /** All rows of one table. Do not write to it meanwhile. */
  *writesOf(table: Table): Generator<OverlayWrite> {
    const rows = this.tables.get(table);
    if (rows instanceof RisingRows)
      for (let row = 0; row < rows.size; row++)
        yield { table, key: rows.keyAt(row), value: rows.valueAt(row) };
    else for (const [key, value] of rows?.rows ?? []) yield { table, key, value };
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
