/** A plain client of the JSON form. It repeats no request but the creation of a queue. */

import assert from 'node:assert/strict';
import { Agent, type IncomingHttpHeaders, type RequestOptions, request } from 'node:http';
import { until } from '@synod/network/test/until.ts';

export type Texts = Record<string, string>;

export interface Message {
  MessageId: string;
  ReceiptHandle: string;
  Body: string;
  Status?: string;
  Attributes: Texts;
  MessageAttributes?: Record<string, Texts>;
}

export interface Output {
  [name: string]: unknown;
  Messages?: Message[];
  Attributes?: Texts;
  Successful?: Texts[];
  Failed?: Texts[];
  Results?: Texts[];
}

export interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

export class Refused extends Error {
  readonly answer: Answer;
  /** Without the prefix of the older codes. */
  readonly code: string | undefined;

  constructor(answer: Answer) {
    super(answer.text);
    this.answer = answer;
    this.code = /(\w+);/.exec(String(answer.headers['x-amzn-query-error']))?.[1];
  }
}

const agent = new Agent({ keepAlive: true, maxFreeSockets: 2_000 });
let queues = 0;

export class QueueClient {
  readonly port: number;

  constructor(port: number) {
    this.port = port;
  }

  post(body: string | Buffer, options: RequestOptions = {}): Promise<Answer> {
    return new Promise((resolve, reject) => {
      const sent = request(
        { method: 'POST', agent, ...options, host: '127.0.0.1', port: this.port },
        (response) => {
          const chunks: Buffer[] = [];
          response.on('data', (chunk) => chunks.push(chunk)).on('error', reject);
          response.on('end', () =>
            resolve({
              status: response.statusCode!,
              headers: response.headers,
              text: Buffer.concat(chunks).toString(),
            }),
          );
        },
      );
      sent.on('error', reject).end(body);
    });
  }

  /** Rejects with Refused. */
  async call(action: string, input: object = {}, options: RequestOptions = {}): Promise<Output> {
    const headers = {
      'content-type': 'application/x-amz-json-1.0',
      'x-amz-target': `AmazonSQS.${action}`,
      ...options.headers,
    };
    const answer = await this.post(Buffer.isBuffer(input) ? input : JSON.stringify(input), {
      ...options,
      headers,
    });
    if (answer.status !== 200) throw new Refused(answer);
    return JSON.parse(answer.text || '{}');
  }

  /** Its timeout is long, so that none ends by itself on a slow machine. */
  async queue(attributes: object = {}, tags: object = {}): Promise<TestQueue> {
    const QueueName = `q${++queues}${'FifoQueue' in attributes ? '.fifo' : ''}`;
    await whenServed(() =>
      this.call('CreateQueue', {
        QueueName,
        Attributes: { VisibilityTimeout: '600', ...attributes },
        tags,
      }),
    );
    return new TestQueue(this, QueueName);
  }

  fifo(attributes: object = {}): Promise<TestQueue> {
    return this.queue({ FifoQueue: 'true', ContentBasedDeduplication: 'true', ...attributes });
  }
}

export class TestQueue {
  readonly client: QueueClient;
  readonly name: string;
  readonly arn: string;

  constructor(client: QueueClient, name: string) {
    this.client = client;
    this.name = name;
    this.arn = `arn:aws:sqs:us-east-1:000000000000:${name}`;
  }

  call(action: string, input: object = {}, options: RequestOptions = {}): Promise<Output> {
    return this.client.call(action, { QueueUrl: this.name, ...input }, options);
  }

  /** In a FIFO queue, the first letter of the body is the message group. */
  send(MessageBody: string, more: object = {}): Promise<Output> {
    return this.call('SendMessage', {
      MessageBody,
      MessageGroupId: this.name.endsWith('.fifo') ? MessageBody[0] : undefined,
      ...more,
    });
  }

  async sendAll(...bodies: string[]): Promise<void> {
    for (const body of bodies) await this.send(body);
  }

  async receive(more: object = {}): Promise<Message[]> {
    return (
      (await this.call('ReceiveMessage', { MaxNumberOfMessages: 10, AttributeNames: ['All'], ...more }))
        .Messages ?? []
    );
  }

  async one(more: object = {}): Promise<Message> {
    const [message] = await this.receive({ MaxNumberOfMessages: 1, ...more });
    assert.ok(message, `${this.name} gave no message`);
    return message;
  }

  async bodies(more: object = {}): Promise<string[]> {
    return (await this.receive(more)).map(({ Body }) => Body);
  }

  delete({ ReceiptHandle }: Pick<Message, 'ReceiptHandle'>): Promise<Output> {
    return this.call('DeleteMessage', { ReceiptHandle });
  }

  hide({ ReceiptHandle }: Pick<Message, 'ReceiptHandle'>, VisibilityTimeout: number): Promise<Output> {
    return this.call('ChangeMessageVisibility', { ReceiptHandle, VisibilityTimeout });
  }

  set(Attributes: object): Promise<Output> {
    return this.call('SetQueueAttributes', { Attributes });
  }

  async attributes(): Promise<Texts> {
    return (await this.call('GetQueueAttributes', { AttributeNames: ['All'] })).Attributes!;
  }

  /** Ready, in flight, delayed. */
  async counts(): Promise<number[]> {
    const attributes = await this.attributes();
    return ['', 'NotVisible', 'Delayed'].map((state) =>
      Number(attributes[`ApproximateNumberOfMessages${state}`]),
    );
  }

  /** The attributes of a queue whose dead letters come here. */
  asDeadLetters(maxReceiveCount: number): object {
    return { RedrivePolicy: JSON.stringify({ deadLetterTargetArn: this.arn, maxReceiveCount }) };
  }
}

/** The first queue or topic of a group founds the group. On a slow disk, that takes longer than a request waits. */
export async function whenServed(create: () => Promise<unknown>): Promise<void> {
  await until('the group is served', () =>
    create().catch((error: Refused) => error.code !== 'ServiceUnavailable' && Promise.reject(error)),
  );
}

export function entries(count: number, fields: object = { MessageBody: 'x' }): { Entries: object[] } {
  return { Entries: Array.from({ length: count }, (_, at) => ({ Id: `e${at}`, ...fields })) };
}

export function attribute(name: string, StringValue: string, DataType = 'String'): object {
  return { MessageAttributes: { [name]: { DataType, StringValue } } };
}

export function invocation(id: string): RequestOptions {
  return { headers: { 'amz-sdk-invocation-id': id } };
}
