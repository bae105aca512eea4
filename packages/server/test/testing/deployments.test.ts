/** What a deployment does to locks, terms and schedules, in simulated time: closing with and without a grace, and repeated runs. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { hostname } from 'node:os';
import { type TestContext, test } from 'node:test';
import { op, type Run, type Synod } from '@synod/sdk';
import { type SimulatedCluster, simulateCluster } from '../../src/testing/simulated-cluster.ts';

const MINUTELY = '* * * * *';
const REPEATED = { name: 'billing', interrupted: 'repeat' } as const;
const never = (): Promise<never> => new Promise(() => undefined);

async function twoProcesses(context: TestContext, protocol: 'raft' | 'paxos' = 'raft') {
  const cluster = await simulateCluster({ protocol });
  context.after(() => cluster.close());
  return { cluster, a: await cluster.connect({ name: 'a' }), b: await cluster.connect({ name: 'b' }) };
}

async function msOf(cluster: SimulatedCluster, work: Promise<unknown>): Promise<number> {
  const start = cluster.now.getTime();
  await work;
  return cluster.now.getTime() - start;
}

/** Resolves when the work has begun under the lock `deploy`. */
function beginWithLock(synod: Synod, work: (signal: AbortSignal) => Promise<unknown>, ttlSeconds = 10) {
  return new Promise<{ isInside: boolean }>((resolve) => {
    const locked = async ({ signal }: { signal: AbortSignal }): Promise<void> => {
      const state = { isInside: true };
      resolve(state);
      await work(signal);
      state.isInside = false;
    };
    void synod.withLock('deploy', locked, { ttlSeconds });
  });
}

const states = async (synod: Synod) => (await synod.runs('billing')).map(({ state }) => state).reverse();

for (const protocol of ['raft', 'paxos'] as const) {
  test(`${protocol}: close() fires the signal, and releases the lock only when the work has rolled back`, async (context) => {
    const { cluster, a, b } = await twoProcesses(context, protocol);
    const first = await beginWithLock(a, (signal) => once(signal, 'abort').then(() => cluster.pass(1_500)));
    const second = b.withLock('deploy', () => first.isInside);
    assert.ok((await msOf(cluster, a.close())) < 1_900);
    assert.equal(await second, false);
  });

  test(`${protocol}: within the grace, work goes on with its lease and its connection, longer than the TTL`, async (context) => {
    const { cluster, a, b } = await twoProcesses(context, protocol);
    await a.register('api', { address: '10.0.0.1:80' });
    const first = await beginWithLock(a, async (signal) => {
      await cluster.pass(25_000);
      const listed = await b.count({ prefix: 'services/' });
      await a.withLock('inner', () => a.put('end', `aborted: ${signal.aborted}, listed: ${listed}`));
    });
    const second = b.withLock('deploy', () => first.isInside);
    assert.ok((await msOf(cluster, a.close({ graceMs: 60_000 }))) < 26_000);
    assert.equal(await second, false);
    assert.equal((await b.get('end'))?.value, 'aborted: false, listed: 0');
  });

  test(`${protocol}: each due run completes once through rolling deployments and killed leaders`, async (context) => {
    const { cluster, a, b } = await twoProcesses(context, protocol);
    const completed: number[] = [];
    let repeats = 0;
    const job = async ({ due, signal, attempt }: Run): Promise<void> => {
      if (attempt > 1) repeats++;
      for (let step = 0; step < 30 && !signal.aborted; step++) await cluster.pass(100);
      if (!signal.aborted) completed.push(due.getTime());
    };
    const fleet = [a, b];
    for (const one of fleet) await one.schedule('*/5 * * * * *', job, { ...REPEATED, missed: 'all' });
    for (let round = 0; round < 12; round++) {
      await cluster.pass(3_100);
      if (round % 4 === 3) cluster.restart(cluster.leader!);
      assert.ok((await msOf(cluster, fleet.shift()!.close({ graceMs: 500 }))) <= 1_500);
      fleet.push(await cluster.connect());
      await fleet[1]!.schedule('*/5 * * * * *', job, { ...REPEATED, missed: 'all' });
    }
    await cluster.pass(20_000);
    await Promise.all(fleet.map((one) => one.close({ graceMs: 5_000 })));
    const runs = (await (await cluster.connect()).runs('billing')).reverse();
    // At least 57 s have passed.
    assert.ok(repeats > 0 && runs.length >= 11, `${repeats} repeats, ${runs.length} runs`);
    assert.deepEqual(
      completed.sort(),
      runs.map((_, at) => runs[0]!.due.getTime() + 5_000 * at),
    );
    assert.deepEqual(new Set(runs.map(({ state }) => state)), new Set(['done']));
  });
}

