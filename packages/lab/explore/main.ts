/** `npm run explore`: visits every state of small scenarios of the cores. See docs/internals/explorer.md. */
import { type ChildProcess, fork } from 'node:child_process';
import { on } from 'node:events';
import { availableParallelism, totalmem } from 'node:os';
import type { ExplorerScenario } from '@synod/simulator/explorer/model.ts';
import { CORE_MUTANTS, mutantNamed, scenarioThatFinds } from '@synod/simulator/explorer/planted-bugs.ts';
import { DEEP_SCENARIOS, SCENARIOS } from '@synod/simulator/explorer/scenarios.ts';
import { checkBudgets } from '@synod/simulator/explorer/search.ts';
import { Command, Option } from 'commander';
import { wholeNumber } from '../harness/whole-number.ts';
import { count, describeBounds, judge } from './report.ts';
import type { SearchJob, SearchNews } from './search-process.ts';

const PROGRESS_SECONDS = 10;

const command: Command = new Command('npm run explore --')
  .description('Visits every state of small scenarios of Raft, Multi-Paxos and single-decree Paxos.')
  .argument('[words...]', 'only the scenarios with one of these words in their names')
  .option('--list', 'print the scenarios and their bounds, or with --mutants the planted bugs')
  .option('--deep', 'run the large scenarios instead')
  .addOption(
    new Option('--mutants', 'find every planted bug, and exhaust its scenario without it').conflicts([
      'deep',
      'mutant',
    ]),
  )
  .option('--mutant <name>', 'plant this bug, and print the shortest run that shows it')
  .option('--lost-write', 'with --mutant: pass over broken rules until an acknowledged write is lost')
  .option('--memory <MiB>', 'a search that needs more ends as unfinished', wholeNumber, 4096)
  .option('--jobs <count>', 'searches at once (default: as many as processors and memory allow)', wholeNumber)
  .addHelpText(
    'after',
    '\nExamples:\n  npm run explore -- raft/figure-8 reads\n  npm run explore -- --mutant older-terms-counted --lost-write',
  )
  .exitOverride(({ exitCode }) => process.exit(exitCode === 0 ? 0 : 2))
  .parse();
const options = command.opts<{
  list?: true;
  deep?: true;
  mutants?: true;
  mutant?: string;
  lostWrite?: true;
  memory: number;
  jobs?: number;
}>();

// The reader of a pipe has left.
process.stdout.on('error', () => process.exit(1));
const jobs = chosenJobs();
try {
  for (const { scenario } of jobs) checkBudgets(scenario);
} catch (error) {
  command.error((error as Error).message);
}
if (options.list) list();
else await runAll();

function chosenJobs(): SearchJob[] {
  const words = command.args;
  const mutant = mutantNamed(options.mutant);
  const jobOf = (scenario: ExplorerScenario, name = mutant?.name): SearchJob => ({
    scenario,
    mutant: name,
    seeksLostWrite: options.lostWrite === true,
    memoryMiB: options.memory,
  });
  if (options.mutant !== undefined && mutant === undefined)
    command.error(
      `The cores have no planted bug “${options.mutant}”. See npm run explore -- --mutants --list`,
    );
  if (options.lostWrite && mutant === undefined) command.error('--lost-write needs --mutant.');
  if (mutant !== undefined && words.length === 0 && !options.deep)
    return [jobOf(scenarioThatFinds(mutant.name))];
  const hunts = options.mutants ? CORE_MUTANTS.map(({ name }) => jobOf(scenarioThatFinds(name), name)) : [];
  const table = options.deep ? DEEP_SCENARIOS : SCENARIOS;
  const scenarios = options.mutants ? [...new Set(hunts.map(({ scenario }) => scenario))] : table;
  const offered = scenarios.filter(({ protocol }) => protocol === (mutant?.protocol ?? protocol));
  for (const word of words)
    if (!offered.some(({ name }) => name.includes(word)))
      command.error(
        `With these options, no scenario has “${word}” in its name. See --list. The deep scenarios need --deep.`,
      );
  const isChosen = ({ scenario }: SearchJob): boolean =>
    words.length === 0 || words.some((word) => scenario.name.includes(word));
  return [...offered.map((scenario) => jobOf(scenario)), ...hunts].filter(isChosen);
}

function list(): void {
  for (const { scenario, mutant } of jobs)
    if (mutant !== undefined) console.log(`${mutant} in ${scenario.name}: ${mutantNamed(mutant)!.what}`);
    else if (!options.mutants) console.log([scenario.name, ...describeBounds(scenario)].join('\n'));
}

async function runAll(): Promise<void> {
  const waiting = [...jobs];
  const failed: string[] = [];
  const states = new Map<string, number>();
  let done = 0;
  const runWaiting = async (): Promise<void> => {
    let child: ChildProcess | undefined;
    for (let job = waiting.shift(); job !== undefined; job = waiting.shift()) {
      const { name, protocol } = job.scenario;
      child ??= fork(new URL('./search-process.ts', import.meta.url), {
        execArgv: [`--max-old-space-size=${options.memory + 512}`],
      });
      const news = await search(child, job);
      const { hasPassed, lines } = news
        ? judge(job, news, options.mutants === true && job.mutant !== undefined)
        : {
            hasPassed: false,
            lines: [`${name}: UNFINISHED. Its process has died. If memory is short, lower --jobs.`],
          };
      console.log(`[${++done}/${jobs.length}] ${lines.join('\n')}`);
      if (!hasPassed) failed.push(job.mutant === undefined ? name : `${name} with ${job.mutant}`);
      if (news?.verdict === 'exhausted') states.set(protocol, (states.get(protocol) ?? 0) + news.states);
      // Small searches share a process, whose code is then optimized. Only a new process is sure to have its memory back.
      if (news !== undefined && news.memoryMiB < options.memory / 4 && !options.deep) continue;
      child.kill();
      child = undefined;
    }
    child?.kill();
  };
  const fitting = Math.floor(
    Math.min(totalmem(), process.constrainedMemory() || Infinity) / 2 ** 20 / options.memory,
  );
  const length = Math.min(
    jobs.length,
    options.jobs ?? Math.min(availableParallelism(), Math.max(1, fitting)),
  );
  await Promise.all(Array.from({ length }, runWaiting));
  for (const [protocol, sum] of states)
    console.log(`${protocol}: ${count(sum)} states in exhausted scenarios`);
  for (const name of failed) console.log(`✖ ${name}`);
  console.log(`${done - failed.length} passed, ${failed.length} failed, in ${count(process.uptime())} s`);
  process.exitCode = failed.length > 0 ? 1 : 0;
}

/** Undefined if the process dies. */
async function search(child: ChildProcess, job: SearchJob): Promise<SearchNews | undefined> {
  child.send(job);
  let shownSeconds = 0;
  for await (const [news] of on(child, 'message', { close: ['exit'] }) as AsyncIterable<[SearchNews]>) {
    if (news.isLast) return news;
    if (news.seconds < shownSeconds + PROGRESS_SECONDS) continue;
    shownSeconds = news.seconds;
    console.error(
      `… ${job.scenario.name}: ${count(news.states)} states, ${count(news.waiting)} waiting, depth ${news.depth}, ${count(news.memoryMiB)} MiB`,
    );
  }
  return undefined;
}
