/**
 * Measures Synod and ZooKeeper under ZooKeeper's clients, and prints the tables of docs/use/zookeeper.md, which also describes
 * the method. Both run all the time, and are loaded in turns.
 */
import { cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command, InvalidArgumentError } from 'commander';
import { askWord } from '../../../server/test/capabilities/zookeeper/frame-client.ts';
import { ZOOKEEPER_RELEASE } from '../../harness/java-programs.ts';
import { cpuSeconds, ownBytes, residentBytes } from '../../harness/server-usage.ts';
import { type Ensemble, startSynod, startZooKeeper } from '../../interop/zookeeper/ensembles.ts';
import { ClosedLoop, fill, OPERATIONS, ZNODES_IN_USE } from './load.ts';

const CLIENT_COUNTS = [1, 100, 1_000];
const WARM_UP_CLIENTS = 100;
/** New connections run for so long before they are measured. */
const LEAD_IN_SECONDS = 0.3;
const REST_MS = 3_000;
const INTERRUPTED_EXIT_CODE = 130;

const SERVERS: Readonly<Record<string, (memberCount: number) => Promise<Ensemble>>> = {
  Synod: (memberCount) => startSynod({ memberCount, settings: [], flags: [] }),
  // The heap that zkServer.sh gives it.
  ZooKeeper: (memberCount) => startZooKeeper({ memberCount, settings: [], flags: ['-Xmx1000m'] }),
};

const options = new Command('node packages/lab/bench/zookeeper/main.ts')
  .description('Compares Synod with ZooKeeper. Needs Linux, Java and Maven.')
  .option('--seconds <number>', 'of one measurement', positive, 1.5)
  .option('--rounds <number>', 'measurements for each row and server', positive, 3)
  .option('--warm-up <number>', 'seconds for each operation and server, for their compilers', positive, 12)
  .option('--znodes <number>', 'in the member whose memory is measured', positive, 1_000_000)
  .parse()
  .opts<{ seconds: number; rounds: number; warmUp: number; znodes: number }>();
const running: Ensemble[] = [];

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => void endAll().finally(() => process.exit(INTERRUPTED_EXIT_CODE)));

try {
  const machine = `${cpus().length} × ${cpus()[0]?.model.trim()}`;
  process.stdout.write(`${machine}, Node ${process.version}, ZooKeeper ${ZOOKEEPER_RELEASE}\n`);
  await compareRates();
  await compareMemory();
} finally {
  await endAll();
}

async function compareRates(): Promise<void> {
  for (const start of Object.values(SERVERS)) running.push(await start(3));
  for (const { ports } of running) await fill(ports[0]!, ZNODES_IN_USE);
  printHead(
    'request',
    'clients',
    'Synod, per second',
    'ZooKeeper, per second',
    'ratio',
    'ratio in the rounds',
    'CPU s/1000',
  );
  for (const [operation, frames] of Object.entries(OPERATIONS)) {
    for (const ensemble of running)
      await measure(ensemble, frames, { clients: WARM_UP_CLIENTS, seconds: options.warmUp });
    for (const clients of CLIENT_COUNTS) {
      const rounds: [Measured[], Measured[]] = [[], []];
      for (let round = 0; round < options.rounds; round++)
        for (const [at, ensemble] of running.entries())
          rounds[at]!.push(await measure(ensemble, frames, { clients, seconds: options.seconds }));
      printRow(operation, whole(clients), ...compared(...rounds));
    }
  }
  await endAll();
}

async function compareMemory(): Promise<void> {
  printHead(`a member with ${whole(options.znodes)} znodes`, 'resident MiB', 'without pages of files');
  for (const [name, start] of Object.entries(SERVERS)) {
    const member = await start(1);
    running.push(member);
    await fill(member.ports[0]!, options.znodes);
    await sleep(REST_MS);
    const sizes = [residentBytes(member.processIds), ownBytes(member.processIds[0]!)];
    printRow(name, ...sizes.map((bytes) => whole(bytes / 1024 ** 2)));
    await endAll();
  }
}

interface Measured {
  readonly answers: number;
  readonly seconds: number;
  /** Of all members. */
  readonly cpuSeconds: number;
}

async function measure(
  { ports, processIds }: Ensemble,
  frames: readonly Buffer[],
  { clients, seconds }: { readonly clients: number; readonly seconds: number },
): Promise<Measured> {
  // A single client is at a follower on both sides.
  const isLeaderFirst = (await askWord(ports[0]!, 'srvr')).includes('Mode: leader');
  const loop = await ClosedLoop.open(isLeaderFirst ? ports.toReversed() : ports, clients);
  try {
    await loop.run(frames, LEAD_IN_SECONDS);
    const cpuBefore = cpuSeconds(processIds);
    const startedMs = performance.now();
    const answers = await loop.run(frames, seconds);
    return {
      answers,
      seconds: (performance.now() - startedMs) / 1000,
      cpuSeconds: cpuSeconds(processIds) - cpuBefore,
    };
  } finally {
    await loop.close();
  }
}

function compared(ours: readonly Measured[], theirs: readonly Measured[]): string[] {
  const sum = (rounds: readonly Measured[], field: keyof Measured): number =>
    rounds.reduce((total, round) => total + round[field], 0);
  const rate = (rounds: readonly Measured[]): number => sum(rounds, 'answers') / sum(rounds, 'seconds');
  const ratios = ours.map((round, at) => rate([round]) / rate([theirs[at]!]));
  return [
    whole(rate(ours)),
    whole(rate(theirs)),
    `**${(rate(ours) / rate(theirs)).toFixed(2)}**`,
    `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`,
    [ours, theirs]
      .map((rounds) => ((1000 * sum(rounds, 'cpuSeconds')) / sum(rounds, 'answers')).toFixed(3))
      .join(' / '),
  ];
}

function printHead(...titles: readonly string[]): void {
  process.stdout.write(`\n| ${titles.join(' | ')} |\n${'|---'.repeat(titles.length)}|\n`);
}

function printRow(...cells: readonly string[]): void {
  process.stdout.write(`| ${cells.join(' | ')} |\n`);
}

function whole(value: number): string {
  return Math.round(value).toLocaleString('en');
}

function positive(text: string): number {
  if (!(Number(text) > 0)) throw new InvalidArgumentError('It must be a number above 0.');
  return Number(text);
}

async function endAll(): Promise<void> {
  await Promise.all(running.splice(0).map((ensemble) => ensemble.destroy()));
}