test('a lock whose work ignores its signal is left to expire, so nobody enters before the promised time', async (context) => {
  for (const options of [{}, { graceMs: 1_000 }]) {
    const { cluster, a, b } = await twoProcesses(context);
    await beginWithLock(a, never, 30);
    assert.ok((await msOf(cluster, a.close(options))) <= 2_100);
    assert.ok((await msOf(cluster, b.lock('deploy', { waitMs: 40_000 }))) >= 6_000);
  }
});

test('close() ends within a second after its grace if no member answers', async (context) => {
  const { cluster, a } = await twoProcesses(context);
  await a.lease();
  await a.register('api', { address: '10.0.0.1:80' });
  await a.schedule(MINUTELY, never, REPEATED);
  await a.runNow('billing');
  await beginWithLock(a, never);
  cluster.disconnect('a');
  const put = assert.rejects(a.put('a', 'b'), { code: 'OUTCOME_UNKNOWN' });
  assert.ok((await msOf(cluster, a.close({ graceMs: 1_000 }))) <= 2_000);
  await put;
});

test('a term is told at once and lasts until its body ends; a held lock and a call may finish', async (context) => {
  const { cluster, a, b } = await twoProcesses(context);
  const lock = await a.lock('deploy');
  const terms = a.lead('chief', { value: 'a' });
  const { value: term } = await terms.next();
  const closed = a.close({ graceMs: 20_000 });
  assert.deepEqual([term.signal.aborted, lock.signal.aborted], [true, false]);
  assert.equal((await b.leader('chief'))?.value, 'a');
  assert.equal((await terms.next()).done, true);
  await assert.rejects(b.lock('deploy', { waitMs: 3_000 }), { code: 'LOCK_NOT_ACQUIRED' });
  assert.ok(
    (await msOf(
      cluster,
      lock.release().then(() => closed),
    )) < 500,
  );
  await Promise.all([b.put('a', 'b'), b.close({ graceMs: 1_000 })]);
});

test('work that closes its own connection does not wait for itself', async (context) => {
  for (const options of [{}, { graceMs: 30_000 }]) {
    const { cluster, a, b } = await twoProcesses(context);
    assert.ok((await a.withLock('deploy', () => msOf(cluster, a.close(options)))) < 500);
    await b.withLock('deploy', () => 1, { waitMs: 500 });
    const took = Promise.withResolvers<number>();
    await b.schedule(MINUTELY, () => msOf(cluster, b.close(options)).then(took.resolve), { name: 'billing' });
    await b.runNow('billing');
    assert.ok((await took.promise) < 500);
  }
});

test('close() refuses a grace that it cannot use, and stays open', async (context) => {
  const { a } = await twoProcesses(context);
  for (const options of [5_000, { graceMs: -1 }, { graceMs: '5' }, { graceMs: Number.NaN }, { grace: 5 }])
    await assert.rejects(a.close(options as never), { code: 'INVALID' });
  await a.put('a', 'b');
});

test('a stopped run is not done and not repeated, but one that ends within the grace is done', async (context) => {
  const { cluster, a, b } = await twoProcesses(context);
  const job = ({ signal }: Run) => Promise.race([once(signal, 'abort'), cluster.pass(5_000)]);
  for (const graceMs of [0, 1_000, 10_000]) {
    const began = Promise.withResolvers<void>();
    const begin = (run: Run) => Promise.all([job(run), began.resolve()]);
    const schedule = await a.schedule('0 3 * * *', begin, { name: 'billing' });
    await Promise.all([schedule.runNow(), began.promise]);
    await schedule.stop({ graceMs });
  }
  assert.deepEqual(await states(b), ['interrupted', 'interrupted', 'done']);
});

test('the run of a process that lost the cluster is repeated, and that process can write nothing more', async (context) => {
  const { cluster, a, b } = await twoProcesses(context);
  const [late, first] = [Promise.withResolvers<void>(), Promise.withResolvers<Run>()];
  await a.schedule('0 3 * * *', (run) => Promise.all([late.promise, first.resolve(run)]), REPEATED);
  const due = await b.runNow('billing');
  const { held } = await first.promise;
  await b.schedule('0 3 * * *', () => Promise.reject(new Error('no')), { ...REPEATED, onError() {} });
  cluster.disconnect('a');
  await cluster.pass(15_000);
  cluster.reconnect('a');
  await cluster.pass(15_000);
  assert.equal((await a.transaction({ if: [held], do: [op.put('a', 'b')] })).succeeded, false);
  late.resolve();
  await cluster.pass(5_000);
  const runs = (await b.runs('billing')).map((run) => [run.due, run.state, run.attempt, run.isManual]);
  assert.deepEqual(runs, [[due, 'failed', 2, true]]);
});

