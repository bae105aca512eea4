/** A plain client of Amazon SNS's API, without retries. */
import type { RequestOptions } from 'node:http';
import { type QueueClient, type TestQueue, type Texts, whenServed } from './queue-client.ts';

export const RAW = { RawMessageDelivery: 'true' };
let topics = 0;

/** Gives the XML. Rejects with an error that has `status` and `code`. */
export async function sns(
  client: QueueClient,
  Action: string,
  fields: Texts = {},
  options: RequestOptions = {},
): Promise<string> {
  const form = new URLSearchParams({ Action, Version: '2010-03-31', ...fields });
  const { status, text } = await client.post(form.toString(), options);
  if (status === 200) return text;
  throw Object.assign(new Error(text), { status, code: textsIn(text, 'Code')[0] });
}

export function textsIn(xml: string, tag: string): string[] {
  return Array.from(xml.matchAll(new RegExp(`<${tag}>([^<]*)<`, 'g')), ([, text]) => text!);
}

export function attributeFields(attributes: Texts): Texts {
  return Object.fromEntries(
    Object.entries(attributes).flatMap(([key, value], at) => [
      [`Attributes.entry.${at + 1}.key`, key],
      [`Attributes.entry.${at + 1}.value`, value],
    ]),
  );
}

export function messageAttribute(Name: string, value: string, type = 'String', at = 1): Texts {
  const entry = `MessageAttributes.entry.${at}`;
  return {
    [`${entry}.Name`]: Name,
    [`${entry}.Value.DataType`]: type,
    [`${entry}.Value.${type === 'Binary' ? 'Binary' : 'String'}Value`]: value,
  };
}

export class TestTopic {
  readonly client: QueueClient;
  readonly name: string;
  readonly arn: string;

  constructor(client: QueueClient, name: string) {
    this.client = client;
    this.name = name;
    this.arn = `arn:aws:sns:us-east-1:000000000000:${name}`;
  }

  /** In group 1. */
  static async created(client: QueueClient, attributes: Texts = {}): Promise<TestTopic> {
    const Name = `t${++topics}${'FifoTopic' in attributes ? '.fifo' : ''}`;
    const tag = { 'Tags.member.1.Key': 'synod:group', 'Tags.member.1.Value': '1' };
    await whenServed(() => sns(client, 'CreateTopic', { Name, ...tag, ...attributeFields(attributes) }));
    return new TestTopic(client, Name);
  }

  call(action: string, fields: Texts = {}, options: RequestOptions = {}): Promise<string> {
    return sns(this.client, action, { TopicArn: this.arn, ...fields }, options);
  }

  /** Gives the ARN of the subscription. */
  async subscribe({ arn }: Pick<TestQueue, 'arn'>, attributes: Texts = RAW): Promise<string> {
    const xml = await this.call('Subscribe', {
      Protocol: 'sqs',
      Endpoint: arn,
      ...attributeFields(attributes),
    });
    return textsIn(xml, 'SubscriptionArn')[0]!;
  }

  /** Gives the id of the message, and in a FIFO topic also its number. */
  async publish(Message: string, fields: Texts = {}, options: RequestOptions = {}): Promise<string[]> {
    const xml = await this.call('Publish', { Message, ...fields }, options);
    return [...textsIn(xml, 'MessageId'), ...textsIn(xml, 'SequenceNumber')];
  }
}
