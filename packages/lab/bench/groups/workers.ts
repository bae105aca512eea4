/**
 * `node packages/lab/bench/groups/workers.ts [--consensus NAME] [--workers N] [--blobs DIRECTORY] [--rounds N] [--seconds S]`: times puts
 * into group 0 of three members, in turn in calm and beside a flood. The members and the timed client have one core. Their workers and
 * the flood have another. Linux only.
 */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { DoorClient } from '../../../server/test/capabilities/files/door-client.ts';
import { untilOutcome } from '../../../server/test/capabilities/files/served-doors.ts';
import { cpuSeconds, residentBytes } from '../../harness/server-usage.ts';
import { etcdBystander } from '../floods/bystanders.ts';
import { PutProbe } from '../put-probe.ts';
import { builtTarget, medianOf, send, startSite, VALUE } from './site.ts';

const MEBIBYTE = randomBytes(2 ** 20);
/** What a flood has left to do ends within this time. */
const SETTLE_MS = 2_000;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    consensus: { type: 'string', default: 'raft' },
    workers: { type: 'string', default: '1' },
    blobs: { type: 'string' },
    rounds: { type: 'string', default: '5' },
    seconds: { type: 'string', default: '4' },
  },
});
const floodMs = 1000 * Number(values.seconds);
const blobs = values.blobs && mkdtempSync(join(values.blobs, 'synod-blobs-'));
const linked = mkdtempSync(join(tmpdir(), 'synod-linked-'));
const s3 = (await freePorts(3)).map((port) => new DoorClient(port));
const { cluster, sqs } = await startSite({
  target: builtTarget(values.consensus),
  memberCount: 3,
  extraFlags: [`--workers=${values.workers}`, '--quota-backend-bytes=8000000000'],
  flagsOf: (at) => [`--listen-s3-urls=http://${s3[at]!.host}`],
  dataDirectories: blobs
    ? Object.fromEntries(['m1', 'm2', 'm3'].map((name) => [name, linkedTo(blobs, name)]))
    : {},
});
const parents = cluster.members.map(({ processId }) => processId);

interface Flood {
  /** Each sends its next request when it has the answer. */
  readonly clients: number;
  readonly unit: string;
  step(client: number): Promise<unknown>;
}

try {
  await untilOutcome(s3[0]!, 'PUT /bench', '200');
  await sqs[0]!.call('CreateQueue', { QueueName: 'flood' });
  const port = await cluster.createNamespace('flood');
  const tenants = cluster.members.map(({ options }) => etcdBystander(port + options.namespacePortOffset!));
  const floods: Record<string, Flood> = {
    uploads: { clients: 16, unit: 'MiB', step: (at) => s3[at % 3]!.ok(`PUT /bench/${at}`, {}, MEBIBYTE) },
    sends: { clients: 64, unit: 'send', step: (at) => send(sqs[at % 3]!, 'flood') },
    namespace: { clients: 300, unit: 'put', step: (at) => tenants[at % 3]!.write(`${at}`, VALUE) },
  };
  const ownThreads = threadsOf(process.pid);
  await using probe = await PutProbe.start(cluster.endpoints);
  pin(0, [process.pid, ...parents].flatMap(threadsOf));
  pin(1, [...ownThreads, ...parents.flatMap(childrenOf).flatMap(threadsOf)]);
  await probe.during(delay(3 * floodMs));
  const memory = (ids: number[]): number => Math.round(residentBytes(ids) / ids.length / 2 ** 20);
  console.log(`memory: a member ${memory(parents)} MiB, a worker ${memory(parents.flatMap(childrenOf))} MiB`);
  for (const [name, flood] of Object.entries(floods))
    if (positionals.length === 0 || positionals.includes(name))
      console.log(`${name}: ${await compare(probe, flood)}`);
} finally {
  await cluster.destroy();
  for (const directory of [linked, blobs]) if (directory) rmSync(directory, { recursive: true });
}
process.exit(0);

async function compare(probe: PutProbe, flood: Flood): Promise<string> {
  const rounds: Record<'calmMs' | 'busyMs' | 'perSecond' | 'allMs' | 'addedMs', number>[] = [];
  await run(flood);
  for (let round = 0; round < Number(values.rounds); round++) {
    await probe.during(delay(SETTLE_MS));
    const idleMs = await cpuMsDuring(delay(floodMs));
    const calmMs = await probe.p99During(delay(floodMs));
    const busyMs = await probe.p99During(run(flood));
    const flooding = run(flood);
    const allMs = await cpuMsDuring(flooding);
    const count = await flooding;
    rounds.push({
      calmMs,
      busyMs,
      perSecond: (1000 * count) / floodMs,
      allMs: Math.max(...allMs) / count,
      addedMs: Math.max(...allMs.map((ms, at) => ms - idleMs[at]!)) / count,
    });
  }
  const of = (figure: keyof (typeof rounds)[number]): number =>
    medianOf(rounds.map((round) => round[figure]));
  const ratios = rounds.map(({ calmMs, busyMs }) => busyMs / calmMs);
  return [
    `p99 ${of('calmMs').toFixed(1)} → ${of('busyMs').toFixed(1)} ms`,
    `${medianOf(ratios).toFixed(1)} times (${ratios.map((ratio) => ratio.toFixed(1)).join(' ')})`,
    `${Math.round(of('perSecond'))} a second`,
    `the busiest process of group 0 adds ${of('addedMs').toFixed(3)} ms a ${flood.unit} (${of('allMs').toFixed(3)} with what it uses when idle)`,
  ].join(', ');
}

/** Of each process of group 0. */
async function cpuMsDuring(work: Promise<unknown>): Promise<number[]> {
  const before = parents.map((id) => cpuSeconds([id]));
  await work;
  return parents.map((id, at) => 1000 * (cpuSeconds([id]) - before[at]!));
}

async function run({ clients, step }: Flood): Promise<number> {
  const endMs = performance.now() + floodMs;
  let count = 0;
  const loop = async (client: number): Promise<void> => {
    for (; performance.now() < endMs; count++) await step(client);
  };
  await Promise.all(Array.from({ length: clients }, (_, client) => loop(client)));
  return count;
}

/** A data directory whose blobs are in another place. */
function linkedTo(place: string, name: string): string {
  for (const directory of [join(linked, name, 'groups'), join(place, name)])
    mkdirSync(directory, { recursive: true });
  symlinkSync(join(place, name), join(linked, name, 'groups', 'files-blobs'));
  return join(linked, name);
}

function threadsOf(processId: number): number[] {
  return readdirSync(`/proc/${processId}/task`).map(Number);
}

function childrenOf(processId: number): number[] {
  return execFileSync('pgrep', ['--parent', `${processId}`], { encoding: 'utf8' })
    .trim()
    .split('\n')
    .map(Number);
}

function pin(core: number, threads: readonly number[]): void {
  for (const thread of threads) execFileSync('taskset', ['--cpu-list', '--pid', `${core}`, `${thread}`]);
}