test('a run is begun at most `attempts` times', async (context) => {
  const { cluster, a } = await twoProcesses(context);
  const attempts: number[] = [];
  const job = ({ attempt, signal }: Run) => attempts.push(attempt) && once(signal, 'abort');
  for (let start = 0; start < 4; start++) {
    await using schedule = await a.schedule('0 3 * * *', job, { ...REPEATED, attempts: 2 });
    if (start === 0) await schedule.runNow();
    await cluster.pass(1_000);
  }
  assert.deepEqual([attempts, await states(a)], [[1, 2], ['interrupted']]);
});

test('runNow(): each request runs once, one after the other if runs must not overlap', async (context) => {
  const { cluster, a, b } = await twoProcesses(context);
  const operator = await cluster.connect();
  await assert.rejects(operator.runNow('billing'), /There is no schedule named 'billing'/);
  const steps: string[] = [];
  const job = () => cluster.pass(steps.push('begin') && 1_000).then(() => steps.push('end'));
  for (const one of [a, b]) await one.schedule('0 3 * * *', job, { name: 'billing', overlap: 'skip' });
  await Promise.all([1, 2, 3].map(() => operator.runNow('billing')));
  await cluster.pass(5_000);
  assert.equal(steps.join(), 'begin,end,begin,end,begin,end');
  assert.deepEqual(await states(operator), ['done', 'done', 'done']);
});

test('two patterns under one name are told to both processes, but a pattern that replaces another is not', async (context) => {
  const { cluster, a, b } = await twoProcesses(context);
  const warnings = context.mock.method(process, 'emitWarning', () => undefined).mock;
  const start = (synod: Synod, pattern: string) => synod.schedule(pattern, () => 1, { name: 'billing' });
  await (await start(a, '0 1 * * *')).stop();
  const old = await start(a, '0 2 * * *');
  await cluster.pass(1_000);
  assert.equal(warnings.callCount(), 0);
  await start(b, '*/2 * * * * *');
  await cluster.pass(1_000);
  assert.deepEqual(
    warnings.calls.map(({ arguments: [text] }) => /pattern (.*) in another/.exec(String(text))?.[1]),
    ["'0 2 * * * UTC' here, and '*/2 * * * * * UTC'", "'*/2 * * * * * UTC' here, and '0 2 * * * UTC'"],
  );
  await old.stop();
  await cluster.pass(10_000);
  assert.ok((await states(b)).filter((state) => state === 'done').length >= 5);
});

test('a write that finds no leader at the only endpoint has a known outcome, and so has a transaction that only reads', async (context) => {
  const { cluster, a } = await twoProcesses(context);
  const single = await cluster.connect({ endpoints: 'm1' });
  for (const member of ['m2', 'm3']) cluster.kill(member);
  await cluster.pass(10_000);
  await assert.rejects(single.put('a', 'b'), { code: 'TIMEOUT' });
  const lone = await cluster.connect({ name: 'lone', endpoints: 'm1' });
  cluster.disconnect('lone');
  await Promise.all([
    assert.rejects(lone.transaction({ do: [op.get('a')] }), { code: 'TIMEOUT' }),
    assert.rejects(lone.lock('deploy'), { code: 'TIMEOUT' }),
  ]);
  cluster.restart('m2');
  assert.equal(await a.get('a'), undefined);
});

test('an instance whose key is deleted registers again', async (context) => {
  const { cluster, a, b } = await twoProcesses(context);
  await a.register('api', { address: '10.0.0.1:80' });
  await (await b.register('api', { address: '10.0.0.1:80' })).close();
  await cluster.pass(2_000);
  assert.deepEqual((await b.service('api')).instances, [{ address: '10.0.0.1:80' }]);
});

test('an instance returns after outages of any length, without a warning', async (context) => {
  const { cluster, a } = await twoProcesses(context);
  const warnings = context.mock.method(process, 'emitWarning', () => undefined).mock;
  const instance = await a.register('api', { address: '10.0.0.1:80' }, { ttlSeconds: 2 });
  for (const outageMs of [3_000, 5_000, 7_000]) {
    cluster.disconnect('a');
    await cluster.pass(outageMs);
    cluster.heal();
    await cluster.pass(5_000);
    assert.deepEqual([instance.isListed, warnings.callCount()], [true, 0]);
  }
});

test('the key of a lock names the process that holds it, and that of a term does not', async (context) => {
  const { a } = await twoProcesses(context);
  await a.lock('deploy');
  await a.lead('boss').next();
  const values: string[] = [];
  for await (const { value } of a.list({ prefix: '' })) values.push(value);
  assert.deepEqual(values, ['', `${hostname()}, process ${process.pid}`]);
});
