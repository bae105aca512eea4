/** Time limits, the rules of one job, replacing, limits, events, lists and recurring jobs, in the simulated time of the test kit. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { InvalidError, JobFailedError, type JobState, type Queue, SendManyError } from '@synod/sdk';
import { Cron } from 'croner';
import { simulateCluster } from '../../src/testing/simulated-cluster.ts';

const QUIET = { onError() {} };
const hang = () => new Promise(() => {});
const idsOf = async (queue: Queue<unknown>, state: JobState) =>
  (await queue.jobs(state)).jobs.map(({ id }) => id);

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const list: Item[] = [];
  for await (const item of items) list.push(item);
  return list;
}

async function application(context: TestContext, options = {}) {
  const cluster = await simulateCluster(options);
  context.after(() => cluster.close());
  return { cluster, synod: await cluster.connect({ name: 'app' }) };
}

/** Handlers that end when the test says so. */
function heldHandlers() {
  const runs: {
    data: unknown;
    signal: AbortSignal;
    resolve(result?: unknown): void;
    reject(error: unknown): void;
  }[] = [];
  const handler = ({ data }: { data: unknown }, signal: AbortSignal) =>
    new Promise((resolve, reject) => runs.push({ data, signal, resolve, reject }));
  return { runs, handler, seen: () => runs.map(({ data }) => data) };
}

test('a removed, purged or timed-out job fires its signal and frees its slot', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('mail', { attempts: 1, visibilitySeconds: 3 });
  const { runs, handler, seen } = heldHandlers();
  await queue.work(handler, { ...QUIET, timeoutSeconds: 20 });
  await queue.send('removed', { id: 'a' });
  await queue.send('purged');
  await cluster.pass(500);
  await queue.remove('a');
  await cluster.pass(6_500);
  await queue.purge();
  await queue.send('own limit', { id: 'b', timeoutSeconds: 2 });
  await queue.send('limit of the worker', { id: 'c' });
  await assert.rejects(queue.result('b'), /not ended within 2 s/);
  await assert.rejects(queue.result('c'), /not ended within 20 s/);
  assert.deepEqual(seen(), ['removed', 'purged', 'own limit', 'limit of the worker']);
  assert.ok(runs.every(({ signal }) => signal.aborted));
});

test('an outage fires the signal, and the handler keeps its slot until its job is removed', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('mail', { visibilitySeconds: 3 });
  const { runs, handler } = heldHandlers();
  await queue.work(handler, QUIET);
  await queue.sendMany([{ data: 1, id: 'a' }, { data: 2 }]);
  await cluster.pass(500);
  for (const member of cluster.members) cluster.kill(member);
  await cluster.pass(10_000);
  for (const member of cluster.members) await cluster.restart(member);
  await cluster.pass(20_000);
  assert.deepEqual(
    runs.map(({ signal }) => signal.aborted),
    [true],
  );
  await queue.remove('a');
  await cluster.pass(7_000);
  assert.equal(runs.length, 2);
});

test('stop() waits while the handler of a removed job cleans up, and its error is told', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('mail', { visibilitySeconds: 3 });
  const { runs, handler } = heldHandlers();
  const told: unknown[] = [];
  const worker = await queue.work(handler, { onError: (error) => told.push(error) });
  await queue.send(1, { id: 'a' });
  await cluster.pass(500);
  await queue.remove('a');
  await cluster.pass(1_500);
  const stopped = worker.stop().then(() => told.push('stopped'));
  runs[0]!.reject('rollback failed');
  await stopped;
  assert.deepEqual(told.slice(1), ['rollback failed', 'stopped']);
});

test('a replacement takes the place of a dead letter', async (context) => {
  const { synod } = await application(context);
  const queue = synod.queue('index', { attempts: 1 });
  await queue.send('old', { id: 'a' });
  await (await queue.receive())[0]!.fail('no');
  await queue.send('new', { id: 'a', replace: true });
  assert.deepEqual([await queue.retryFailed(), (await queue.job('a'))?.data], [0, 'new']);
});

