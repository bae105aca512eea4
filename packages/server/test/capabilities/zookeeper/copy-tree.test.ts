/** The importer copies what clients can see of a tree, and names what it leaves. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OPEN_ACL } from '@synod/coordination/tree/znode.ts';
import { type CopyReport, copyTree } from '../../../src/capabilities/zookeeper/commands/copy-tree.ts';
import { reportText } from '../../../src/capabilities/zookeeper/commands/import-znodes.ts';
import { ZooKeeperClient } from '../../../src/capabilities/zookeeper/commands/zookeeper-client.ts';
import { servedCluster, zookeeperPort } from './served-cluster.ts';

const LIMIT = { timeout: 120_000 };
const EPHEMERAL = 1;
const SEQUENTIAL = 2;

test('copies data, access lists, quotas and sequences, and names what it leaves', LIMIT, async (t) => {
  const [one, other] = await Promise.all([servedCluster(t), servedCluster(t)]);
  const open = async (cluster: typeof one, credentials?: string): Promise<ZooKeeperClient> => {
    const client = await ZooKeeperClient.open({ host: '127.0.0.1', port: zookeeperPort(cluster.members[0]) });
    t.after(() => client.close());
    if (credentials !== undefined) await client.authenticate(credentials);
    return client;
  };
  const owner = await open(one, 'owner:secret');
  const own = [{ permissions: 31, scheme: 'auth', id: '' }];
  await owner.create('/null', null, OPEN_ACL);
  await owner.create('/empty', Buffer.alloc(0), OPEN_ACL);
  await owner.create('/closed', Buffer.from('c'), own);
  await owner.create('/closed/below', Buffer.from('b'), own);
  await owner.create('/queue', null, OPEN_ACL);
  const numbers = Array.from({ length: 1_000 }, (_, at) => `${at}`.padStart(10, '0'));
  await Promise.all(numbers.map(() => owner.create('/queue/n-', null, OPEN_ACL, SEQUENTIAL)));
  await Promise.all(numbers.slice(1).map((number) => owner.delete(`/queue/n-${number}`)));
  await owner.delete((await owner.create('/empty/n-', null, OPEN_ACL, SEQUENTIAL)).path);
  await owner.create('/session', null, OPEN_ACL, EPHEMERAL);
  await owner.create('/taken', Buffer.from('theirs'), OPEN_ACL);
  await owner.create('/zookeeper/quota/queue', null, OPEN_ACL);
  const limits = Buffer.from('count=-1,bytes=-1=;byteHardLimit=-1;countHardLimit=3');
  await owner.create('/zookeeper/quota/queue/zookeeper_limits', limits, OPEN_ACL);
  await owner.create('/zookeeper/quota/queue/zookeeper_stats', Buffer.from('count=0,bytes=0'), OPEN_ACL);

  const target = await open(other, 'import:me');
  await target.create('/taken', Buffer.from('ours'), OPEN_ACL);
  const copy = async (source: ZooKeeperClient, overwrite: boolean): Promise<CopyReport> =>
    copyTree({ source, target, overwrite, onProgress: () => {} });

  const byStranger = await copy(await open(one), false);
  assert.deepEqual(Object.fromEntries(byStranger.left), {
    ephemeral: ['/session'],
    unreadable: ['/closed'],
    alreadyThere: ['/taken'],
  });
  assert.match(reportText(byStranger), /^copied 8 znodes .*\n(.*\n)*left 1: may not be read: .*: \/closed\n/);

  assert.deepEqual(byStranger.changed, []);

  const byOwner = await copy(await open(one, 'owner:secret'), true);
  assert.deepEqual([...byOwner.left.keys()], ['ephemeral']);

  const reader = await open(other, 'owner:secret');
  const shown = async (path: string): Promise<string | undefined> => {
    const { data } = await reader.getData(path);
    return data === null ? undefined : Buffer.from(data).toString();
  };
  assert.deepEqual(await Promise.all(['/null', '/empty', '/closed', '/closed/below', '/taken'].map(shown)), [
    undefined,
    '',
    'c',
    'b',
    'theirs',
  ]);
  for (const path of ['/closed', '/closed/below'])
    assert.deepEqual(await reader.getAcl(path), await owner.getAcl(path), path);
  assert.equal((await reader.create('/empty/n-', null, OPEN_ACL, SEQUENTIAL)).path, '/empty/n-0000000001');
  const { path } = await reader.create('/queue/n-', null, OPEN_ACL, SEQUENTIAL);
  assert.ok(path > '/queue/n-0000000999', `${path} comes behind those that were copied`);
  assert.deepEqual(await reader.getChildren('/zookeeper/quota/queue'), [
    'zookeeper_stats',
    'zookeeper_limits',
  ]);
  await assert.rejects(reader.create('/queue/more', null, OPEN_ACL), { code: -125 });
});
