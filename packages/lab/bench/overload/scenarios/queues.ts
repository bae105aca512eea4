/** 5,000 queues, through SQS's API. */
import assert from 'node:assert/strict';
import type { Client } from '../client.ts';
import {
  countText,
  inParallel,
  LOCK_SECONDS,
  type Scenario,
  SMALL_VALUE,
  scaled,
  times,
} from './scenario.ts';

const batchOf = (bytes: number) => times(10, (at) => ({ Id: `e${at}`, MessageBody: 'x'.repeat(bytes) }));
const [SMALL_BATCH, LARGE_BATCH] = [batchOf(1_000), batchOf(100_000)];

export function queues(scale: number): Scenario {
  const count = scaled(5_000, scale, 10);
  const queueOf = (number: number): string => `queue-${number % count}`;
  const send = (client: Client, QueueUrl: string) =>
    client.sqs('SendMessage', { QueueUrl, MessageBody: SMALL_VALUE });
  const sendBatch = (Entries: object[]) => (client: Client, turn: number) =>
    client.sqs('SendMessageBatch', { QueueUrl: queueOf(turn), Entries });
  const list = (client: Client) => client.sqs('ListQueues', { MaxResults: 1_000 });
  return {
    contents: `${countText(count)} queues`,
    doors: ['sqs'],
    async fill(client) {
      await client.sqs('CreateQueue', { QueueName: 'quiet' });
      await inParallel(count, 32, async (number) => {
        await client.sqs('CreateQueue', { QueueName: queueOf(number) });
        await send(client, queueOf(number));
      });
    },
    read: (client) => client.sqs('GetQueueAttributes', { QueueUrl: 'quiet', AttributeNames: ['All'] }),
    write: (client) => send(client, 'quiet'),
    async lock(client, QueueUrl) {
      const hidden = { QueueUrl, VisibilityTimeout: LOCK_SECONDS };
      await client.sqs('CreateQueue', { QueueName: QueueUrl });
      await send(client, QueueUrl);
      const [{ ReceiptHandle }] = JSON.parse((await client.sqs('ReceiveMessage', hidden)).text).Messages;
      let wasVisible = false;
      // A receipt stays valid until somebody else receives the message. So a rival tries that at each renewal.
      return async () => {
        const [rival] = await Promise.all([
          client.sqs('ReceiveMessage', { QueueUrl, VisibilityTimeout: 0 }),
          client.sqs('ChangeMessageVisibility', { ...hidden, ReceiptHandle }),
        ]);
        wasVisible ||= rival.text.includes('ReceiptHandle');
        assert.ok(!wasVisible, 'the message became visible');
      };
    },
    typical: { title: 'a send of ten messages', step: sendBatch(SMALL_BATCH) },
    everyday: {
      'a receive of ten messages': (client, turn) =>
        client.sqs('ReceiveMessage', {
          QueueUrl: queueOf(turn),
          MaxNumberOfMessages: 10,
          VisibilityTimeout: 0,
        }),
    },
    floods: {
      metrics: { loops: 20, step: (client) => client.web('client', 'GET /metrics') },
      lists: { loops: 50, step: list },
      'long-polls': {
        loops: 2_000,
        step: (client, _, loop) =>
          client.sqs('ReceiveMessage', { QueueUrl: queueOf(loop), WaitTimeSeconds: 1 }),
      },
      'new-queues': {
        loops: 100,
        async step(client, turn) {
          await client.sqs('CreateQueue', { QueueName: `passing-${turn}` });
          await client.sqs('DeleteQueue', { QueueUrl: `passing-${turn}` });
        },
      },
      'small-sends': { loops: 500, step: (client, turn) => send(client, queueOf(turn)) },
      'large-sends': { loops: 100, step: sendBatch(LARGE_BATCH) },
      'large-receives': {
        loops: 100,
        step: (client, _, loop) =>
          client.sqs('ReceiveMessage', {
            QueueUrl: queueOf(loop),
            MaxNumberOfMessages: 10,
            VisibilityTimeout: 0,
          }),
      },
    },
  };
}
