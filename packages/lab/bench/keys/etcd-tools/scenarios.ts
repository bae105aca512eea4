/** Synod beside etcd 3.7, under etcd's own load generator. Each scenario gets new clusters. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../../harness/cluster.ts';
import { cpuSeconds, ownBytes, residentBytes } from '../../../harness/server-usage.ts';
import { targetNamed } from '../../../harness/target.ts';
import { Writer } from '../../../interop/keys/writer.ts';
import type { BenchScenario, ComparedServers, MeasuringStep } from '../../comparison/compare.ts';
import { recordRate } from '../../comparison/rate.ts';
import {
  etcdctlAt,
  type GeneratedLoad,
  generateLoad,
  installEtcdTools,
  type LoadedCluster,
  processIdsOf,
} from './load-generator.ts';

type ClusterStep = MeasuringStep<LoadedCluster>;
type ComparedClusters = ComparedServers<Cluster>;

export const ETCD_SCENARIOS: Readonly<Record<string, BenchScenario>> = {
  idle: besideEtcd(idle),
  requests: besideEtcd(requests),
  values: besideEtcd(values),
  'keys-100000': besideEtcd((clusters) => manyKeys(clusters, 100_000)),
  'keys-1000000': besideEtcd((clusters) => manyKeys(clusters, 1_000_000)),
};

export function besideEtcd(
  measure: (clusters: ComparedClusters) => Promise<void>,
  extraFlags: readonly string[] = [],
): BenchScenario {
  return async (comparison) => {
    installEtcdTools();
    const clusters = await comparison.start({
      peerName: 'etcd',
      peer: () => Cluster.start({ target: targetNamed('etcd'), extraFlags }),
      synod: (target) => Cluster.start({ target, extraFlags }),
    });
    await measure(clusters);
  };
}

const MIB = 1024 * 1024;
/** A new member still writes its reserve of disk space, and compiles its code. */
const SETTLE_MS = 60_000;
const IDLE_SECONDS = 20;

export const puts = (clients: number, total: number, valueBytes = 256): GeneratedLoad => ({
  clients,
  command: `put --total=${total} --val-size=${valueBytes} --key-space-size=100000`,
});

/** Of the key `read`: linearizable, or serializable. */
export const reads = (clients: number, total: number, consistency: 'l' | 's' = 'l'): GeneratedLoad => ({
  clients,
  command: `range read --total=${total} --consistency=${consistency}`,
});

async function idle(clusters: ComparedClusters): Promise<void> {
  await sleep(SETTLE_MS);
  await clusters.together(idleCpu('idle cluster: CPU'));
  await clusters.once(memory('idle'));
}

export function idleCpu(title: string, seconds = IDLE_SECONDS): ClusterStep {
  return async (cluster, record) => {
    const before = cpuSeconds(processIdsOf(cluster));
    await sleep(seconds * 1000);
    record({ title, unit: 'ms/s' }, ((cpuSeconds(processIdsOf(cluster)) - before) * 1000) / seconds);
  };
}

async function requests(clusters: ComparedClusters): Promise<void> {
  // Also the warm-up.
  await clusters.once(async (cluster, record) => {
    await generateLoad(cluster, puts(1000, 180_000));
    await memory('after 180,000 puts')(cluster, record);
    await etcdctlAt(cluster, 'put', 'read', 'v'.repeat(256));
  });
  const watchers =
    '--streams=20 --watch-per-stream=200 --watched-key-total=4 --key-space-size=4 --sequential-keys';
  const loads: Readonly<Record<string, GeneratedLoad>> = {
    'puts, 1,000 clients': puts(1000, 50_000),
    'puts, 100 clients': puts(100, 20_000),
    'puts, 1 client': puts(1, 2000),
    'linearizable reads, 1,000 clients': reads(1000, 50_000),
    'serializable reads, 1,000 clients': reads(1000, 50_000, 's'),
    'transactions of four puts, 100 clients': {
      clients: 100,
      command: 'txn-put --total=15000 --txn-ops=4 --val-size=256 --key-space-size=100000',
    },
    'lease renewals, 100 clients': { clients: 100, command: 'lease-keepalive --total=20000' },
    'events for 4,000 watchers': { clients: 100, command: `watch ${watchers} --put-total=1000` },
  };
  for (const [title, load] of Object.entries(loads)) await clusters.inRounds(rateAndCpu(title, load));
  await clusters.inRounds(async (cluster, record) => {
    // The first put of each client waits for its connection. These must be fewer than 1 % of all.
    const { clients, command } = puts(100, 15_000);
    const figures = await generateLoad(cluster, { clients, command: `${command} --rate=1000` });
    record({ title: '1,000 puts a second: CPU', unit: 'µs' }, figures.cpuMicroseconds);
    record({ title: '1,000 puts a second: p99', unit: 'ms' }, figures.p99Ms);
  });
}

