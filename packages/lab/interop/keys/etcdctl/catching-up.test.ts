/** What clients get from a member whose snapshot takes long. The network holds the snapshot back. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, afterEach, before, type TestContext, test } from 'node:test';
import { CATCHING_UP_TEXT, RPC } from '@synod/client/rpc.ts';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { clientAt } from '../../../../server/test/member/client-at.ts';
import { Cluster } from '../../../harness/cluster.ts';
import type { MemberProcess } from '../../../harness/member-process.ts';
import { BEHIND_RELAY, PeerNetwork } from '../etcd-bugs/peer-network.ts';
import { GrpcChannel } from '../grpc/channel.ts';
import { PUT, putRequest } from '../grpc/key-value.ts';
import { etcdctl, etcdctlAnyExit } from './etcdctl.ts';

const MIB = 1024 * 1024;
/** A member keeps 5,000 entries for one that lags. */
const ENTRIES_FOR_A_SNAPSHOT = 6_000;
const PATIENT = '--command-timeout=25s';

const network = new PeerNetwork();
let cluster: Cluster;
before(async () => {
  const ports = await freePorts(3);
  cluster = await Cluster.prepare({
    hasNamespaces: true,
    extraFlags: ['--snapshot-count=200'],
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

/** Writes so much that a member that is away needs a snapshot of several MiB. */
async function leaveBehind(t: TestContext, leader: MemberProcess): Promise<void> {
  const client = clientAt(t, leader.clientUrl);
  for (let at = 0; at < 8; at++)
    await client.call(RPC.put, { key: `large/${at}`, value: randomBytes(MIB / 2).toString('hex') });
  for (let done = 0; done < ENTRIES_FOR_A_SNAPSHOT; done += 500)
    await Promise.all(Array.from({ length: 500 }, () => client.call(RPC.deleteRange, { key: 'nothing' })));
}

async function untilRefusing(member: MemberProcess): Promise<void> {
  await until(`${member.name} refuses a put`, async () => {
    const channel = new GrpcChannel(member);
    const { text } = await channel.unary(PUT, putRequest('early', 'v'), 2_000);
    channel.close();
    return text === CATCHING_UP_TEXT;
  });
}

/** etcdctl chooses its first endpoint at random, and logs each refusal. */
async function expectSentOn(words: readonly string[], refusal: string): Promise<number> {
  let count = 0;
  await until(`etcdctl ${words[0]} meets the member`, async () => {
    count++;
    return (await etcdctl(cluster.members, [PATIENT, ...words])).stderr.includes(refusal);
  });
  return count;
}

async function expectClientsSentOn(t: TestContext, member: MemberProcess, key: string): Promise<void> {
  await untilRefusing(member);
  const puts = await expectSentOn(['put', key, 'v'], 'there is no connection available');
  await expectSentOn(['get', key], CATCHING_UP_TEXT);
  const alone = await etcdctlAnyExit(member, [PATIENT, 'get', key]);
  assert.match(alone.stderr, /^Error: .*catching up from a snapshot/m);
  await etcdctl(member, ['endpoint', 'status']);
  assert.equal(await member.isHealthy(), false);
  assert.equal((await fetch(`${member.clientUrl}/readyz`)).status, 503);

  const client = clientAt(t, member.clientUrl);
  const patientPut = client.call(RPC.put, { key, value: 'last' });
  await untilRefusing(member);
  network.heal();
  await patientPut;
  const { kvs } = await client.call(RPC.range, { key });
  assert.equal(kvs[0]!.version, puts + 1, 'each put took effect once');
  assert.ok(await member.isHealthy());
}

test('a member that takes a snapshot sends clients on, and still answers serializable reads', async (t) => {
  const [leader, member] = [await cluster.leader(), await cluster.follower()];
  await etcdctl(member, ['put', 'old', 'v']);
  network.isolate(member);
  await leaveBehind(t, leader);
  network.heal();
  network.stallAfter(MIB);
  await untilRefusing(member);
  assert.equal((await etcdctl(member, ['get', 'old', '--consistency=s'])).stdout, 'old\nv\n');
  await expectClientsSentOn(t, member, 'running');
});

test('a member that needs a snapshot after its start sends clients on', async (t) => {
  const [leader, member] = [await cluster.leader(), await cluster.follower()];
  await member.kill();
  await leaveBehind(t, leader);
  network.stallAfter(MIB);
  member.spawn();
  await expectClientsSentOn(t, member, 'started');
});

test('a new observer sends clients on', async (t) => {
  await leaveBehind(t, await cluster.leader());
  network.stallAfter(MIB);
  const serving = cluster.addObserver(['--namespace-port-offset=90']);
  await untilRefusing(await until(() => cluster.observers[0]));
  network.heal();
  await serving;
});

test('a member whose copy of a namespace takes a snapshot sends its clients on', async (t) => {
  await Promise.all(cluster.observers.map((observer) => observer.stop()));
  const port = await cluster.createNamespace('shop');
  for (const member of cluster.members) member.namespacePort = port;
  const [leader, member] = [await cluster.leader(), await cluster.follower()];
  network.isolate(member);
  await leaveBehind(t, leader);
  network.heal();
  network.stallAfter(MIB);
  await untilRefusing(member);
  await expectSentOn(['put', 'key', 'v'], 'there is no connection available');
});
