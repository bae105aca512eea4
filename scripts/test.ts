/** `npm test`: runs tests that need only Node, and ends with a summary. See docs/internals/tests.md. */
import { spawnSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { Command, Option } from 'commander';
import { reportCoverage, startCoverage } from './coverage.ts';
import { type FileResult, runTestFiles } from './test-process.ts';
import { protocolOf, recordDurations, selectedFiles, testProcesses } from './test-selection.ts';
import { FILE_KINDS, type FileKind, isLong, isPure, ROOT } from './test-tiers.ts';

/** Tests of clusters wait for disks and elections about half of their time. */
const PROCESSES_AT_ONCE = Number(process.env['SYNOD_TEST_PROCESSES'] || 2 * availableParallelism());
/** Many times the duration of the slowest test, because other processes may keep the machine busy. */
const SILENCE_MS_MAX = 300_000;
/** CI runs searches at the lowest priority, where they may get no processor for minutes. */
const SEARCH_SILENCE_MS_MAX = 3_000_000;
const PROGRESS_EVERY_MS = process.stdout.isTTY ? 250 : 5_000;
const SLOWEST_SHOWN = 5;
const OTHER_TIERS = `
These were the quick tests. The other tiers add:
  .ci/run             real clusters, the package, and samples of searches, clients, faults and drills
  npm run test:all    every search, client, fault and drill, on both protocols
To run the tests of one capability, with its real clusters: npm test -- queues`;

const command = new Command('npm test --')
  .description('Without words or options that select files, it runs the quick tests.')
  .argument('[words...]', 'names of capabilities, or parts of paths')
  .addOption(new Option('--kind <kind>', 'only the files of this kind').choices(FILE_KINDS))
  .addOption(new Option('--long', 'the same as --kind long').implies({ kind: 'long' }))
  .option('--pure', 'only the packages consensus, coordination and simulator')
  .option('--no-pure', 'only the other packages')
  .option('--one-protocol', 'run each file of real clusters on the protocol that its name chooses')
  .option('--verbose', 'print every test')
  .option('--coverage', 'report which lines the tests and their members ran')
  .option('--record', 'save the durations, by which later runs start the slowest files first')
  .addOption(new Option('--no-long').hideHelp())
  .addOption(new Option('--no-verbose').hideHelp())
  .parse();
const flags = command.opts<{
  kind?: FileKind;
  pure?: boolean;
  oneProtocol?: true;
  verbose?: boolean;
  coverage?: true;
  record?: true;
}>();
const words = command.args;
const isQuickTier = words.length === 0 && flags.pure === undefined && flags.kind === undefined;
const files = selectedFiles(isQuickTier ? { words, kind: 'quick' } : { words, ...flags });
for (const word of words)
  if (selectedFiles({ words: [word], ...flags }).length === 0) console.error(whyUnmatched(word));
if (files.length === 0) command.error('There is no test file to run.');
if (!Number.isInteger(PROCESSES_AT_ONCE) || PROCESSES_AT_ONCE < 1)
  command.error('SYNOD_TEST_PROCESSES must be a whole number above 0.');

if (Number.parseInt(process.versions.node, 10) < 24)
  command.error(`The tests need Node 24 or later, and this is ${process.version}: https://nodejs.org`);

// Most files load the same several hundred modules. Compiling them each time would take a third of the run.
process.env['NODE_COMPILE_CACHE'] ??= join(ROOT, 'node_modules', '.cache', 'tests');
process.chdir(ROOT);
if (flags.coverage) startCoverage();
process.env['SYNOD_TEST_SEED'] ??= String(seedOfCommit());
// Every running process has its own listeners for signals and errors.
process.setMaxListeners(0);
const interrupter = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => {
    interrupter.abort();
    say('Interrupted.');
    process.exit(130);
  });

