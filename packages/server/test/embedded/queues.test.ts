/** The SDK's queues and workers, through a member without any port for clients. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { until } from '@synod/network/test/until.ts';
import { InvalidError, JobFailedError, LeaseLostError, op, type QueueOptions } from '@synod/sdk';
import { openMember } from '../../src/embedded/open-member.ts';

const dataDirectory = mkdtempSync(join(tmpdir(), 'synod-queues-'));
const member = await openMember({ dataDirectory, timeoutMs: 30_000, settings: { 'queue-groups': 1 } });
after(() => member.close().then(() => rmSync(dataDirectory, { recursive: true })));
const { synod } = member;
const EMPTY = { ready: 0, inFlight: 0, delayed: 0 };

test('a worker runs as many handlers as it may, and its stop waits for them', async () => {
  const queue = synod.queue<number>('busy');
  await Promise.all(Array.from({ length: 20 }, (_, at) => queue.send(at)));
  const finishers: (() => void)[] = [];
  const worker = await queue.work(() => new Promise<void>((finish) => finishers.push(finish)), {
    concurrency: 13,
  });
  await until(() => finishers.length === 13);
  const stopped = worker.stop();
  assert.deepEqual(await Promise.race([stopped, queue.counts()]), { ...EMPTY, ready: 7, inFlight: 13 });
  for (const finish of finishers) finish();
  await stopped;
  assert.deepEqual(await queue.counts(), { ...EMPTY, ready: 7 });
});

test('a failing message is retried, then goes to the dead-letter queue, and holds up no other', async () => {
  await synod.queue('failing', { format: 'text' }).send('not JSON');
  const queue = synod.queue('failing', { attempts: 3 });
  await queue.send({ text: '\0\ud800\uffff' });
  const [done, attempts] = [[] as unknown[], [] as unknown[]];
  await using _worker = await queue.work(({ data }) => done.push(data), {
    backoffSeconds: () => 0,
    onError: (_, message) => attempts.push(message?.attempt),
  });
  const [dead] = await synod.queue('failing-dead').receive({ waitSeconds: 20 });
  await until(() => done.length > 0);
  assert.deepEqual([dead?.body, attempts, done], ['not JSON', [1, 2, 3], [{ text: '\0\ud800\uffff' }]]);
});

test('a job that always fails at once does not keep the worker from the others', async () => {
  for (const name of ['poisoned', 'poisoned.fifo']) {
    const queue = synod.queue<string>(name);
    for (const group of ['bad', 'one', 'two']) await queue.send(group, { group });
    const seen: string[] = [];
    await using _worker = await queue.work(({ data }) => assert.notEqual(seen[seen.push(data) - 1], 'bad'), {
      backoffSeconds: () => 0,
      onError: () => {},
    });
    await until(() => seen.length >= 4);
    assert.deepEqual(seen.slice(0, 4), ['bad', 'one', 'two', 'bad']);
  }
});

test('no backoff follows the last attempt, so a dead letter frees its group at once', async () => {
  await synod.queue('last.fifo', { attempts: 2 }).send('bad');
  const queue = synod.queue<string>('last.fifo');
  await queue.send('good');
  const [done, backoffs] = [Promise.withResolvers<void>(), [] as number[]];
  await using _worker = await queue.work(({ data }) => (data === 'good' ? done.resolve() : assert.fail()), {
    backoffSeconds: (attempt) => {
      backoffs.push(attempt);
      return 0;
    },
    onError: () => {},
  });
  await done.promise;
  assert.deepEqual([backoffs, (await synod.queue('last-dead.fifo').counts()).ready], [[1], 1]);
});

test('the groups of a FIFO queue stay in order with concurrency and failures', async () => {
  const queue = synod.queue<number>('orders.fifo');
  for (const number of [1, 2, 2, 3]) for (const group of 'ab') await queue.send(number, { group });
  const done: Record<string, number[]> = { a: [], b: [] };
  await using _worker = await queue.work(
    ({ data, group, attempt }) => {
      assert.ok(data !== 1 || attempt > 2);
      done[group!]!.push(data);
    },
    { concurrency: 8, backoffSeconds: () => 0, onError: () => {} },
  );
  await until(() => Object.values(done).flat().length === 8);
  assert.deepEqual(done, { a: [1, 2, 2, 3], b: [1, 2, 2, 3] });
});

test('heartbeats extend the timeout, and the signal fires when the message is lost', async (context) => {
  const queue = synod.queue('slow', { visibilitySeconds: 600 });
  await queue.send(1);
  const timers = context.mock.method(globalThis, 'setInterval');
  const started = Promise.withResolvers<{
    signal: AbortSignal;
    beats: { calls: { arguments: unknown[]; result?: unknown }[] };
  }>();
  await using _worker = await queue.work(
    (message, signal) => {
      started.resolve({ signal, beats: context.mock.method(message, 'extend').mock });
      return once(signal, 'abort');
    },
    { onError: () => {} },
  );
  const { signal, beats } = await started.promise;
  const beat = timers.mock.calls.find((call) => Math.round(call.arguments[1]!) === 200_000)!.arguments[0]!;
  beat();
  await beats.calls[0]!.result;
  assert.deepEqual([beats.calls[0]!.arguments, signal.aborted], [[600], false]);
  await queue.purge();
  beat();
  await once(signal, 'abort');
  assert.ok(signal.reason instanceof LeaseLostError);
});

test('after its grace, a stop gives the message of a hanging handler back', async () => {
  const queue = synod.queue('hanging');
  await queue.send(1);
  const started = Promise.withResolvers<AbortSignal>();
  const worker = await queue.work((_, signal) => new Promise(() => started.resolve(signal)));
  const signal = await started.promise;
  await worker.stop({ graceMs: 0 });
  assert.deepEqual([signal.aborted, await queue.counts()], [true, { ...EMPTY, ready: 1 }]);
});

test('Q10 a receive that is cancelled at any moment keeps no message', async () => {
  const queue = synod.queue('cancelled', { visibilitySeconds: 600 });
  for (let turns = 0; turns < 40; turns++) {
    await queue.send(turns);
    const cancel = new AbortController();
    const receive = queue.receive({ signal: cancel.signal }).catch(() => queue.receive({ waitSeconds: 20 }));
    for (let left = turns; left > 0; left--) await turn();
    cancel.abort();
    assert.deepEqual(
      (await receive).map(({ data, attempt }) => [data, attempt]),
      [[turns, 1]],
    );
  }
});

test('only the latest receiver commits, and only in a queue with the keys', async () => {
  const queue = synod.queue('payments', { withKeys: true });
  await queue.send(1);
  const [[old], [latest]] = [await queue.receive({ visibilitySeconds: 0 }), await queue.receive()];
  const pay = { do: [op.put('paid', 'yes'), op.get('paid')] } as const;
  assert.equal((await old!.commit(pay)).succeeded, false);
  await assert.rejects(old!.ack(), LeaseLostError);
  const { results } = await latest!.commit(pay);
  assert.deepEqual([results[1]?.version, await queue.counts()], [1, EMPTY]);
  const apart = synod.queue('apart');
  await apart.send(1);
  await assert.rejects((await apart.receive())[0]!.commit(pay), /withKeys/);
});

test('a worker with the keys may come after the sender, and order and ids hold', async () => {
  const sender = synod.queue<number>('late.fifo');
  for (const number of [1, 2, 3]) await sender.send(number, { id: `${number}` });
  const queue = synod.queue<number>('late.fifo', { withKeys: true, attempts: 1 });
  const done: number[] = [];
  let isDown = true;
  await using _worker = await queue.work(
    async (message) => {
      assert.ok(!isDown || message.data !== 5);
      assert.ok((await message.commit({ do: [op.put(`late/${message.data}`, '')] })).succeeded);
      done.push(message.data);
    },
    { concurrency: 4, onError: () => {} },
  );
  for (const number of [1, 4, 5]) await sender.send(number, { id: `${number}` });
  await assert.rejects(sender.result('5'), JobFailedError);
  isDown = false;
  await until(() => sender.retry('5'));
  await sender.result('5');
  await until(() => done.length === 5);
  assert.deepEqual(done, [1, 2, 3, 4, 5]);
});

test('a deleted queue is created again at its next use', async () => {
  const queue = synod.queue('again');
  await queue.send(1);
  await queue.delete();
  await queue.send(2, { delayMs: 86_400_000 });
  assert.deepEqual(await queue.counts(), { ...EMPTY, delayed: 1 });
});

test('mistakes are refused', async () => {
  assert.throws(() => synod.queue('a:b'), InvalidError);
  for (const options of [{ attempts: 0 }, { attempt: 3 }, { deadLetterQueue: 'd' }])
    assert.throws(() => synod.queue('a', options as QueueOptions), InvalidError);
  const queue = synod.queue('mistakes');
  for (const call of [
    () => queue.send(undefined),
    () => queue.send(1, { delayMs: Number.NaN }),
    () => queue.send(1, { deduplicationId: 'a' }),
    () => queue.work(() => {}, { concurrency: 0 }),
  ])
    await assert.rejects(call, InvalidError);
});

test('U11 a queue that was moved to the keys replaces no job', async () => {
  await synod.queue('moved').counts();
  await assert.rejects(
    synod.queue('moved', { withKeys: true }).send(1, { id: 'a', replace: true }),
    /Use a new name/,
  );
});

test('a recurring job is postponed and followed, under a limit of running jobs', async () => {
  const queue = synod.queue('recurring', { concurrency: 1 });
  const events = await queue.events();
  await queue.setRecurring('tick', 7, { everySeconds: 1, attempts: 1 });
  let calls = 0;
  await using _worker = await queue.work((message) => (calls++ === 0 ? message.postpone(0) : message.data));
  const { value } = await events.next();
  assert.partialDeepStrictEqual(value, { kind: 'done', attempt: 1, result: 7 });
  assert.equal((await queue.jobs('done')).jobs[0]?.id, value.id);
  await queue.removeRecurring('tick');
});
