/**
 * All commands of `synod` except client commands and `start`. `start` parses its own flags, because commander does not support
 * the way etcd writes them.
 */

import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import { pathWithHome } from '../base/flags/home-path.ts';
import { withoutPasswords } from '../base/log/disclosure.ts';
import { CAPABILITIES } from '../capabilities/list.ts';
import { EXIT_FAILED, EXIT_OK, EXIT_USAGE } from '../terminal/process/exit-codes.ts';
import { examplesText, HELP_COLUMNS } from '../terminal/process/help-layout.ts';
import type { DevOptions } from './dev/dev-options.ts';
import { DEV_CHOICES, devPortLines } from './dev/dev-ports.ts';
import { addManagedCommands } from './managed/managed-help.ts';
import type { RebuildOptions } from './rebuild.ts';
import type { SimOptions } from './sim/options.ts';
import { startHelp } from './start-help.ts';

const MEMBERS_MAX = 9;
const OBSERVERS_MAX = 100;
const PORT_MAX = 65_535;

/** All commands with their flags. Also describes them to shell completion. */
export async function commandLineProgram(): Promise<Command> {
  const program = memberProgram();
  program.helpInformation = (await import('./main-help.ts')).mainHelp;
  for (const { tools } of CAPABILITIES) (await tools?.load())?.(program);
  return withWriteOut(program);
}

function memberProgram(): Command {
  const program: Command = new Command('synod')
    .exitOverride()
    .configureOutput({
      getOutHelpWidth: helpColumns,
      getErrHelpWidth: helpColumns,
      outputError: (text, write) => write(withoutPasswords(text)),
    })
    .showHelpAfterError("See 'synod --help'.");
  addManagedCommands(program);
  addStart(program);
  addDev(program);
  addSim(program);
  addCheck(program);
  addRebuild(program);
  addVersion(program);
  return program;
}

/** Gives each command that has `--json` the `-w json` of the client commands. */
function withWriteOut(command: Command): Command {
  command.commands.forEach(withWriteOut);
  if (!command.options.some(({ long }) => long === '--json')) return command;
  return command
    .addOption(
      new Option('-w, --write-out <format>', 'json is the same as --json').choices(['simple', 'json']),
    )
    .on('option:write-out', (format) => command.setOptionValue('json', format === 'json'));
}

export async function runCommandLine(argv: readonly string[], wantsJson = false): Promise<void> {
  process.stdout.on('error', exitIfUnread);
  const [first, ...rest] = argv.slice(2);
  const own = memberProgram();
  const isOwn = own.commands.some((command) => command.name() === first);
  const program: Command = isOwn ? withWriteOut(own) : await commandLineProgram();
  if (wantsJson) program.hook('preAction', (_, command) => void command.setOptionValue('json', true));
  if (/^(help|--help|-h)$/.test(first ?? '') && rest[0] === '--all') {
    const { fullHelp } = await import('./main-help.ts');
    return void process.stdout.write(await fullHelp(program));
  }
  try {
    if (first === undefined) program.help();
    // etcd accepts these too.
    await program.parseAsync(/^(-v|-V|--?version)$/.test(first) ? ['version', ...rest] : [first, ...rest], {
      from: 'user',
    });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    process.exitCode = error.exitCode === 0 ? EXIT_OK : EXIT_USAGE;
  }
}

/** A reader such as `head` may leave early. A command that listens for the error handles it itself. */
function exitIfUnread(error: NodeJS.ErrnoException): void {
  if (process.stdout.listenerCount('error') > 1) return;
  if (error.code !== 'EPIPE') throw error;
  process.exit(EXIT_FAILED);
}

/** The width of the terminal, but at most HELP_COLUMNS. */
function helpColumns(): number {
  return Math.min(HELP_COLUMNS, process.stdout.columns ?? HELP_COLUMNS);
}

