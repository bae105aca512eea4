/** The cluster of `npm start` beside etcd. Each runs alone, and is measured in its first minute. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@synod/network/test/until.ts';
import { freeBasePort } from '../../../../server/test/cli/synod-process.ts';
import { Cluster } from '../../../harness/cluster.ts';
import { removeData } from '../../../harness/remove-data.ts';
import { type Target, targetNamed } from '../../../harness/target.ts';
import type { Comparison } from '../../comparison/compare.ts';
import { etcdctlAt, installEtcdTools, type LoadedCluster } from './load-generator.ts';
import { idleCpu, memory, puts, rateAndCpu, reads } from './scenarios.ts';

/** Node collects the garbage of a start within this time. */
const START_MS = 12_000;
const IDLE_SECONDS = 10;
const PLACES = [0, 1, 2];

export async function firstMinute(comparison: Comparison): Promise<void> {
  installEtcdTools();
  const starters = await comparison.start({
    peerName: 'etcd',
    peer: async () => starterOf(() => Cluster.start({ target: targetNamed('etcd') })),
    synod: async (target) => starterOf(() => npmStart(target)),
  });
  await starters.once(async ({ start, destroy }, record) => {
    const cluster = await start();
    await sleep(START_MS);
    await idleCpu('npm start, idle: CPU', IDLE_SECONDS)(cluster, record);
    await memory('of npm start, idle')(cluster, record);
    await rateAndCpu('npm start, puts', puts(1000, 120_000))(cluster, record);
    await memory('of npm start, after 120,000 puts')(cluster, record);
    await etcdctlAt(cluster, 'put', 'read', 'v'.repeat(256));
    await rateAndCpu('npm start, linearizable reads', reads(1000, 100_000))(cluster, record);
    await destroy();
  });
}

function starterOf(start: () => Promise<LoadedCluster>) {
  let cluster: LoadedCluster | undefined;
  return {
    async start() {
      cluster = await start();
      return cluster;
    },
    destroy: async () => cluster?.destroy(),
  };
}

/** In the clone that the target was built in. */
async function npmStart({ leadingArguments }: Target): Promise<LoadedCluster> {
  const [program, , ...protocol] = leadingArguments;
  const directory = mkdtempSync(join(tmpdir(), 'synod-dev-'));
  const base = await freeBasePort(PLACES.length);
  const flags = [`--base-port=${base}`, `--data-dir=${directory}`, ...protocol];
  const parent = spawn('npm', ['start', '--', ...flags], { cwd: join(program!, '../..'), stdio: 'ignore' });
  const endpoints = PLACES.map((place) => `127.0.0.1:${base + 10 * place}`);
  for (const endpoint of endpoints)
    await until(async () => (await fetch(`http://${endpoint}/readyz`).catch(() => undefined))?.ok);
  return {
    endpoints: endpoints.join(),
    members: PLACES.map((place) => ({
      processId: Number.parseInt(readFileSync(join(directory, `m${place + 1}`, 'synod.pid'), 'utf8'), 10),
    })),
    async destroy() {
      if (parent.kill()) await once(parent, 'exit');
      await removeData(directory);
    },
  };
}
