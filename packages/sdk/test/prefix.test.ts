/** Applications with different prefixes share a cluster and nothing else. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { connect, op, when } from '../src/index.ts';
import { connected, emptied } from './cluster.ts';

const keysOf = async (entries: AsyncIterable<{ key: string }>) =>
  (await Array.fromAsync(entries)).map(({ key }) => key);

test('prefix: keys, ranges, transactions and watches stay below it, and never show it', async (context) => {
  const { synod, place } = await emptied(context);
  const shop = await connected(context, place, { prefix: 'shop/' });
  const outside = ['a', 'shop', 'shop0', 'z'];
  for (const key of outside) await synod.put(key, 'outside');
  const watch = shop.watch({ prefix: '' }, { previous: true });
  await watch.begun;
  await synod.put('z', 'outside');
  for (const key of ['a', 'shop/b', 'ü']) await shop.put(key, '1');
  assert.equal((await synod.get('shop/shop/b'))?.value, '1');
  assert.deepEqual(await keysOf(shop.list({ prefix: '' }, { pageSize: 1 })), ['a', 'shop/b', 'ü']);
  assert.deepEqual(await keysOf(shop.list({ from: 'b' }, { pageSize: 1, order: 'descending' })), [
    'ü',
    'shop/b',
  ]);
  assert.equal(await shop.count({ from: '', to: 'b' }), 1);
  const transaction = {
    if: [when('a').value('1')],
    do: [op.put('a', '2', { previous: true }), op.list({ from: 't' })],
  } as const;
  const first = await shop.transaction(transaction);
  assert.ok(first.succeeded);
  assert.deepEqual([first.results[0].previous?.key, first.results[1].map(({ key }) => key)], ['a', ['ü']]);
  assert.equal((await synod.transaction({ if: [when('a').value('outside')] })).succeeded, true);
  const { previous } = await shop.delete({ prefix: '' }, { previous: true });
  assert.deepEqual(
    previous.map(({ key }) => key),
    ['a', 'shop/b', 'ü'],
  );
  assert.deepEqual(await keysOf(synod.list({ prefix: '' })), outside);
  const seen: string[] = [];
  for await (const change of watch) if (seen.push(`${change.key} ${change.previous?.key}`) === 4) break;
  assert.deepEqual(seen, ['a undefined', 'shop/b undefined', 'ü undefined', 'a a']);
});

test('prefix: locks, elections, barriers, schedules, settings and services of one name do not meet', async (context) => {
  const { synod, place } = await emptied(context);
  const anything = {
    '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) },
  } as const;
  for (const name of ['shop', 'blog']) {
    const app = await connected(context, place, { prefix: `${name}/` });
    const lock = await app.lock('deploy', { waitMs: 0 });
    assert.equal((await app.transaction({ if: [lock.held] })).succeeded, true);
    await assert.rejects(app.lock('deploy', { waitMs: 0 }), new RegExp(`--prefix "${name}/locks/deploy/"`));
    const terms = app.lead('chief', { value: name });
    await terms.next();
    assert.equal((await app.leader('chief'))?.value, name);
    await terms.return(undefined);
    await app.barrier('start', { parties: 1 });
    await (await app.schedule('0 3 1 1 *', () => 1, { name: 'clean' })).runNow();
    await until(async () => (await app.runs('clean'))[0]?.state === 'done');
    assert.equal((await app.runs('clean')).length, 1);
    const settings = await app.configuration('settings/', anything);
    await settings.set({ [name]: true });
    assert.deepEqual(settings.value, { [name]: true });
    await app.register('api', { address: `${name}:80` });
    assert.deepEqual((await app.service('api')).instances, [{ address: `${name}:80` }]);
  }
  const others = (await keysOf(synod.list({ prefix: '' }))).filter((key) => !/^(shop|blog)\//.test(key));
  assert.deepEqual(others, ['services/blog--api/blog:80', 'services/shop--api/shop:80']);
});

test('prefix: one that would vanish from the names of queues is refused', async (context) => {
  const { endpoints } = (await emptied(context)).place;
  for (const prefix of ['/', '店/', 'a b', 5, null])
    await assert.rejects(connect({ endpoints, prefix: prefix as string }), /`prefix` is/);
});
