/** One cluster under one row. `compare.ts` starts this process in namespaces of its own, which end with it. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectGrpc, type GrpcClient } from '@synod/network/grpc/client.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { Cluster, statusOf } from '../../harness/cluster.ts';
import type { Target } from '../../harness/target.ts';
import { bytesField, PATHS } from '../keys/request-messages.ts';
import { LatencyHistogram } from '../latency-histogram.ts';
import { NETWORKS } from '../limits.ts';
import { machineAt, Network, PLACES } from './network.ts';
import { ROWS, type Scene } from './rows.ts';

export interface Order {
  readonly row: string;
  readonly target: Target;
  readonly directory: string;
  readonly congestionControl: string | undefined;
  readonly settleMs: number;
  readonly durationMs: number;
}

export interface Puts {
  sent: number;
  succeeded: number;
}

export interface Outcome {
  readonly small: Puts;
  readonly large: Puts;
  /** Of small puts. A failed one counts with the time-out. */
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** New terms that any member reported, from the beginning of the trouble. A hand-over is one too. */
  readonly elections: number;
  readonly electionsOnceSettled: number;
  /** The time from the beginning of the trouble until another member first led. */
  readonly replacedAfterMs?: number | undefined;
}

process.on('disconnect', () => process.exit());
const order = JSON.parse(process.argv[2]!) as Order;
const row = ROWS[order.row]!;
const network = await Network.create(order.congestionControl);
const cluster = await Cluster.start({ target: order.target, parentDirectory: order.directory, machineAt });
await sleep(NETWORKS.calmMs);
const firstLeader = await cluster.leader();
let leader = cluster.members.indexOf(firstLeader);
const followers = PLACES.filter((place) => place !== leader) as [number, number];
const scene: Scene = { network, leader, followers, slowSyncs, putLarge: (place) => put('large', place) };
const terms = new Set([(await statusOf(firstLeader)).term]);
const clients = new Map<string, GrpcClient>();
const puts = { small: { sent: 0, succeeded: 0 }, large: { sent: 0, succeeded: 0 } };
const latencies = new LatencyHistogram();
const answers: Promise<void>[] = [];
let isMeasuring = false;
let replacedAfterMs: number | undefined;

const troubleBeganMs = performance.now();
for (const place of PLACES) void observe(place);
const writers = row.writers?.(scene) ?? PLACES;
let turn = 0;
setInterval(() => put('small', writers[turn++ % writers.length]!), NETWORKS.putEveryMs);
await row.begin(scene);
await sleep(order.settleMs);
const termsWhileSettling = terms.size;
isMeasuring = true;
for (let atMs = 0; row.largePutEveryMs !== undefined && atMs < order.durationMs; atMs += row.largePutEveryMs)
  setTimeout(() => put('large', leader), atMs);
await sleep(order.durationMs);
isMeasuring = false;
await Promise.all(answers);
process.send!({
  ...puts,
  p50Ms: latencies.percentile(0.5) / 1000,
  p99Ms: latencies.percentile(0.99) / 1000,
  elections: terms.size - 1,
  electionsOnceSettled: terms.size - termsWhileSettling,
  replacedAfterMs,
} satisfies Outcome);

async function observe(place: number): Promise<void> {
  for (; ; await sleep(NETWORKS.statusEveryMs)) {
    const status = await statusOf(cluster.members[place]!).catch(() => undefined);
    if (status === undefined || status.term < Math.max(...terms)) continue;
    terms.add(status.term);
    if (status.leaderId !== status.memberId) continue;
    leader = place;
    if (leader !== scene.leader) replacedAfterMs ??= performance.now() - troubleBeganMs;
  }
}

/** Does not wait for the answer, so that an outage counts for every put that falls into it. */
function put(size: keyof typeof puts, place: number): void {
  // Large puts have their own connection, so that small ones wait for them only inside the cluster.
  const key = `${size}/${place}`;
  const port = cluster.members[place]!.options.clientPort;
  if (!clients.get(key)?.isOpen) clients.set(key, connectGrpc({ host: machineAt(place).clientHost, port }));
  const message = Buffer.concat([bytesField(1, key), bytesField(2, randomBytes(NETWORKS.valueBytes[size]))]);
  const beganMs = performance.now();
  const answer = clients.get(key)!.call(PATHS.put, message, { timeoutMs: NETWORKS.timeoutMs });
  if (!isMeasuring) return;
  puts[size].sent++;
  answers.push(
    answer.then(({ status }) => {
      const isDone = status.code === STATUS.ok;
      if (isDone) puts[size].succeeded++;
      if (size === 'small')
        latencies.record(1000 * (isDone ? performance.now() - beganMs : NETWORKS.timeoutMs));
    }),
  );
}

/** strace delays the system calls, so it treats every program alike. */
function slowSyncs(places: readonly number[], delayMs: number): void {
  for (const place of places) {
    const { processId, options } = cluster.members[place]!;
    const injection = ['-etrace=fsync,fdatasync', `-einject=fsync,fdatasync:delay_enter=${delayMs}ms`];
    const words = ['-f', '-qq', `-o${options.dataDir}.syncs`, `-p${processId}`, ...injection];
    execFile('strace', words, (_error, _output, complaint) => {
      throw new Error(`strace or ${options.name} has ended: ${complaint}`);
    });
  }
}
