/** Keys, values and lists in the form in which the page gets them. */
import { prefixEnd } from '@synod/client/key-range.ts';
import { type KeyEvent, type KeySpan, key } from '@synod/coordination';
import type { ShownChange, ShownRows } from '@synod/dashboard/api/calls.ts';
import { PREVIEW_BYTES_MAX, TEXT_CHARACTERS_MAX } from './limits.ts';

/** The keys with a prefix. No key is empty, so permissions for all keys begin at the zero byte. */
export function spanOfPrefix(prefix: string): KeySpan {
  return { from: key(prefix || '\0'), to: key(prefixEnd(prefix)) };
}

export function byteString(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}

export function previewOf(value: Uint8Array): string {
  return byteString(value.subarray(0, PREVIEW_BYTES_MAX));
}

export function shortened(text: string): string {
  return text.length > TEXT_CHARACTERS_MAX ? `${text.slice(0, TEXT_CHARACTERS_MAX)} …` : text;
}

export function shownChange({ kind, record }: KeyEvent): ShownChange {
  const written = record.version === 1 ? 'created' : 'changed';
  return {
    key: record.key,
    revision: record.modRevision,
    kind: kind === 'delete' ? 'deleted' : written,
    preview: previewOf(record.value),
    valueBytes: record.value.length,
  };
}

/** Collects the first rows of a list, and only counts the others. */
export class FirstRows<Row> implements ShownRows<Row> {
  readonly rows: Row[] = [];
  total = 0;

  add(row: Row, rowsMax: number): void {
    if (this.total++ < rowsMax) this.rows.push(row);
  }
}

export function firstRows<Row>(rows: readonly Row[], rowsMax: number): ShownRows<Row> {
  return { rows: rows.slice(0, rowsMax), total: rows.length };
}
