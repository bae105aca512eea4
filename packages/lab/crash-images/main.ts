/** `npm run crash-images`: see docs/internals/crash-images.md. */
import { rmSync } from 'node:fs';
import type { ProtocolName } from '@synod/consensus';
import { Command, InvalidArgumentError, Option } from 'commander';
import { makeRoundDirectory, runRound, Tally, Violation } from './round.ts';
import { PLANTED_BUGS } from './source-edits.ts';
import { straceObstacle } from './strace.ts';
import { WORKLOADS } from './workloads.ts';

const EXHAUSTIVE = { imagesPerCutMax: 2 ** 14, restarts: Infinity, wholeStarts: 10 };
const SAMPLED = { imagesPerCutMax: 128, restarts: 20, wholeStarts: 5 };

const command = new Command('npm run crash-images --')
  .description('Records members with strace, and starts them from the disks that a power cut can leave.')
  .option(
    '--images <count>',
    'repeat the long workloads until this many distinct images passed',
    wholeNumber,
    0,
  )
  .option('--seed <number>', 'of the first round; with an even seed, members have --wal-dir', wholeNumber, 1)
  .addOption(new Option('--consensus <protocol>').choices(['raft', 'paxos', 'both']).default('both'))
  .addOption(new Option('--workload <names...>', 'default: all').choices(Object.keys(WORKLOADS)))
  .addOption(new Option('--plant <bug>', 'record members with this bug').choices(Object.keys(PLANTED_BUGS)))
  .parse();
const flags = command.opts<{
  images: number;
  seed: number;
  consensus: ProtocolName | 'both';
  workload?: string[];
  plant?: string;
}>();
const obstacle = straceObstacle();
if (obstacle !== undefined) command.error(obstacle, { exitCode: 2 });

const { plant, consensus } = flags;
const protocols = consensus === 'both' ? (['raft', 'paxos'] as const) : [consensus];
const tally = new Tally();
let workloads =
  flags.workload ?? (plant === undefined ? Object.keys(WORKLOADS) : [PLANTED_BUGS[plant]!.workload]);
for (let { seed } = flags; workloads.length > 0; seed++) {
  for (const workload of workloads) for (const protocol of protocols) await round(workload, protocol, seed);
  workloads = tally.images.size < flags.images ? workloads.filter((name) => !WORKLOADS[name]!.isShort) : [];
}
console.log(
  `Passed: ${tally.images.size} distinct images (${tally.imagesOfRecovery} of a crash during recovery) at ${tally.cuts} moments, ` +
    `and ${tally.wholeStarts} starts of whole members, in ${Math.round(process.uptime())} s.`,
);

async function round(workload: string, protocol: ProtocolName, seed: number): Promise<void> {
  const directory = makeRoundDirectory();
  const before = { ...tally, images: tally.images.size };
  // Printed first, because a bad store can make LMDB kill this process.
  process.stdout.write(`--workload ${workload} --consensus ${protocol} --seed ${seed} in ${directory}: `);
  try {
    await runRound(
      {
        directory,
        workload,
        protocol,
        seed,
        plant,
        ...(WORKLOADS[workload]!.isShort ? EXHAUSTIVE : SAMPLED),
      },
      tally,
    );
  } catch (error) {
    console.log('FAILED');
    console.error(error instanceof Violation ? error.message : error);
    process.exit(error instanceof Violation ? 1 : 2);
  }
  rmSync(directory, { recursive: true });
  const sampled = tally.sampledCuts - before.sampledCuts;
  const coverage = sampled === 0 ? 'exhaustive' : `${sampled} of ${tally.cuts - before.cuts} moments sampled`;
  console.log(`${tally.images.size - before.images} images, ${coverage}`);
}

function wholeNumber(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('Give a whole number.');
  return Number(text);
}
