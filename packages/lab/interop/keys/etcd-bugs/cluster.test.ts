/** The bugs of etcd's robustness track record that need three members. See docs/internals/etcd-bugs.md. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, afterEach, before, type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { EtcdClient } from '@synod/client/etcd-client.ts';
import { RPC } from '@synod/client/rpc.ts';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { clientAt } from '../../../../server/test/member/client-at.ts';
import { Cluster } from '../../../harness/cluster.ts';
import type { MemberProcess } from '../../../harness/member-process.ts';
import { target } from '../../../harness/target.ts';
import { expectNothingLost } from '../nothing-lost.ts';
import { Writer } from '../writer.ts';
import { HeldCall, NEEDS_STRACE } from './held-call.ts';
import { BEHIND_RELAY, PeerNetwork } from './peer-network.ts';
import { currentRevision, journalFiles, put, succeeds, times } from './requests.ts';
import { isProgress, WatchLog } from './watch-log.ts';

/** Both servers keep 5,000 entries for a member that lags. */
const ENTRIES_FOR_A_SNAPSHOT = 6_000;
const SNAPSHOT_SENT = /sent a snapshot|sent database snapshot|sent out successfully/g;
const READ_WRITE = 2;
const HOLDS_SYNOD =
  target.name === 'etcd' ? { skip: 'etcd would have to be held by a failpoint' } : NEEDS_STRACE;

const network = new PeerNetwork();
let cluster: Cluster;
before(async () => {
  const ports = await freePorts(3);
  cluster = await Cluster.prepare({
    extraFlags: ['--snapshot-count', '200', '--bcrypt-cost', '4', '--pre-vote'],
    flagsOf: (place) => ['--listen-peer-urls', `http://${BEHIND_RELAY}:${ports[place]}`],
  });
  await Promise.all(cluster.members.map((member, place) => network.relay(member, ports[place]!)));
  await cluster.startAll();
});
afterEach(() => network.heal());
after(async () => {
  await cluster.destroy();
  network.close();
});

async function roles(t: TestContext) {
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader)!;
  return {
    leader,
    follower,
    atLeader: clientAt(t, leader.clientUrl),
    atFollower: clientAt(t, follower.clientUrl),
  };
}

/** Fills the log until the isolated member needs a snapshot, and lets it receive one. Makes no revision. */
async function healBySnapshot(
  isolated: MemberProcess,
  other: EtcdClient,
  onHealed = () => {},
): Promise<void> {
  const snapshots = () => cluster.members.flatMap((member) => member.log().match(SNAPSHOT_SENT) ?? []).length;
  const index = async () => (await other.call(RPC.status, {})).raftIndex;
  const [snapshotsBefore, indexBefore] = [snapshots(), await index()];
  // Both products keep their log for 30 s after they have sent a snapshot. Synod counts ticks, which a busy machine delays.
  if (snapshotsBefore > 0) await sleep(36_000);
  while ((await index()) < indexBefore + ENTRIES_FOR_A_SNAPSHOT)
    await Promise.all(times(500, () => succeeds(other.call(RPC.deleteRange, { key: 'nothing' }))));
  network.heal();
  onHealed();
  await until(`${isolated.name} receives a snapshot`, () => snapshots() > snapshotsBefore);
}

async function expectSameKeys(t: TestContext): Promise<void> {
  const states = cluster.members.map(async ({ clientUrl }) => {
    const { header, kvs } = await clientAt(t, clientUrl).call(RPC.range, { key: '\0', range_end: '\0' });
    return { revision: header!.revision, kvs };
  });
  const [first, ...others] = await Promise.all(states);
  for (const other of others) {
    assert.equal(other.revision, first!.revision, 'the members differ in their revision');
    assert.deepEqual(other.kvs, first!.kvs);
  }
}

test('watches at a member that is cut off, and then gets a snapshot', async (t) => {
  const { follower, atLeader, atFollower } = await roles(t);
  const revisions: number[] = [];
  const write = async (count: number): Promise<number> => {
    for (let made = 0; made < count; made++) revisions.push(await put(atLeader, 'watched'));
    return revisions.at(-1)!;
  };
  const current = await WatchLog.open(atFollower, 'watched');
  await current.revisionsUpTo(await write(3));
  network.isolate(follower);
  const from = (await write(3)) + 4;
  const future = await WatchLog.open(atFollower, 'watched', { from, asksProgress: true });
  await healBySnapshot(follower, atLeader);
  await current.revisionsUpTo(revisions.at(-1)!);
  future.stream.send({ progress_request: {} });
  const last = await write(6);

  await t.test('etcd 15271: a watch does not go back in time', async () => {
    assert.deepEqual(await current.revisionsUpTo(last), revisions);
  });
  await t.test('etcd 20221: a watch from a future revision gets no earlier events', async () => {
    assert.deepEqual(await future.revisionsUpTo(last), revisions.slice(revisions.indexOf(from)));
  });
  await t.test('etcd 20221: a watch from a future revision gets no earlier progress', () => {
    // A client resumes after the revision of a notification.
    for (const { header } of future.responses.filter(isProgress))
      assert.ok(header!.revision + 1 >= from, `progress at ${header!.revision} for a watch from ${from}`);
  });
});

