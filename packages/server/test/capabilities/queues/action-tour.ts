/** Calls all 23 actions through a client of AWS, and checks what it makes of the answers. */
import assert from 'node:assert/strict';
import { until } from '@synod/network/test/until.ts';
import { entries, type Output } from './queue-client.ts';

export type ClientCall = (action: string, input: object) => Promise<Output>;

const BODY = ' <a href="b">&amp; ]]> + %20 \r\n\tgrüße 🎉 ';

export async function tourOfActions(call: ClientCall, name: string): Promise<void> {
  const dead = { QueueUrl: (await call('CreateQueue', { QueueName: `${name}-dead` }))['QueueUrl'] };
  const SourceArn = (await call('GetQueueAttributes', { ...dead, AttributeNames: ['QueueArn'] })).Attributes![
    'QueueArn'
  ]!;
  const { QueueUrl } = await call('CreateQueue', {
    QueueName: name,
    Attributes: { VisibilityTimeout: '600' },
    tags: { a: '1', b: '2' },
  });
  const queue: ClientCall = (action, input) => call(action, { QueueUrl, ...input });
  const attributes = async () => (await queue('GetQueueAttributes', { AttributeNames: ['All'] })).Attributes!;
  assert.equal((await call('GetQueueUrl', { QueueName: name }))['QueueUrl'], QueueUrl);
  assert.deepEqual((await call('ListQueues', { QueueNamePrefix: name }))['QueueUrls'], [
    QueueUrl,
    dead.QueueUrl,
  ]);
  await queue('TagQueue', { Tags: { 'c d': '<3>' } });
  await queue('UntagQueue', { TagKeys: ['a'] });
  assert.deepEqual((await queue('ListQueueTags', {}))['Tags'], { b: '2', 'c d': '<3>' });
  await queue('AddPermission', {
    Label: 'friend',
    AWSAccountIds: ['000000000000'],
    Actions: ['SendMessage'],
  });
  assert.match((await attributes())['Policy']!, /friend.*000000000000.*SQS:SendMessage/);
  await queue('RemovePermission', { Label: 'friend' });
  assert.equal((await attributes())['Policy'], undefined);

  await tourOfMessages(queue);
  assert.partialDeepStrictEqual(await attributes(), {
    ApproximateNumberOfMessages: '0',
    ApproximateNumberOfMessagesNotVisible: '0',
  });

  await queue('SetQueueAttributes', {
    Attributes: { RedrivePolicy: JSON.stringify({ deadLetterTargetArn: SourceArn, maxReceiveCount: '1' }) },
  });
  assert.deepEqual((await call('ListDeadLetterSourceQueues', dead))['queueUrls'], [QueueUrl]);
  for (let round = 0; round < 3; round++) await call('SendMessageBatch', { ...dead, ...entries(10) });
  const { TaskHandle } = await call('StartMessageMoveTask', {
    SourceArn,
    DestinationArn: (await attributes())['QueueArn'],
    MaxNumberOfMessagesPerSecond: 1,
  });
  assert.equal((await queue('ReceiveMessage', { WaitTimeSeconds: 20 })).Messages?.length, 1);
  await call('CancelMessageMoveTask', { TaskHandle });
  await until(
    async () => (await call('ListMessageMoveTasks', { SourceArn })).Results![0]!['Status'] === 'CANCELLED',
  );
  await queue('PurgeQueue', {});
  assert.equal((await attributes())['ApproximateNumberOfMessagesNotVisible'], '0');
  await queue('DeleteQueue', {});
  await assert.rejects(attributes(), { name: /QueueDoesNotExist|NonExistentQueue/ });
}

async function tourOfMessages(queue: ClientCall): Promise<void> {
  const text = { DataType: 'String.label', StringValue: BODY };
  const { MessageId } = await queue('SendMessage', {
    MessageBody: BODY,
    MessageAttributes: {
      'my.text': text,
      'my.bytes': { DataType: 'Binary', BinaryValue: Buffer.of(0, 255) },
      other: text,
    },
    MessageSystemAttributes: { AWSTraceHeader: { DataType: 'String', StringValue: 'Root=1' } },
  });
  const [message] = (
    await queue('ReceiveMessage', { AttributeNames: ['All'], MessageAttributeNames: ['my.*'] })
  ).Messages!;
  assert.partialDeepStrictEqual(message, {
    MessageId,
    Body: BODY,
    Attributes: { AWSTraceHeader: 'Root=1' },
    MessageAttributes: { 'my.text': text },
  });
  const { ReceiptHandle, MessageAttributes } = message!;
  assert.deepEqual(
    [[...MessageAttributes!['my.bytes']!['BinaryValue']!], MessageAttributes!['other']],
    [[0, 255], undefined],
  );
  await queue('ChangeMessageVisibility', { ReceiptHandle, VisibilityTimeout: 0 });
  await queue('DeleteMessage', { ReceiptHandle });

  const bodies = [...'0123456789'];
  assert.equal(
    (await queue('SendMessageBatch', { Entries: bodies.map((Id) => ({ Id, MessageBody: Id })) })).Successful
      ?.length,
    10,
  );
  const messages = (await queue('ReceiveMessage', { MaxNumberOfMessages: 10 })).Messages!;
  assert.deepEqual(
    messages.map(({ Body }) => Body),
    bodies,
  );
  const Entries = messages.map((one) => ({ Id: one.Body, ReceiptHandle: one.ReceiptHandle }));
  const changed = await queue('ChangeMessageVisibilityBatch', {
    Entries: [
      { ...Entries[0], VisibilityTimeout: 5 },
      { Id: 'bad', ReceiptHandle: 'x' },
    ],
  });
  assert.partialDeepStrictEqual(changed, {
    Successful: [{ Id: '0' }],
    Failed: [{ Id: 'bad', Code: 'ReceiptHandleIsInvalid', SenderFault: true }],
  });
  await queue('DeleteMessageBatch', { Entries });
}
