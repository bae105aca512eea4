/** What operators and monitoring ask a ZooKeeper server: four-letter words, the admin server's pages and metrics. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { OPCODE } from '../../../src/capabilities/zookeeper/records/opcodes.ts';
import { REQUESTS } from '../../../src/capabilities/zookeeper/records/records.ts';
import { askWord as ask, FrameClient } from './frame-client.ts';
import { servedCluster, zookeeperPort } from './served-cluster.ts';

const LIMIT = { timeout: 120_000 };

test('four-letter words, pages and metrics tell the same facts', LIMIT, async (t) => {
  const admin = { url: 'http://127.0.0.1:0', path: '/commands' };
  const cluster = await servedCluster(t, { admin });
  const [member] = cluster.members;
  const port = zookeeperPort(member);
  const client = new FrameClient(port);
  t.after(() => client.socket.destroy());
  const { sessionId } = await client.begin();
  for (const [path, flags] of [
    ['/a', 0],
    ['/a/é', 1],
  ] as const)
    await client.ask(OPCODE.create, REQUESTS.create, {
      path: Buffer.from(path).toString('latin1'),
      data: Buffer.from('datum'),
      acl: OPEN_ACL,
      flags,
    });
  await client.ask(OPCODE.getData, REQUESTS.watch, { path: '/a', watch: true });
  const session = `0x${sessionId.replace(/^0+/, '')}`;

  assert.equal(await ask(port, 'ruok'), 'imok');
  assert.equal(await ask(port, 'isro'), 'rw');
  assert.match(
    await ask(port, 'srvr'),
    /^Zookeeper version: 3\.9\.\d-\w+, built on .* UTC\nLatency min\/avg\/max: \d+\/\d+\.\d{4}\/\d+\nReceived: \d+\nSent: \d+\nConnections: 2\nOutstanding: 0\nZxid: 0x[\da-f]+\nMode: standalone\nNode count: 6\n$/,
  );
  const monitored = new Map(
    (await ask(port, 'mntr'))
      .trim()
      .split('\n')
      .map((line) => line.split('\t') as [string, string]),
  );
  assert.equal(monitored.get('zk_znode_count'), '6');
  assert.equal(monitored.get('zk_ephemerals_count'), '1');
  assert.equal(monitored.get('zk_watch_count'), '1');
  assert.equal(monitored.get('zk_server_state'), 'standalone');
  assert.match(await ask(port, 'cons'), new RegExp(`sid=${session},lop=GETD,.*to=60000,lcxid=0x3,`));
  assert.match(await ask(port, 'dump'), new RegExp(`${session}:\\n\\t/a/é\\n`));
  assert.equal(await ask(port, 'wchs'), '1 connections watching 1 paths\nTotal watches:1\n');
  assert.equal(await ask(port, 'wchp'), `/a\n\t${session}\n\n`);
  assert.match(await ask(port, 'envi'), /^Environment:\nzookeeper\.version=3\.9/);
  assert.match(await ask(port, 'conf'), new RegExp(`^clientPort=${port}\\n`));

  const pages = `http://127.0.0.1:${member!.running!.protocolPorts['zookeeperAdmin']![0]}/commands`;
  const page = async (name: string): Promise<Record<string, unknown>> =>
    (await (await fetch(`${pages}/${name}`)).json()) as Record<string, unknown>;
  assert.deepEqual(await page('ruok'), { command: 'ruok', error: null });
  assert.equal((await page('mntr'))['znode_count'], 6);
  assert.deepEqual((await page('watches'))['session_id_to_watched_paths'], { [session]: ['/a'] });
  assert.equal((await page('none'))['error'], 'Unknown command: none');
  assert.match(await (await fetch(pages)).text(), /href="\/commands\/server_stats"/);

  const metrics = await (await fetch(`http://127.0.0.1:${member!.running!.clientPorts[0]}/metrics`)).text();
  assert.match(metrics, /^znode_count 6$/m);
  assert.match(metrics, /^num_alive_connections 1$/m);
});

test('only words on the list are answered', LIMIT, async (t) => {
  const cluster = await servedCluster(t, { allowedWords: new Set(['srvr']) });
  const port = zookeeperPort(cluster.members[0]);
  assert.match(await ask(port, 'srvr'), /^Zookeeper version/);
  assert.equal(await ask(port, 'mntr'), 'mntr is not executed because it is not in the whitelist.\n');
  assert.equal(await ask(port, 'abcd'), '');
});

test(
  'the leader counts its followers, and a member without a quorum says that it does not serve',
  LIMIT,
  async (t) => {
    const cluster = await servedCluster(t, {}, { size: 3 });
    const ports = cluster.members.map(zookeeperPort);
    const untilOneSays = async (word: string, text: string): Promise<void> => {
      while (!(await Promise.all(ports.map((port) => ask(port, word)))).join().includes(text))
        await delay(20, undefined, { signal: t.signal });
    };
    for (const followers of [2, 1]) {
      await untilOneSays('mntr', `zk_synced_followers\t${followers}\n`);
      ports.pop();
      await cluster.stop(cluster.members[followers]!);
    }
    await untilOneSays('srvr', 'not currently serving requests');
    assert.equal(await ask(ports[0]!, 'ruok'), 'imok');
  },
);
