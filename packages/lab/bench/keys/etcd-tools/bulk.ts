/** A snapshot and a compaction beside those of etcd, and what each costs a client. */
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Cluster } from '../../../harness/cluster.ts';
import { SeededRandom } from '../../../harness/seeded-random.ts';
import { writtenBytes } from '../../../harness/server-usage.ts';
import { GrpcChannel } from '../../../interop/keys/grpc/channel.ts';
import { putsRequest, revisionOf, TXN } from '../../../interop/keys/grpc/key-value.ts';
import type { BenchScenario, RecordFigure } from '../../comparison/compare.ts';
import { measureRate, recordTransfer } from '../../comparison/rate.ts';
import { recordPutsBeside } from '../../put-probe.ts';
import { fill, mebibytesOf, type StoreShape } from './filled-store.ts';
import { etcdctlAt, processIdsOf } from './load-generator.ts';
import { besideEtcd } from './scenarios.ts';

const SNAPSHOT_STORE: StoreShape = { keys: 57_500, valueBytes: 4000, putsPerTransaction: 20 };
const SCATTERED_STORE: StoreShape = { keys: 10_000, valueBytes: 256, putsPerTransaction: 100 };
const SCATTERED_UPDATES = 200_000;

export const snapshot = besideEtcd(async (clusters) => {
  await clusters.once((cluster) => fill(cluster, SNAPSHOT_STORE));
  await clusters.inRounds(async (cluster, record) => {
    const { endpoint } = await cluster.leader();
    const file = join(cluster.directory, 'snapshot.db');
    const save = async (): Promise<number> => {
      await etcdctlAt({ endpoints: endpoint }, 'snapshot', 'save', file);
      return mebibytesOf(SNAPSHOT_STORE);
    };
    recordTransfer(record, 'snapshot save of 230 MB', await measureRate(processIdsOf(cluster), save));
    rmSync(file);
    await recordPutsBeside(
      record,
      'a snapshot',
      endpoint,
      ({ directory, commandPrefix: [program, ...words] }) =>
        promisify(execFile)(program, [
          ...words,
          'etcdctl',
          `--endpoints=${endpoint}`,
          'snapshot',
          'save',
          join(directory, 'db'),
        ]),
    );
  });
});

/** Each kind gets new clusters, so that it finds no free pages of the other. */
export const compaction: BenchScenario = async (comparison) => {
  await compactionAfter('a compaction of scattered updates', updateAtRandom)(comparison);
  await comparison.end();
  await compactionAfter('a compaction of 230 MB', async (cluster) => {
    await fill(cluster, SNAPSHOT_STORE);
    await etcdctlAt(cluster, 'del', '', '--prefix');
  })(comparison);
};

function compactionAfter(what: string, prepare: (cluster: Cluster) => Promise<void>): BenchScenario {
  return besideEtcd((clusters) =>
    clusters.once(async (cluster, record) => {
      await prepare(cluster);
      await compactBesidePuts(cluster, record, what);
      // The followers may still compact, and would slow the next side down.
      await cluster.killAll();
    }),
  );
}

/** The time and the bytes are the leader's. The bytes include those for the client's puts. */
async function compactBesidePuts(cluster: Cluster, record: RecordFigure, what: string): Promise<void> {
  const { endpoint, clientUrl, processId } = await cluster.leader();
  const { revision } = JSON.parse(await etcdctlAt(cluster, 'put', 'last', 'v', '-w=json')).header;
  await recordPutsBeside(record, what, endpoint, async () => {
    const status = await fetch(`${clientUrl}/v3/maintenance/status`, { method: 'POST', body: '{}' });
    const { dbSizeInUse } = (await status.json()) as { readonly dbSizeInUse: string };
    const before = writtenBytes(processId);
    await etcdctlAt({ endpoints: endpoint }, 'compaction', '--physical', `${revision}`);
    const timesStore = (writtenBytes(processId) - before) / Number(dbSizeInUse);
    record({ title: `${what}: bytes written, to the store`, unit: '×' }, timesStore);
  });
}

async function updateAtRandom(cluster: Cluster): Promise<void> {
  const { keys, valueBytes, putsPerTransaction } = SCATTERED_STORE;
  const random = new SeededRandom(1);
  const value = 'x'.repeat(valueBytes);
  const channel = new GrpcChannel(await cluster.leader());
  for (let done = 0; done < SCATTERED_UPDATES; done += putsPerTransaction) {
    const chosen = new Set<string>();
    while (chosen.size < putsPerTransaction) chosen.add(`key/${random.below(keys)}`);
    revisionOf(await channel.unary(TXN, putsRequest(Array.from(chosen, (key) => [key, value]))));
  }
  channel.close();
}
