/** One table of the store with typed values. Nothing is cached, so memory does not grow with the number of files. */

import { latin1Decode, latin1Encode } from '@synod/consensus';
import type { FieldCodec } from '@synod/consensus/bytes/fields.ts';
import type { Backend, Table } from '../../backend/backend.ts';
import { type RowCodec, rowOf } from '../../state/field-codec.ts';
import { present } from '../../state/present.ts';
import { AFTER_ALL } from './row-keys.ts';

export const ROW_FORMAT = 1;
/** No row has a key this long, and stores refuse much longer ones. So a key to look for can be cut here. */
const SOUGHT_BYTES_MAX = 1200;
const SCAN_ROWS_MIN = 4;
const SCAN_ROWS_MAX = 256;

/** The key without the prefix that was scanned, and the value. */
export type TypedRow<Value> = readonly [key: string, value: Value];

export type RowStore = Pick<Backend, 'get' | 'scan' | 'put' | 'remove'>;

export class TypedRows<Value> {
  private readonly backend: RowStore;
  private readonly table: Table;
  private readonly codec: RowCodec<Value>;

  constructor(backend: RowStore, table: Table, codec: FieldCodec<Value>) {
    this.backend = backend;
    this.table = table;
    this.codec = rowOf(ROW_FORMAT, codec);
  }

  get(key: string): Value | undefined {
    const bytes = this.backend.get(this.table, sought(key));
    return bytes && this.codec.decode(bytes);
  }

  put(key: string, value: Value): void {
    this.backend.put(this.table, latin1Encode(key), this.codec.encode(value));
  }

  remove(key: string): void {
    this.backend.remove(this.table, latin1Encode(key));
  }

  /** The rows with a prefix. Reads in batches and holds no cursor, so the caller may write or pause between rows. */
  *scan(prefix = '', from = ''): Generator<TypedRow<Value>> {
    const to = sought(prefix + AFTER_ALL);
    let next = prefix + from;
    for (let limit = SCAN_ROWS_MIN; ; limit = Math.min(4 * limit, SCAN_ROWS_MAX)) {
      const rows = [...this.backend.scan(this.table, { from: sought(next), to, limit })];
      for (const { key, value } of rows)
        yield [latin1Decode(key.subarray(prefix.length)), this.codec.decode(value)];
      if (rows.length < limit) return;
      next = `${latin1Decode(present(rows.at(-1), 'a full batch has a last row').key)}\0`;
    }
  }

  first(prefix = '', from = ''): TypedRow<Value> | undefined {
    return this.some(prefix, { from, limit: 1 })[0];
  }

  some(
    prefix: string,
    {
      from = '',
      to = AFTER_ALL,
      ...options
    }: { from?: string; to?: string; limit: number; reverse?: boolean },
  ): TypedRow<Value>[] {
    return Array.from(
      this.backend.scan(this.table, { from: sought(prefix + from), to: sought(prefix + to), ...options }),
      ({ key, value }) => [latin1Decode(key.subarray(prefix.length)), this.codec.decode(value)],
    );
  }
}

function sought(key: string): Uint8Array {
  return latin1Encode(key.slice(0, SOUGHT_BYTES_MAX));
}
