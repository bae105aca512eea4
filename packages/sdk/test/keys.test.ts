/** Keys, lists, transactions and history against a real cluster. */
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { freePorts } from '@synod/network/test/free-ports.ts';
import {
  ClosedError,
  connect,
  InvalidError,
  op,
  TooLargeError,
  UnreachableError,
  when,
} from '../src/index.ts';
import { connected, emptied } from './cluster.ts';
import { Wire } from './wire.ts';

test('keys: entries are put, read, changed and deleted', async (context) => {
  const { synod } = await emptied(context);
  assert.equal(await synod.get('a'), undefined);
  const { revision } = await synod.put('a', 'first');
  const { previous } = await synod.put('a', 'Grüße, 世界', { previous: true });
  assert.equal(previous?.value, 'first');
  const entry = await synod.get('a');
  assert.equal(entry?.value, 'Grüße, 世界');
  assert.deepEqual([entry?.createdRevision, entry?.revision, entry?.version], [revision, revision + 1, 2]);
  assert.equal((await synod.get('a', { revision }))?.value, 'first');
  assert.equal((await synod.delete('a', { previous: true })).previous[0]?.value, 'Grüße, 世界');
  assert.equal((await synod.delete('a')).count, 0);
});

test('keys: binary keys and values stay unchanged', async (context) => {
  const { synod } = await emptied(context);
  const bytes = Uint8Array.from({ length: 256 }, (_, i) => i);
  await synod.put(bytes, bytes);
  assert.deepEqual(Uint8Array.from((await synod.get(bytes))!.bytes), bytes);
});

test('keys: all pages of a long list have the same revision, in both orders', async (context) => {
  const { synod } = await emptied(context);
  const names = Array.from({ length: 25 }, (_, i) => `item/${String(i).padStart(2, '0')}`);
  for (const name of names) await synod.put(name, '');
  await synod.put('items', 'not below the prefix');
  const found: string[] = [];
  for await (const { key } of synod.list({ prefix: 'item/' }, { pageSize: 7 })) {
    if (found.length === 3) await synod.delete({ prefix: 'item/1' });
    found.push(key);
  }
  assert.deepEqual(found, names);
  const left = names.filter((name) => !name.startsWith('item/1'));
  const backwards = await Array.fromAsync(
    synod.list({ prefix: 'item/' }, { pageSize: 4, order: 'descending', limit: 9 }),
    ({ key }) => key,
  );
  assert.deepEqual(backwards, left.toReversed().slice(0, 9));
  assert.equal(await synod.count({ prefix: 'item/' }), left.length);
  assert.equal(await synod.count({ from: 'item/20' }), 6);
});

test('transaction: conditions decide, and results have their types', async (context) => {
  const { synod } = await emptied(context);
  const move = () =>
    synod.transaction({
      if: [when('owner').isMissing()],
      do: [op.put('owner', 'me'), op.list({ prefix: 'own' })],
      else: [op.get('owner')],
    });
  const first = await move();
  assert.ok(first.succeeded);
  assert.equal(first.results[1][0]?.value, 'me');
  const second = await move();
  assert.ok(!second.succeeded);
  assert.equal(second.results[0]?.value, 'me');
  const { revision } = (await synod.get('owner'))!;
  const swap = await synod.transaction({ if: [when('owner').revision(revision)], do: [op.delete('owner')] });
  assert.equal(swap.succeeded && swap.results[0].count, 1);
});

test('history: yields every change since the last compaction, then ends', async (context) => {
  const { synod } = await emptied(context);
  await synod.put('h/a', '1');
  await synod.put('h/a', '2');
  await synod.delete('h/a');
  const changes = await Array.fromAsync(synod.history({ prefix: 'h/' }), ({ kind, entry, previous }) => [
    kind,
    previous?.value,
    entry?.value,
  ]);
  assert.deepEqual(changes.slice(-3), [
    ['put', undefined, '1'],
    ['put', '1', '2'],
    ['delete', '2', undefined],
  ]);
});

test('errors name the cause and the remedy', async (context) => {
  const { synod } = await emptied(context);
  await assert.rejects(synod.put('', 'x'), InvalidError);
  await assert.rejects(synod.put('big', 'x'.repeat(3_000_000)), (error: unknown) => {
    assert.ok(error instanceof TooLargeError, String(error));
    assert.match(error.message, /--max-request-bytes/);
    return true;
  });
  await assert.rejects(synod.get('a', { revision: 1e9 }), InvalidError);
  await assert.rejects(synod.put('k'.repeat(3_000_000), ''), TooLargeError);
  const [unused] = await freePorts(1);
  await assert.rejects(
    connect({ endpoints: `http://127.0.0.1:${unused}`, timeoutMs: 300 }),
    (error: unknown) => {
      assert.ok(error instanceof UnreachableError, String(error));
      assert.match(error.message, /connection refused/);
      assert.doesNotMatch(error.message, /--/);
      return true;
    },
  );
});

