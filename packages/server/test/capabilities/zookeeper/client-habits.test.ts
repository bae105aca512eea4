/** Details that single clients depend on, and that the comparison on the wire (interop `zookeeper-wire`) does not ask for. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { record } from '../../../src/capabilities/zookeeper/records/jute.ts';
import { OPCODE } from '../../../src/capabilities/zookeeper/records/opcodes.ts';
import { MULTI_HEADER, REPLIES, REQUESTS } from '../../../src/capabilities/zookeeper/records/records.ts';
import { FrameClient, multiOf } from './frame-client.ts';
import { servedCluster, zookeeperPort } from './served-cluster.ts';

test('habits of clients', { timeout: 120_000 }, async (t) => {
  const cluster = await servedCluster(t);
  const client = new FrameClient(zookeeperPort(cluster.members[0]));
  t.after(() => client.socket.destroy());
  await client.begin({ timeOut: 60_000 });
  const znode = { path: '/box', data: Buffer.from('same'), acl: OPEN_ACL };

  await t.test('Java reads containers and TTL znodes of a multi only as results of create2', async () => {
    const brief = { ...znode, path: '/brief', flags: 5, ttl: 60_000 };
    for (const { body } of [
      await client.ask(OPCODE.multi, multiOf(OPCODE.createContainer, REQUESTS.create), [
        { ...znode, flags: 4 },
      ]),
      await client.ask(OPCODE.multi, multiOf(OPCODE.createTtl, REQUESTS.createTtl), [brief]),
    ])
      assert.equal(MULTI_HEADER.read(body).type, OPCODE.create2);
  });

  await t.test('setting the same data counts and fires', async () => {
    await client.ask(OPCODE.exists, REQUESTS.watch, { ...znode, watch: true });
    const { body } = await client.ask(OPCODE.setData, REQUESTS.setData, { ...znode, version: 0 });
    assert.equal(REPLIES.stat.read(body).stat.version, 1);
    assert.equal(client.heard.all.at(-2), 'event 3 /box');
  });

  await t.test('ClickHouse finds no Keeper, may repeat xids, and closes with the highest', async () => {
    for (const path of ['/keeper/api_version', '/keeper/feature_flags'])
      client.send(OPCODE.getData, REQUESTS.watch, { path, watch: false }, 77);
    client.send(OPCODE.closeSession, record({}), {}, 2 ** 31 - 1);
    await client.closed();
    assert.deepEqual(client.heard.all.slice(-4), [
      'xid 77 error -101',
      'xid 77 error -101',
      'xid 2147483647',
      'closed',
    ]);
  });
});
