/** Parses the command line of the bench. Errors say what would be valid. */
import { tmpdir } from 'node:os';
import { Command, InvalidArgumentError, Option } from 'commander';
import { isOnPath } from '../../harness/install.ts';
import type { TargetName } from '../../harness/target.ts';
import { type NetworksPlan, SYSTEMS } from '../networks/compare.ts';
import { ROWS } from '../networks/rows.ts';
import type { CalmPlan } from '../overload/calm.ts';
import type { ChurnPlan } from '../overload/churn.ts';
import { type OverloadPlan, PAIR, RATE } from '../overload/overload.ts';
import { OVERLOADS } from '../overload/scenarios/all.ts';
import { type ComparisonPlan, SCENARIOS } from './all-scenarios.ts';
import { ETCD_SCENARIOS } from './etcd-tools/scenarios.ts';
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
  /** Set for the comparison with other programs. */
  readonly comparison?: ComparisonPlan;
  /** Set for the comparison on bad networks. */
  readonly networks?: NetworksPlan;
  readonly overload?: OverloadPlan;
  readonly calm?: CalmPlan;
  readonly churn?: ChurnPlan;
}

interface RawOptions {
  readonly target?: 'synod' | 'etcd' | 'both';
  readonly ops: readonly Operation[];
  readonly clients: readonly number[];
  readonly seconds?: number;
  readonly warmUp?: number;
  readonly networks?: true | readonly string[];
  readonly overload?: true | readonly string[];
  readonly calm?: true | readonly string[];
  readonly floods?: readonly string[];
  readonly peers: boolean;
  readonly build: boolean;
  readonly scale: number;
  readonly churn?: number;
  readonly consensus: 'raft' | 'paxos';
  readonly systems: readonly string[];
  readonly sideBySide: number;
  readonly congestionControl?: string;
  readonly rounds?: number;
  readonly withEtcdTools?: true | readonly string[];
  readonly all?: true | readonly string[];
  readonly against?: string;
  readonly before?: string;
  readonly picture: string;
  readonly valueBytes: number;
  readonly directory: string;
  readonly json?: boolean;
}

const OF_OWN_GENERATOR = ['target', 'ops', 'clients', 'seconds', 'warmUp', 'valueBytes'];
const OTHER_KINDS = ['all', 'withEtcdTools', 'networks'];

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
      'rounds of each measurement on each target (default: 2, with --all and --calm 3)',
      count,
    )
    .option('--value-bytes <n>', 'size of a value', count, 256)
    .option('--directory <path>', 'directory for the data', tmpdir())
    .addOption(
      new Option('--all [scenarios...]', 'measure beside each program that Synod replaces')
        .choices(Object.keys(SCENARIOS))
        .conflicts([...OF_OWN_GENERATOR, 'withEtcdTools', 'networks']),
    )
    .addOption(
      new Option('--with-etcd-tools [scenarios...]', 'the scenarios of --all that compare with etcd')
        .choices(Object.keys(ETCD_SCENARIOS))
        .conflicts(OF_OWN_GENERATOR),
    )
    .option('--against <path>', 'the dist/synod.js of another build, which replaces the peers of --all')
    .option('--before <path>', 'the dist/synod.js of another build, which runs beside the peers of --all')
    .option('--picture <path>', 'where --all writes its picture', 'benchmarks.svg')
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
    .addOption(
      new Option(
        '--overload [scenarios...]',
        'flood full members, and check that a quiet user is still served',
      )
        .choices(Object.keys(OVERLOADS))
        .conflicts([...OF_OWN_GENERATOR.filter((name) => name !== 'seconds'), ...OTHER_KINDS, 'churn']),
    )
    .addOption(
      new Option(
        '--calm [scenarios...]',
        'check that ordinary requests are as fast as in the build of --against',
      ).choices(Object.keys(OVERLOADS)),
    )
    .option(
      '--floods <names...>',
      `only these floods of --overload; ${RATE}: typical requests; ${PAIR}: a busy writer beside a quiet user`,
    )
    .option('--scale <n>', 'the share of the full data that --overload stores', positive, 1)
    .option('--no-build', 'run the members of --overload from the sources, not from the built package')
    .option('--no-peers', 'leave etcd and ZooKeeper out of --overload')
    .addOption(
      new Option('--churn [minutes]', 'check that memory, descriptors and disk stay flat with everything on')
        .preset('60')
        .argParser(positive)
        .conflicts([...OF_OWN_GENERATOR, ...OTHER_KINDS]),
    )
    .addOption(
      new Option('--consensus <name>', 'of --overload, --calm and --churn')
        .choices(['raft', 'paxos'])
        .default('raft'),
    )
    .option('--json', 'the results as JSON on stdout');
}

export function readBenchOptions(argv: readonly string[]): BenchOptions {
  const command = benchCommand();
  const raw = command.parse([...argv], { from: 'user' }).opts<RawOptions>();
  if ((raw.target === 'etcd' || raw.target === 'both') && !isOnPath('etcd'))
    command.error(
      'etcd is not on the path (Debian: apt-get install etcd-server); --target synod measures without it',
    );
  const named = raw.all ?? raw.withEtcdTools;
  const scenarios = named === true ? Object.keys(raw.all ? SCENARIOS : ETCD_SCENARIOS) : named;
  const rows = raw.networks === true ? Object.keys(ROWS) : raw.networks;
  const seconds = raw.seconds ?? (rows ? 30 : 5);
  const warmUpSeconds = raw.warmUp ?? (rows ? 20 : 1);
  const { systems, sideBySide, congestionControl, directory } = raw;
  const target = raw.consensus === 'paxos' ? 'synod-paxos' : 'synod';
  const { floods, scale, peers: withPeers, build: builds } = raw;
  const overloads = raw.overload === true ? Object.keys(OVERLOADS) : raw.overload;
  const known = new Set([
    RATE,
    PAIR,
    ...(overloads ?? []).flatMap((name) => Object.keys(OVERLOADS[name]!(scale).floods)),
  ]);
  if (floods?.some((name) => !overloads || !known.has(name)))
    command.error(
      overloads ? `--floods must be among ${[...known].join(', ')}` : '--floods needs --overload',
    );
  return {
    ...(raw.calm && {
      calm: {
        scenarios: raw.calm === true ? Object.keys(OVERLOADS) : raw.calm,
        against: raw.against ?? command.error('--calm needs --against'),
        rounds: raw.rounds ?? 3,
        target,
        seconds,
        directory,
      },
    }),
    ...(overloads && {
      overload: { scenarios: overloads, floods, target, builds, withPeers, seconds, scale, directory },
    }),
    ...(raw.churn && { churn: { minutes: raw.churn, target, directory } }),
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
      ? {
          targets: rows || overloads || raw.calm || raw.churn ? [] : targets(raw.target),
          rounds: raw.rounds ?? 2,
        }
      : {
          targets: [],
          rounds: raw.rounds ?? 3,
          comparison: { scenarios, picture: raw.picture, against: raw.against, before: raw.before },
        }),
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
