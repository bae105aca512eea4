/** Twenty observers beside twenty of etcd's gRPC proxies: what they cost the leader, and what they take off the busiest process. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from '../../../harness/cluster.ts';
import type { MemberProcess } from '../../../harness/member-process.ts';
import { cpuSeconds, residentBytes } from '../../../harness/server-usage.ts';
import { type Target, targetNamed } from '../../../harness/target.ts';
import type { Comparison, RecordFigure } from '../../comparison/compare.ts';
import { EvenWatchers } from './even-watchers.ts';
import { generateLoad, installEtcdTools } from './load-generator.ts';
import { puts } from './scenarios.ts';

const OBSERVERS = 20;
const SECONDS = 5;

/** Three members alone, and three with observers. They start only when it is their turn, because idle ones would disturb the others. */
class ClusterPair {
  private readonly target: Target;
  alone!: Cluster;
  observed!: Cluster;

  constructor(target: Target) {
    this.target = target;
  }

  async start(): Promise<void> {
    const { target } = this;
    this.alone = await Cluster.start({ target });
    this.observed = await Cluster.start({ target });
    for (let count = 0; count < OBSERVERS; count++) await this.observed.addObserver();
    for (const cluster of [this.alone, this.observed]) {
      await generateLoad(cluster, puts(100, 20_000));
      await busiestMs(cluster, 4);
    }
  }

  async destroy(): Promise<void> {
    await Promise.all([this.alone?.destroy(), this.observed?.destroy()]);
  }
}

export async function observers(comparison: Comparison): Promise<void> {
  installEtcdTools();
  const pairs = await comparison.start({
    peerName: 'etcd with gRPC proxies',
    peer: async () => new ClusterPair(targetNamed('etcd')),
    synod: async (target) => new ClusterPair(target),
  });
  await pairs.once(async (pair, record) => {
    await pair.start();
    for (let round = 0; round < comparison.options.rounds; round++) {
      for (const rate of [100, 500])
        await compare(pair, record, `leader’s CPU, ${rate} puts a second`, (cluster) =>
          leaderMs(cluster, rate),
        );
      for (const [title, keys] of Object.entries({ 'one key': 1, 'four keys': 4 }))
        await compare(pair, record, `busiest CPU, 20,000 watchers of ${title}`, (cluster) =>
          busiestMs(cluster, keys),
        );
    }
    const bytes = residentBytes(pair.observed.observers.map(({ processId }) => processId));
    record({ title: 'memory of an observer', unit: 'MiB' }, bytes / OBSERVERS / 2 ** 20);
    await Promise.all([pair.alone.killAll(), pair.observed.killAll()]);
  });
}

async function compare(
  pair: ClusterPair,
  record: RecordFigure,
  title: string,
  measure: (cluster: Cluster) => Promise<number>,
): Promise<void> {
  const [alone, observed] = [await measure(pair.alone), await measure(pair.observed)];
  record({ title: `${title}: three members`, unit: 'ms/s' }, alone);
  record({ title: `${title}: with ${OBSERVERS} observers`, unit: 'ms/s' }, observed);
  record({ title: `${title}: with to without`, unit: '×' }, observed / alone);
}

async function leaderMs(cluster: Cluster, rate: number): Promise<number> {
  const leader = await cluster.leader();
  const { clients, command } = puts(20, rate * SECONDS);
  const load = { clients, command: `${command} --rate=${rate}` };
  return await mostMs([leader], () => generateLoad({ endpoints: leader.endpoint, members: [] }, load));
}

async function busiestMs(cluster: Cluster, keyCount: number): Promise<number> {
  const doors = cluster.observers.length > 0 ? cluster.observers : cluster.members;
  const watchers = new EvenWatchers(
    doors.map(({ endpoint }) => endpoint),
    keyCount,
  );
  await watchers.open();
  const ms = await mostMs(processesOf(cluster), async () => {
    const ended = await watchers.notify(SECONDS);
    // A gRPC proxy does that when it falls behind.
    if (ended > 0) console.error(`${doors[0]!.options.target.name} ended ${ended} streams of watchers`);
  });
  watchers.close();
  // The servers end 20,000 watchers, which must not count for the next load.
  await sleep(1_000);
  return ms;
}

/** The most processor time that one of these takes for a second of the load. */
async function mostMs(servers: readonly MemberProcess[], load: () => Promise<unknown>): Promise<number> {
  const used = (): number[] => servers.map(({ processId }) => cpuSeconds([processId]));
  const before = used();
  await load();
  return (Math.max(...used().map((seconds, at) => seconds - before[at]!)) * 1000) / SECONDS;
}

function processesOf({ members, observers }: Cluster): MemberProcess[] {
  return [...members, ...observers];
}
