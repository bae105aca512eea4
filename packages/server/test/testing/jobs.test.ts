/** Jobs as an application has them, in the simulated time of the test kit. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  DoNotRetryError,
  InvalidError,
  JobFailedError,
  op,
  type Queue,
  type QueueJob,
  UnreachableError,
} from '@synod/sdk';
import { simulateCluster } from '../../src/testing/simulated-cluster.ts';

const QUIET = { onError() {} };
const firstLines = ({ errors }: QueueJob) =>
  errors.map(({ attempt, error }) => `${attempt} ${error.split('\n')[0]}`);

async function failedOf(queue: Queue<unknown>): Promise<QueueJob[]> {
  const jobs: QueueJob[] = [];
  for await (const job of queue.failed()) jobs.push(job);
  return jobs;
}

async function application(context: TestContext, options = {}) {
  const cluster = await simulateCluster(options);
  context.after(() => cluster.close());
  return { cluster, synod: await cluster.connect({ name: 'app' }) };
}

test('an id makes one job, which keeps its progress and its result', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('thumbnails');
  const ids = await Promise.all(
    [1, 2].map((size) => queue.send({ size }, { id: 'cat.png', keepSeconds: 60 })),
  );
  assert.deepEqual([ids, (await queue.job('cat.png'))?.state], [['cat.png', 'cat.png'], 'waiting']);
  const seen: unknown[] = [];
  await queue.work(async (message) => {
    await message.progress({ percent: 50 });
    const { state, progress } = (await queue.job(message.id))!;
    seen.push([message.data, state, progress]);
    return { bytes: 7 };
  });
  assert.deepEqual(await queue.result('cat.png'), { bytes: 7 });
  await queue.send({ size: 3 }, { id: 'cat.png' });
  await cluster.pass(59_000);
  assert.deepEqual(seen, [[{ size: 1 }, 'running', { percent: 50 }]]);
  assert.deepEqual((await queue.job('cat.png'))?.result, { bytes: 7 });
  await cluster.pass(5_000);
  assert.equal(await queue.job('cat.png'), undefined);
  await assert.rejects(queue.result('cat.png'), /no job that was sent with the id cat.png/);
});

test('a failed job keeps its errors, and runs again when it is retried', async (context) => {
  const { synod } = await application(context);
  const queue = synod.queue('mail', { attempts: 2 });
  let isDown = true;
  const earlier: number[] = [];
  await queue.work((message) => {
    earlier.push(message.errors.length);
    const error = new Error(`no server at attempt ${message.attempt}`, {
      cause: new AggregateError(['ECONNREFUSED']),
    });
    if (isDown) throw Object.assign(error, { authorization: 'secret' });
    return 'sent';
  }, QUIET);
  await queue.send('hello', { id: 'welcome' });
  const error = await queue.result('welcome').catch((error) => error);
  assert.ok(error instanceof JobFailedError);
  assert.match(error.message, /attempt 2: Error: no server at attempt 2/);
  const dead = (await failedOf(queue))[0]!;
  assert.deepEqual(
    [dead.id, dead.state, dead.data, firstLines(dead)],
    ['welcome', 'failed', 'hello', ['1 Error: no server at attempt 1', '2 Error: no server at attempt 2']],
  );
  assert.match(dead.errors[0]!.error, /jobs\.test\.ts[\s\S]*ECONNREFUSED/);
  assert.doesNotMatch(dead.errors[0]!.error, /secret/);
  isDown = false;
  assert.equal(await queue.retry('welcome'), true);
  assert.deepEqual([await queue.result('welcome'), earlier], ['sent', [0, 1, 2]]);
  assert.deepEqual([await queue.retry('welcome'), await failedOf(queue)], [false, []]);
});

test('"do not retry" makes a dead letter at once, also in a queue without a limit of attempts', async (context) => {
  const { cluster, synod } = await application(context);
  for (const [name, options] of [
    ['limited', { attempts: 9, deadLetterQueue: 'graves' }],
    ['endless', {}],
    ['endless.fifo', {}],
  ] as const) {
    await synod.queue(name, options).counts();
    const queue = synod.queue(name);
    await queue.work(() => Promise.reject(new DoNotRetryError('no such customer')), QUIET);
    const id = await queue.send(1);
    await cluster.pass(1_000);
    const job = (await queue.job(id))!;
    assert.deepEqual([job.state, firstLines(job)], ['failed', ['1 DoNotRetryError: no such customer']]);
    assert.deepEqual(
      [await queue.remove(id), await queue.job(id), await queue.remove(id)],
      [true, undefined, false],
    );
  }
});

test('all failed jobs of one queue are retried or removed once, and those of others stay', async (context) => {
  const { cluster, synod } = await application(context, { members: 1 });
  const options = { attempts: 1, deadLetterQueue: 'dead' };
  const [mine, other] = [synod.queue('mine', options), synod.queue('other', options)];
  let attempts = 0;
  for (const queue of [mine, other])
    await queue.work(() => assert.fail(`${++attempts}`), { ...QUIET, concurrency: 50 });
  await Promise.all([
    other.send(0),
    ...Array.from({ length: 120 }, (_, at) => mine.send(at, { id: `${at}` })),
  ]);
  await cluster.pass(2_000);
  assert.equal(await mine.retryFailed(), 120);
  await cluster.pass(2_000);
  assert.deepEqual(
    [attempts, await mine.removeFailed(), (await synod.queue('dead').counts()).ready],
    [241, 120, 1],
  );
  assert.equal(await mine.job('7'), undefined);
});

test('a backoff of days holds until the job is retried by hand', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('dunning');
  const backoffSeconds = (_: number, error: unknown) => (error as { days: number }).days * 86_400;
  await queue.work(({ attempt }) => (attempt === 1 ? Promise.reject({ days: 7 }) : 'paid'), {
    ...QUIET,
    backoffSeconds,
  });
  await queue.send(1, { id: 'invoice' });
  await cluster.pass(120_000);
  assert.equal((await queue.job('invoice'))?.state, 'retrying');
  await queue.retry('invoice');
  assert.equal(await queue.result('invoice'), 'paid');
});

test('a result that cannot be kept is told, and the job does not run again', async (context) => {
  const { synod } = await application(context);
  const queue = synod.queue('reports');
  const told: string[] = [];
  await queue.work(({ data }) => (data === 'large' ? 'x'.repeat(70_000) : 1n), {
    onError: (error) => told.push((error as Error).message),
  });
  for (const id of ['large', 'no-json'])
    assert.equal(await queue.result(await queue.send(id, { id })), undefined);
  assert.match(told.join('\n'), /^.*at most 65536 bytes.*\n.*The result.*$/);
});

test('a pause and a rate limit hold for all workers, also over a killed leader', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('calls', { rateLimit: { count: 5, perSeconds: 2 } });
  await queue.pause();
  const times: number[] = [];
  for (const endpoints of [
    ['m1', 'm2', 'm3'],
    ['m2', 'm3', 'm1'],
  ])
    await (await cluster.connect({ endpoints }))
      .queue('calls')
      .work(() => times.push(+cluster.now), { concurrency: 9 });
  await Promise.all(Array.from({ length: 30 }, (_, at) => queue.send(at)));
  await cluster.pass(5_000);
  assert.deepEqual([times, await queue.isPaused()], [[], true]);
  await queue.resume();
  await cluster.pass(3_000);
  cluster.kill(cluster.leader!);
  await cluster.pass(20_000);
  assert.equal(times.length, 30);
  for (const [at, ms] of times.slice(5).entries()) assert.ok(ms - times[at]! >= 2_000);
});

test('a deployment gives a job to the next process, and costs it no attempt', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('import', { attempts: 1 });
  await queue.send(1, { id: 'big' });
  const old = await cluster.connect();
  const began = Promise.withResolvers<void>();
  await old.queue('import').work((_, signal) => Promise.all([began.resolve(), once(signal, 'abort')]));
  await began.promise;
  await queue.work(({ attempt }) => attempt);
  await old.close({ graceMs: 2_000 });
  assert.equal(await queue.result('big'), 1);
});

test('the options of a sender that starts later reach a running worker', async (context) => {
  const { cluster, synod } = await application(context);
  await synod.queue('late').work(() => assert.fail('always'), QUIET);
  const queue = (await cluster.connect()).queue('late', { attempts: 2 });
  await queue.send(1, { id: 'a' });
  await assert.rejects(queue.result('a'), ({ job }: JobFailedError) => job.attempts === 2);
});

test('a commit needs withKeys here too', async (context) => {
  const { synod } = await application(context);
  await synod.queue('pay').send(1);
  const pay = { do: [op.put('paid', 'yes')] };
  const message = (await synod.queue('pay').receive())[0]!;
  await assert.rejects(message.commit(pay), /withKeys/);
  await synod.queue('pay', { withKeys: true }).counts();
  assert.equal((await message.commit(pay)).succeeded, true);
});

test('applications with prefixes have queues and dead letters of their own', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = (await cluster.connect({ prefix: 'shop/' })).queue('mail', { attempts: 1, parts: 2 });
  await queue.work(() => assert.fail(), QUIET);
  await assert.rejects(queue.result(await queue.send(1, { id: 'a' })), JobFailedError);
  const counts = await Promise.all(
    ['mail-dead', 'shop--mail-dead'].map((name) => synod.queue(name).counts()),
  );
  assert.deepEqual([queue.name, counts.map(({ ready }) => ready)], ['mail', [0, 1]]);
});

test('a send that reached no member is not of unknown outcome', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('mail');
  await queue.send(1);
  for (const member of cluster.members) cluster.kill(member);
  await cluster.pass(1_000);
  await assert.rejects(queue.send(2), UnreachableError);
});

test('time stands still while a worker waits, and a seed gives the same times', async () => {
  const run = async () => {
    await using cluster = await simulateCluster({ seed: 5 });
    const queue = (await cluster.connect()).queue('steps');
    const times: number[] = [];
    await queue.work(({ attempt }) => assert.equal(times.push(+cluster.now) && attempt, 4), QUIET);
    await sleep(20);
    const before = +cluster.now;
    await sleep(20);
    assert.equal(+cluster.now, before);
    await queue.send(1, { id: 'a' });
    cluster.kill(cluster.leader!);
    await queue.result('a');
    return [times, cluster.history];
  };
  assert.deepEqual(await run(), await run());
});

test('mistakes with jobs are refused', async (context) => {
  const { synod } = await application(context, { members: 1 });
  assert.throws(() => synod.queue('a', { rateLimit: { max: 5 } as never }), InvalidError);
  const queue = synod.queue('a');
  for (const call of [
    () => queue.send(1, { id: 17 as never }),
    () => queue.send(1, { id: 'with space' }),
    () => queue.send(1, { keepSeconds: 5 }),
    () => queue.job(undefined as never),
    () => synod.queue('a'.repeat(78), { attempts: 1 }).send(1),
  ])
    await assert.rejects(call, InvalidError);
});

test('a topic reaches its queues in simulated time', async (context) => {
  const { cluster, synod } = await application(context);
  const topic = synod.topic('orders');
  await topic.subscribe('mail');
  await topic.subscribe('review', { filter: { total: [{ numeric: ['>', 100] }] } });
  const seen: string[] = [];
  for (const name of ['mail', 'review'])
    await synod.queue(name).work(({ body }) => seen.push(`${name} ${body}`));
  for (const total of [5, 500]) await topic.publish({ total });
  await cluster.pass(1_000);
  assert.deepEqual(seen.sort(), ['mail {"total":500}', 'mail {"total":5}', 'review {"total":500}']);
});

test('a dead letter holds its id beyond keepSeconds, until it is removed', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('mail', { attempts: 1 });
  await queue.send(1, { id: 'a', keepSeconds: 2 });
  await (await queue.receive())[0]!.fail('no');
  await cluster.pass(5_000);
  await queue.send(2, { id: 'a' });
  assert.equal((await queue.job('a'))?.data, 1);
  await queue.remove('a');
  await queue.send(3, { id: 'a' });
  assert.equal((await queue.job('a'))?.data, 3);
});

test('a result that comes after a commit is not dropped in silence', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue('pay', { withKeys: true });
  const told: unknown[] = [];
  await queue.work((message) => message.commit({}).then((own) => (message.id === 'own' ? own : 'receipt')), {
    onError: (_, message) => told.push(message?.id),
  });
  for (const id of ['own', 'late']) await queue.send(1, { id });
  await cluster.pass(1_000);
  assert.deepEqual(told, ['late']);
});

test('a worker with a backlog is not held to one receive at a time, and keeps its concurrency and the order of groups', async (context) => {
  const { cluster, synod } = await application(context);
  const queue = synod.queue<number>('steps.fifo');
  for (let step = 0; step < 6; step++)
    await Promise.all(Array.from({ length: 40 }, (_, group) => queue.send(step, { group: `${group}` })));
  const steps = new Map<string | undefined, number[]>();
  const startsMs: number[] = [];
  let [running, most] = [0, 0];
  await queue.work(
    async ({ data, group }) => {
      startsMs.push(+cluster.now);
      most = Math.max(most, ++running);
      if (startsMs.length > 120) await cluster.pass(500);
      steps.set(group, [...(steps.get(group) ?? []), data]);
      running--;
    },
    { concurrency: 30 },
  );
  await cluster.pass(10_000);
  assert.deepEqual([most, [...steps.values()]], [30, Array(40).fill([0, 1, 2, 3, 4, 5])]);
  const commits = new Set(startsMs.slice(0, 120)).size;
  assert.ok(commits < 60, `120 messages came at ${commits} moments`);
});
