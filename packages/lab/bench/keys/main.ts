/**
 * `npm run bench`: measures three-member clusters of real processes under closed-loop clients. Targets alternate
 * within each round, so that other load on the machine affects all of them. Only one is loaded at a time.
 */
import { writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { barPicture, markdownTables } from '../comparison/figures.ts';
import { NetworksComparison, networksTable } from '../networks/compare.ts';
import { Calm } from '../overload/calm.ts';
import { Churn } from '../overload/churn.ts';
import { Overload } from '../overload/overload.ts';
import { prepareComparison, SCENARIOS } from './all-scenarios.ts';
import { MeasuredCluster } from './measured-cluster.ts';
import { type BenchOptions, readBenchOptions } from './options.ts';
import { ProgressLine } from './progress-line.ts';
import { type Round, summarise } from './results.ts';
import { formatTable } from './results-table.ts';

/** The assumed time to start a cluster, for the progress line. */
const START_SECONDS = 4;
const INTERRUPTED_EXIT_CODE = 130;

const options = readBenchOptions(process.argv.slice(2));
const clusters: MeasuredCluster[] = [];
const comparison = options.comparison && prepareComparison(options.comparison, options.rounds);
const networks = new NetworksComparison();
const overload = new Overload();
const calm = new Calm();
const churn = new Churn();

for (const signal of ['SIGINT', 'SIGTERM'] as const)
  process.once(signal, () => {
    process.stderr.write('\nStopped; cleaning up …\n');
    void endAll().finally(() => process.exit(INTERRUPTED_EXIT_CODE));
  });

try {
  if (options.overload !== undefined) judge(await overload.run(options.overload, reportFailure));
  else if (options.calm !== undefined) judge(await calm.run(options.calm));
  else if (options.churn !== undefined) judge(await churn.run(options.churn));
  else if (options.networks !== undefined) {
    const lines = await networks.run(options.networks);
    print(lines, `${machine()}\n\n${networksTable(lines)}`);
  } else if (comparison === undefined) {
    const lines = summarise(await run(options));
    print(lines, `${machine()}, values of ${options.valueBytes} bytes\n\n${formatTable(lines)}`);
  } else {
    const { scenarios, picture } = options.comparison!;
    // All servers keep their data in the temporary directory.
    process.env['TMPDIR'] = options.directory;
    for (const name of scenarios) {
      process.stderr.write(`Measuring: ${name} …\n`);
      // The other scenarios still have their figures.
      await SCENARIOS[name]!(comparison).catch(reportFailure);
      await comparison.end();
    }
    const figures = comparison.figures.medians();
    const lines = figures.map((figure) => ({ ...figure, [figure.peerName]: figure.peer }));
    print(lines, `${machine()}\n\n${markdownTables(figures)}`);
    writeFileSync(picture, barPicture(figures));
    process.stderr.write(`\nThe picture is in ${picture}.\n`);
  }
} catch (error) {
  reportFailure(error);
} finally {
  await endAll();
}

function reportFailure(error: unknown): void {
  process.stderr.write(`\n${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
}

function judge({ lines, text }: { lines: readonly { isGood: boolean }[]; text: string }): void {
  print(lines, `${machine()}\n\n${text}`);
  if (lines.some(({ isGood }) => !isGood)) process.exitCode = 1;
}

function print(lines: readonly object[], text: string): void {
  process.stdout.write(
    options.json ? `${JSON.stringify({ machine: machine(), options, lines }, null, 2)}\n` : text,
  );
}

async function run(options: BenchOptions): Promise<Round[]> {
  const { targets, operations, clientCounts } = options;
  const measurements = targets.length * operations.length * clientCounts.length * options.rounds;
  const progress = new ProgressLine(
    targets.length * START_SECONDS + measurements * (options.seconds + options.warmUpSeconds),
  );
  try {
    for (const name of targets) {
      progress.say(`starting ${name}`);
      clusters.push(await MeasuredCluster.start(name, options));
    }
    const rounds: Round[] = [];
    for (const operation of operations) {
      for (const clients of clientCounts) {
        for (let round = 1; round <= options.rounds; round++) {
          for (const cluster of clusters) {
            progress.say(
              `${operation}, ${clients} clients, round ${round} of ${options.rounds}, ${cluster.name}`,
            );
            const measurement = await cluster.measure({
              operation,
              clients,
              warmUpMs: options.warmUpSeconds * 1000,
              durationMs: options.seconds * 1000,
            });
            rounds.push({ target: cluster.name, measurement });
          }
        }
      }
    }
    return rounds;
  } finally {
    progress.end();
  }
}

async function endAll(): Promise<void> {
  await Promise.all(
    [comparison, networks, overload, calm, churn, ...clusters.splice(0)].map((running) => running?.end()),
  );
}

function machine(): string {
  const processors = cpus();
  return `${processors.length} × ${processors[0]?.model.trim() ?? 'unknown processor'}, Node ${process.version}`;
}
