/**
 * `node packages/lab/bench/floods/main.ts [--rounds N] [--seconds S] [NAME …]`: starts a member and measures one client's
 * latency, in turn without and with badly behaved clients. A name is `etcd/idle`, or one half of that. Linux only.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Worker } from 'node:worker_threads';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { Cluster } from '../../harness/cluster.ts';
import { cpuSeconds, ownBytes } from '../../harness/server-usage.ts';
import { LatencyHistogram } from '../latency-histogram.ts';
import { BYSTANDER_INTERVAL_MS, DRAIN_TIMEOUT_MS, LARGE_VALUE_BYTES } from '../limits.ts';
import { type Bystander, consulBystander, etcdBystander, zookeeperBystander } from './bystanders.ts';
import { DISTURBANCES, type PortName } from './disturbances.ts';
import type { FloodOrder, FloodReport } from './worker.ts';

const VALUE = Buffer.alloc(256, 'value');
const MEBIBYTE = 1024 * 1024;
const WARM_UP = { clients: 16, requestsEach: 250 };
/** The member counts as calm when it uses less than a fifth of a processor for this time. */
const CALM_MS = 100;
const COLUMNS = ['read p99, ms', 'write p99, ms', 'failed', 'CPU', 'memory, MiB', 'steps/s', 'closed'];

/** The sums of all calm rounds, or of all disturbed ones. */
class Phase {
  readonly reads = new LatencyHistogram();
  readonly writes = new LatencyHistogram();
  failed = 0;
  cpuSeconds = 0;
  peakBytes = 0;
}

interface MeasuredMember {
  readonly processId: number;
  /** The port that is disturbed. */
  readonly port: number;
  readonly bystander: Bystander;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '3' }, seconds: { type: 'string', default: '2' } },
});
const [rounds, seconds] = [Number(values.rounds), Number(values.seconds)];
const chosen = [...DISTURBANCES].filter(
  ([name]) => positionals.length === 0 || positionals.some((word) => `/${name}/`.includes(`/${word}/`)),
);
if (chosen.length === 0) throw new Error(`choose from ${[...DISTURBANCES.keys()].join(', ')}`);
printRow('calm → disturbed', COLUMNS);
for (const [name, { port }] of chosen) await withMember(port, (member) => compare(member, name));

/** Each disturbance gets a new member, because a process seldom gives memory back. */
async function withMember(portName: PortName, run: (member: MeasuredMember) => Promise<void>): Promise<void> {
  const [freePort] = await freePorts(1);
  const scheme = portName === 'zookeeper' ? 'tcp' : portName === 'dns' ? 'dns' : 'http';
  const listen = portName === 'etcd' ? [] : [`--listen-${portName}-urls=${scheme}://127.0.0.1:${freePort}`];
  const cluster = await Cluster.start({
    memberCount: 1,
    extraFlags: ['--max-client-connections-per-address=0', ...listen],
  });
  let bystander: Bystander | undefined;
  try {
    const { processId, options } = cluster.members[0]!;
    const port = portName === 'etcd' ? options.clientPort : freePort!;
    if (portName === 'zookeeper') bystander = await zookeeperBystander(port, ['a', 'large']);
    else bystander = portName === 'consul' ? consulBystander(port) : etcdBystander(options.clientPort);
    await bystander.write('large', Buffer.alloc(LARGE_VALUE_BYTES));
    await bystander.write('a', VALUE);
    await warmUp(bystander);
    await run({ processId, port, bystander });
  } finally {
    bystander?.close();
    await cluster.destroy();
  }
}

/** Lets the compiler optimise the paths of a read and a write. */
async function warmUp({ read, write }: Bystander): Promise<void> {
  const client = async (): Promise<void> => {
    for (let sent = 0; sent < WARM_UP.requestsEach; sent++)
      await (sent % 4 === 0 ? write('a', VALUE) : read('a'));
  };
  await Promise.all(Array.from({ length: WARM_UP.clients }, client));
}

async function compare(member: MeasuredMember, name: string): Promise<void> {
  const [calm, disturbed] = [new Phase(), new Phase()];
  const bytesBefore = ownBytes(member.processId);
  const total: FloodReport = { steps: 0, closed: 0 };
  for (let round = 0; round < rounds; round++) {
    await untilCalm(member.processId);
    await measure(member, calm);
    const workerData: FloodOrder = { name, port: member.port };
    const worker = new Worker(new URL('./worker.ts', import.meta.url), { workerData });
    await once(worker, 'message');
    await measure(member, new Phase(), DISTURBANCES.get(name)!.warmUpMs);
    const before = await reportOf(worker);
    await measure(member, disturbed);
    const after = await reportOf(worker);
    await worker.terminate();
    total.steps += after.steps - before.steps;
    total.closed += after.closed;
  }
  const p99 = (kind: 'reads' | 'writes'): string =>
    [calm, disturbed].map((phase) => (phase[kind].percentile(0.99) / 1000).toFixed(1)).join(' → ');
  printRow(name, [
    p99('reads'),
    p99('writes'),
    calm.failed + disturbed.failed,
    `${Math.round((100 * disturbed.cpuSeconds) / (rounds * seconds))} %`,
    [bytesBefore, disturbed.peakBytes].map((bytes) => Math.round(bytes / MEBIBYTE)).join(' → '),
    Math.round(total.steps / (rounds * seconds)),
    total.closed,
  ]);
}

/** Does not wait for an answer before the next request, so that a stall counts for every request that it delays. */
async function measure(
  { bystander, processId }: MeasuredMember,
  phase: Phase,
  durationMs = seconds * 1000,
): Promise<void> {
  const cpuBefore = cpuSeconds([processId]);
  const requests: Promise<void>[] = [];
  let answered = 0;
  const send = async (isRead: boolean): Promise<void> => {
    const beganMs = performance.now();
    await (isRead ? bystander.read('a') : bystander.write('a', VALUE));
    (isRead ? phase.reads : phase.writes).record((performance.now() - beganMs) * 1000);
    answered++;
  };
  const timer = setInterval(
    () => requests.push(send(requests.length % 2 === 0).catch(() => {})),
    BYSTANDER_INTERVAL_MS,
  );
  await sleep(durationMs);
  clearInterval(timer);
  phase.cpuSeconds += cpuSeconds([processId]) - cpuBefore;
  await Promise.race([Promise.all(requests), sleep(DRAIN_TIMEOUT_MS, undefined, { ref: false })]);
  phase.failed += requests.length - answered;
  phase.peakBytes = Math.max(phase.peakBytes, ownBytes(processId));
}

async function untilCalm(processId: number): Promise<void> {
  for (let waitedMs = 0; waitedMs < DRAIN_TIMEOUT_MS; waitedMs += CALM_MS) {
    const before = cpuSeconds([processId]);
    await sleep(CALM_MS);
    if ((cpuSeconds([processId]) - before) * 1000 < CALM_MS / 5) return;
  }
  throw new Error('the member is still busy although its clients have left');
}

async function reportOf(worker: Worker): Promise<FloodReport> {
  worker.postMessage('report');
  return (await once(worker, 'message'))[0];
}

function printRow(name: string, cells: readonly (string | number)[]): void {
  const padded = cells.map((cell, at) => String(cell).padStart(COLUMNS[at]!.length + 4));
  process.stdout.write(`${name.padEnd(24)}${padded.join('')}\n`);
}
