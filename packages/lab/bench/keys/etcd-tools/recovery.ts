/** How soon a member with a large store serves again after `kill -9`, and how soon a new one does, beside etcd. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type Cluster, statusOf } from '../../../harness/cluster.ts';
import { untilFirstRead } from '../../../harness/first-read.ts';
import type { MemberProcess } from '../../../harness/member-process.ts';
import { removeData } from '../../../harness/remove-data.ts';
import { machineCpuSeconds } from '../../../harness/server-usage.ts';
import { Writer } from '../../../interop/keys/writer.ts';
import { measureRate, recordTransfer } from '../../comparison/rate.ts';
import { type OtherMachine, recordPutsBeside } from '../../put-probe.ts';
import { fill, mebibytesOf, type StoreShape } from './filled-store.ts';
import { etcdctlAt } from './load-generator.ts';
import { besideEtcd } from './scenarios.ts';

const LARGE_VALUES: StoreShape = { keys: 268_440, valueBytes: 4000, putsPerTransaction: 20 };
const SMALL_KEYS: StoreShape = { keys: 2_000_000, valueBytes: 256, putsPerTransaction: 100 };
/** Without them, a member in a later round would have nothing to do since its last start. */
const UPDATES_BEFORE_KILL = 10_000;
const FIRST_READ_TIMEOUT_MS = 120_000;
const WAKING_PAUSE_MS = 100;
/** etcd adds a member only if all others have been connected for 5 s. */
const CONNECTED_MS = 6_000;
const QUOTA = [`--quota-backend-bytes=${8 * 2 ** 30}`];

export const catchUp = besideEtcd(async (clusters) => {
  await clusters.once((cluster) => fill(cluster, LARGE_VALUES));
  await clusters.inRounds((cluster, record) =>
    withNewMember(cluster, LARGE_VALUES, async (add) => {
      const rate = await measureRate(machineCpuSeconds, () => add().then(() => mebibytesOf(LARGE_VALUES)));
      recordTransfer(record, 'a new member catches up with 1 GiB', rate);
    }),
  );
  await clusters.once(async (cluster, record) => {
    const { endpoint } = await cluster.leader();
    await recordPutsBeside(record, 'a catch-up', endpoint, async (machine) => {
      await addMember(cluster, machine);
      // Its directory is removed next.
      void cluster.members.at(-1)!.kill();
    });
    await cluster.killAll();
  });
}, QUOTA);

export const smallKeys = besideEtcd(async (clusters) => {
  await clusters.once((cluster) => fill(cluster, SMALL_KEYS));
  await clusters.inRounds(async (cluster, record) => {
    await fill(cluster, { ...SMALL_KEYS, keys: UPDATES_BEFORE_KILL });
    const follower = await cluster.follower();
    await untilFirstRead(follower, FIRST_READ_TIMEOUT_MS);
    await promisify(execFile)('sync');
    const ms = await msOf(async () => {
      await follower.kill();
      follower.spawn();
      await untilFirstRead(follower, FIRST_READ_TIMEOUT_MS);
    });
    record({ title: 'from `kill -9` to the first read, with 2 million keys', unit: 'ms' }, ms);
    await assertAllKeys(follower, SMALL_KEYS);
  });
  await sleep(CONNECTED_MS);
  const kind = { title: 'a new member catches up with 2 million keys', unit: 'ms' } as const;
  const givenUp = new Set<Cluster>();
  await clusters.inRounds(async (cluster, record) => {
    if (givenUp.has(cluster)) return;
    try {
      await withNewMember(cluster, SMALL_KEYS, async (add) => record(kind, await msOf(add)));
    } catch (error) {
      if (cluster.members[0]!.options.target.name !== 'etcd') throw error;
      process.stderr.write(`etcd's new member did not come up, so etcd gets no further round. ${error}\n`);
      record(kind, Number.NaN);
      givenUp.add(cluster);
      await cluster.killAll();
    }
  });
}, QUOTA);

/** Gives `measure` the work of adding a member. Afterwards the member is checked and removed. */
async function withNewMember(
  cluster: Cluster,
  store: StoreShape,
  measure: (add: () => Promise<void>) => Promise<void>,
): Promise<void> {
  await promisify(execFile)('sync');
  await measure(() => addMember(cluster));
  const member = cluster.members.at(-1)!;
  await assertAllKeys(member, store);
  const { memberId } = await statusOf(member);
  await member.kill();
  cluster.members.pop();
  await etcdctlAt(cluster, 'member', 'remove', BigInt(memberId).toString(16));
  await removeData(member.options.dataDir);
}

/** Resolves at the new member's first linearizable read. */
async function addMember(cluster: Cluster, machine?: OtherMachine): Promise<void> {
  const founders = [...cluster.members];
  const { endpoints } = cluster;
  const member = await cluster.recruit(
    'new',
    machine && { commandPrefix: machine.commandPrefix, dataDir: machine.directory },
  );
  await etcdctlAt({ endpoints }, 'member', 'add', member.name, `--peer-urls=${member.peerUrl}`);
  member.spawn();
  // After its snapshot, a member of etcd may refuse all requests until it gets a further entry.
  const writer = new Writer(founders, { prefix: 'awake/', inFlight: 1, pauseMs: WAKING_PAUSE_MS });
  await untilFirstRead(member, FIRST_READ_TIMEOUT_MS).finally(() => void writer.stop());
}

async function assertAllKeys({ endpoint }: MemberProcess, { keys }: StoreShape): Promise<void> {
  const said = await etcdctlAt({ endpoints: endpoint }, 'get', '', '--prefix', '--limit=1', '-w=json');
  assert.ok(JSON.parse(said).count >= keys, 'the member has all keys');
}

async function msOf(work: () => Promise<void>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return performance.now() - startedMs;
}
