/** `synod import-znodes` makes one tree equal to another, and fails where it cannot. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { until } from '@synod/network/test/until.ts';
import { ZooKeeperClient } from '../../../src/capabilities/zookeeper/commands/zookeeper-client.ts';
import { run, SynodProcess } from '../../cli/synod-process.ts';
import { mutualTls } from '../../member/mutual-tls.ts';
import type { TestCluster } from '../../member/test-cluster.ts';
import { servedCluster, zookeeperPort } from './served-cluster.ts';

const LIMIT = { timeout: 120_000 };
const EPHEMERAL = 1;
const SEQUENTIAL = 2;
const CLOSED_ACL = [{ permissions: 31, scheme: 'auth', id: '' }];

async function clientOf(t: TestContext, cluster: TestCluster): Promise<ZooKeeperClient> {
  const client = await ZooKeeperClient.open({ host: '127.0.0.1', port: zookeeperPort(cluster.members[0]) });
  t.after(() => client.close());
  await client.authenticate('owner:secret');
  return client;
}

async function twoSides(t: TestContext) {
  // The target keeps its port over a restart.
  const listenUrls = [`http://127.0.0.1:${(await freePorts(1))[0]}`];
  const clusters = await Promise.all([
    servedCluster(t),
    servedCluster(t, { listenUrls }, { protocol: 'paxos' }),
  ]);
  const [source, target] = await Promise.all([clientOf(t, clusters[0]), clientOf(t, clusters[1])]);
  const words = ['import-znodes', ...clusters.map(({ members }) => `127.0.0.1:${zookeeperPort(members[0])}`)];
  return { source, target, words, targetCluster: clusters[1] };
}

/** All that a client can see of a znode and of those below it. */
async function treeAt(client: ZooKeeperClient, path: string): Promise<unknown> {
  const names = (await client.getChildren(path)).toSorted();
  const children = await Promise.all(names.map((name) => treeAt(client, `${path}/${name}`)));
  return { path, ...(await client.getData(path)), acl: await client.getAcl(path), children };
}

test(
  'copies data, access lists, quotas, versions and counters, which outlast a restart',
  LIMIT,
  async (t) => {
    const { source, words, targetCluster } = await twoSides(t);
    await source.create('/app', null, OPEN_ACL);
    await source.create('/app/empty', Buffer.alloc(0), OPEN_ACL);
    await source.create('/app/closed', Buffer.from('c'), CLOSED_ACL);
    await source.create('/app/closed/below', Buffer.from('b'), CLOSED_ACL);
    await source.setData('/app/closed', Buffer.from('d'));
    await source.setAcl('/app/empty', [{ permissions: 1, scheme: 'world', id: 'anyone' }]);
    const { stat } = await source.getData('/app');
    const ids = { ...stat, data: null, acl: OPEN_ACL, version: -7, creations: 1_500_000 };
    const sourceZxid = 9 * 2 ** 32;
    await source.importZnode({ path: '/app/ids', znode: ids, source: 1, sourceZxid, changesOthers: false });
    await source.create('/session', null, OPEN_ACL, EPHEMERAL);
    await source.create('/zookeeper/quota/app', null, OPEN_ACL);
    await source.create('/zookeeper/quota/app/zookeeper_limits', Buffer.from('countHardLimit=6'), OPEN_ACL);
    await source.create('/zookeeper/quota/app/zookeeper_stats', Buffer.from('count=0,bytes=0'), OPEN_ACL);

    const byStranger = await run(t, words);
    assert.match(
      `${byStranger.code} ${byStranger.stderr}`,
      /^1 .*1 that may not be read .*: \/app\/closed\n$/,
    );
    const { code, stdout, stderr } = await run(t, [...words, '--source-auth=owner:secret']);
    assert.equal(code, 0, stderr);
    assert.match(stdout, /1 that are ephemeral .*: \/session\nverified/);

    await targetCluster.stop(targetCluster.members[0]!);
    await targetCluster.start(targetCluster.members[0]!);
    const target = await until('the target serves', () => clientOf(t, targetCluster).catch(() => undefined));
    for (const top of ['/app', '/zookeeper/quota'])
      assert.deepEqual(await treeAt(target, top), await treeAt(source, top));
    const { path } = await target.create('/app/ids/n-', null, OPEN_ACL, SEQUENTIAL);
    assert.equal(path, '/app/ids/n-0001500000');
    assert.ok((await target.getData(path)).stat.czxid > source.zxid);
    await assert.rejects(target.create('/app/more', null, OPEN_ACL), { code: -125 });
  },
);

