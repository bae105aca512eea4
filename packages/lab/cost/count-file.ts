/** A process that counts the rows of one file. Its arguments are the file and the words that select rows. */
import { basename } from 'node:path';
import { countRow } from './meter.ts';
import { readRecord } from './record.ts';
import { type CostRow, type Counts, titleOf } from './row.ts';
import { type CountedRow, judge } from './verdict.ts';

/** Background work that falls into a count only adds to it. So a row that is too high is counted again, and its lowest counts hold. */
const RUNS_MAX = 3;

const [file, ...words] = process.argv.slice(2) as [string, ...string[]];
const { ROWS } = (await import(file)) as { ROWS: readonly CostRow[] };
const record = readRecord();

for (const row of ROWS) {
  const title = titleOf(row);
  if (words.length > 0 && !words.some((word) => `${basename(file)} ${title}`.includes(word))) continue;
  let counted = await count(row);
  for (let runs = 1; runs < RUNS_MAX && isTooHigh(counted); runs++) counted = await count(row, counted);
  await new Promise((resolve) => process.send!(counted, resolve));
}
process.exit(0);

function isTooHigh(row: CountedRow): boolean {
  return judge(row, record.get(row.title)).some(({ kind }) => kind !== 'changed');
}

async function count(row: CostRow, before?: CountedRow): Promise<CountedRow> {
  const { n, grows = [] } = row;
  const small = lowest(await countRow(row, n), before?.counts[0]);
  const large = lowest(await countRow(row, 10 * n), before?.counts[1]);
  return { title: titleOf(row), n, grows, counts: [small, large] };
}

function lowest(counts: Counts, before = counts): Counts {
  return Object.fromEntries(
    Object.entries(counts).map(([name, value]) => [name, Math.min(value, before[name]!)]),
  );
}
