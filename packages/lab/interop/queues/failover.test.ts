/** Queues while processes are killed. The benchmark measures how long that interrupts them. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { connect } from '@synod/sdk';
import { entries } from '../../../server/test/capabilities/queues/queue-client.ts';
import { target } from '../../harness/target.ts';
import { QueueCluster } from './cluster.ts';
import { killLeaderUnderLoad } from './leader-kill.ts';

describe('queues under kill -9', { skip: target.name === 'etcd' }, () => {
  test('U1 U3 when the leader dies under load, each message arrives once', async (context) => {
    const members = await QueueCluster.start();
    context.after(() => members.cluster.destroy());
    context.diagnostic(`sends again after ${Math.round(await killLeaderUnderLoad(members))} ms`);
  });

  test('U1 U3 dead letters on their way to another group survive all members, also those without the flag', async (context) => {
    const { cluster, clients } = await QueueCluster.start(1);
    context.after(() => cluster.destroy());
    const dead = await clients[0]!.queue({}, { 'synod:group': 2 });
    const queue = await clients[0]!.queue(dead.asDeadLetters(1), { 'synod:group': 1 });
    const batches = await Promise.all(
      Array.from({ length: 30 }, () => queue.call('SendMessageBatch', entries(10))),
    );
    // A receive moves dead letters for about a second, so an empty answer does not mean that all have left.
    await until(
      async () =>
        (await queue.receive({ VisibilityTimeout: 0 })).length === 0 &&
        (await queue.counts()).join() === '0,0,0',
    );
    await cluster.killAll();
    const others = cluster.members.slice(1);
    await Promise.all(others.map((member) => member.start()));
    await using synod = await connect({
      endpoints: others.map(({ clientUrl }) => clientUrl),
      timeoutMs: 30_000,
    });
    const received: string[] = [];
    const worker = await synod.queue(dead.name).work(({ id }) => received.push(id), { concurrency: 20 });
    await until(() => received.length >= 300);
    await worker.stop();
    assert.deepEqual(
      received.sort(),
      batches.flatMap(({ Successful }) => Successful!.map((one) => one['MessageId'])).sort(),
    );
    assert.deepEqual(await synod.queue(dead.name).counts(), { ready: 0, inFlight: 0, delayed: 0 });
  });
});
