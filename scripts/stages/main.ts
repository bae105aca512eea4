/** `.ci/run` and `npm run test:all`: runs the stages of a tier, and prints the time of each. The first argument is the tier. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Argument, Command } from 'commander';
import { ROOT } from '../../packages/lab/harness/paths.ts';
import { PassedSteps, type StepResult, sourceIn } from './passed-steps.ts';
import { STAGES } from './stage-list.ts';
import { clockTime, runStages, type StageResult } from './stage-run.ts';

const tier = process.argv[2] as keyof typeof STAGES;
const command = new Command(tier === 'ci' ? '.ci/run' : 'npm run test:all --')
  .addArgument(new Argument('[stages...]', 'default: all').choices(STAGES[tier].map(({ name }) => name)))
  .option('--list', 'print the stages with their commands, and run nothing')
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2));
if (tier === 'all')
  command
    .option('--keep-passed', 'also skip the steps that passed before the source changed')
    .option('--again', 'forget which steps have passed');
const { list, keepPassed, again } = command
  .parse(process.argv.slice(3), { from: 'user' })
  .opts<{ list?: true; keepPassed?: true; again?: true }>();
const stages = STAGES[tier].filter(({ name }) => command.args.length === 0 || command.args.includes(name));

if (list)
  for (const { name, installs = [], steps } of stages)
    console.log([name, ...installs, ...steps.map((step) => step.command)].join('\n  '));
else process.exitCode = await runChosen();

/** @returns the exit code */
async function runChosen(): Promise<number> {
  process.chdir(ROOT);
  const logDirectory = join(ROOT, '.cache', `stages-${tier}`);
  if (again) rmSync(logDirectory, { recursive: true, force: true });
  mkdirSync(logDirectory, { recursive: true });
  console.log(`The output of each step goes to ${logDirectory}.`);
  const file = join(logDirectory, 'passed.jsonl');
  const passedSteps =
    tier === 'all'
      ? new PassedSteps({ file, source: sourceIn(ROOT), acceptsOtherSources: keepPassed === true })
      : undefined;
  const interrupter = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => interrupter.abort());
  const interruption = interrupter.signal;
  const results = await runStages(stages, { logDirectory, passedSteps, interruption, say: console.log });
  if (interruption.aborted) {
    console.log(`\nInterrupted.${passedSteps ? ' The same command goes on from here.' : ''}`);
    return 130;
  }
  printSummary(results);
  return results.some(({ steps }) => steps.some(({ failed }) => failed > 0)) ? 1 : 0;
}

/** Failures stand at the end, because a service of CI may show only the end of a long output. */
function printSummary(results: readonly StageResult[]): void {
  const steps = results.flatMap((result) => result.steps);
  for (const { command, failure } of steps)
    if (failure) console.log(`\nThe end of the output of ${command}:\n${failure.lastLines}`);
  console.log();
  for (const { stage, steps, seconds } of results)
    console.log(
      `${stage.name.padEnd(12)} ${clockTime(seconds)}  ${counts(steps)}${stage.isBackground ? ' (in the background)' : ''}`,
    );
  console.log(`${'total'.padEnd(12)} ${clockTime(process.uptime())}\n`);
  for (const [source, { length }] of Map.groupBy(steps, (step) => step.source))
    if (source !== undefined) console.log(`Steps that passed in an earlier run, on ${source}: ${length}`);
  for (const { command, failure } of steps)
    if (failure) console.log([`Failed: ${command}`, ...failure.tests].join('\n  '));
  console.log(counts(steps));
}

function counts(steps: readonly StepResult[]): string {
  return (['passed', 'failed', 'skipped'] as const)
    .map((outcome) => `${steps.reduce((sum, step) => sum + step[outcome], 0)} ${outcome}`)
    .join(', ');
}
