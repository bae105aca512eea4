/** Transactions a second under pgbench, beside PostgreSQL with two standbys behind HAProxy, and the time of a fail-over. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Relay } from '@synod/network/test/relay.ts';
import { CACHE } from '../../harness/paths.ts';
import { machineCpuSeconds } from '../../harness/server-usage.ts';
import type { Target } from '../../harness/target.ts';
import { eventually, execute, PostgresCluster, valueAt } from '../../interop/postgres/cluster.ts';
import { linkPgbench } from '../../interop/postgres/suites.ts';
import type { ComparedServers, Comparison } from '../comparison/compare.ts';
import { clientsText, type Rate, recordRate } from '../comparison/rate.ts';
import { startNativeCluster } from './native-cluster.ts';
import { calibrateZones, distantRelay } from './zones.ts';

interface Database {
  readonly url: string;
  readonly cluster?: PostgresCluster;
  destroy(): Promise<void>;
}

const PROGRAMS = join(CACHE, 'postgres');
const SECONDS = 2;
/** Node compiles a member's code during its first thousands of commits. */
const WARM_UP_SECONDS = 5;
const INSERT = 'insert into pgbench_history values (1, 1, 1, 1, now());';
const LOADS = { INSERT: '--file=-', SELECT: '-S', 'five statements (`pgbench -N`)': '-N' };

export async function postgres(comparison: Comparison): Promise<void> {
  mkdirSync(PROGRAMS, { recursive: true });
  linkPgbench(PROGRAMS);
  const databases = await compareLoads(comparison, LOADS, false);
  await databases.inRounds(async ({ cluster }, record) => {
    if (cluster !== undefined)
      record(
        { title: 'from `kill -9` of the primary to the next commit', unit: 'ms' },
        await failOverMs(cluster),
      );
  });
  await comparison.end();
  const roundTripMs = await calibrateZones();
  const distant = await compareLoads(comparison, { 'five statements between zones': '-N' }, true);
  await distant.once(async (_, record) =>
    record({ title: 'round trip between zones', unit: 'ms' }, roundTripMs),
  );
}

async function compareLoads(
  comparison: Comparison,
  loads: Readonly<Record<string, string>>,
  isInZones: boolean,
): Promise<ComparedServers<Database>> {
  const databases = await comparison.start<Database>({
    peerName: 'PostgreSQL',
    peer: () => startNativeCluster(isInZones),
    synod: (target) => synod(target, isInZones),
  });
  await databases.once(async ({ url }) => {
    await pgbench('-i', '-s', '2', url);
    for (const load of Object.values(LOADS)) await measure(url, load, 4, WARM_UP_SECONDS);
  });
  for (const [name, load] of Object.entries(loads))
    for (const clients of [1, 8])
      await databases.inRounds(async ({ url }, record) =>
        recordRate(record, `${name}, ${clientsText(clients)}`, await measure(url, load, clients, SECONDS)),
      );
  return databases;
}

async function synod(target: Target, isInZones: boolean): Promise<Database> {
  const cluster = await PostgresCluster.prepare({ target });
  const relays: Relay[] = [];
  for (const member of isInZones ? cluster.members : []) {
    const port = await cluster.unusedPort();
    member.addFlags(`--listen-peer-urls=http://127.0.0.1:${port}`);
    relays.push(await distantRelay(member.options.peerPort, port));
  }
  const { url } = await cluster.start();
  return {
    url,
    cluster,
    async destroy() {
      await cluster.destroy();
      for (const relay of relays) relay.close();
    },
  };
}

async function pgbench(...words: readonly string[]): Promise<string> {
  const running = execute(join(PROGRAMS, 'pgbench'), words);
  running.child.stdin!.end(INSERT);
  return (await running).stdout;
}

/** PostgreSQL's processes come and go, so the processor time is that of the whole machine. */
async function measure(url: string, load: string, clients: number, seconds: number): Promise<Rate> {
  const cpuBefore = machineCpuSeconds();
  const output = await pgbench('-n', load, `--client=${clients}`, `--time=${seconds}`, url);
  return {
    perSecond: Number(/tps = ([\d.]+)/.exec(output)![1]),
    cpuMicroseconds: (1e6 * (machineCpuSeconds() - cpuBefore)) / Number(/processed: (\d+)/.exec(output)![1]),
  };
}

async function failOverMs(cluster: PostgresCluster): Promise<number> {
  const primary = await cluster.start();
  const killedAtMs = performance.now();
  await primary.kill();
  await eventually('a commit', () => valueAt(cluster.url, `${INSERT} select 1`));
  return performance.now() - killedAtMs;
}
