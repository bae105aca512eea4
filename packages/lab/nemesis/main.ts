/** `npm run nemesis`: runs real members and clients under faults, and judges what the clients saw. See docs/internals/nemesis.md. */

import { randomInt } from 'node:crypto';
import { Command, InvalidArgumentError, Option } from 'commander';
import { installTools } from './cluster/abilities.ts';
import { FAULTS, faultsNamed } from './faults/catalogue.ts';
import { launch } from './launch.ts';
import { PLAN_DEFAULTS, type Plan } from './plan.ts';
import { huntFor } from './planted/hunts.ts';
import type { Report } from './report.ts';
import { describeReport } from './report.ts';

interface Flags extends Omit<Plan, 'consensus' | 'seconds'> {
  readonly minutes: number;
  readonly install: boolean;
  readonly consensus: Plan['consensus'] | 'both';
}

const command = new Command('npm run nemesis --')
  .option('--minutes <n>', 'how long faults are injected', numberIn(0.01, 10_000), 2)
  .option('--seed <n>', 'chooses faults and operations', wholeNumberIn(0, 2 ** 32), randomInt(1_000_000))
  .addOption(
    new Option('--consensus <name>', '"both" runs two clusters side by side')
      .choices(['raft', 'paxos', 'both'])
      .default('both'),
  )
  .option(
    '--faults <list>',
    'names separated by commas, "swarm" or "none"',
    checkedBy(faultsNamed),
    PLAN_DEFAULTS.faults,
  )
  .option('--rate <n>', 'operations a second for each cluster', numberIn(1, 100_000), PLAN_DEFAULTS.rate)
  .option('--members <n>', 'members at the start', wholeNumberIn(3, 5), PLAN_DEFAULTS.members)
  .option(
    '--everything',
    'also queues, files and PostgreSQL; a swarm then destroys members in each round',
    false,
  )
  .addOption(
    new Option(
      '--autopilot',
      'instead of the faults, destroy two voters of a managed cluster with two spares',
    )
      .implies({ everything: true })
      .conflicts(['faults', 'minutes', 'rate', 'plant']),
  )
  .addOption(
    new Option('--observers', 'also two observers, one below the other').conflicts([
      'everything',
      'autopilot',
      'members',
    ]),
  )
  .option('--secure', 'TLS for clients and peers, and authentication', false)
  .option('--keep', 'keep the history and logs of a run that passes', PLAN_DEFAULTS.keep)
  .option(
    '--plant <names>',
    'build bugs into the members, and choose faults that suit them',
    checkedBy(huntFor),
  )
  .option('--install', 'install missing tools with apt-get instead of skipping their faults', false)
  .addHelpText('after', `\nFaults: ${FAULTS.map(({ name }) => name).join(', ')}`)
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse();
const { plant } = command.opts<Flags>();
for (const [name, value] of Object.entries(plant === undefined ? {} : huntFor(plant)))
  if (command.getOptionValueSource(name) !== 'cli') command.setOptionValue(name, value);
const { minutes, consensus, install, ...flags } = command.opts<Flags>();
if (install) installTools();

console.log(`Seed ${flags.seed}`);
const protocols = consensus === 'both' ? (['raft', 'paxos'] as const) : [consensus];
const runs: Promise<Report>[] = [];
for (const protocol of protocols) {
  runs.push(runOn(protocol));
  // It judges times, which a second cluster would disturb.
  if (flags.autopilot) await runs.at(-1);
}
const reports = await Promise.all(runs);
const passed = reports.every((report) => report.passed);
const judged = reports.reduce((sum, report) => sum + ((report.verdict ?? report).judged ?? 0), 0);
console.log(`${passed ? 'Passed' : 'FAILED'}: ${judged} operations judged`);
process.exitCode = passed ? 0 : 1;

async function runOn(protocol: Plan['consensus']): Promise<Report> {
  const plan = { ...PLAN_DEFAULTS, ...flags, consensus: protocol, seconds: minutes * 60 };
  const report = await launch(plan, (line) => console.log(`${protocol.padEnd(5)} ${line}`));
  console.log(describeReport(plan, report));
  return report;
}

function numberIn(low: number, high: number): (text: string) => number {
  return (text) => {
    if (Number(text) >= low && Number(text) <= high) return Number(text);
    throw new InvalidArgumentError(`Use a number from ${low} to ${high}.`);
  };
}

function wholeNumberIn(low: number, high: number): (text: string) => number {
  return (text) => {
    if (/^\d+$/.test(text)) return numberIn(low, high)(text);
    throw new InvalidArgumentError('Use a whole number.');
  };
}

function checkedBy(check: (text: string) => unknown): (text: string) => string {
  return (text) => {
    try {
      check(text);
      return text;
    } catch (error) {
      throw new InvalidArgumentError((error as Error).message);
    }
  };
}
