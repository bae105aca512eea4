/** A process that counts the rows of one file. Its arguments are the file and the words that select rows. */
import { basename } from 'node:path';
import { countRow } from './meter.ts';
import { type CostRow, titleOf } from './row.ts';
import type { CountedRow } from './verdict.ts';

const [file, ...words] = process.argv.slice(2) as [string, ...string[]];
const { ROWS } = (await import(file)) as { ROWS: readonly CostRow[] };

for (const row of ROWS) {
  const title = titleOf(row);
  if (words.length > 0 && !words.some((word) => `${basename(file)} ${title}`.includes(word))) continue;
  const { n, grows = [] } = row;
  const counted: CountedRow = {
    title,
    n,
    grows,
    counts: [await countRow(row, n), await countRow(row, 10 * n)],
  };
  await new Promise((resolve) => process.send!(counted, resolve));
}
process.exit(0);
