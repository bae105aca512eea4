/** What ZooKeeper promises its clients about order: of answers, of what reads show, and of events. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { until } from '@synod/network/test/until.ts';
import { OPCODE } from '../../../src/capabilities/zookeeper/records/opcodes.ts';
import { REPLIES, REQUESTS } from '../../../src/capabilities/zookeeper/records/records.ts';
import { WATCHES_A_STEP } from '../../../src/capabilities/zookeeper/requests/set-watches.ts';
import { askWord, FrameClient } from './frame-client.ts';
import { servedCluster, zookeeperPort } from './served-cluster.ts';

const LIMIT = { timeout: 120_000 };
const node = (path: string, flags = 0) => ({ path, data: null, acl: OPEN_ACL, flags });

test(
  'a read shows the writes sent before it and none sent behind it, however many are under way',
  LIMIT,
  async (t) => {
    const cluster = await servedCluster(t, {}, { size: 3 });
    const { followers } = await cluster.roles(cluster.members[0]!);
    const client = new FrameClient(zookeeperPort(followers[0]));
    t.after(() => client.socket.destroy());
    await client.begin();
    client.send(OPCODE.create, REQUESTS.create, node('/a'));
    const reads: number[] = [];
    for (let at = 0; at < 300; at++) {
      client.send(OPCODE.setData, REQUESTS.setData, { path: '/a', data: Buffer.from(`${at}`), version: -1 });
      reads.push(client.send(OPCODE.getData, REQUESTS.watch, { path: '/a', watch: false }));
    }
    const shown: string[] = [];
    for (const xid of reads) {
      const { data } = REPLIES.data.read((await client.reply(xid)).body);
      shown.push(Buffer.from(data!).toString());
    }
    assert.deepEqual(
      shown,
      Array.from({ length: 300 }, (_, at) => `${at}`),
    );
    assert.deepEqual(
      client.heard.all,
      Array.from({ length: 601 }, (_, at) => `xid ${at + 1}`),
      'answers come in the order of the requests',
    );
  },
);

test('events come before any answer that shows the change', LIMIT, async (t) => {
  const cluster = await servedCluster(t);
  const [watcher, writer] = [0, 1].map(() => new FrameClient(zookeeperPort(cluster.members[0])));
  t.after(() => [watcher, writer].map((client) => client!.socket.destroy()));
  await Promise.all([watcher!.begin(), writer!.begin()]);
  await writer!.ask(OPCODE.create, REQUESTS.create, node('/a'));
  for (let round = 0; round < 50; round++) {
    const before = watcher!.heard.all.length;
    const { body } = await watcher!.ask(OPCODE.getData, REQUESTS.watch, { path: '/a', watch: true });
    const { version } = REPLIES.data.read(body).stat;
    const change = writer!.ask(OPCODE.setData, REQUESTS.setData, { path: '/a', data: null, version: -1 });
    // Reads until one shows the change. The event must be there by then.
    for (;;) {
      const { body: later } = await watcher!.ask(OPCODE.exists, REQUESTS.watch, { path: '/a', watch: false });
      if (REPLIES.stat.read(later).stat.version !== version) break;
    }
    await change;
    const heard = watcher!.heard.all.slice(before);
    assert.equal(heard.filter((line) => line === 'event 3 /a').length, 1);
    assert.ok(heard.indexOf('event 3 /a') < heard.length - 1);
  }
});

test('a client that reconnects elsewhere keeps its session, and hears what it missed', LIMIT, async (t) => {
  const cluster = await servedCluster(t, {}, { size: 3 });
  const ports = cluster.members.map(zookeeperPort);
  const first = new FrameClient(ports[0]!);
  const other = new FrameClient(ports[1]!);
  t.after(() => [first, other].map((client) => client.socket.destroy()));
  const { sessionId, passwd } = await first.begin();
  await other.begin();
  const { zxid } = await first.ask(OPCODE.create, REQUESTS.create, node('/mine', 1));
  await first.ask(OPCODE.create, REQUESTS.create, node('/gone'));
  const { zxid: lastZxidSeen } = await first.ask(OPCODE.exists, REQUESTS.watch, {
    path: '/gone',
    watch: true,
  });
  first.socket.destroy();
  assert.equal((await other.ask(OPCODE.delete, REQUESTS.version, { path: '/gone', version: -1 })).err, 0);

  const again = new FrameClient(ports[2]!);
  t.after(() => again.socket.destroy());
  assert.equal((await again.begin({ sessionId, passwd, lastZxidSeen })).sessionId, sessionId);
  again.send(
    OPCODE.setWatches,
    REQUESTS.setWatches,
    {
      relativeZxid: lastZxidSeen,
      dataWatches: ['/gone', '/mine'],
      existWatches: ['/new'],
      childWatches: ['/'],
    },
    -8,
  );
  await again.reply(-8);
  assert.deepEqual(again.heard.all, ['event 2 /gone', 'event 4 /', 'xid -8']);
  const mine = await again.ask(OPCODE.exists, REQUESTS.watch, { path: '/mine', watch: false });
  const { stat } = REPLIES.stat.read(mine.body);
  assert.deepEqual([stat.ephemeralOwner, stat.czxid], [sessionId, zxid]);
  await other.ask(OPCODE.create, REQUESTS.create, node('/new'));
  await again.heard.until((line) => line === 'event 1 /new');
});

test('watches that are set again in steps all count before the next answer', LIMIT, async (t) => {
  const client = new FrameClient(zookeeperPort((await servedCluster(t)).members[0]));
  t.after(() => client.socket.destroy());
  await client.begin();
  const paths = Array.from({ length: 2 * WATCHES_A_STEP + 1 }, (_, at) => `/${at}`);
  const watches = { relativeZxid: 0, dataWatches: paths, existWatches: paths, childWatches: [] };
  client.send(OPCODE.setWatches, REQUESTS.setWatches, watches, -8);
  const xid = client.send(OPCODE.create, REQUESTS.create, node(paths.at(-1)!));
  await client.reply(xid);
  const missed = paths.map((path) => `event 2 ${path}`);
  assert.deepEqual(client.heard.all, [...missed, 'xid -8', `event 1 ${paths.at(-1)}`, `xid ${xid}`]);
});

test('pings are answered while no write can be', LIMIT, async (t) => {
  const cluster = await servedCluster(t, {}, { size: 3 });
  const { leader, followers } = await cluster.roles(cluster.members[0]!);
  const client = new FrameClient(zookeeperPort(followers[0]));
  t.after(() => client.socket.destroy());
  await client.begin();
  await Promise.all([cluster.stop(leader), cluster.stop(followers[1]!)]);
  const write = client.send(OPCODE.create, REQUESTS.create, node('/late'));
  for (let count = 1; count <= 3; count++) {
    client.send(OPCODE.ping, REQUESTS.sync, { path: null }, -2);
    await client.heard.until((line) => line === 'xid -2', count);
  }
  assert.equal(
    client.heard.count((line) => line.startsWith(`xid ${write}`)),
    0,
  );
});

test('without a leader, clients that accept it may read', LIMIT, async (t) => {
  const cluster = await servedCluster(t, { readOnlyMode: true }, { size: 3 });
  const { leader, followers } = await cluster.roles(cluster.members[0]!);
  const [left, other] = followers;
  const port = zookeeperPort(left);
  const writer = new FrameClient(port);
  t.after(() => writer.socket.destroy());
  await writer.begin();
  await writer.ask(OPCODE.create, REQUESTS.create, node('/a'));
  await Promise.all([cluster.stop(leader), cluster.stop(other!)]);
  // The member needs a moment to notice that it has no leader.
  await until(async () => (await askWord(port, 'isro')) === 'ro');
  const reader = new FrameClient(port);
  t.after(() => reader.socket.destroy());
  assert.equal((await reader.begin({ readOnly: true })).readOnly, true);
  assert.equal((await reader.ask(OPCODE.exists, REQUESTS.watch, { path: '/a', watch: false })).err, 0);
  assert.equal((await reader.ask(OPCODE.create, REQUESTS.create, node('/b'))).err, -119);
  assert.equal((await reader.ask(OPCODE.sync, REQUESTS.sync, { path: '/' })).err, -119);
  await cluster.start(other!);
  await reader.closed();
});

test('a full store refuses each client with a code that it knows', LIMIT, async (t) => {
  const cluster = await servedCluster(t, {}, { storeBytesMax: 256 * 1024 });
  const large = { ...node('/n-', 2), data: new Uint8Array(64 * 1024) };
  const refusal = async (readOnly: false | undefined): Promise<number> => {
    const client = new FrameClient(zookeeperPort(cluster.members[0]));
    t.after(() => client.socket.destroy());
    await client.begin({ readOnly });
    let err = 0;
    while (err === 0) ({ err } = await client.ask(OPCODE.create, REQUESTS.create, large));
    return err;
  };
  assert.deepEqual([await refusal(false), await refusal(undefined)], [-125, -1]);
});
