/** `npm run bench:library`: a counter on `synod/consensus` beside one on hashicorp/raft. docs/benchmarks.md has the method. */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { until } from '@synod/network/test/until.ts';
import { Command } from 'commander';
import { buildGoProgram, buildPackage } from '../../harness/install.ts';
import type { MemberProcess } from '../../harness/member-process.ts';
import { GO_PROGRAMS } from '../../harness/paths.ts';
import { programProcess } from '../../harness/program-process.ts';
import { removeData } from '../../harness/remove-data.ts';
import { median } from '../comparison/figures.ts';
import { measureRate, type Rate } from '../comparison/rate.ts';

interface CounterCluster {
  readonly title: string;
  readonly members: MemberProcess[];
  /** Over all rounds and the warm-up. */
  acknowledged: number;
  readonly rates: (Rate & { inFlight: number })[];
}

const IN_FLIGHT = [1, 256];

const command = new Command('npm run bench:library --')
  .option('--rounds <count>', 'rounds after the warm-up', Number, 5)
  .option('--seconds <count>', 'of each load in a round', Number, 5)
  .option('--against <path>', 'adds another build: its dist/consensus.js')
  .parse();
const { rounds, seconds, against } = command.opts<{ rounds: number; seconds: number; against?: string }>();
if (!(rounds >= 1 && seconds > 0)) command.error('error: --rounds and --seconds take positive numbers');
if (against !== undefined && !(/\.[jt]s$/.test(against) && existsSync(against)))
  command.error(`error: ${against} is no module. Give the dist/consensus.js of a build.`);

const hashicorp = join(GO_PROGRAMS, 'hashicorp-counter');
buildGoProgram(hashicorp, { module: join(import.meta.dirname, 'hashicorp') });
const builds = {
  Synod: join(dirname(buildPackage()), 'consensus.js'),
  ...(against && { 'the other build': resolve(against) }),
};
const root = mkdtempSync(join(tmpdir(), 'synod-bench-library-'));
const clusters: CounterCluster[] = [];
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => end().then(() => process.exit(1)));
try {
  await start('hashicorp/raft', [hashicorp]);
  for (const [build, library] of Object.entries(builds))
    for (const [protocol, title] of Object.entries({ raft: 'Raft', paxos: 'Multi-Paxos' }))
      await start(`${build}, ${title}`, [
        process.execPath,
        join(import.meta.dirname, 'counter.ts'),
        library,
        protocol,
      ]);
  for (let round = 0; round <= rounds; round++) {
    console.error(round === 0 ? 'warm-up' : `round ${round} of ${rounds}`);
    for (const inFlight of IN_FLIGHT)
      for (const cluster of round % 2 === 0 ? clusters : clusters.toReversed()) {
        const rate = await measure(cluster, inFlight);
        if (round > 0) cluster.rates.push({ ...rate, inFlight });
      }
  }
  printTable();
} catch (error) {
  for (const { title, members } of clusters)
    for (const member of members) if (!member.isRunning) console.error(`${title}: ${member.logTail()}`);
  throw error;
} finally {
  await end();
}

async function start(title: string, [program, ...words]: string[]): Promise<void> {
  const directory = mkdtempSync(join(root, 'cluster-'));
  const members: MemberProcess[] = [];
  clusters.push({ title, members, acknowledged: 0, rates: [] });
  for (const name of ['m0', 'm1', 'm2'])
    members.push(await programProcess({ name, directory, command: program! }));
  const peerPorts = members.map(({ options }) => String(options.peerPort));
  for (const member of members)
    member.spawn([...words, member.name, member.options.dataDir, String(member.endpointPort), ...peerPorts]);
  for (const member of members)
    await member.until('it serves', () => load(member).then(Boolean, () => false));
}

/** With nothing in flight, it only reads the member's state. */
async function load(member: MemberProcess, inFlight = 0) {
  const response = await fetch(`${member.clientUrl}/?inFlight=${inFlight}&ms=${Math.ceil(seconds * 1000)}`);
  return (await response.json()) as { acknowledged: number; count: number; isLeader: boolean };
}

async function measure(cluster: CounterCluster, inFlight: number): Promise<Rate> {
  const { title, members } = cluster;
  const leader = await until(`${title} has a leader`, async () => {
    const states = await Promise.all(members.map((member) => load(member)));
    return members.find((_, at) => states[at]!.isLeader);
  });
  const rate = await measureRate(
    members.map(({ processId }) => processId),
    async () => {
      const { acknowledged, isLeader } = await load(leader, inFlight);
      assert.ok(isLeader, `${title} changed its leader under load. Measure on a quiet machine.`);
      cluster.acknowledged += acknowledged;
      return acknowledged;
    },
  );
  for (const member of members)
    await member.until(
      `${title} counts ${cluster.acknowledged}`,
      async () => (await load(member)).count === cluster.acknowledged,
    );
  return rate;
}

function printTable(): void {
  const rounded = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 }).format;
  console.log(
    '| in flight | library | commands/s | range | ratio | CPU seconds for a million |\n|--:|---|--:|--:|--:|--:|',
  );
  for (const inFlight of IN_FLIGHT) {
    const figures = ({ rates }: CounterCluster, key: keyof Rate): number[] =>
      rates.filter((rate) => rate.inFlight === inFlight).map((rate) => rate[key]);
    for (const cluster of clusters) {
      const rates = figures(cluster, 'perSecond');
      const range = `${rounded(Math.min(...rates))} to ${rounded(Math.max(...rates))}`;
      const ratio = (median(rates) / median(figures(clusters[0]!, 'perSecond'))).toFixed(2);
      const cpu = rounded(median(figures(cluster, 'cpuMicroseconds')));
      console.log(`| ${[inFlight, cluster.title, rounded(median(rates)), range, ratio, cpu].join(' | ')} |`);
    }
  }
  console.log('\nAfter every load, each member had counted exactly the acknowledged commands.');
}

async function end(): Promise<void> {
  await Promise.all(clusters.flatMap(({ members }) => members.map((member) => member.kill())));
  await removeData(root);
}
