/** `npm run cost`: counts what common operations cost, and compares the counts with recorded.json. See docs/internals/costs.md. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { globSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { readRecord, writeRecord } from './record.ts';
import { type CountedRow, type Finding, judge } from './verdict.ts';

const USAGE = `Usage: npm run cost -- [WORD...] [--record [--because REASON]]

  WORD              counts only the rows that have it in their title or in their file's name
  --record          records the rows that are new or have become cheaper
  --because REASON  also records the rows that have become dearer, with this reason`;
/** Only ends a file that hangs. */
const FILE_MS_MAX = 15 * 60_000;
const REMEDIES: Readonly<Record<Finding['kind'], string>> = {
  grows: 'The cost must not grow like this. Mend the code.',
  rose: 'Mend the code, or record the rise with `--record --because REASON`.',
  changed: 'Record it with `--record`.',
};

const { values, positionals: words } = parseArgs({
  allowPositionals: true,
  options: { record: { type: 'boolean' }, because: { type: 'string' }, help: { type: 'boolean' } },
});
if (values.help) {
  console.log(USAGE);
  process.exit(0);
}

const record = readRecord();
const seen = new Set<string>();
const failures: string[] = [];

const files = globSync(join(import.meta.dirname, 'rows', '*.rows.ts')).sort();
await Promise.all(
  Array.from({ length: availableParallelism() }, async () => {
    while (files.length > 0) await countFile(files.shift()!);
  }),
);
if (words.length === 0 && failures.length === 0)
  for (const title of record.keys())
    if (seen.has(title)) continue;
    else if (values.record) record.delete(title);
    else
      failures.push(`${title}\n    This row is recorded, but no file has it. Remove it with \`--record\`.`);
if (values.record) writeRecord(record);
if (seen.size === 0 && failures.length === 0)
  failures.push(`No row has one of these words: ${words.join(' ')}`);

for (const failure of failures) console.log(`\nFAILED  ${failure}`);
console.log(`\ncost: ${Math.max(0, seen.size - failures.length)} passed, ${failures.length} failed`);
process.exit(failures.length === 0 ? 0 : 1);

async function countFile(file: string): Promise<void> {
  const child = fork(join(import.meta.dirname, 'count-file.ts'), [file, ...words], {
    // Optimized code does not count its calls, and the moment of optimizing depends on the machine's load.
    execArgv: ['--no-turbofan', '--no-maglev'],
    // Code from the cache has no counters.
    env: { ...process.env, NODE_DISABLE_COMPILE_CACHE: '1' },
    timeout: FILE_MS_MAX,
  });
  child.on('message', (row) => report(row as CountedRow));
  const [code, signal] = await once(child, 'close');
  if (code !== 0) failures.push(`${basename(file)} ended with ${signal ?? `code ${code}`}`);
}

function report(row: CountedRow): void {
  const { title, n, grows, counts } = row;
  if (seen.has(title)) failures.push(`${title}\n    Two rows have this title.`);
  seen.add(title);
  let findings = judge(row, record.get(title));
  const has = (kind: Finding['kind']): boolean => findings.some((finding) => finding.kind === kind);
  if (values.record && findings.length > 0 && !has('grows') && (values.because || !has('rose'))) {
    const because = has('rose') ? values.because : record.get(title)?.because;
    record.set(title, { n, counts, ...(because && { because }) });
    findings = [];
  }
  const figures = Object.entries(counts[0]).map(
    ([count, small]) =>
      `${count} ${small} → ${counts[1][count]}${grows.includes(count) ? ' (may grow)' : ''}`,
  );
  console.log(`${findings.length === 0 ? 'ok    ' : 'FAILED'}  ${title} (N = ${n}): ${figures.join(', ')}`);
  if (findings.length > 0)
    failures.push([title, ...findings.map(({ kind, text }) => `${text}. ${REMEDIES[kind]}`)].join('\n    '));
}
