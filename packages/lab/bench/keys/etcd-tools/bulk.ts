/** A snapshot, a compaction and a new member beside those of etcd, and what each costs a client. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type Cluster, statusOf } from '../../../harness/cluster.ts';
import { machineCpuSeconds } from '../../../harness/server-usage.ts';
import { measureRate, recordTransfer } from '../../comparison/rate.ts';
import { type OtherMachine, recordPutsBeside } from '../../put-probe.ts';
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
      await promisify(execFile)('sync');
      const rate = await measureRate(machineCpuSeconds, () => addMember(cluster, 'm4'));
      recordTransfer(record, 'a new member catches up with 1 GiB', rate);
      await removeNewMember(cluster);
      const { endpoint } = await cluster.leader();
      await recordPutsBeside(record, 'a catch-up', endpoint, (machine) => addMember(cluster, 'm5', machine));
      await cluster.killAll();
    });
  },
  [`--quota-backend-bytes=${8192 * MIB}`],
);

/** Resolves to the MiB that the new member has when it answers with all keys. */
async function addMember(cluster: Cluster, name: string, machine?: OtherMachine): Promise<number> {
  const founders = { endpoints: cluster.endpoints };
  const member = await cluster.recruit(
    name,
    machine && { commandPrefix: machine.commandPrefix, dataDir: machine.directory },
  );
  await etcdctlAt(founders, 'member', 'add', name, `--peer-urls=${member.peerUrl}`);
  member.spawn();
  // After its snapshot, a member of etcd may refuse all requests until it gets a further entry.
  const writes = setInterval(() => etcdctlAt(founders, 'put', 'awake', 'v').catch(() => {}), 1_000);
  await member.until('it serves', () => member.isHealthy()).finally(() => clearInterval(writes));
  const words = ['get', '', '--prefix', '--limit=1', '-w=json'];
  assert.ok(JSON.parse(await etcdctlAt({ endpoints: member.endpoint }, ...words)).count >= CATCH_UP_KEYS);
  return mebibytesOf(CATCH_UP_KEYS);
}

async function removeNewMember(cluster: Cluster): Promise<void> {
  const member = cluster.members.pop()!;
  const { memberId } = await statusOf(member);
  await member.kill();
  await etcdctlAt(cluster, 'member', 'remove', BigInt(memberId).toString(16));
}

async function fill(cluster: Cluster, keys: number): Promise<void> {
  const sizes = `--txn-ops=${PUTS_A_TRANSACTION} --val-size=${VALUE_BYTES} --key-space-size=${keys}`;
  await generateLoad(cluster, {
    clients: 10,
    command: `txn-put --total=${keys / PUTS_A_TRANSACTION} ${sizes}`,
  });
}
