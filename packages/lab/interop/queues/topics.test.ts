/** Unmodified clients of Amazon SNS, whose signatures the members check, and topics while processes are killed. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { until } from '@synod/network/test/until.ts';
import { connect } from '@synod/sdk';
import type { TestKey } from '../../../server/test/capabilities/queues/signing.ts';
import { requireClient } from '../../harness/npm-clients.ts';
import { pythonPackages } from '../../harness/paths.ts';
import { target } from '../../harness/target.ts';
import { OFFLINE, QueueCluster } from './cluster.ts';
import { lossyRelay } from './lossy-relay.ts';

Object.assign(process.env, OFFLINE);

describe('topics', { skip: target.name === 'etcd' }, () => {
  let members: QueueCluster;
  let key: TestKey;
  before(async () => {
    members = await QueueCluster.start();
    key = await members.addAccessKey();
  });
  after(() => members.cluster.destroy());

  const settings = (endpoint: string) => ({
    endpoint,
    region: 'us-east-1',
    credentials: { accessKeyId: key.id, secretAccessKey: key.secret },
  });
  const version3 = (service: 'SNS' | 'SQS', endpoint: string) => {
    const sdk = requireClient(`@aws-sdk/client-${service.toLowerCase()}`);
    const client = new sdk[`${service}Client`](settings(endpoint));
    return (action: string, input: object) => client.send(new sdk[`${action}Command`](input));
  };

  async function tour(sns: ReturnType<typeof version3>, name: string): Promise<void> {
    const sqs = version3('SQS', members.url(2));
    const { QueueUrl } = await sqs('CreateQueue', { QueueName: name, Attributes: { FifoQueue: 'true' } });
    const Endpoint = `arn:aws:sqs:us-east-1:000000000000:${name}`;
    const Attributes = { FifoTopic: 'true', ContentBasedDeduplication: 'true' };
    const { TopicArn } = await sns('CreateTopic', {
      Name: name,
      Attributes,
      Tags: [{ Key: 'a', Value: '1' }],
    });
    await sns('TagResource', { ResourceArn: TopicArn, Tags: [{ Key: 'b', Value: '<&>' }] });
    await sns('UntagResource', { ResourceArn: TopicArn, TagKeys: ['a'] });
    assert.deepEqual((await sns('ListTagsForResource', { ResourceArn: TopicArn })).Tags, [
      { Key: 'b', Value: '<&>' },
    ]);
    const { Policy } = (await sns('GetTopicAttributes', { TopicArn })).Attributes;
    await sns('SetTopicAttributes', { TopicArn, AttributeName: 'Policy', AttributeValue: Policy });
    const { SubscriptionArn } = await sns('Subscribe', { TopicArn, Protocol: 'sqs', Endpoint });
    await sns('SetSubscriptionAttributes', {
      SubscriptionArn,
      AttributeName: 'RawMessageDelivery',
      AttributeValue: 'true',
    });
    assert.equal(
      (await sns('GetSubscriptionAttributes', { SubscriptionArn })).Attributes.RawMessageDelivery,
      'true',
    );
    for (const [action, input] of [
      ['ListSubscriptions', {}],
      ['ListSubscriptionsByTopic', { TopicArn }],
    ] as const)
      assert.equal((await sns(action, input)).Subscriptions[0].Endpoint, Endpoint);
    assert.deepEqual((await sns('ListTopics', {})).Topics, [{ TopicArn }]);
    const MessageAttributes = { b: { DataType: 'Binary', BinaryValue: Buffer.of(0, 255) } };
    await sns('Publish', { TopicArn, Message: 'a', MessageGroupId: 'g', MessageAttributes });
    const PublishBatchRequestEntries = ['b', '', 'a'].map((Message, at) => ({
      Id: `e${at}`,
      Message,
      MessageGroupId: 'g',
    }));
    const { Successful, Failed } = await sns('PublishBatch', { TopicArn, PublishBatchRequestEntries });
    assert.deepEqual([Successful.length, Failed[0].Id, Failed[0].SenderFault], [2, 'e1', true]);
    const ready = { QueueUrl, AttributeNames: ['ApproximateNumberOfMessages'] };
    await until(
      async () => (await sqs('GetQueueAttributes', ready)).Attributes.ApproximateNumberOfMessages === '2',
    );
    const { Messages } = await sqs('ReceiveMessage', {
      QueueUrl,
      MaxNumberOfMessages: 10,
      MessageAttributeNames: ['All'],
    });
    assert.deepEqual(
      [Messages[0].Body, [...Messages[0].MessageAttributes.b.BinaryValue], Messages[1].Body],
      ['a', [0, 255], 'b'],
    );
    await sns('Unsubscribe', { SubscriptionArn });
    await sns('DeleteTopic', { TopicArn });
    await assert.rejects(sns('Publish', { TopicArn, Message: 'a' }), { name: /^NotFound/ });
  }

  test('@aws-sdk/client-sns: every action, with lost answers', async (context) =>
    tour(version3('SNS', (await lossyRelay(context, members)).url), 'three.fifo'));

  test('aws-sdk 2: every action', () => {
    const { credentials, ...place } = settings(members.url(1));
    const client = new (requireClient('aws-sdk/clients/sns'))({ ...place, ...credentials });
    return tour(
      (action, input) => client[action[0]!.toLowerCase() + action.slice(1)](input).promise(),
      'two.fifo',
    );
  });

  test('boto3: a policy, a filter, the envelope, and lost answers', async (context) => {
    const words = ['topics_with_boto3.py', members.url(0), (await lossyRelay(context, members)).url];
    const credentials = {
      AWS_ACCESS_KEY_ID: key.id,
      AWS_SECRET_ACCESS_KEY: key.secret,
      AWS_DEFAULT_REGION: 'us-east-1',
    };
    const env = {
      ...process.env,
      ...credentials,
      PYTHONPATH: pythonPackages('queues'),
      PYTHONDONTWRITEBYTECODE: '1',
    };
    await promisify(execFile)('python3', words, { cwd: import.meta.dirname, env });
  });

  test('TP1 TP2 TP4 while each member is killed in turn, every queue gets each message once and in order', async () => {
    const { cluster } = members;
    const endpoints = cluster.members.map(({ clientUrl }) => clientUrl);
    await using synod = await connect({ endpoints, timeoutMs: 60_000 });
    const topic = synod.topic<number>('kills.fifo');
    const names = ['zero.fifo', 'one.fifo', 'other.fifo'];
    for (const [group, QueueName] of names.entries()) {
      const place = { Attributes: { FifoQueue: 'true' }, tags: { 'synod:group': String(group) } };
      await version3('SQS', members.url(0))('CreateQueue', { QueueName, ...place });
      await topic.subscribe(QueueName);
    }
    const sent: string[] = [];
    let isOver = false;
    const publishing = (async () => {
      while (!isOver) sent.push(await topic.publish(sent.length));
    })();
    for (const member of cluster.members) {
      const goal = sent.length + 100;
      await until(() => sent.length >= goal - 50, { withinMs: 60_000 });
      await member.kill();
      await until(() => sent.length >= goal, { withinMs: 60_000 });
      await member.start();
    }
    isOver = true;
    await publishing;
    for (const queue of names.map((name) => synod.queue(name))) {
      await until(async () => (await queue.counts()).ready >= sent.length, { withinMs: 60_000 });
      const held: string[] = [];
      for await (const { id } of queue.peek()) held.push(id);
      assert.deepEqual(held, sent);
    }
  });
});
