/** Members that stop answering without closing their connections, and clusters whose data was replaced. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StubServer } from '@synod/client/test/stub-server.ts';
import { connected, emptied, place } from './cluster.ts';
import { Wire } from './wire.ts';

test('a read goes to another member if the first one stops answering', async (context) => {
  const { synod, place: found } = await emptied(context);
  await synod.put('a', '1');
  const wire = await Wire.to(context, found.endpoints);
  const other = await connected(context, { endpoints: `${wire.endpoints},${found.endpoints}` });
  assert.equal((await other.get('a'))?.value, '1');
  wire.isDeaf = true;
  assert.equal((await other.get('a'))?.value, '1');
});

test('a write under way keeps its answer when its member refuses later calls', async (context) => {
  const refusing = await StubServer.start(context, ({ method, request }) => {
    if (method !== 'Put') return { kind: 'answer', message: {} };
    return String(request['key']) === 'first'
      ? { kind: 'lateAnswer', afterMs: 200, message: { header: { revision: 7n } } }
      : { kind: 'failure', code: 14, text: 'etcdserver: no leader' };
  });
  const next = await StubServer.start(context, () => ({
    kind: 'answer',
    message: { header: { revision: 8n } },
  }));
  const synod = await connected(context, { endpoints: `${refusing.endpoint},${next.endpoint}` });
  const writes = await Promise.all([synod.put('first', ''), synod.put('second', '')]);
  assert.deepEqual(
    writes.map(({ revision }) => revision),
    [7, 8],
  );
});

test('watches and caches notice that the cluster has lost its latest revisions', async (context) => {
  const { synod, place: found } = await emptied(context);
  const restored = await place(context);
  if (restored.cluster === undefined) return context.skip('needs a second cluster');
  const before = await connected(context, restored);
  await before.put('c/a', 'from the backup');
  for (let i = 0; i < 10; i++) await synod.put('c/b', String(i));
  const wire = await Wire.to(context, found.endpoints);
  const client = await connected(context, wire);
  await using cache = await client.cache({ prefix: 'c/' });
  const watch = client.watch({ prefix: 'c/' });
  await watch.begun;
  wire.leadTo(restored.endpoints);
  wire.disconnect();
  await assert.rejects(Array.fromAsync(watch), { code: 'COMPACTED' });
  const follows = new Promise<void>((resolve) => cache.onChange(() => resolve()));
  await follows;
  assert.deepEqual(
    [...cache].map(({ key, value }) => [key, value]),
    [['c/a', 'from the backup']],
  );
  await before.put('c/a', 'new');
  while (cache.get('c/a')?.value !== 'new') await new Promise((resolve) => cache.onChange(resolve));
});
