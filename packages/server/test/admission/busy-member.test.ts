/** What a member that is busy or nearly full does for its clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { eventually, until } from '@synod/network/test/until.ts';
import { endpointOf } from '../backup/test-backups.ts';
import { ConsulClient } from '../capabilities/consul/consul-client.ts';
import { EtcdClient } from '../member/etcd-client.ts';
import { TestCluster } from '../member/test-cluster.ts';
import { createNamespace, portAt, synod } from '../namespaces/test-namespaces.ts';

const VALUE = 'x'.repeat(100_000);

test('V11 a lease outlives a stall that is longer than its TTL, if it is renewed right after it', async (t) => {
  const { client } = (await TestCluster.started(t, { size: 1, electionTimeoutMs: 600 })).members[0]!;
  const { ID } = await client.call('Lease', 'LeaseGrant', { TTL: 1n });
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_500);
  // The member's late tick comes first.
  await delay(10);
  const { TTL } = await new Promise<Record<string, unknown>>((renewed) =>
    client.stream('Lease', 'LeaseKeepAlive', renewed).send({ ID: ID! }),
  );
  assert.equal(TTL, 1n);
  await until(async () => (await client.call('Lease', 'LeaseTimeToLive', { ID: ID! }))['TTL'] === -1n);
});

test('V12 history never fills the quota of Consul, and that of etcd stays until an operator compacts it', async (t) => {
  const cluster = await TestCluster.started(t, { size: 1 });
  const member = cluster.members[0]!;
  const consul = new ConsulClient(
    portAt(member, await createNamespace(cluster, 'c', '--protocol=consul', '--quota=2MiB')),
  );
  for (let count = 0; count < 60; count++)
    assert.equal(await consul.json('PUT /v1/kv/state', { body: VALUE }), true);

  const etcd = new EtcdClient(portAt(member, await createNamespace(cluster, 'e', '--quota=2MiB')));
  t.after(() => etcd.close());
  await assert.rejects(async () => {
    for (let count = 0; count < 60; count++) await etcd.put('state', VALUE);
  }, /space exceeded/);
  await etcd.call('KV', 'Range', { key: Buffer.from('state'), revision: 2n });
  await synod(endpointOf(member), 'namespace', 'compact', 'e');
  await eventually('there is room', () => etcd.put('state', VALUE));

  await member.client.put('k', 'v');
  for (let count = 0; count < 2; count++)
    assert.match(await synod(endpointOf(member), 'compaction', 'now'), /compacted revision 2/);
});
