/** The recorded counts of all rows, by their titles. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { RowCounts } from './row.ts';

export interface RecordedRow {
  readonly n: number;
  readonly counts: RowCounts;
  /** The reason for the last rise. */
  readonly because?: string;
}

const FILE = join(import.meta.dirname, 'recorded.json');

export function readRecord(): Map<string, RecordedRow> {
  return new Map(Object.entries(JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, RecordedRow>));
}

/** Writes one line for each row, so that a diff shows which rows have changed. */
export function writeRecord(record: ReadonlyMap<string, RecordedRow>): void {
  const lines = [...record.keys()]
    .sort()
    .map((title) => `  ${JSON.stringify(title)}: ${JSON.stringify(record.get(title))}`);
  writeFileSync(FILE, `{\n${lines.join(',\n')}\n}\n`);
}