const DEV_HELP_END = `
Member i, counted from 0, listens on BASE + 10 i for clients and on BASE + 10 i + 1 for peers.
Its dashboard is at + 5. With --with it also has:
${devPortLines()}

Examples:
  synod dev                                            clients on 2379, 2389, 2399, data in .synod
  synod dev --base-port 3379 --data-dir /tmp/cluster   a second cluster beside the first
  synod dev --with NAME,NAME                           with these capabilities too
  synod dev --observers 2                              also o1 on 2409 and o2 on 2419
  synod dev --no-restart                               then try: kill -9 $(cat .synod/m1/synod.pid)
`;

const REBUILD_HELP_END = `
Use it if a member's data differs from that of the others (the CORRUPT alarm names the member), or
if its store cannot be opened. The journal stays, because a member must not forget its votes.
docs/internals/spec/corruption.md explains why this is safe.

Examples:
  synod rebuild --data-dir /var/lib/synod          stop the member first, and start it afterwards
  synod rebuild --data-dir /var/lib/synod --yes    without confirmation
  synod rebuild --data-dir data --from-journal     for a cluster with only one member
`;

const VERSION_HELP_END = `
Examples:
  synod version
  synod version --json      the same as JSON
`;

/** Only lists the command and serves `synod help start`. main.ts runs `start` itself. */
function addStart(program: Command): void {
  const start = program
    .command('start')
    .description('run one member, with etcd’s flags (see synod start --help)')
    .helpOption(false);
  start.helpInformation = startHelp;
}

function addVersion(program: Command): void {
  program
    .command('version')
    .description('show the release and its commit')
    .option('--json', 'print JSON')
    .showHelpAfterError("See 'synod version --help'.")
    .addHelpText('after', VERSION_HELP_END)
    .action(async ({ json }: { json?: boolean }) => {
      const { versionFacts, versionText } = await import('./version.ts');
      process.stdout.write(json === true ? `${JSON.stringify(versionFacts())}\n` : versionText());
    });
}

function addRebuild(program: Command): void {
  program
    .command('rebuild')
    .description('make a stopped member fetch all its data from the others at its next start')
    .showHelpAfterError("See 'synod rebuild --help'.")
    .requiredOption('--data-dir <directory>', 'data directory of the member', pathWithHome)
    .option('--yes', 'do not ask for confirmation')
    .option('--from-journal', 'rebuild the data from the member’s own journal, if it is complete')
    .option('--group <name>', 'rebuild the store of this group instead')
    .addHelpText('after', REBUILD_HELP_END)
    .action(async (options: RebuildOptions) => {
      const { rebuild } = await import('./rebuild.ts');
      process.exitCode = await rebuild(options);
    });
}

/** Names may be separated by commas, as well as given one by one. */
function addDevChoices(list: string, earlier: readonly string[] = []): string[] {
  const names = list.split(',');
  if (names.some((name) => !DEV_CHOICES.includes(name)))
    throw new InvalidArgumentError(`Allowed choices are ${DEV_CHOICES.join(', ')}.`);
  return [...earlier, ...names];
}

function addDev(program: Command): void {
  const command = program
    .command('dev')
    .description('run a cluster on this machine, one process per member')
    .showHelpAfterError("See 'synod dev --help'.")
    .option('--members <n>', 'number of members', wholeNumber(1, MEMBERS_MAX), 3)
    .option(
      '--observers <n>',
      'number of observers; their ports follow the members’',
      wholeNumber(0, OBSERVERS_MAX),
    )
    .option('--base-port <port>', 'client port of the first member', wholeNumber(1, PORT_MAX), 2379)
    .option('--data-dir <directory>', 'parent of the members’ data directories', pathWithHome, '.synod')
    .addOption(
      new Option('--consensus <protocol>', 'consensus protocol').choices(['raft', 'paxos']).default('raft'),
    )
    .addOption(
      new Option('--with <capabilities...>', 'also serve these')
        .choices(DEV_CHOICES)
        .argParser(addDevChoices),
    )
    .option('--cors <origins>', 'web origins that may use the JSON gateway, such as http://localhost:5173')
    .option('--host-whitelist <names>', 'host names for HTTP besides those of this machine')
    .option('--no-dashboard', 'do not serve the dashboard')
    .option('--no-restart', 'do not restart members that die')
    .option('--verbose', 'show the complete logs, not only warnings')
    .addHelpText('after', DEV_HELP_END)
    .action(async (options: DevOptions) => {
      const count = options.members + (options.observers ?? 0);
      if (options.basePort + 10 * (count - 1) + 1 > PORT_MAX)
        fail(`--base-port ${options.basePort} leaves no ports for ${count} members`);
      const { dev } = await import('./dev/dev.ts');
      await dev(options);
    });
  for (const [usage, help] of CAPABILITIES.flatMap(({ dev }) => dev.options ?? []))
    command.option(usage, help);
}