test('the delay of retry() does not count against the limit of running jobs', async (context) => {
  const { synod } = await application(context);
  const queue = synod.queue('calls', { concurrency: 1 });
  await queue.sendMany([{ data: 1 }, { data: 2 }]);
  await (await queue.receive())[0]!.retry(600);
  assert.equal((await queue.receive())[0]?.data, 2);
});

test('attempts end, also if the dead-letter queue was deleted', async (context) => {
  const { synod } = await application(context);
  const queue = synod.queue('mail', { attempts: 1 });
  await queue.send(1, { id: 'a' });
  await synod.queue('mail-dead').delete();
  await queue.work(() => assert.fail(), QUIET);
  await assert.rejects(queue.result('a'), /failed in attempt 2/);
});

test('a flood keeps its order in a FIFO topic and in a FIFO queue, with signals or without', async (context) => {
  const { synod } = await application(context, { members: 1 });
  const [topic, queue] = [synod.topic('orders.fifo'), synod.queue('orders.fifo')];
  const { signal } = new AbortController();
  const numbers = Array.from({ length: 1_100 }, (_, at) => at);
  await topic.subscribe(queue);
  await Promise.all(numbers.map((at) => topic.publish(at, at % 2 ? { signal } : {})));
  await Promise.all(numbers.map((at) => queue.send(at, at % 2 ? { signal } : {})));
  assert.deepEqual(
    (await all(queue.peek())).map(({ body }) => Number(body)),
    [...numbers, ...numbers],
  );
});

test('a handler that returned has succeeded, whatever it returned', async (context) => {
  const { synod } = await application(context);
  const circular = { request: {} };
  circular.request = circular;
  const results: Record<string, unknown> = {
    circular,
    throwing: { toJSON: () => assert.fail('no') },
    callable: () => {},
    symbol: Symbol(),
  };
  const queue = synod.queue('calls');
  let attempts = 0;
  await queue.work(({ id }) => ++attempts && results[id], QUIET);
  for (const id of Object.keys(results))
    assert.equal(await queue.result(await queue.send(1, { id })), undefined);
  assert.equal(attempts, 4);
});

test('a postponed job waits, and uses no attempt', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('calls', { attempts: 1 });
  const starts: [number, number][] = [];
  await queue.work((message) =>
    starts.push([+cluster.now, message.attempt]) < 4 ? message.postpone(30) : 'done',
  );
  assert.equal(await queue.result(await queue.send(1, { id: 'a' })), 'done');
  assert.deepEqual(
    starts.map(([, attempt]) => attempt),
    [1, 1, 1, 1],
  );
  assert.equal(Math.floor((starts[3]![0] - starts[0]![0]) / 10_000), 9);
});

test('the attempts and the backoff of a job beat those of its queue and its worker', async (context) => {
  const { cluster, synod } = await application(context);
  for (const options of [{}, { attempts: 1 }, { attempts: 9 }]) {
    const queue = synod.queue(`q${options.attempts}`, options);
    const starts: number[] = [];
    await queue.work(() => assert.fail(`${starts.push(+cluster.now)}`), {
      ...QUIET,
      backoffSeconds: () => 1,
    });
    await queue.send(1, { id: 'a', attempts: 4, backoffSeconds: [5, 20] });
    await assert.rejects(queue.result('a'), JobFailedError);
    assert.deepEqual(
      starts.slice(1).map((ms, at) => Math.floor((ms - starts[at]!) / 1000)),
      [5, 20, 20],
    );
    await queue.retry('a');
    await assert.rejects(queue.result('a'), JobFailedError);
    assert.equal(starts.length, 8);
  }
});

test('the attempts of a job also end if its workers die, and other jobs keep theirs', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('mail');
  const limited = await queue.send('limited', { attempts: 2 });
  await queue.send('endless');
  const received: unknown[] = [];
  for (let round = 0; round < 4; round++) {
    received.push(...(await queue.receive({ count: 10, visibilitySeconds: 1 })).map(({ data }) => data));
    await cluster.pass(2_000);
  }
  assert.deepEqual([received.length, await idsOf(queue, 'failed')], [6, [limited]]);
});

