/** The cluster of `npm start` in its first minute, beside a package that has run for a while. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '@synod/network/test/until.ts';
import { freeBasePort } from '../../../../server/test/cli/synod-process.ts';
import { Cluster } from '../../../harness/cluster.ts';
import { SYNOD_JS } from '../../../harness/paths.ts';
import { removeData } from '../../../harness/remove-data.ts';
import type { Target } from '../../../harness/target.ts';
import type { Comparison } from '../../comparison/compare.ts';
import { generateLoad, installEtcdTools, type LoadedCluster } from './load-generator.ts';
import { idleCpu, puts, rateAndCpu, SETTLE_MS } from './scenarios.ts';

const LOAD = puts(100, 100_000);
/** Node collects the garbage of a start within this time. */
const START_MS = 12_000;
const PLACES = [0, 1, 2];

export async function firstMinute(comparison: Comparison): Promise<void> {
  installEtcdTools();
  const startWarm = async (target: Target): Promise<LoadedCluster> => {
    const cluster = await Cluster.start({ target });
    await Promise.all([generateLoad(cluster, LOAD), sleep(SETTLE_MS)]);
    return cluster;
  };
  const { raft, against } = comparison.options;
  const clusters = await comparison.start({
    peerName: 'the warm package',
    peer: () => startWarm(raft),
    synod: (target) => (target === against ? startWarm(target) : startFromClone(target)),
  });
  await sleep(START_MS);
  await clusters.together(idleCpu('npm start, idle: CPU'));
  await clusters.once(rateAndCpu('npm start, puts', LOAD));
}

async function startFromClone({ leadingArguments }: Target): Promise<LoadedCluster> {
  const directory = mkdtempSync(join(tmpdir(), 'synod-dev-'));
  const base = await freeBasePort(PLACES.length);
  const flags = [`--base-port=${base}`, `--data-dir=${directory}`, ...leadingArguments.slice(2)];
  const parent = spawn(process.execPath, [SYNOD_JS, 'dev', ...flags], { stdio: 'ignore' });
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
      removeData(directory);
    },
  };
}
