/** Queues under the member's budgets of time and memory. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { MessageShelf } from '@synod/coordination/queues/message-shelf.ts';
import { until } from '@synod/network/test/until.ts';
import { connect } from '@synod/sdk';
import { Work } from '../../../src/base/admission/work.ts';
import { QueueBroker } from '../../../src/capabilities/queues/broker/broker.ts';
import { QUEUES_A_STEP } from '../../../src/capabilities/queues/model/limits.ts';
import { queueMember } from './queue-member.ts';
import { TestTopic } from './topic-client.ts';

const { client, endpoint, host, untilWaiting } = await queueMember({ after });
const { admission } = host;

test('a client without memory left is throttled, and its receive takes no message', async () => {
  const { QueueUrl } = await client.call('CreateQueue', { QueueName: 'large' });
  await client.call('SendMessage', { QueueUrl, MessageBody: 'x'.repeat(100_000) });
  const receive = () => client.call('ReceiveMessage', { QueueUrl, AttributeNames: ['All'] });
  const others = [1, 2].map(() => admission.begin({ name: 'test' }, '127.0.0.1'));
  for (const work of others) work.hold(admission.figures.bytesMax);
  await assert.rejects(receive(), { code: 'RequestThrottled' });
  await assert.rejects(client.call('PeekMessages', { QueueUrl }), { code: 'RequestThrottled' });
  await client.call('GetQueueAttributes', { QueueUrl });
  for (const work of others) work.end();
  assert.equal((await receive()).Messages?.[0]?.Attributes['ApproximateReceiveCount'], '1');
  assert.ok(admission.load().kinds.some(({ name }) => name === 'sqs ReceiveMessage'));
});

test('a description that takes several steps has every queue once, with its counts', async () => {
  const names = Array.from({ length: QUEUES_A_STEP + 1 }, (_, at) => `many-${1_000 + at}`);
  await Promise.all(names.map((QueueName) => client.call('CreateQueue', { QueueName })));
  await client.call('SendMessage', { QueueUrl: `/000000000000/${names.at(-1)}`, MessageBody: 'x' });
  const { Queues } = await client.call('DescribeQueues', { QueueNamePrefix: 'many-' });
  assert.deepEqual(
    (Queues as { Name: string; Ready: number }[]).map(({ Name, Ready }) => [Name, Ready]),
    names.map((name) => [name, Number(name === names.at(-1))]),
  );
});

test('receives whose takes share an entry read their messages in turns', async (t) => {
  const { QueueUrl } = await client.call('CreateQueue', { QueueName: 'shared' });
  const Entries = Array.from({ length: 10 }, (_, at) => ({ Id: `e${at}`, MessageBody: 'x' }));
  const receives = Entries.map(() => client.call('ReceiveMessage', { QueueUrl, WaitTimeSeconds: 20 }));
  await untilWaiting({ name: 'shared' }, Entries.length);
  const { content } = MessageShelf.prototype;
  // The busy time rises at the end of each job.
  const jobs = new Set<number>();
  t.mock.method(MessageShelf.prototype, 'content', function (this: MessageShelf, number: number) {
    jobs.add(admission.figures.busyMs);
    return content.call(this, number);
  });
  await client.call('SendMessageBatch', { QueueUrl, Entries });
  await Promise.all(receives);
  assert.equal(jobs.size, Entries.length);
});

test('a new queue goes to the group with the fewest, also after changes and deletions', async (t) => {
  const { client } = await queueMember(t, { sqs: { groups: 2 } });
  for (const QueueName of ['a', 'b', 'c']) await client.call('CreateQueue', { QueueName });
  await client.call('TagQueue', { QueueUrl: 'a', Tags: { team: 'x' } });
  await client.call('DeleteQueue', { QueueUrl: 'c' });
  for (const QueueName of ['d', 'e']) await client.call('CreateQueue', { QueueName });
  const { Queues } = await client.call('DescribeQueues', {});
  assert.deepEqual(
    (Queues as { Groups: number[] }[]).flatMap(({ Groups }) => Groups),
    [1, 2, 1, 2],
  );
});

test('a publish and a burst of sends pay for each message that they store', async (t) => {
  const topic = await TestTopic.created(client);
  const queues = await Promise.all(Array.from({ length: 3 }, () => client.queue()));
  for (const queue of queues) await topic.subscribe(queue);
  const synod = await connect(endpoint);
  t.after(() => synod.close());
  const queue = synod.queue<string>('paying', { format: 'text' });
  await queue.send('first');
  const { mock } = t.mock.method(Work.prototype, 'writeTurn');
  await topic.publish('12345');
  await synod.topic<string>(topic.name, { format: 'text' }).publish('123');
  await Promise.all([queue.send('1234'), queue.send('12')]);
  assert.deepEqual(
    mock.calls.map((call) => call.arguments.slice(0, 2)),
    [
      [15, 3],
      [9, 3],
      [6, 2],
    ],
  );
});

test('AD4 a group that does not answer stops no send to another group', async (t) => {
  const [stuck, healthy] = [
    await client.queue({}, { 'synod:group': 1 }),
    await client.queue({}, { 'synod:group': 2 }),
  ];
  const synod = await connect(endpoint);
  t.after(() => synod.close());
  const queueOf = ({ name }: { name: string }) => synod.queue<string>(name, { format: 'text' });
  const elected = Promise.withResolvers<void>();
  t.after(() => elected.resolve());
  const { run } = QueueBroker.prototype;
  let stuckSends = 0;
  t.mock.method(QueueBroker.prototype, 'run', function (this: QueueBroker, ...given: Parameters<typeof run>) {
    if (given[0] !== 1) return run.apply(this, given);
    stuckSends++;
    return elected.promise.then(() => run.apply(this, given));
  });
  const large = 'x'.repeat(900_000);
  const late = Promise.all([stuck.send(large), queueOf(stuck).send(large)]);
  await until(() => stuckSends === 2);
  await Promise.all([healthy.send(large), queueOf(healthy).send(large)]);
  elected.resolve();
  await late;
});
