/** Reading a whole state takes seconds. A running member does it in steps, because its thread serves other groups too. */
import type { BackendReader, Row, Table } from '../backend/backend.ts';

/** Yields after about a millisecond of work. */
export type LoadSteps<Result = void> = Generator<void, Result>;

export const ROWS_A_STEP = 1_024;

/** Visits the rows of a table in order. Their bytes are valid only until the next read. */
export function* eachRow(rows: BackendReader, table: Table, visit: (row: Row) => void): LoadSteps {
  let count = 0;
  for (const row of rows.scan(table, { borrowed: true })) {
    visit(row);
    if (++count % ROWS_A_STEP === 0) yield;
  }
}

/** Takes all steps without a pause. */
export function atOnce<Result>(steps: LoadSteps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
