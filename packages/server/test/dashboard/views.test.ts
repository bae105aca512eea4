/** What the dashboard's calls answer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { RevisionClock } from '../../src/services/dashboard/history/revision-clock.ts';
import { SETTINGS as CONSUL_SETTINGS, clientOf } from '../capabilities/consul/consul-client.ts';
import { TestCluster } from '../member/test-cluster.ts';
import { DashboardClient, SETTINGS } from './dashboard-client.ts';

test('the tree leads to every key exactly once, whatever its bytes', async (t) => {
  const page = await DashboardClient.started(t);
  const odd = [
    '\0',
    '/',
    '//',
    '/a',
    'a',
    'a\0',
    'a.',
    'a/',
    'a//b',
    'a/../b',
    'a0',
    '\xff',
    '\xff/\xff',
    '\xff\xff',
  ];
  const many = Array.from({ length: 250 }, (_, at) => `many/${at}`);
  for (const key of odd) await page.call('putKey', { key, value: '', modRevision: 0 });
  await Promise.all(many.map((key) => page.member.client.put(key, '')));
  const walk = async (prefix: string, from = ''): Promise<string[]> => {
    const { branches, next } = await page.call('keys', { prefix, from });
    const found: string[] = [];
    for (const { path, below } of branches) {
      const keys = below === undefined ? [path!] : await walk(below.prefix);
      assert.equal(keys.length, below?.count ?? 1);
      found.push(...keys);
    }
    return next === undefined ? found : [...found, ...(await walk(prefix, next))];
  };
  assert.deepEqual(await walk(''), [...odd, ...many].sort());
});

test('a history goes back over deletions, as far as the last compaction', async (t) => {
  const page = await DashboardClient.started(t);
  const history = async (before = 0): Promise<string[]> =>
    (await page.call('keyHistory', { key: 'a', before })).changes.map(
      ({ revision, kind, preview }) => `${revision} ${kind} ${preview}`,
    );
  await page.synod('put a x', 'put a y', 'put b x', 'del a', 'put a z');
  assert.deepEqual(await history(), ['6 created z', '5 deleted ', '3 changed y', '2 created x']);
  assert.deepEqual(await history(3), ['2 created x']);
  await page.synod('compaction 4');
  assert.deepEqual(await history(), ['6 created z', '5 deleted ', '3 changed y']);
  assert.match(
    await (await page.post('watch', { prefix: '', fromRevision: 2 })).text(),
    /"nextRevision":0\}\n$/,
  );
});

test('of several edits of one revision only one takes effect, and the key keeps its lease', async (t) => {
  const page = await DashboardClient.started(t);
  const lease = await page.contend('lock');
  await page.synod(`put a x --lease=${lease}`);
  const statuses = await Promise.all(
    ['0', '1', '2'].map((value) => page.status('putKey', { key: 'a', value, modRevision: 3 })),
  );
  assert.deepEqual(statuses.toSorted(), [200, 409, 409]);
  const deletion = await page.post('deleteKey', { key: 'a', modRevision: 3 });
  assert.match(`${deletion.status} ${await deletion.text()}`, /^409 .*Nothing was deleted/);
  assert.equal(await page.status('putKey', { key: 'a', value: '', modRevision: 0 }), 409);
  const { record } = await page.call('key', { key: 'a', revision: 0 });
  assert.deepEqual([record?.value, record?.lease], [String(statuses.indexOf(200)), lease]);
});

test('readers share a lock until a writer waits', async (t) => {
  const page = await DashboardClient.started(t);
  for (const mode of ['read', 'read', 'write', 'read']) await page.contend(`locks/table/${mode}`);
  const { rows } = await page.call('locks', { filter: 'tab' });
  assert.deepEqual(
    rows.map(({ contenders }) => contenders.rows.map(({ holds }) => holds)),
    [[true, true, false, false]],
  );
});

test('a member that starts without a majority shows the overview, and no data', async (t) => {
  const cluster = await TestCluster.create(t, { dashboard: SETTINGS });
  await cluster.start(cluster.members[0]!);
  const page = new DashboardClient(cluster.members[0]!);
  const { members } = await page.call('overview', { historyMs: 0 });
  assert.deepEqual(
    members.map(({ isReachable }) => isReachable),
    [true, false, false],
  );
  assert.equal(await page.status('keys', { prefix: '', from: '' }), 503);
});

test('the age of a revision stays within 3 % after days of writes', () => {
  let seconds = 0;
  const clock = new RevisionClock(() => 1000 * seconds);
  for (seconds = 10; seconds < 300_000; seconds++) clock.note(seconds);
  for (const age of [1, 60, 3_600, 86_400, 250_000]) {
    const shown = clock.ageOf(seconds - age);
    assert.ok(
      shown.seconds <= age && shown.seconds >= 0.97 * age && !shown.isAtLeast,
      `${age}: ${shown.seconds}`,
    );
  }
  assert.equal(clock.ageOf(5).isAtLeast, true);
});

test('long lists count all their rows, and show the least healthy first', async (t) => {
  const options = { size: 1, dashboard: SETTINGS, consul: CONSUL_SETTINGS };
  const [member] = (await TestCluster.started(t, options)).members;
  const page = new DashboardClient(member!);
  const { ID: lease } = await member!.client.call('Lease', 'LeaseGrant', { TTL: 600n });
  await Promise.all(
    Array.from({ length: 450 }, (_, at) =>
      member!.client.call('KV', 'Put', {
        key: Buffer.from(`services/${at < 390 ? 'web' : `api${at}`}/host${at}`),
        value: Buffer.from('{"Addr":"a"}'),
        lease: lease!,
      }),
    ),
  );
  for (const [Node, Status] of Object.entries({ n1: 'passing', n2: 'critical' })) {
    const check = { Check: { Name: 'up', ServiceID: 'web', Status }, Service: { Service: 'web' } };
    await clientOf(member!).send('PUT /v1/catalog/register', {
      body: JSON.stringify({ Node, Address: '127.0.0.1', ...check }),
    });
  }
  // The member registers itself as the service `consul`, some time after it is ready.
  await until(async () => (await page.call('services', { filter: 'consul' })).total === 1);
  const { rows, total } = await page.call('services', { filter: '' });
  assert.deepEqual([rows.length, total, rows[1]!.name], [50, 62, 'api390']);
  const { instances, ...web } = rows[0]!;
  assert.deepEqual(web, { name: 'web', health: 'critical', passingCount: 391, instanceCount: 392 });
  assert.deepEqual([instances.rows.length, instances.total, instances.rows[0]!.node], [20, 392, 'n2']);
  const [leased] = (await page.call('leases', { filter: 'host449' })).rows;
  assert.deepEqual([leased!.keys.rows.length, leased!.keys.total], [20, 450]);
});
