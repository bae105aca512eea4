/** Topics when a group is full or has gone back, in a backup, and without a majority. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PUBLISHED } from '@synod/coordination/queues/queue-commands.ts';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import { until } from '@synod/network/test/until.ts';
import { LATE_SAMPLES, LateLetters } from '../../../src/capabilities/queues/broker/late-letters.ts';
import { submit } from '../../../src/host/service-calls.ts';
import { backUp, restoredCluster, temporaryDirectory } from '../../backup/test-backups.ts';
import { TestCluster } from '../../member/test-cluster.ts';
import { invocation, TestQueue } from './queue-client.ts';
import { ANY_PORT, clientAt, queueMember } from './queue-member.ts';
import { TestTopic } from './topic-client.ts';

test('TP1 a topic holds the messages of a full group, through a backup too, and refuses when its own is full', async (context) => {
  const { client, member } = await queueMember(context, { storeBytesMax: 1_000_000 });
  const topic = await TestTopic.created(client);
  const [near, far] = [
    await client.queue({}, { 'synod:group': 1 }),
    await client.queue({}, { 'synod:group': 2 }),
  ];
  await Promise.all([topic.subscribe(near), topic.subscribe(far)]);
  const large = 'x'.repeat(100_000);
  await assert.rejects(
    until(() => far.send(large).then(() => false)),
    { code: 'RequestThrottled' },
  );
  const [before] = await far.counts();
  let count = 0;
  const publish = (through: TestTopic, at: number) => through.publish(large, {}, invocation(`call ${at}`));
  await assert.rejects(
    until(() => publish(topic, count).then(() => void count++)),
    { status: 429, code: 'Throttled' },
  );
  assert.ok(count > 0);
  assert.deepEqual(
    [await near.counts(), await far.counts()],
    [
      [count, 0, 0],
      [before, 0, 0],
    ],
  );

  const target = temporaryDirectory(context);
  await backUp(member, target);
  const restored = clientAt(
    (await restoredCluster(context, { target }, { size: 1, sqs: ANY_PORT })).members[0]!,
  );
  for (const at of [0, count]) await publish(new TestTopic(restored, topic.name), at);
  const readyIn = async ({ name }: TestQueue) => (await new TestQueue(restored, name).counts())[0]!;
  await until(async () => (await readyIn(far)) > before! + count);
  assert.deepEqual([await readyIn(near), await readyIn(far)], [count + 1, before! + count + 1]);
});

test('health warns while copies wait long for another group', async (context) => {
  const { client, synod } = await queueMember(context, { storeBytesMax: 1_000_000 });
  const [topic, far] = [await TestTopic.created(client), await client.queue({}, { 'synod:group': 2 })];
  await topic.subscribe(far);
  await assert.rejects(until(() => far.send('x'.repeat(100_000)).then(() => false)));
  await topic.publish('x'.repeat(100_000));
  const warns = async () =>
    /waited in queues-1 for queues-2 .*: 1 of them/.test((await synod('health')).stdout);
  assert.equal(await warns(), false);
  const { sample } = LateLetters.prototype;
  context.mock.method(LateLetters.prototype, 'sample', function (this: LateLetters) {
    for (let second = 0; second < LATE_SAMPLES; second++) sample.call(this);
  });
  await until(warns);
  await far.call('PurgeQueue');
  await until(async () => !(await warns()));
});

test('RC7 a message arrives, although the group of its topic had sent letters with this number before', async (context) => {
  const { client, services } = await queueMember(context);
  const far = await client.queue({}, { 'synod:group': 2 });
  const letter = {
    queue: 99,
    content: new Uint8Array(16),
    strand: 0,
    priority: 0,
    receives: 0,
    firstReceivedMs: 0,
    ageMs: 0,
    source: PUBLISHED,
  };
  const letters = [{ sequence: 5, letter }];
  await submit(
    services[1]!,
    queuesModule,
    { module: 'queues', kind: 'adopt', fromGroup: 1, letters },
    undefined,
  );
  const topic = await TestTopic.created(client);
  await topic.subscribe(far);
  await topic.publish('a');
  assert.deepEqual(await far.bodies({ WaitTimeSeconds: 20 }), ['a']);
});

test('a subscription holds at once at every member, and /health tells when the majority is gone', async (context) => {
  const cluster = await TestCluster.started(context, { sqs: ANY_PORT });
  const clients = cluster.members.map(clientAt);
  const [topic, queue] = [
    await TestTopic.created(clients[0]!),
    await clients[1]!.queue({}, { 'synod:group': 1 }),
  ];
  await topic.subscribe(queue);
  for (const client of clients) await new TestTopic(client, topic.name).publish('a', {}, invocation('one'));
  assert.deepEqual(await queue.bodies(), ['a']);
  const health = async () => (await clients[0]!.post('', { method: 'GET', path: '/health' })).status;
  await until(async () => (await health()) === 200);
  await Promise.all(cluster.members.slice(1).map((member) => cluster.stop(member)));
  assert.equal(await health(), 503);
});
