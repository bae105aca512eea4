/** `npm run fuzz`: feeds mutated inputs to every parser, and prints how many each accepted. See docs/internals/fuzzing.md. */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { Argument, Command } from 'commander';
import { wholeNumber } from '../harness/whole-number.ts';
import { fuzz, judgeWithCost } from './engine.ts';
import { TARGETS } from './target-list.ts';

const command = new Command('npm run fuzz --')
  .addArgument(new Argument('[targets...]', 'default: all').choices(Object.keys(TARGETS)))
  .option('--inputs <count>', 'inputs for all targets together', wholeNumber, 1_000_000)
  .option('--seed <number>', 'the same seed gives the same inputs', wholeNumber, 1)
  .option('--replay <file>', 'give this one input to one target')
  .parse();
const options = command.opts<{ inputs: number; seed: number; replay?: string }>();
const names = command.args.length > 0 ? command.args : Object.keys(TARGETS);
if (options.replay === undefined) await fuzzAll();
else replay(options.replay);

async function fuzzAll(): Promise<void> {
  const weightOf = (name: string): number => (TARGETS[name]!.isSlow ? 1 : 10);
  const weights = names.reduce((sum, name) => sum + weightOf(name), 0);
  const total = { inputs: 0, accepted: 0 };
  process.stdout.write(`${'target'.padEnd(24)}      inputs  accepted  seconds\n`);
  for (const name of names) {
    const beganMs = performance.now();
    const inputs = Math.ceil((options.inputs * weightOf(name)) / weights);
    const report = await fuzz(TARGETS[name]!, { seed: options.seed, inputs, limitsCost: true });
    total.inputs += report.inputs;
    total.accepted += report.accepted;
    printRow(name, report, performance.now() - beganMs);
    if (report.finding === undefined) continue;
    const { input, error } = report.finding;
    const file = join(mkdtempSync(join(tmpdir(), 'synod-fuzz-')), name);
    writeFileSync(file, input);
    const shown = inspect(input.toString('latin1'), { maxStringLength: 200 });
    process.stdout.write(
      `  ${String(error).slice(0, 500)}\n  input: ${shown}\n  again: npm run fuzz -- ${name} --replay ${file}\n`,
    );
    process.exitCode = 1;
  }
  printRow('all', total, performance.now());
}

function replay(file: string): void {
  if (names.length !== 1) command.error('--replay needs the name of one target');
  const verdict = judgeWithCost(TARGETS[names[0]!]!, readFileSync(file));
  if (typeof verdict !== 'string') throw verdict;
  process.stdout.write(`${verdict}\n`);
}

function printRow(
  name: string,
  { inputs, accepted }: { inputs: number; accepted: number },
  ms: number,
): void {
  const cells = [
    name.padEnd(24),
    inputs.toLocaleString('en-US').padStart(12),
    `${Math.round((100 * accepted) / inputs)} %`.padStart(10),
    (ms / 1000).toFixed(1).padStart(9),
  ];
  process.stdout.write(`${cells.join('')}\n`);
}
