/** Messages, through SQS's API: in a queue with a consumer, and on their way to a queue for dead letters. Each has one consumer at most. */
import { until } from '@synod/network/test/until.ts';
import type { Message, Output, Texts } from '../../../server/test/capabilities/queues/queue-client.ts';
import { signed, signedPost } from '../../../server/test/capabilities/queues/signing.ts';
import type { Access } from '../everything-on.ts';
import { type Item, LateSuccess, type Store } from './store.ts';
import { successful, WebClient } from './web-client.ts';

const TAKEN_SECONDS = 3;
/** Longer than reading a whole queue takes, and short enough to wait out after a read that failed. */
const READ_SECONDS = 30;
const READERS = 8;

export const MESSAGES: Store = {
  name: 'messages',
  groups: /^queues-/,
  valueBytesMax: 2_000,
  open(at, access, space) {
    const sqs = new SqsClient(at.sqs, access);
    let taken = { ReceiptHandle: '', untilMs: 0 };
    return {
      prepare: () => sqs.call('CreateQueue', { QueueName: space }),
      create: (name, value) => sqs.call('SendMessage', { QueueUrl: space, MessageBody: `${name} ${value}` }),
      async take() {
        const untilMs = performance.now() + 1_000 * TAKEN_SECONDS;
        const [message] = await sqs.receive(space, {
          VisibilityTimeout: TAKEN_SECONDS,
          MaxNumberOfMessages: 1,
        });
        taken = { ReceiptHandle: message?.ReceiptHandle ?? '', untilMs };
        return message && itemOf(message)[0];
      },
      async delete() {
        await sqs.call('DeleteMessage', { QueueUrl: space, ReceiptHandle: taken.ReceiptHandle });
        if (performance.now() > taken.untilMs)
          throw new LateSuccess('the receipt had expired, so SQS promises nothing');
      },
      readAll: () => sqs.readAll(space),
      close: () => sqs.close(),
    };
  },
};

/** The consumer deletes nothing, so each message moves. The two queues are in different groups. */
export const DEAD_LETTERS: Store = {
  name: 'dead letters',
  groups: /^queues-/,
  valueBytesMax: 200,
  open(at, access, space) {
    const sqs = new SqsClient(at.sqs, access);
    const [source, target] = [`${space}-failing`, `${space}-dead`];
    const fail = () => sqs.receive(source, { VisibilityTimeout: 0 });
    return {
      async prepare() {
        // A queue that is created with its policy joins the group of its dead letters.
        for (const QueueName of [target, source]) await sqs.call('CreateQueue', { QueueName });
        const policy = {
          deadLetterTargetArn: queueArnOf(target),
          maxReceiveCount: 1,
        };
        await sqs.call('SetQueueAttributes', {
          QueueUrl: source,
          Attributes: { RedrivePolicy: JSON.stringify(policy) },
        });
      },
      create: (name, value) => sqs.call('SendMessage', { QueueUrl: source, MessageBody: `${name} ${value}` }),
      take: () => fail().then(() => undefined),
      async readAll() {
        await until(
          'all messages have moved',
          async () => (await fail()).length + (await sqs.count(source)) === 0,
        );
        return sqs.readAll(target);
      },
      close: () => sqs.close(),
    };
  },
};

export const queueArnOf = (name: string): string => `arn:aws:sqs:us-east-1:000000000000:${name}`;

const itemOf = ({ Body }: Message): Item => Body.split(' ') as [string, string];

export class SqsClient extends WebClient {
  private readonly access: Access;

  constructor(address: string, access: Access) {
    super(address, access);
    this.access = access;
  }

  async call(action: string, input: object): Promise<Output> {
    const { accessKey } = this.access;
    const headers = {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `AmazonSQS.${action}`,
      ...(accessKey && (signed(accessKey, action, input).headers as object)),
    };
    return JSON.parse((await successful(this.send('POST /', headers, JSON.stringify(input)))).text || '{}');
  }

  async callSns(Action: string, fields: Texts): Promise<void> {
    const { accessKey } = this.access;
    const body = new URLSearchParams({ Action, Version: '2010-03-31', ...fields }).toString();
    const headers = accessKey ? signedPost(accessKey, { service: 'sns', body }).headers : {};
    await successful(this.send('POST /', headers, body));
  }

  /** The bodies of all messages, in the order of their arrival. Two copies with one id both appear. */
  async peek(QueueUrl: string, NextToken?: unknown): Promise<string[]> {
    const page = await this.call('PeekMessages', { QueueUrl, MaxResults: 1_000, NextToken });
    const rest = page['NextToken'] ? await this.peek(QueueUrl, page['NextToken']) : [];
    return [...page.Messages!.map(({ Body }) => Body), ...rest];
  }

  async receive(QueueUrl: string, more: object): Promise<Message[]> {
    return (await this.call('ReceiveMessage', { QueueUrl, MaxNumberOfMessages: 10, ...more })).Messages ?? [];
  }

  /** Visible or not. */
  async count(QueueUrl: string): Promise<number> {
    const AttributeNames = ['ApproximateNumberOfMessages', 'ApproximateNumberOfMessagesNotVisible'];
    const { Attributes } = await this.call('GetQueueAttributes', { QueueUrl, AttributeNames });
    return AttributeNames.reduce((sum, name) => sum + Number(Attributes![name]), 0);
  }

  /** Receives until it has as many messages as the queue counts, and makes them visible again. */
  async readAll(QueueUrl: string): Promise<Item[]> {
    const received = new Map<string, Message>();
    const batches: Message[][] = [];
    const read = async (): Promise<void> => {
      const batch = await this.receive(QueueUrl, { VisibilityTimeout: READ_SECONDS });
      if (batch.length === 0) return;
      batches.push(batch);
      for (const message of batch) received.set(message.MessageId, message);
      return read();
    };
    await until(`all messages of ${QueueUrl} are received`, async () => {
      await Promise.all(Array.from({ length: READERS }, read));
      return received.size >= (await this.count(QueueUrl));
    });
    const release = (batch: Message[]) => {
      const Entries = batch.map(({ ReceiptHandle }, at) => ({
        Id: `e${at}`,
        ReceiptHandle,
        VisibilityTimeout: 0,
      }));
      return this.call('ChangeMessageVisibilityBatch', { QueueUrl, Entries });
    };
    while (batches.length > 0) await Promise.all(batches.splice(0, READERS).map(release));
    return [...received.values()].map(itemOf);
  }
}