async function values(clusters: ComparedClusters): Promise<void> {
  const loads = {
    '16 B, 100 clients': puts(100, 15_000, 16),
    '4 KiB, 100 clients': puts(100, 5000, 4096),
    '64 KiB, 10 clients': puts(10, 800, 65_536),
    '1 MiB, 10 clients': puts(10, 60, MIB),
  };
  for (const [name, load] of Object.entries(loads))
    await clusters.inRounds(rateAndCpu(`puts of ${name}`, load));
}

async function manyKeys(clusters: ComparedClusters, count: number): Promise<void> {
  const keys = `${count.toLocaleString('en-US')} keys`;
  const fill = `txn-put --total=${count / 100} --txn-ops=100 --val-size=256 --key-space-size=${count}`;
  await clusters.once(async (cluster, record) => {
    await generateLoad(cluster, { clients: 10, command: fill });
    await memory(`with ${keys}`)(cluster, record);
  });
  await clusters.inRounds(rateAndCpu(`puts with ${keys}, 1,000 clients`, puts(1000, 20_000)));
  await clusters.inRounds(async (cluster, record) => {
    record({ title: `hand-over with ${keys}`, unit: 'ms' }, await pauseOfWritesMs(cluster, 'stop'));
    await cluster.stopAll();
    const startedMs = performance.now();
    await cluster.startAll();
    record({ title: `restart with ${keys}`, unit: 'ms' }, performance.now() - startedMs);
    record({ title: `fail-over with ${keys}`, unit: 'ms' }, await pauseOfWritesMs(cluster, 'kill'));
    await cluster.members.find(({ isRunning }) => !isRunning)!.start();
  });
}

export function rateAndCpu(title: string, load: GeneratedLoad): ClusterStep {
  return async (cluster, record) => {
    const figures = await generateLoad(cluster, load);
    recordRate(record, title, figures);
    record({ title: `${title}: generator's CPU`, unit: 'µs' }, figures.generatorMicroseconds);
  };
}

export function memory(when: string): ClusterStep {
  return async (cluster, record) => {
    const ids = processIdsOf(cluster);
    const title = `memory of a member ${when}`;
    record({ title, unit: 'MiB' }, residentBytes(ids) / ids.length / MIB);
    const own = ids.reduce((sum, id) => sum + ownBytes(id), 0);
    record({ title: `${title}, without mapped files`, unit: 'MiB' }, own / ids.length / MIB);
  };
}

/** Ends the leader while clients write at the followers. Returns the longest wait for a new put to be acknowledged. */
async function pauseOfWritesMs(cluster: Cluster, how: 'stop' | 'kill'): Promise<number> {
  const leader = await cluster.leader();
  const followers = cluster.members.filter((member) => member !== leader);
  // With a short timeout, a put that was lost with the leader does not hide the moment when writes work again.
  const writer = new Writer(followers, { prefix: 'pause/', inFlight: 2, timeoutMs: 100 });
  let lastMs = await writer.nextAcknowledged();
  let longestMs = 0;
  const ended = leader[how]();
  for (let wasRunning = true; wasRunning; ) {
    wasRunning = leader.isRunning;
    const nowMs = await writer.nextAcknowledged();
    longestMs = Math.max(longestMs, nowMs - lastMs);
    lastMs = nowMs;
  }
  await Promise.all([ended, writer.stop()]);
  return longestMs;
}