test('a call is cancelled by its signal and rejects with the reason of the signal', async (context) => {
  const { synod } = await emptied(context);
  const reason = new Error('the request was closed');
  await assert.rejects(synod.get('a', { signal: AbortSignal.abort(reason) }), reason);
  const controller = new AbortController();
  const going = synod.get('a', { signal: controller.signal });
  controller.abort(reason);
  await assert.rejects(going, reason);
});

test('a call is cancelled at once, even if no member answers', async (context) => {
  const { synod, place } = await emptied(context);
  const wire = await Wire.to(context, place.endpoints);
  wire.isDeaf = true;
  // Only the signal can end these calls.
  const timeoutMs = 3_600_000;
  await assert.rejects(connect({ endpoints: wire.endpoints, timeoutMs, signal: AbortSignal.timeout(50) }), {
    name: 'TimeoutError',
  });
  wire.isDeaf = false;
  const other = await connected(context, wire, { timeoutMs });
  const holder = await synod.lock('held');
  wire.isDeaf = true;
  await assert.rejects(other.lock('held', { signal: AbortSignal.timeout(50) }), { name: 'TimeoutError' });
  wire.isDeaf = false;
  wire.disconnect();
  await holder.release();
});

test('a long-lived signal keeps no listeners of calls that have ended', async (context) => {
  const { synod } = await emptied(context);
  const { signal } = new AbortController();
  for (let i = 0; i < 5; i++) {
    await synod.put('a', '1', { signal });
    await Array.fromAsync(synod.history('a', { signal }));
    (await synod.cache({ prefix: 'a' }, { signal })).close();
    await (await synod.lock('a', { signal })).release();
    await (await synod.barrier('a', { parties: 1, signal })).leave();
    for await (const _ of synod.lead('a', { signal })) break;
    await (await synod.schedule('0 0 1 1 *', () => 1, { name: 'a', signal })).stop();
  }
  assert.equal(getEventListeners(signal, 'abort').length, 0);
});

test('after close() every call rejects with a ClosedError, and every loop ends', async (context) => {
  const { synod, place } = await emptied(context);
  const other = await connected(context, place);
  const held = await synod.lock('l');
  const waiting = other.lock('l');
  waiting.catch(() => undefined);
  await other.put('a', '1');
  await other.close();
  await assert.rejects(waiting, ClosedError);
  await held.release();
  await assert.rejects(other.get('a'), ClosedError);
  await assert.rejects(other.lock('l'), ClosedError);
  await assert.rejects(other.watch('a').begun, ClosedError);
  for await (const _ of other.lead('l')) assert.fail('a closed client cannot lead');
});

test('arguments of a wrong type are refused, and the error names the type', async (context) => {
  const { synod } = await emptied(context);
  await assert.rejects(async () => synod.put('a', 5 as unknown as string), /of type number\. Give a string/);
  await assert.rejects(async () => synod.get(undefined as unknown as string), InvalidError);
  await assert.rejects(async () => synod.delete({} as { prefix: string }), InvalidError);
  await assert.rejects(synod.count('a' as unknown as { prefix: string }), /Give \{ prefix: /);
  await assert.rejects(synod.lock(undefined as unknown as string), /The name is of type undefined/);
  assert.throws(() => synod.watch('a', { from: -1 }), InvalidError);
  await assert.rejects(synod.lock('l', { ttlSeconds: 1e15 }), InvalidError);
  const notMade = ['a'] as unknown as [];
  await assert.rejects(synod.transaction({ if: notMade }), /no condition\. Make it with when\(\)/);
  await assert.rejects(synod.transaction({ else: notMade }), /no operation\. Make it with op/);
});

test('a request that fails while it is written leaves nothing in the next one', async (context) => {
  const { synod } = await emptied(context);
  const lease = { id: 5 as unknown as string };
  await assert.rejects(synod.put('wrong', 'x', { lease }), TypeError);
  await synod.put('right', 'y');
  assert.deepEqual(await Array.fromAsync(synod.list({ prefix: '' }), ({ key }) => key), ['right']);
});
