/**
 * `npm test`: runs the tests that need only Node, and ends with a summary. Words after `--` select files: see
 * test-selection.ts. `--long` runs the long searches instead. `--verbose` prints every test. `SYNOD_TEST_PROCESSES` limits
 * how many files run at once. `--pure` runs only the tests of the pure packages, and `--no-pure` only the others.
 */
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { type ProcessResult, runTestProcess } from './test-process.ts';
import { isPure, ROOT, selectedFiles, testProcesses, wholeRun } from './test-selection.ts';

/** Tests of clusters wait for disks and elections about half of their time. */
const PROCESSES_AT_ONCE = Number(process.env['SYNOD_TEST_PROCESSES']) || 2 * availableParallelism();
/** In CI they run at the lowest priority, and may get no processor for minutes. */
const PURE_TIMEOUT_MS = 3_000_000;
const SLOWEST_SHOWN = 5;

const { values: flags, positionals: words } = parseArgs({
  allowPositionals: true,
  allowNegative: true,
  options: {
    pure: { type: 'boolean' },
    long: { type: 'boolean', default: false },
    verbose: { type: 'boolean', default: false },
  },
});
const chosen = words.length === 0 ? wholeRun(flags.long) : testProcesses(selectedFiles(words, flags.long));
const waiting = chosen.filter((each) => flags.pure === undefined || isPure(each) === flags.pure);
const files = waiting.flatMap((each) => each.files);
if (files.length === 0) {
  console.error(`No ${flags.long ? 'long ' : ''}test file has ${words.join(' or ')} in its path.`);
  process.exit(1);
}
// Most files load the same several hundred modules. Compiling them each time would take a third of the run.
process.env['NODE_COMPILE_CACHE'] ??= join(ROOT, 'node_modules', '.cache', 'tests');
process.chdir(ROOT);
// Every running process has its own listeners for signals and errors.
process.setMaxListeners(0);

const results: ProcessResult[] = [];
console.log(`Running ${files.length} test files.`);
await Promise.all(Array.from({ length: PROCESSES_AT_ONCE }, runWaiting));
printSummary();
// A process that hung may have left children, which hold its pipes open.
process.stdout.write('', () => process.exit(results.some(({ failures }) => failures.length > 0) ? 1 : 0));

async function runWaiting(): Promise<void> {
  for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
    const result = await runTestProcess(next, flags.pure ? PURE_TIMEOUT_MS : undefined);
    results.push(result);
    if (flags.verbose)
      console.log(`${result.name} (${result.seconds.toFixed(1)} s)\n${indented(result.lines.join('\n'))}`);
    else if (result.failures.length > 0) console.log(`✖ ${result.name}`);
    else if (process.stdout.isTTY) process.stdout.write(`${waiting.length} to go \r`);
  }
}

function printSummary(): void {
  const failures = results.flatMap((result) => result.failures);
  for (const { name, output } of results.filter((result) => result.failures.length > 0))
    if (output !== '') console.log(`\nOutput of ${name}:\n${indented(output.trimEnd())}`);
  for (const { title, file, message } of failures) {
    const command = `npm test -- ${file.endsWith('.long.test.ts') ? '--long ' : ''}${file}`;
    console.log(`\n✖ ${title}\n  in ${file}\n${indented(message)}\n  Repeat with: ${command}`);
  }
  console.log('\nSlowest:');
  for (const { name, seconds } of results.toSorted((a, b) => b.seconds - a.seconds).slice(0, SLOWEST_SHOWN))
    console.log(`${seconds.toFixed(1).padStart(7)} s  ${name}`);
  const total = (count: 'passed' | 'skipped'): number => results.reduce((sum, each) => sum + each[count], 0);
  console.log(`\n${files.length} files in ${process.uptime().toFixed(0)} s`);
  console.log(`${total('passed')} passed, ${failures.length} failed, ${total('skipped')} skipped`);
}

function indented(text: string): string {
  return text.replace(/^/gm, '  ');
}
