/** `npm run mutate`: plants mechanical bugs in the engine, and names those that no test notices. See docs/internals/mutation.md. */
import { globSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join, relative, resolve } from 'node:path';
import { Command } from 'commander';
import { kindOf, ROOT, testFiles } from '../../../scripts/test-tiers.ts';
import { wholeNumber } from '../harness/whole-number.ts';
import { keyOf, readHarmless } from './harmless.ts';
import type { Mutant } from './mutants.ts';
import { Trial, type Verdict } from './trial.ts';

const PACKAGE = join(ROOT, 'packages/consensus');
const SOURCE = join(PACKAGE, 'src');
const LISTS = join(PACKAGE, 'test/harmless-mutants');
const VERDICTS = join(ROOT, '.cache/mutate');
const PROGRESS_EVERY_MS = 30_000;

const command: Command = new Command('npm run mutate --')
  .description(
    'Changes packages/consensus in one place at a time, and runs its tests. It resumes an interrupted run.',
  )
  .argument('[paths...]', 'only these files or folders, such as raft or packages/consensus/src/raft/log.ts')
  .option('--harmless', 'also try the mutants that are listed as harmless, and name those that a test kills')
  .option('--fresh', 'forget the verdicts of earlier runs')
  .option('--jobs <count>', 'mutants at once', wholeNumber, availableParallelism())
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse();
const options = command.opts<{ harmless?: true; fresh?: true; jobs: number }>();
if (options.jobs < 1) command.error('--jobs must be at least 1.');

const trial = new Trial(SOURCE);
for (const path of command.args)
  if (!globSync('**/*.ts', { cwd: SOURCE }).some((file) => isWithin(file, path)))
    command.error(`${path} is no file or folder of ${relative('.', SOURCE)}.`);
const isChosen = ({ file }: { file: string }): boolean =>
  command.args.length === 0 || command.args.some((path) => isWithin(file, path));
const chosen = trial.mutants.filter(isChosen);
const harmless = new Set(readHarmless(LISTS).filter(isChosen).map(keyOf));
const tried = chosen.filter((mutant) => options.harmless || !harmless.has(keyOf(mutant)));

if (options.fresh) rmSync(VERDICTS, { recursive: true, force: true });
const verdicts = new Map<Mutant, Verdict>();
const progress = setInterval(
  () => console.log(`${verdicts.size} of ${tried.length} mutants`),
  PROGRESS_EVERY_MS,
);
await trial.run(tried, {
  testFiles: testFiles()
    .filter((file) => file.startsWith('packages/consensus/') && kindOf(file) === 'quick')
    .map((file) => join(ROOT, file)),
  directory: VERDICTS,
  jobs: options.jobs,
  onVerdict: (mutant, verdict) => verdicts.set(mutant, verdict),
});
clearInterval(progress);

const isKilled = (mutant: Mutant): boolean => verdicts.get(mutant) === 'killed';
const isListed = (mutant: Mutant): boolean => harmless.has(keyOf(mutant));
const unexplained = chosen.filter((mutant) => !isKilled(mutant) && !isListed(mutant));
const surviving = new Set(chosen.filter((mutant) => !isKilled(mutant)).map(keyOf));
const outdated = [...harmless].filter((key) => !surviving.has(key));
for (const [file, mutants] of Map.groupBy(unexplained, ({ file }) => file)) {
  console.log(`\n# ${file}`);
  for (const mutant of mutants)
    console.log(`${String(mutant.line).padStart(4)} ${verdicts.get(mutant)!.padEnd(9)} ${mutant.name}`);
}
if (unexplained.length > 0)
  console.log(
    `\nTest the behaviour that each breaks, delete needless code, or give the reason in ${relative('.', LISTS)}.`,
  );
if (outdated.length > 0)
  console.log(
    `\nThese are gone or killed. Remove them from ${relative('.', LISTS)}:\n  ${outdated.join('\n  ')}`,
  );
const byFolder = [...Map.groupBy(chosen, ({ file }) => dirname(file)), ['all', chosen] as const];
console.table(Object.fromEntries(byFolder.map(([folder, mutants]) => [folder, countsOf(mutants)])));
process.exitCode = unexplained.length + outdated.length > 0 ? 1 : 0;

function countsOf(mutants: readonly Mutant[]): Record<string, number> {
  const survivors = mutants.filter((mutant) => !isKilled(mutant));
  const listed = survivors.filter(isListed).length;
  return {
    mutants: mutants.length,
    killed: mutants.length - survivors.length,
    harmless: listed,
    unexplained: survivors.length - listed,
  };
}

/** The path may begin in the source folder, or where the user called npm. */
function isWithin(file: string, path: string): boolean {
  const bases = [SOURCE, process.env['INIT_CWD'] ?? '.'];
  return bases.some((base) => !relative(resolve(base, path), join(SOURCE, file)).startsWith('..'));
}