function addCheck(program: Command): void {
  program
    .command('check')
    .description('check whether a recorded history is linearizable')
    .argument('<file>', 'one JSON operation per line (see docs/internals/simulator.md); -: standard input')
    .addHelpText('after', examplesText('synod check history.jsonl'))
    .action(async (file: string) => {
      const { checkHistoryFile } = await import('./check-history.ts');
      process.exitCode = await checkHistoryFile(file);
    });
}

const SIM_HELP_END = `
--protocol both runs raft and paxos on the same seed, and fails if clients can tell them apart.

Examples:
  synod sim --seeds 1..2000              many runs, each with its own faults
  synod sim --seed 42 --trace            a single run, event by event
  synod sim --seed 42 --trace-members m1 --trace-time 10..12
  synod sim --protocol both --seeds 1..2000 --jobs 2
  synod sim --world all --protocol both  the world of each capability, and that of locks
  synod sim --faults crash,cut --timing asynchronous --minutes 10
  synod sim --mutants                    how soon the simulator finds each planted bug
  synod sim --connectivity               every partial partition of three and five members
  synod sim --compare                    cost of commits, fail-over and recovery, by protocol
  synod sim --compare idle,latency       only two of these tables

Exit codes: 0 success, 1 a rule was broken or a planted bug was not found, 2 invalid command line,
130 Ctrl-C (after printing the totals so far).
`;

function addSim(program: Command): void {
  program
    .command('sim')
    .description('run simulated clusters under faults, and check every rule')
    .showHelpAfterError("See 'synod sim --help'.")
    .option('--world <name>', 'run this world, or "all", at the current cluster version')
    .option('--protocol <name>', 'raft, paxos or both', 'raft')
    .option('--members <n>', 'number of members (default: chosen by the seed)')
    .option('--observers <n>', 'number of observers in the world observers (default: 2 to 20)')
    .option('--seed <n>', 'run a single seed')
    .option('--seeds <first..last>', 'run these seeds (default: 1..100; to find planted bugs: 1..5000)')
    .option('--minutes <duration>', 'stop after this time; a plain number is minutes')
    .option('--faults <list>', 'kinds of faults, "swarm" (chosen by each seed) or "none"', 'swarm')
    .option('--keep <list>', 'apply only these faults of the seed’s schedule, by number')
    .option('--timing <model>', 'synchronous, partial or asynchronous (default: chosen by the seed)')
    .option('--mutant <name>', 'plant this bug')
    .option('--mutants', 'plant each bug in turn, and report the seed that finds it')
    .option('--compare [tables]', 'measure both protocols: all tables, or only these')
    .option('--jobs <n>', 'number of processors to use (default: 1)')
    .option('--connectivity', 'try every partial partition, and report how soon commits resume')
    .option('--trace', 'print every event, with the messages decoded')
    .option('--trace-members <list>', 'trace only these members, as in m0,m2')
    .option('--trace-groups <list>', 'trace only these groups: 0, or their names')
    .option('--trace-time <from..until>', 'trace only these simulated seconds, as in 12.5..14 or 60..')
    .option('--json', 'print one line of JSON per run, and one with the totals')
    .addHelpText('after', SIM_HELP_END)
    .action(async (words: SimOptions) => {
      const { sim } = await import('./sim/sim.ts');
      process.exitCode = await sim(words);
    });
}

function fail(message: string): never {
  process.stderr.write(`synod dev: ${message}\n`);
  process.exit(EXIT_USAGE);
}

function wholeNumber(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
    if (!(value >= min && value <= max))
      throw new InvalidArgumentError(`It must be a whole number from ${min} to ${max}.`);
    return value;
  };
}
