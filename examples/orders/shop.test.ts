/** Tests the shop on a simulated cluster, with its rows in memory. Needs no server. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { simulateCluster } from 'synod/testing';
import { type Books, openShop } from './shop.ts';

const NIGHTLY = '0 3 * * *';

function booksInMemory() {
  const invoices = new Map<string, number>();
  const uploads: string[] = [];
  const reports: Date[] = [];
  const books: Books = {
    lastInvoice: async () => Math.max(0, ...invoices.values()),
    addOrder: async ({ id }, invoice) => void invoices.set(id, invoices.get(id) ?? invoice),
    addUpload: async (key) => void uploads.push(key),
    addReport: async (due) => void reports.push(due),
  };
  return { books, invoices, uploads, reports };
}

test('each order gets the next invoice, although it is sent twice and the leader dies', async (context) => {
  const cluster = await simulateCluster();
  context.after(() => cluster.close());
  const { books, invoices } = booksInMemory();
  const first = await openShop(await cluster.connect(), books, NIGHTLY);
  const second = await openShop(await cluster.connect(), books, NIGHTLY);

  const ids = ['a', 'b', 'c', 'd'];
  await Promise.all(ids.map((id) => first.place({ id, item: 'tea' })));
  cluster.kill(cluster.leader!);
  await Promise.all(ids.map((id) => second.place({ id, item: 'tea' })));
  await cluster.pass(30_000);

  assert.deepEqual([...invoices.values()], [1, 2, 3, 4]);
  for (const id of ids) assert.equal(await second.stateOf(id), 'done');
});

test('another process repeats a report that a deployment has interrupted', async (context) => {
  const cluster = await simulateCluster({ date: new Date('2030-01-01T02:59:50Z') });
  context.after(() => cluster.close());
  const { books, reports } = booksInMemory();
  const old = await cluster.connect();
  await openShop(
    old,
    { ...books, addReport: async (_, signal) => void (await once(signal, 'abort')) },
    NIGHTLY,
  );
  await cluster.pass(15_000);

  await openShop(await cluster.connect(), books, NIGHTLY);
  await old.close({ graceMs: 5_000 });
  await cluster.pass(15_000);

  assert.deepEqual(reports, [new Date('2030-01-01T03:00:00Z')]);
});

test('the event of an upload records the name of the file', async (context) => {
  const cluster = await simulateCluster();
  context.after(() => cluster.close());
  const { books, uploads } = booksInMemory();
  const synod = await cluster.connect();
  await openShop(synod, books, NIGHTLY);

  await synod.queue('uploads').send({ Records: [{ s3: { object: { key: 'a/tea+%2B+milk.txt' } } }] });
  await cluster.pass(1_000);

  assert.deepEqual(uploads, ['a/tea + milk.txt']);
});