test('trySend tells a duplicate', async (context) => {
  const { synod } = await application(context);
  const [queue, ordered] = [synod.queue('a', { attempts: 1 }), synod.queue('a.fifo')];
  assert.deepEqual(
    await Promise.all([1, 2].map((data) => queue.trySend(data, { id: 'x', keepSeconds: 0 }))),
    [true, false],
  );
  await (await queue.receive())[0]!.fail('no');
  assert.equal(await queue.trySend(3, { id: 'x' }), false);
  assert.deepEqual(await Promise.all([1, 2].map((data) => ordered.trySend(data, { deduplicationId: 'x' }))), [
    true,
    false,
  ]);
});

test('U11 the last of many replacements runs, after the delay and never beside the attempt that it replaces', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('index', { attempts: 1 });
  const { runs, handler, seen } = heldHandlers();
  await queue.work(handler, { ...QUIET, concurrency: 5 });
  const debounce = async (data: number) => {
    await queue.send(data, { id: 'user-7', replace: true, delayMs: 5_000 });
    await cluster.pass(3_000);
  };
  for (const data of [1, 2, 3]) await debounce(data);
  assert.deepEqual(seen(), []);
  await cluster.pass(3_000);
  for (const data of [4, 5]) await debounce(data);
  await cluster.pass(9_000);
  assert.deepEqual(seen(), [3]);
  runs[0]!.reject(new Error('outdated anyway'));
  await cluster.pass(6_000);
  await debounce(6);
  runs[1]!.resolve('five');
  await cluster.pass(6_000);
  runs[2]!.resolve('six');
  assert.equal(await queue.result('user-7'), 'six');
  await debounce(7);
  await cluster.pass(3_000);
  assert.deepEqual([seen(), await idsOf(queue, 'failed')], [[3, 5, 6, 7], []]);
  await debounce(8);
  await queue.remove('user-7');
  await cluster.pass(20_000);
  assert.equal(runs.length, 4);
});

test('U11 a replacement also runs if the worker of the earlier job dies', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('index');
  await queue.send('old', { id: 'a' });
  await queue.receive({ visibilitySeconds: 2 });
  await queue.send('new', { id: 'a', replace: true });
  await cluster.pass(3_000);
  assert.deepEqual(
    (await queue.receive({ count: 10 })).map(({ data, attempt }) => [data, attempt]),
    [['new', 1]],
  );
});

test('U9 all workers together keep to the limit of running jobs, also over a killed leader', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('renders', { concurrency: 3 });
  const { runs, handler } = heldHandlers();
  for (const endpoints of [
    ['m1', 'm2', 'm3'],
    ['m2', 'm3', 'm1'],
  ])
    await (await cluster.connect({ endpoints })).queue('renders').work(handler, { ...QUIET, concurrency: 9 });
  await queue.sendMany(Array.from({ length: 20 }, (_, data) => ({ data })));
  const countsOfRuns: number[] = [];
  for (const step of [
    () => {},
    () => cluster.kill(cluster.leader!),
    () => runs[0]!.resolve(),
    () => queue.pause().then(() => queue.resume()),
    () => synod.queue('renders', { concurrency: false }).counts(),
  ]) {
    await step();
    await cluster.pass(5_000);
    countsOfRuns.push(runs.length);
  }
  assert.deepEqual(countsOfRuns, [3, 3, 4, 4, 19]);
});

test('another process follows progress, results and failures, through a killed leader', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('reports', { attempts: 2 });
  const stop = new AbortController();
  const follower = await cluster.connect({
    endpoints: [cluster.leader!, ...cluster.members.filter((name) => name !== cluster.leader)],
  });
  const events = all(await follower.queue('reports').events({ signal: stop.signal }));
  await queue.work(async (message) => {
    if (message.data === 'bad') throw 'no data';
    await message.progress(50);
    return 'url';
  }, QUIET);
  await queue.result(await queue.send('good', { id: 'a' }));
  cluster.kill(cluster.leader!);
  const id = await queue.send('bad');
  await cluster.pass(10_000);
  stop.abort();
  assert.deepEqual(await events, [
    { kind: 'progress', id: 'a', attempt: 1, progress: 50 },
    { kind: 'done', id: 'a', attempt: 1, result: 'url' },
    { kind: 'retrying', id, attempt: 1, error: 'no data' },
    { kind: 'failed', id, attempt: 2, error: 'no data' },
  ]);
});

