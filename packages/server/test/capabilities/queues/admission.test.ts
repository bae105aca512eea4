/** Queues under the member's budgets of time and memory. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { QUEUES_A_STEP } from '../../../src/capabilities/queues/model/limits.ts';
import { queueMember } from './queue-member.ts';

const { client, host } = await queueMember({ after });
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
