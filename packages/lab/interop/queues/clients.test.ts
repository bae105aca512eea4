/** Unmodified clients of Amazon SQS for JavaScript and Python. The members check every signature. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { until } from '@synod/network/test/until.ts';
import { type ClientCall, tourOfActions } from '../../../server/test/capabilities/queues/action-tour.ts';
import type { Message } from '../../../server/test/capabilities/queues/queue-client.ts';
import type { TestKey } from '../../../server/test/capabilities/queues/signing.ts';
import { requireClient } from '../../harness/npm-clients.ts';
import { pythonPackages } from '../../harness/paths.ts';
import { target } from '../../harness/target.ts';
import { connect } from '../keys/etcd3/client.ts';
import { OFFLINE, QueueCluster } from './cluster.ts';
import { lossyRelay } from './lossy-relay.ts';

Object.assign(process.env, OFFLINE);

describe('clients of SQS', { skip: target.name === 'etcd' }, () => {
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
  const version3 = (endpoint: string, more: object = {}): ClientCall => {
    const sdk = requireClient('@aws-sdk/client-sqs');
    const client = new sdk.SQSClient({ ...settings(endpoint), ...more });
    return (action, input) => client.send(new sdk[`${action}Command`](input));
  };
  const held = async (QueueUrl: unknown): Promise<number> => {
    const AttributeNames = ['ApproximateNumberOfMessages', 'ApproximateNumberOfMessagesNotVisible'];
    const { Attributes } = await version3(members.url(0))('GetQueueAttributes', { QueueUrl, AttributeNames });
    return AttributeNames.reduce((sum, name) => sum + Number(Attributes![name]), 0);
  };
  const python = (...words: string[]) =>
    promisify(execFile)('python3', words, {
      cwd: import.meta.dirname,
      env: {
        ...process.env,
        PYTHONPATH: pythonPackages('queues'),
        PYTHONDONTWRITEBYTECODE: '1',
        AWS_ACCESS_KEY_ID: key.id,
        AWS_SECRET_ACCESS_KEY: key.secret,
        AWS_ENDPOINT_URL: members.url(1),
        BROKER_URL: members.url(1).replace('http://', `sqs://${key.id}:${key.secret}@`),
      },
    });

  test('@aws-sdk/client-sqs: every action in JSON', () => tourOfActions(version3(members.url(0)), 'json'));

  test('aws-sdk 2: every action in XML', () => {
    const { credentials, ...place } = settings(members.url(1));
    const client = new (requireClient('aws-sdk/clients/sqs'))({ ...place, ...credentials });
    assert.equal(client.api.protocol, 'query');
    return tourOfActions(
      (action, input) => client[action[0]!.toLowerCase() + action.slice(1)](input).promise(),
      'xml',
    );
  });

  test('a wrong secret is refused, and a client corrects a wrong clock', async () => {
    const wrong = version3(members.url(0), {
      credentials: { accessKeyId: key.id, secretAccessKey: 'wrong' },
    });
    await assert.rejects(wrong('ListQueues', {}), { name: 'SignatureDoesNotMatch' });
    const early = version3(members.url(0), { systemClockOffset: 3_600_000, maxAttempts: 1 });
    await assert.rejects(early('ListQueues', {}), { name: 'RequestExpired' });
    await early('ListQueues', {});
  });

  test('Q29 with lost answers: 2 sent, 2 received, 2 in the queue', async (context) => {
    const { url, lost } = await lossyRelay(context, members);
    const call = version3(url);
    const { QueueUrl } = await call('CreateQueue', { QueueName: 'retry' });
    for (const MessageBody of ['one', 'two']) await call('SendMessage', { QueueUrl, MessageBody });
    const { Messages } = await call('ReceiveMessage', { QueueUrl, MaxNumberOfMessages: 10 });
    assert.deepEqual(
      [Messages?.map(({ Body }) => Body), await held(QueueUrl), lost.size],
      [['one', 'two'], 2, 4],
    );
  });

  test('sqs-producer and sqs-consumer', async (context) => {
    const sqs = new (requireClient('@aws-sdk/client-sqs').SQSClient)(settings(members.url(2)));
    const { QueueUrl: queueUrl } = await version3(members.url(2))('CreateQueue', { QueueName: 'consumer' });
    const bodies = Array.from({ length: 25 }, (_, at) => `m${at + 10}`);
    await requireClient('sqs-producer').Producer.create({ queueUrl, sqs, region: 'us-east-1' }).send(bodies);
    const handled: string[] = [];
    const handleMessage = async (message: Message): Promise<Message> => {
      assert.ok(message.Body !== 'm13' || message.Attributes['ApproximateReceiveCount'] === '3');
      handled.push(message.Body);
      return message;
    };
    const consumer = requireClient('sqs-consumer').Consumer.create({
      queueUrl,
      sqs,
      batchSize: 10,
      terminateVisibilityTimeout: true,
      messageSystemAttributeNames: ['All'],
      handleMessage,
    });
    consumer.on('error', (error: Error) => handled.push(error.message)).start();
    context.after(() => consumer.stop({ abort: true }));
    await until(async () => (await held(queueUrl)) === 0);
    assert.deepEqual(handled.sort(), bodies);
  });

  test('etcd3 deletes a message and writes a key in one transaction', async (context) => {
    const call = version3(members.url(0));
    const { QueueUrl } = await call('CreateQueue', { QueueName: 'keyed', tags: { 'synod:group': '0' } });
    await call('SendMessage', { QueueUrl, MessageBody: 'a' });
    const receipt = `/synod.queues/${(await call('ReceiveMessage', { QueueUrl })).Messages![0]!.ReceiptHandle}`;
    const etcd = connect(members.cluster.members.slice(2));
    context.after(() => etcd.close());
    const commit = async (value: string) =>
      (
        await etcd
          .if(receipt, 'Version', '>', 0)
          .then(etcd.delete().key(receipt), etcd.put('result').value(value))
          .commit()
      ).succeeded;
    assert.deepEqual(
      [
        await commit('first'),
        await commit('second'),
        await etcd.get('result').string(),
        await held(QueueUrl),
      ],
      [true, false, 'first', 0],
    );
  });

  test('boto3: lost answers, 1 MiB, errors, and a signed URL', async (context) => {
    await python('with_boto3.py', members.url(0), (await lossyRelay(context, members)).url);
  });

  test('Celery runs each task once, and retries one', async () => {
    await python('with_celery.py');
  });
});
