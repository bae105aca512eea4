/** Reading a whole state takes seconds. A running member does it in steps, because its thread serves other groups too. */
import type { BackendReader, Row, ScanOptions, Table } from '../backend/backend.ts';

/** Yields after about a millisecond of work. */
export type LoadSteps<Result = void> = Generator<void, Result>;

export const ROWS_A_STEP = 1_024;
/** A row may be a megabyte, or hold dozens of records. So steps are measured in bytes, and each row counts some more. */
const BYTES_A_STEP = 128 * 1_024;
const BYTES_A_ROW = 128;

/** Visits the rows of a table in order. Their bytes are valid only until the next read. */
export function* eachRow(
  rows: BackendReader,
  table: Table,
  visit: (row: Row) => void,
  span: ScanOptions = {},
): LoadSteps {
  let bytes = 0;
  for (const row of rows.scan(table, { ...span, borrowed: true })) {
    bytes += BYTES_A_ROW + row.value.length;
    visit(row);
    if (bytes < BYTES_A_STEP) continue;
    bytes = 0;
    yield;
  }
}

/** Joins several steps into one. */
export function* inStrides<Result>(
  length: () => number,
  steps: LoadSteps<Result | undefined>,
): LoadSteps<Result> {
  try {
    for (let count = 1; ; count++) {
      const step = steps.next();
      if (step.done === true) return step.value!;
      if (count % length() === 0) yield;
    }
  } finally {
    steps.return(undefined);
  }
}

/** Takes all steps without a pause. */
export function atOnce<Result>(steps: LoadSteps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