test(
  'etcd 18055: a member needs a second snapshot before it has installed the first',
  HOLDS_SYNOD,
  async (t) => {
    const { follower, atLeader, atFollower } = await roles(t);
    network.isolate(follower);
    const revision = await put(atLeader, 'first snapshot');
    // A snapshot is installed only when its record in the journal is durable.
    const held = await HeldCall.at(t, follower, { calls: 'fdatasync', paths: journalFiles(follower) });
    await healBySnapshot(follower, atLeader);
    network.isolate(follower);
    await put(atLeader, 'second snapshot');
    assert.ok(
      (await atFollower.call(RPC.status, {})).header!.revision < revision,
      'the first is not installed',
    );
    await healBySnapshot(follower, atLeader, () => held.release());
    await expectSameKeys(t);
  },
);

test(
  'etcd 20271: a defragmentation does not overwrite a snapshot that was installed meanwhile',
  HOLDS_SYNOD,
  async (t) => {
    const { follower, atLeader, atFollower } = await roles(t);
    network.isolate(follower);
    const paths = [join(follower.options.dataDir, 'state.copy.lmdb/state.lmdb')];
    const held = await HeldCall.at(t, follower, { calls: 'fsync', paths });
    const defragmented = atFollower.call(RPC.defragment, {});
    await held.reached();
    const revision = await put(atLeader, 'in the snapshot');
    await healBySnapshot(follower, atLeader);
    assert.equal(await currentRevision(atFollower), revision);
    held.release();
    await defragmented;
    await put(atFollower, 'after the snapshot');
    await expectSameKeys(t);
    await follower.stop();
    await follower.start();
    assert.doesNotMatch(follower.log(), /damage/);
    await expectSameKeys(t);
  },
);

test('etcd 14571: permissions that arrive in a snapshot are in force', async (t) => {
  const { follower, atLeader, atFollower } = await roles(t);
  const as = (name: string, { options }: EtcdClient): EtcdClient => {
    const client = new EtcdClient({ ...options, user: { name, password: name } });
    t.after(() => client.close());
    return client;
  };
  network.isolate(follower);
  for (const name of ['root', 'writer']) {
    await atLeader.call(RPC.userAdd, { name, password: name });
    await atLeader.call(RPC.roleAdd, { name });
    await atLeader.call(RPC.userGrantRole, { user: name, role: name });
  }
  await atLeader.call(RPC.roleGrantPermission, {
    name: 'writer',
    perm: { permType: READ_WRITE, key: 'allowed' },
  });
  await atLeader.call(RPC.authEnable, {});
  const root = as('root', atLeader);
  try {
    await healBySnapshot(follower, root);
    const revision = await put(as('writer', atLeader), 'allowed');
    assert.equal(await currentRevision(as('root', atFollower)), revision);
    await assert.rejects(put(as('writer', atFollower), 'forbidden'), /permission denied/);
  } finally {
    await root.call(RPC.authDisable, {});
  }
  await expectSameKeys(t);
});

test('etcd 20418: a leader that was paused during a read serves no stale read', async (t) => {
  const { leader, atLeader, atFollower } = await roles(t);
  const followers = cluster.members.filter((member) => member !== leader);
  const read = () => atLeader.call(RPC.range, { key: 'paused' });
  await put(atLeader, 'paused', 'old');
  // The followers confirm a read only when the leader is paused. The confirmations arrive after it was replaced,
  // and after it has taken further reads.
  for (const { processId } of followers) process.kill(processId, 'SIGSTOP');
  const early = succeeds(read());
  await sleep(100);
  process.kill(leader.processId, 'SIGSTOP');
  network.delay(leader);
  for (const { processId } of followers) process.kill(processId, 'SIGCONT');
  await until('the others take a write', () => succeeds(put(atFollower, 'paused', 'new')));
  const late = Promise.all(times(10, read));
  process.kill(leader.processId, 'SIGCONT');
  await sleep(300);
  network.heal();
  await early;
  for (const { kvs } of await late) assert.equal(kvs[0]!.value, 'new');
});

test('etcd 13766: members that are killed under load skip no entry', async (t) => {
  const { leader, follower, atLeader } = await roles(t);
  const firstRevision = (await currentRevision(atLeader)) + 1;
  const writer = new Writer(cluster.members, { prefix: 'load/', inFlight: 64, timeoutMs: 30_000 });
  t.after(() => writer.stop());
  for (const member of [follower, leader]) {
    const enough = writer.acknowledged.size + 1_000;
    await until('the load has caused commits of the store', () => writer.acknowledged.size > enough);
    await member.kill();
    await member.start();
  }
  await writer.stop();
  await put(atLeader, 'load/last');
  await expectNothingLost(cluster.members, writer, firstRevision);
});

test('etcd 18667: a transaction that reads a compacted revision fails on all members', async (t) => {
  const { atLeader } = await roles(t);
  const revision = await put(atLeader, 'read');
  await atLeader.call(RPC.compact, { revision: await put(atLeader, 'read') });
  const success = [{ request_range: { key: 'read', revision } }, { request_put: { key: 'written' } }];
  await assert.rejects(atLeader.call(RPC.transaction, { success }), /has been compacted/);
  await expectSameKeys(t);
});