test('a follower that reads on misses nothing for hours, and one that has slept is told', async (context) => {
  const { cluster, synod } = await application(context, { members: 1 });
  const [read, slept] = [synod.queue('read'), synod.queue('slept')];
  const [reading, sleeping] = [(await read.events()).next(), await slept.events()];
  await cluster.pass(1_300_000);
  for (const queue of [read, slept]) {
    await queue.send(1);
    await (await queue.receive())[0]!.ack();
  }
  const woken = sleeping.next();
  await cluster.pass(1_000);
  assert.deepEqual([(await reading).value.kind, (await woken).value.kind], ['done', 'missed']);
});

test('jobs are listed by state, in pages', async (context) => {
  const { synod } = await application(context, { members: 1 });
  const queue = synod.queue('mail');
  await queue.sendMany(['done', 'running', 'retrying', 'failed'].map((id) => ({ data: id, id })));
  const [done, , retrying, failed] = await queue.receive({ count: 4 });
  await Promise.all([done!.finish(7), retrying!.postpone(99), failed!.fail('no', { final: true })]);
  await queue.sendMany(Array.from({ length: 4_500 }, (_, data) => ({ data })));
  await queue.send(1, { id: 'delayed', delayMs: 99_000 });
  for (const state of ['done', 'running', 'retrying', 'failed', 'delayed'] as const)
    assert.deepEqual(await idsOf(queue, state), [state]);
  const pages: unknown[][] = [];
  for (let from: string | undefined; pages.length === 0 || from !== undefined; ) {
    const { jobs, next } = await queue.jobs('waiting', { limit: 1_000, from });
    pages.push(jobs.map(({ data }) => data));
    from = next;
  }
  assert.deepEqual([pages.length, pages.flat()], [5, Array.from({ length: 4_500 }, (_, data) => data)]);
});

test('U10 a recurring job is sent once for each due time, through killed leaders and repeated settings', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('ticks');
  const set = (data: string) => queue.setRecurring('tick', data, { pattern: '* * * * * *' });
  await set('old');
  for (let round = 0; round < 3; round++) {
    const leader = cluster.leader!;
    cluster.kill(leader);
    await cluster.pass(5_000);
    await cluster.restart(leader);
    await set('new');
  }
  await cluster.pass(3_000);
  assert.deepEqual([await queue.removeRecurring('tick'), await queue.removeRecurring('tick')], [true, false]);
  const { jobs } = await queue.jobs('waiting');
  const times = jobs.map(({ id }) => Date.parse(id.replace('tick@', '')));
  assert.deepEqual(
    times,
    times.map((_, at) => times[0]! + at * 1_000),
  );
  assert.ok(times.length >= 17);
  assert.deepEqual([jobs[0]!.data, jobs.at(-1)!.data], ['old', 'new']);
  await cluster.pass(5_000);
  assert.equal((await queue.counts()).ready, times.length);
});

test('recurring jobs are listed, outlast a purge, and end with their queue', async (context) => {
  const { cluster, synod } = await application(context, { members: 1 });
  const queue = synod.queue('reports');
  await queue.setRecurring('b', 2, { everySeconds: 10, priority: 3 });
  await queue.setRecurring('a', 1, { pattern: '0 3 * * *', timeZone: 'Asia/Tokyo' });
  await queue.purge();
  const [a, b] = await all(queue.recurring());
  assert.deepEqual([a!.id, a!.data, a!.nextAt.getUTCHours(), b!.everySeconds], ['a', 1, 18, 10]);
  await cluster.pass(22_000);
  assert.equal((await queue.counts()).ready, 2);
  await queue.delete();
  await cluster.pass(22_000);
  assert.deepEqual([await all(queue.recurring()), (await queue.counts()).ready], [[], 0]);
});

