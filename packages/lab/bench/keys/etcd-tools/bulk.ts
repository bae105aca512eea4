/** A snapshot, a compaction and a new member beside those of etcd, and what each costs a client. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../../../harness/cluster.ts';
import { machineCpuSeconds } from '../../../harness/server-usage.ts';
import { measureRate, recordTransfer } from '../../comparison/rate.ts';
import { recordPutsBeside } from '../../put-probe.ts';
import { etcdctlAt, generateLoad, processIdsOf } from './load-generator.ts';
import { besideEtcd } from './scenarios.ts';

const MIB = 1024 * 1024;
const VALUE_BYTES = 4000;
const PUTS_A_TRANSACTION = 20;
const SNAPSHOT_KEYS = 57_500;
const CATCH_UP_KEYS = 268_440;

const mebibytesOf = (keys: number): number => (keys * VALUE_BYTES) / MIB;

export const snapshot = besideEtcd(async (clusters) => {
  await clusters.once((cluster) => fill(cluster, SNAPSHOT_KEYS));
  await clusters.inRounds(async (cluster, record) => {
    const { endpoint } = await cluster.leader();
    const file = join(cluster.directory, 'snapshot.db');
    const save = async (): Promise<number> => {
      await etcdctlAt({ endpoints: endpoint }, 'snapshot', 'save', file);
      return mebibytesOf(SNAPSHOT_KEYS);
    };
    recordTransfer(record, 'snapshot save of 230 MB', await measureRate(processIdsOf(cluster), save));
    rmSync(file);
    await recordPutsBeside(record, 'a snapshot', endpoint, save);
    rmSync(file);
  });
  await clusters.once(async (cluster, record) => {
    await etcdctlAt(cluster, 'del', '', '--prefix');
    const { revision } = JSON.parse(await etcdctlAt(cluster, 'put', 'last', 'v', '-w=json')).header;
    await recordPutsBeside(record, 'a compaction', (await cluster.leader()).endpoint, () =>
      etcdctlAt(cluster, 'compaction', '--physical', `${revision}`),
    );
  });
});

export const catchUp = besideEtcd(
  async (clusters) => {
    await clusters.once((cluster) => fill(cluster, CATCH_UP_KEYS));
    await clusters.once(async (cluster, record) => {
      await withNewMember(cluster, 'm4', async (catchUp) =>
        recordTransfer(
          record,
          'a new member catches up with 1 GiB',
          await measureRate(machineCpuSeconds, catchUp),
        ),
      );
      const { endpoint } = await cluster.leader();
      await withNewMember(cluster, 'm5', (catchUp) =>
        recordPutsBeside(record, 'a catch-up', endpoint, catchUp),
      );
    });
  },
  [`--quota-backend-bytes=${8192 * MIB}`],
);

/** `catchUp` starts the member, and resolves to the MiB that it has when it answers a linearizable read. */
async function withNewMember(
  cluster: Cluster,
  name: string,
  measure: (catchUp: () => Promise<number>) => Promise<void>,
): Promise<void> {
  const founders = { endpoints: cluster.endpoints };
  const member = await cluster.recruit(name);
  const added = await etcdctlAt(founders, 'member', 'add', name, `--peer-urls=${member.peerUrl}`);
  await measure(async () => {
    await member.start(600_000);
    const found = await etcdctlAt(
      { endpoints: member.endpoint },
      'get',
      '',
      '--prefix',
      '--limit=1',
      '-w=json',
    );
    assert.ok(JSON.parse(found).count >= CATCH_UP_KEYS);
    return mebibytesOf(CATCH_UP_KEYS);
  });
  await etcdctlAt(founders, 'member', 'remove', /Member +(\w+)/.exec(added)![1]!);
  await cluster.members.pop()!.kill();
}

export async function fill(cluster: Cluster, keys: number): Promise<void> {
  const sizes = `--txn-ops=${PUTS_A_TRANSACTION} --val-size=${VALUE_BYTES} --key-space-size=${keys}`;
  await generateLoad(cluster, {
    clients: 10,
    command: `txn-put --total=${keys / PUTS_A_TRANSACTION} ${sizes}`,
  });
}