const waiting = testProcesses(files, {
  isOneProtocol: flags.oneProtocol === true,
  atOnce: PROCESSES_AT_ONCE,
});
const results: FileResult[] = [];
const fileCount = `${files.length} test file${files.length === 1 ? '' : 's'}`;
console.log(`Running ${fileCount}.`);
const progress = setInterval(showProgress, PROGRESS_EVERY_MS);
await Promise.all(Array.from({ length: PROCESSES_AT_ONCE }, runWaiting));
clearInterval(progress);
if (flags.record) recordDurations(new Map(results.map(({ file, seconds }) => [file, seconds])));
const isReported = !flags.coverage || reportCoverage();
printSummary();
const hasPassed = isReported && results.every(({ failures }) => failures.length === 0);
// A process that hung may have left children, which hold its pipes open.
process.stdout.write('', () => process.exit(hasPassed ? 0 : 1));

function whyUnmatched(word: string): string {
  const kinds = FILE_KINDS.filter((kind) => selectedFiles({ words: [word], kind }).length > 0);
  if (kinds.length === 0) return `No test file matches ${word}. Give a capability or a part of a path.`;
  return `The options leave out all files that match ${word}. Try: npm test -- --kind ${kinds[0]} ${word}`;
}

/** Each commit tries new worlds of the simulator, and a second run on the same commit has the same result. */
function seedOfCommit(): number {
  const { stdout } = spawnSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' });
  return Number.parseInt(stdout?.slice(0, 7), 16) || 0;
}

async function runWaiting(): Promise<void> {
  for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
    const isSearch = flags.kind === 'searches' || (!isQuickTier && next.every(isPure));
    const silenceMsMax = isSearch ? SEARCH_SILENCE_MS_MAX : SILENCE_MS_MAX;
    const variables = flags.oneProtocol ? { SYNOD_TEST_PROTOCOL: protocolOf(next[0]!) } : {};
    const options = { silenceMsMax, variables, interruption: interrupter.signal };
    for await (const result of runTestFiles(next, options)) {
      results.push(result);
      if (flags.verbose)
        say(`${result.file} (${result.seconds.toFixed(1)} s)\n${indented(result.lines.join('\n'))}`);
      else if (result.failures.length > 0) say(`✖ ${result.file}`);
    }
  }
}

function showProgress(): void {
  const line = `${process.uptime().toFixed(0).padStart(4)} s  ${results.length} of ${files.length} files: ${counts()}`;
  process.stdout.write(line + (process.stdout.isTTY ? '\r' : '\n'));
}

/** On a terminal, it replaces the line of progress. */
function say(text: string): void {
  if (process.stdout.isTTY) process.stdout.clearLine(0);
  console.log(text);
}

function printSummary(): void {
  for (const { file, failures, output } of results.filter((result) => result.failures.length > 0)) {
    if (output !== '') say(`\nOutput of ${file}:\n${indented(output.trimEnd())}`);
    for (const { title, message } of failures) say(`\n✖ ${title}\n${indented(message)}`);
    say(`  Repeat with: npm test -- ${isLong(file) ? '--long ' : ''}${file}`);
  }
  const skips = new Set(results.flatMap(({ file, skips }) => skips.map((reason) => `  ${file}: ${reason}`)));
  if (skips.size > 0) say(`\nSkipped:\n${[...skips].join('\n')}`);
  say('\nSlowest:');
  for (const { file, seconds } of results.toSorted((a, b) => b.seconds - a.seconds).slice(0, SLOWEST_SHOWN))
    say(`${seconds.toFixed(1).padStart(7)} s  ${file}`);
  if (isQuickTier) say(OTHER_TIERS);
  say(`\n${fileCount} in ${process.uptime().toFixed(0)} s\n${counts()}`);
}

function counts(): string {
  const passed = results.reduce((sum, result) => sum + result.passed, 0);
  const [failures, skips] = [results.flatMap((each) => each.failures), results.flatMap((each) => each.skips)];
  return `${passed} passed, ${failures.length} failed, ${skips.length} skipped`;
}

function indented(text: string): string {
  return text.replace(/^/gm, '  ');
}
