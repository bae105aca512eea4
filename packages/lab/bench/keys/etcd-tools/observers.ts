/** Twenty observers beside twenty of etcd's gRPC proxies: what they cost the leader, and what they take off the busiest process. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../../harness/cluster.ts';
import type { MemberProcess } from '../../../harness/member-process.ts';
import { cpuSeconds, residentBytes } from '../../../harness/server-usage.ts';
import { type Target, targetNamed } from '../../../harness/target.ts';
import type { Comparison, RecordFigure } from '../../comparison/compare.ts';
import { type GeneratedLoad, generateLoad, installEtcdTools } from './load-generator.ts';
import { puts } from './scenarios.ts';

const OBSERVERS = 20;
const PUTS = 5_000;
const WATCHED_PUTS = 400;
const PACED_PUTS = { clients: 20, command: `${puts(20, PUTS).command} --rate=500` };
/** 20,000 watchers. Each put is an event for 5,000 of them. */
const WATCHES = {
  clients: 20,
  command: `watch --streams=400 --watch-per-stream=50 --watched-key-total=4 --key-space-size=4 --sequential-keys --put-total=${WATCHED_PUTS} --put-rate=20`,
};
/** For processes that were frozen to find their leader and their parents again. */
const THAW_MS = 10_000;

/** Three members alone, and three with observers. Only the pair that is measured runs. */
class ClusterPair {
  readonly alone: Cluster;
  readonly observed: Cluster;

  constructor(alone: Cluster, observed: Cluster) {
    this.alone = alone;
    this.observed = observed;
  }

  static async start(target: Target): Promise<ClusterPair> {
    const pair = new ClusterPair(await Cluster.start({ target }), await Cluster.start({ target }));
    for (let count = 0; count < OBSERVERS; count++) await pair.observed.addObserver();
    for (const cluster of [pair.alone, pair.observed])
      for (const load of [puts(100, 30_000), WATCHES]) await secondsUnder(load, cluster, doorsOf(cluster));
    pair.signal('SIGSTOP');
    return pair;
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    for (const { processId } of [this.alone, this.observed].flatMap(processesOf))
      process.kill(processId, signal);
  }

  async destroy(): Promise<void> {
    await Promise.all([this.alone.destroy(), this.observed.destroy()]);
  }
}

export async function observers(comparison: Comparison): Promise<void> {
  installEtcdTools();
  const pairs = await comparison.start({
    peerName: 'etcd with gRPC proxies',
    peer: () => ClusterPair.start(targetNamed('etcd')),
    synod: ClusterPair.start,
  });
  await pairs.once(async (pair, record) => {
    pair.signal('SIGCONT');
    await sleep(THAW_MS);
    for (const cluster of [pair.alone, pair.observed]) await leaderMicroseconds(cluster);
    for (let round = 0; round < comparison.options.rounds; round++) {
      await compare(pair, record, 'leader’s CPU for a put', leaderMicroseconds);
      await compare(pair, record, 'busiest CPU for a put with 20,000 watchers', busiestMicroseconds);
    }
    const bytes = residentBytes(pair.observed.observers.map(({ processId }) => processId));
    record({ title: 'memory of an observer', unit: 'MiB' }, bytes / OBSERVERS / 2 ** 20);
    pair.signal('SIGSTOP');
  });
}

async function compare(
  pair: ClusterPair,
  record: RecordFigure,
  title: string,
  measure: (cluster: Cluster) => Promise<number>,
): Promise<void> {
  const [alone, observed] = [await measure(pair.alone), await measure(pair.observed)];
  record({ title: `${title}: three members`, unit: 'µs' }, alone);
  record({ title: `${title}: with ${OBSERVERS} observers`, unit: 'µs' }, observed);
  record({ title: `${title}: with to without`, unit: '×' }, observed / alone);
}

async function leaderMicroseconds(cluster: Cluster): Promise<number> {
  const leader = await cluster.leader();
  return ((await secondsUnder(PACED_PUTS, cluster, [leader])).get(leader)! * 1e6) / PUTS;
}

async function busiestMicroseconds(cluster: Cluster): Promise<number> {
  return (
    (Math.max(...(await secondsUnder(WATCHES, cluster, doorsOf(cluster))).values()) * 1e6) / WATCHED_PUTS
  );
}

/** The processor time of each process, while clients load these. */
async function secondsUnder(
  load: GeneratedLoad,
  cluster: Cluster,
  doors: readonly MemberProcess[],
): Promise<Map<MemberProcess, number>> {
  const all = processesOf(cluster);
  const before = all.map(({ processId }) => cpuSeconds([processId]));
  await generateLoad({ endpoints: doors.map(({ endpoint }) => endpoint).join(), members: all }, load);
  return new Map(all.map((one, at) => [one, cpuSeconds([one.processId]) - before[at]!]));
}

function processesOf({ members, observers }: Cluster): MemberProcess[] {
  return [...members, ...observers];
}

function doorsOf({ members, observers }: Cluster): MemberProcess[] {
  return observers.length > 0 ? observers : members;
}
