/** Parses the command line of the bench. Errors say what would be valid. */
import { accessSync, constants } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { Command, InvalidArgumentError, Option } from 'commander';
import type { TargetName } from '../../harness/target.ts';
import { type NetworksPlan, SYSTEMS } from '../networks/compare.ts';
import { ROWS } from '../networks/rows.ts';
import { SCENARIOS } from './etcd-tools/scenarios.ts';
import { OPERATIONS, type Operation } from './load-job.ts';

export interface BenchOptions {
  readonly targets: readonly TargetName[];
  readonly operations: readonly Operation[];
  readonly clientCounts: readonly number[];
  readonly seconds: number;
  readonly warmUpSeconds: number;
  readonly rounds: number;
  readonly valueBytes: number;
  readonly directory: string;
  readonly json: boolean;
  /** Set for the comparison by etcd's load generator. */
  readonly etcdTools?: { readonly scenarios: readonly string[]; readonly picture: string };
  /** Set for the comparison on bad networks. */
  readonly networks?: NetworksPlan;
}

interface RawOptions {
  readonly target?: 'synod' | 'etcd' | 'both';
  readonly ops: readonly Operation[];
  readonly clients: readonly number[];
  readonly seconds?: number;
  readonly warmUp?: number;
  readonly networks?: true | readonly string[];
  readonly systems: readonly string[];
  readonly sideBySide: number;
  readonly congestionControl?: string;
  readonly rounds?: number;
  readonly withEtcdTools?: true | readonly string[];
  readonly picture: string;
  readonly valueBytes: number;
  readonly directory: string;
  readonly json?: boolean;
}

function benchCommand(): Command {
  return new Command('npm run bench --')
    .description(
      'Measures three-member clusters on this machine under closed-loop clients: Synod, and the real etcd if it is ' +
        'on the path, in alternating rounds of one run. docs/benchmarks.md says how to read the table.',
    )
    .addOption(
      new Option('--target <name>', 'default: both if etcd is on the path').choices([
        'synod',
        'etcd',
        'both',
      ]),
    )
    .addOption(
      new Option('--ops <list>', 'what the clients request')
        .argParser(operations)
        .default(OPERATIONS, OPERATIONS.join(',')),
    )
    .addOption(
      new Option('--clients <list>', 'number of clients; each keeps one request in flight')
        .argParser(counts)
        .default([1, 100, 1000], '1,100,1000'),
    )
    .option('--seconds <n>', 'of each measurement (default: 5, on networks 30)', positive)
    .option('--warm-up <n>', 'seconds before each measurement (default: 1, on networks 20)', positive)
    .option(
      '--rounds <n>',
      'rounds of each measurement on each target (default: 2, with etcd’s tools 3)',
      count,
    )
    .option('--value-bytes <n>', 'size of a value', count, 256)
    .option('--directory <path>', 'directory for the data', tmpdir())
    .addOption(
      new Option(
        '--with-etcd-tools [scenarios...]',
        'build etcd 3.7 and its load generator with Go, and measure with those',
      )
        .choices(Object.keys(SCENARIOS))
        .conflicts(['target', 'ops', 'clients', 'seconds', 'warmUp', 'valueBytes']),
    )
    .option('--picture <path>', 'where --with-etcd-tools writes its picture', 'benchmarks.svg')
    .addOption(
      new Option('--networks [rows...]', 'measure availability on bad networks and disks, beside etcd 3.7')
        .choices(Object.keys(ROWS))
        .conflicts(['target', 'ops', 'clients', 'rounds', 'valueBytes', 'withEtcdTools']),
    )
    .addOption(
      new Option('--systems <names...>', 'what --networks measures')
        .choices(Object.keys(SYSTEMS))
        .default(Object.keys(SYSTEMS), 'all'),
    )
    .option('--congestion-control <name>', 'of TCP under --networks, such as reno (default: the machine’s)')
    .option('--side-by-side <n>', 'clusters that --networks runs at the same time', count, 3)
    .option('--json', 'the results as JSON on stdout');
}

export function readBenchOptions(argv: readonly string[]): BenchOptions {
  const command = benchCommand();
  const raw = command.parse([...argv], { from: 'user' }).opts<RawOptions>();
  if ((raw.target === 'etcd' || raw.target === 'both') && !isOnPath('etcd'))
    command.error(
      'etcd is not on the path (Debian: apt-get install etcd-server); --target synod measures without it',
    );
  const scenarios = raw.withEtcdTools === true ? Object.keys(SCENARIOS) : raw.withEtcdTools;
  const rows = raw.networks === true ? Object.keys(ROWS) : raw.networks;
  const seconds = raw.seconds ?? (rows ? 30 : 5);
  const warmUpSeconds = raw.warmUp ?? (rows ? 20 : 1);
  const { systems, sideBySide, congestionControl, directory } = raw;
  return {
    ...(rows && {
      networks: {
        rows,
        systems,
        sideBySide,
        congestionControl,
        directory,
        seconds,
        settleSeconds: warmUpSeconds,
      },
    }),
    ...(scenarios === undefined
      ? { targets: rows ? [] : targets(raw.target), rounds: raw.rounds ?? 2 }
      : { targets: [], rounds: raw.rounds ?? 3, etcdTools: { scenarios, picture: raw.picture } }),
    operations: raw.ops,
    clientCounts: raw.clients,
    seconds,
    warmUpSeconds,
    valueBytes: raw.valueBytes,
    directory,
    json: raw.json === true,
  };
}

function targets(asked: RawOptions['target']): readonly TargetName[] {
  if (asked === 'synod' || asked === 'etcd') return [asked];
  if (isOnPath('etcd')) return ['synod', 'etcd'];
  process.stderr.write('etcd is not on the path: measuring Synod alone.\n');
  return ['synod'];
}

function operations(text: string): readonly Operation[] {
  return text.split(',').map((word) => {
    const operation = OPERATIONS.find((known) => known === word);
    if (operation === undefined)
      throw new InvalidArgumentError(`It must be one of ${OPERATIONS.join(', ')}.`);
    return operation;
  });
}

function counts(text: string): readonly number[] {
  return text.split(',').map(count);
}

function count(text: string): number {
  const value = Number(text);
  if (!Number.isInteger(value) || value < 1)
    throw new InvalidArgumentError('It must be a whole number from 1.');
  return value;
}

function positive(text: string): number {
  const value = Number(text);
  if (!(value > 0)) throw new InvalidArgumentError('It must be a number above 0.');
  return value;
}

function isOnPath(name: string): boolean {
  return (process.env['PATH'] ?? '').split(delimiter).some((directory) => {
    try {
      accessSync(join(directory, name), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}