test('deletes what it has brought, and what others have written only if it is told to', LIMIT, async (t) => {
  const { source, target, words } = await twoSides(t);
  for (const path of ['/gone', '/gone/below', '/taken', '/edited']) await source.create(path, null, OPEN_ACL);
  for (const path of ['/taken', '/theirs', '/theirs/below'])
    await target.create(path, Buffer.from('x'), OPEN_ACL);
  const first = await run(t, words);
  assert.equal(first.code, 1);
  assert.match(first.stderr, /--overwrite replaces them\): \/taken\n/);
  assert.match(first.stderr, /--others delete\): \/theirs\n/);

  for (const path of ['/gone/below', '/gone', '/edited']) await source.delete(path);
  await target.setData('/edited', Buffer.from('by a client'));
  const names = async () => (await target.getChildren('/')).toSorted().join(' ');
  assert.equal((await run(t, [...words, '--overwrite', '--others=keep'])).code, 0);
  assert.equal(await names(), 'edited taken theirs zookeeper');
  assert.deepEqual(await treeAt(target, '/taken'), await treeAt(source, '/taken'));
  assert.equal((await run(t, [...words, '--others=delete'])).code, 0);
  assert.equal(await names(), 'taken zookeeper');
});

test('follows the source until it is stopped, also over a restart of the target', LIMIT, async (t) => {
  const { source, words, targetCluster } = await twoSides(t);
  for (const path of ['/app', '/app/old', '/app/again']) await source.create(path, null, CLOSED_ACL);
  const command = new SynodProcess(t, [...words, '--follow', '--source-auth=owner:secret']);
  await command.line(/^following/);
  await targetCluster.stop(targetCluster.members[0]!);
  await command.line(/tries again/);
  await targetCluster.start(targetCluster.members[0]!);
  await command.line(/^following/);
  const target = await clientOf(t, targetCluster);
  for (const path of ['/app/old', '/app/again']) await source.delete(path);
  for (const path of ['/app/again', '/app/again/new'])
    await source.create(path, Buffer.from('a'), CLOSED_ACL);
  await until('the last change is copied', () => target.getData('/app/again/new').catch(() => undefined));
  // No watch tells of this.
  await source.setAcl('/app/again', OPEN_ACL);
  command.child.kill('SIGINT');
  assert.equal((await command.ended).code, 0, command.said);
  assert.deepEqual(await treeAt(target, '/app'), await treeAt(source, '/app'));
});

test('shows client certificates to both sides', LIMIT, async (t) => {
  const sides = [mutualTls(t), mutualTls(t)] as const;
  const clusters = await Promise.all(
    sides.map(({ tls }) => servedCluster(t, { listenUrls: ['https://127.0.0.1:0'] }, { tls })),
  );
  const words = [
    'import-znodes',
    ...clusters.map(({ members }) => `tls://127.0.0.1:${zookeeperPort(members[0])}`),
    ...sides[0].flags('--source-'),
  ];
  const [authority, ...certificate] = sides[1].flags('--target-');
  const [without, shown] = await Promise.all([
    run(t, [...words, authority!]),
    run(t, [...words, authority!, ...certificate]),
  ]);
  assert.match(`${without.code} ${without.stderr}`, /^1 .*give --target-cert and --target-key\n$/);
  assert.equal(shown.code, 0, shown.stderr);
});