test('after a long outage, one job stands for the old due times', async (context) => {
  const { cluster, synod } = await application(context, { members: 1 });
  const queue = synod.queue('reports');
  await queue.setRecurring('hourly', 1, { everySeconds: 3_600 });
  cluster.kill('m1');
  await cluster.pass(5.5 * 3_600_000);
  await cluster.restart('m1');
  await cluster.pass(5_000);
  const { nextAt } = (await all(queue.recurring()))[0]!;
  assert.deepEqual([(await queue.counts()).ready, Math.round((+nextAt - +cluster.now) / 60_000)], [1, 30]);
});

test('a recurring job whose time zone the leader does not know holds up no other', async (context) => {
  const { cluster, synod } = await application(context, { members: 1 });
  const queue = synod.queue('reports');
  await queue.setRecurring('a', 1, { pattern: '* * * * * *', timeZone: 'Pacific/Fiji' });
  await queue.setRecurring('b', 1, { everySeconds: 2 });
  context.mock.method(Cron.prototype, 'nextRun', () => assert.fail('an unknown time zone'));
  await cluster.pass(6_000);
  assert.deepEqual(new Set((await idsOf(queue, 'waiting')).map((id) => id[0])), new Set('b'));
});

test('sendMany keeps the order, counts duplicates, and says how far it came', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('bulk.fifo');
  async function* rows() {
    for (let data = 0; data < 2_500; data++) {
      if (data === 1_200) cluster.kill(cluster.leader!);
      yield { data, id: `${data % 2_400}` };
    }
  }
  assert.deepEqual(await queue.sendMany(rows()), { sent: 2_400, duplicates: 100 });
  const bodies = (await all(queue.peek())).map(({ body }) => Number(body));
  assert.deepEqual(
    bodies,
    Array.from({ length: 2_400 }, (_, data) => data),
  );
  const error = await queue
    .sendMany([{ data: 1 }, { data: 2 }, { data: 3, priority: 99 }, { data: 4 }])
    .catch((error) => error);
  assert.ok(error instanceof SendManyError);
  assert.deepEqual([error.code, error.stored, (await queue.counts()).ready], ['INVALID', 2, 2_402]);
  const refused = [...'abcde'].map((data) => ({ data, group: data === 'd' ? 'with space' : data }));
  await assert.rejects(queue.sendMany(refused), { stored: 3 });
});

test('sendMany does not hold the jobs or an error of a silent source back', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('slow');
  async function* silentAfter(group: string) {
    yield { data: 1, group };
    await hang();
  }
  const stop = new AbortController();
  const stopped = assert.rejects(queue.sendMany(silentAfter('a'), { signal: stop.signal }), {
    name: 'AbortError',
  });
  const refused = assert.rejects(queue.sendMany(silentAfter('with space')), SendManyError);
  await cluster.pass(2_000);
  stop.abort();
  await Promise.all([stopped, refused]);
  assert.equal((await queue.counts()).ready, 1);
});

test('mistakes with these features are refused', async (context) => {
  const { synod } = await application(context, { members: 1 });
  const queue = synod.queue('a');
  for (const [call, message] of [
    [() => queue.send(1, { replace: true }), /without `id`/],
    [() => synod.queue('a.fifo').send(1, { id: 'a', replace: true }), /FIFO/],
    [() => queue.send(1, { backoffSeconds: [] }), /backoffSeconds/],
    [() => queue.send(1, { backoffSeconds: (() => 1) as never }), /work\(\)/],
    [() => queue.sendMany(7 as never), /no list/],
    [() => queue.jobs(undefined as never), /one of delayed/],
    [() => queue.jobs('waiting', { from: 'x' }), /NextToken/],
    [() => queue.setRecurring('a', 1, {}), /either a pattern/],
    [() => queue.setRecurring('a', 1, { pattern: '0 0 31 2 *' }), /never due/],
    [() => queue.setRecurring('a', 1, { pattern: '@daily', timeZone: 'Mars' }), /Europe\/Berlin/],
    [() => queue.setRecurring('a'.repeat(101), 1, { everySeconds: 1 }), /at most 100/],
  ] as const)
    await assert.rejects(call, (error) => error instanceof InvalidError && message.test(error.message));
});
