/** Locks, elections, schedules, services and watches of the client library through faults that need simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Run } from '@synod/sdk';
import { type SimulatedCluster, simulateCluster } from '../../src/testing/simulated-cluster.ts';

const MINUTE_MS = 60_000;

const FAULTS: Readonly<Record<string, (cluster: SimulatedCluster, member: string) => void>> = {
  'loses power': (cluster, member) => cluster.disconnect(member),
  'loses the other members': (cluster, member) => {
    for (const other of cluster.members) if (other !== member) cluster.disconnect(member, other);
  },
};

for (const [name, fault] of Object.entries(FAULTS))
  test(`lock: stays held if the member of its holder ${name}, at any time between two renewals`, async () => {
    for (const leads of [false, true])
      for (const afterMs of [1_900, 3_500]) {
        await using cluster = await simulateCluster({ seed: afterMs });
        const member = cluster.members.find((one) => (one === cluster.leader) === leads)!;
        const synod = await cluster.connect({ endpoints: [...new Set([member, ...cluster.members])] });
        const lock = await synod.lock('deploy', { ttlSeconds: 6 });
        await cluster.pass(afterMs);
        fault(cluster, member);
        await cluster.pass(12_000);
        assert.ok(lock.isHeld, cluster.history.join('\n'));
      }
  });

test('election: an observer that was away for a whole term sees the next leader', async () => {
  await using cluster = await simulateCluster();
  const observer = await cluster.connect({ name: 'observer' });
  const candidate = await cluster.connect();
  const seen: string[] = [];
  const observing = (async () => {
    for await (const { value } of observer.leaders('work')) seen.push(value);
  })();
  await cluster.pass(1_000);
  cluster.disconnect('observer');
  await cluster.pass(30_000);
  for await (const _ of candidate.lead('work', { value: 'first' })) break;
  await candidate.lead('work', { value: 'second' }).next();
  cluster.heal();
  await cluster.pass(10_000);
  assert.equal(seen.at(-1), 'second');
  await observer.close();
  await observing;
});

test('election: the signal of a campaign stops the work of its term, which lasts until that work has ended', async () => {
  await using cluster = await simulateCluster();
  const synod = await cluster.connect();
  const stopping = new AbortController();
  for await (const term of synod.lead('work', { value: 'me', signal: stopping.signal })) {
    stopping.abort();
    assert.ok(term.signal.aborted);
    await cluster.pass(30_000);
    assert.equal((await synod.leader('work'))?.value, 'me');
  }
  assert.equal(await synod.leader('work'), undefined);
});

test('election: a candidate whose key was deleted campaigns again', async () => {
  await using cluster = await simulateCluster();
  const synod = await cluster.connect();
  await synod.lead('work').next();
  const second = synod.lead('work').next();
  await cluster.pass(1_000);
  await synod.delete({ prefix: 'elections/' });
  const [{ value: term }] = await Promise.all([second, cluster.pass(2_000)]);
  assert.ok(term.isHeld);
});

test('services: an instance is listed only while its check passes, and again after a lost lease', async () => {
  await using cluster = await simulateCluster();
  const api = await (await cluster.connect()).service('api');
  const synod = await cluster.connect({ name: 'instance' });
  let check = (): unknown => false;
  const options = { check: () => check(), checkEveryMs: 1_000 };
  const registration = await synod.register('api', { address: 'a:80' }, options);
  const countAfter = async (milliseconds: number): Promise<number> => {
    await cluster.pass(milliseconds);
    return api.instances.length;
  };
  assert.equal(await countAfter(500), 0);
  for (const failing of [() => false, () => Promise.reject(new Error('down')), () => new Promise(() => 0)]) {
    check = failing;
    assert.deepEqual([await countAfter(3_000), registration.isListed], [0, false]);
    check = () => true;
    assert.deepEqual([await countAfter(3_000), registration.isListed], [1, true]);
  }
  cluster.disconnect('instance');
  assert.equal(await countAfter(30_000), 0);
  cluster.heal();
  assert.equal(await countAfter(10_000), 1);
  await registration.close();
  assert.equal(await countAfter(10_000), 0);
});

test('schedule: a changed pattern has missed nothing', async () => {
  await using cluster = await simulateCluster();
  const synod = await cluster.connect();
  const minutes: number[] = [];
  const report = ({ due }: Run): void => void minutes.push(due.getUTCMinutes());
  const old = await synod.schedule('1 * * * *', report);
  await cluster.pass(4 * MINUTE_MS);
  await old.stop();
  await synod.schedule('2,5 * * * *', report);
  await (await cluster.connect()).schedule('2,5 * * * *', report);
  await cluster.pass(2 * MINUTE_MS);
  assert.deepEqual(minutes, [1, 5]);
});

test('schedule: a process that stops just before its claim leaves the run to another one', async () => {
  await using cluster = await simulateCluster();
  const synod = await cluster.connect({ name: 'leaving' });
  const aborted: boolean[] = [];
  const report = ({ signal }: Run): void => void aborted.push(signal.aborted);
  const schedule = await synod.schedule('1 * * * *', report);
  await cluster.pass(Date.UTC(2030, 0, 1, 0, 1) - cluster.now.getTime() - 100);
  cluster.disconnect('leaving');
  await cluster.pass(200);
  const stopped = schedule.stop();
  cluster.heal();
  await stopped;
  await (await cluster.connect()).schedule('1 * * * *', report);
  await cluster.pass(1_000);
  assert.deepEqual(aborted, [false]);
});

test('schedule: without a majority it is refused in time, or cancelled at once', async () => {
  await using cluster = await simulateCluster();
  const synod = await cluster.connect({ endpoints: 'm1' });
  cluster.disconnect('m2');
  cluster.disconnect('m3');
  const ends: string[] = [];
  for (const [name, signal] of Object.entries({ late: undefined, cancelled: AbortSignal.abort() }))
    synod.schedule('* * * * *', () => 0, { name, signal }).catch(() => ends.push(name));
  await cluster.pass(20_000);
  assert.deepEqual(ends, ['cancelled', 'late']);
});

test('schedule: a run that ends while the runs are read is not reported as interrupted, nor one that begins', async () => {
  await using cluster = await simulateCluster();
  const schedule = await (await cluster.connect()).schedule('* * * * * *', () => 0, { name: 'often' });
  for (let second = 0; second < 20; second++) {
    await cluster.pass(1_000 - cluster.now.getUTCMilliseconds());
    for (let read = 0; read < 8; read++)
      assert.notEqual((await schedule.runs({ limit: 1 }))[0]?.state, 'interrupted');
  }
});

test('close: a second call does not keep the first from releasing locks', async () => {
  await using cluster = await simulateCluster();
  const [holder, other] = [await cluster.connect(), await cluster.connect()];
  await holder.lock('deploy');
  await Promise.all([holder.close(), holder.close()]);
  await other.lock('deploy', { waitMs: 0 });
});

test('cache: a refresh drops and replaces what has changed unseen, and reports the differences', async () => {
  await using cluster = await simulateCluster({ members: 1 });
  const synod = await cluster.connect();
  for (const key of ['c/kept', 'c/changed', 'c/deleted']) await synod.put(key, 'old');
  const cache = await synod.cache({ prefix: 'c/' });
  const told: string[] = [];
  cache.onChange((changes) => told.push(...changes.map(({ kind, key }) => `${kind} ${key}`)));
  // It stops watching, so it misses the changes, as after a compaction.
  cache.close();
  await synod.delete('c/deleted');
  await synod.put('c/changed', 'new');
  await cache.refresh();
  assert.deepEqual([...cache].map(({ key, value }) => `${key} ${value}`).sort(), [
    'c/changed new',
    'c/kept old',
  ]);
  assert.deepEqual(told.sort(), ['delete c/deleted', 'put c/changed']);
});
