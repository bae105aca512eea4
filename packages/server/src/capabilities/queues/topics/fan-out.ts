/** Turns messages into the one command that puts each into all its queues (docs/internals/spec/topics.md). */

import type { AcceptedMessage, PartAddress } from '@synod/coordination/queues/queue-commands.ts';
import { type ApplyLimits, ApplyMeter } from '@synod/coordination/state/apply-meter.ts';
import {
  NUMBER_DIGITS,
  type Publish,
  type PublishedForm,
  type PublishedMessage,
} from '@synod/coordination/topics/topic-commands.ts';
import { topicsModule } from '@synod/coordination/topics/topics-module.ts';
import { digestOf } from '../actions/action-call.ts';
import { strandOf } from '../actions/send.ts';
import type { QueueAddress, QueueBroker } from '../broker/broker.ts';
import { bytesOfAttributes, isBinary, type MessageAttribute } from '../model/message-attributes.ts';
import {
  encodeContent,
  type MessageContent,
  messageIdOf,
  sequenceNumberOf,
} from '../model/message-content.ts';
import { SqsError } from '../model/sqs-error.ts';
import type { FilterScope } from './filter-policy.ts';
import type { TopicCall } from './topic-call.ts';
import { invalidParameter, topicArnOf } from './topic-names.ts';
import type { DefinedTopic, StoredSubscription } from './topic-registry.ts';

/** Of all copies that one call makes. A group applies them in one turn. */
const COPIES_BYTES_MAX = 64 * 1024 * 1024;
/** The values that filters test in one step, and their characters. */
const MATCHING_STEP: ApplyLimits = { keysATurn: 4_096, bytesATurn: 1024 * 1024 };
/** JSON leaves these as they are, and XML cannot carry them. */
const NONCHARACTERS = /[\ufffe\uffff]/g;
/** Parsers such as AWS Powertools require a URL. All subscriptions share one envelope, so it leads nowhere (RFC 2606). */
const UNSUBSCRIBE_URL = 'https://synod.invalid/?Action=Unsubscribe';

export interface TopicMessage extends MessageContent {
  readonly id: Buffer;
  readonly subject: string | undefined;
  readonly priority: number;
  /** Only events have one. */
  readonly sequence?: number;
}

type Origin = Pick<Publish, 'invocation' | 'stream'>;

/** @returns for a FIFO topic, the number of each message that has a deduplication id */
export async function fanOut(
  call: TopicCall,
  topic: DefinedTopic,
  messages: readonly TopicMessage[],
  origin: Origin,
): Promise<readonly AcceptedMessage[]> {
  const { broker, settings } = call.member;
  const matches = await matching(call, topic, messages);
  await payForCopies(call, topic, messages, matches);
  const addresses = new Map<StoredSubscription, QueueAddress>();
  for (const subscription of new Set(matches.flat())) {
    const queue = broker.named(subscription.queue);
    if (queue !== undefined) addresses.set(subscription, broker.addressFrom(topic.group, queue));
  }
  const publications = messages.map((message, at) => {
    const queuesThat = (areRaw: boolean): PartAddress[] =>
      (matches[at] ?? []).flatMap((one) => (one.isRaw === areRaw && addresses.get(one)) || []);
    const [raw, enveloped] = [queuesThat(true), queuesThat(false)];
    const forms = [
      ...(raw.length === 0 ? [] : [rawForm(message, raw)]),
      ...(enveloped.length === 0 ? [] : [envelope(topicArnOf(settings, topic.name), message, enveloped)]),
    ];
    return publicationOf(message, forms, deduplicationOf(topic, message));
  });
  const accepted = await commitPublications(
    broker,
    { group: topic.group, to: [...addresses.values()] },
    publications,
    origin,
  );
  const copies = matches.flat();
  const delivered = copies.filter((subscription) => addresses.has(subscription)).length;
  const counts = {
    published: messages.length,
    delivered,
    filtered_out: messages.length * topic.subscriptions.length - copies.length,
    queue_missing: copies.length - delivered,
  };
  const totals = call.counts.get(topic.id) ?? {};
  for (const [event, count] of Object.entries(counts)) totals[event] = (totals[event] ?? 0) + count;
  call.counts.set(topic.id, totals);
  return accepted;
}

export function rawForm(message: TopicMessage, to: readonly PartAddress[]): PublishedForm {
  return { content: encodeContent(message.id, message), numberAt: 0, to };
}

export function publicationOf(
  { id, sequence = 0, groupId, priority }: TopicMessage,
  forms: readonly PublishedForm[],
  deduplication = '',
): PublishedMessage {
  const strand = groupId === undefined ? 0 : strandOf(groupId);
  return { id: id.toString('latin1'), sequence, deduplication, strand, priority, forms };
}

/** @param to all queues that the messages name */
export async function commitPublications(
  { router }: QueueBroker,
  { group, to }: { readonly group: number; readonly to: readonly QueueAddress[] },
  messages: readonly PublishedMessage[],
  origin: Origin,
): Promise<readonly AcceptedMessage[]> {
  const command: Publish = { module: 'topics', kind: 'publish', ...origin, messages };
  if (origin.stream === '' && topicsModule.spaceOf(command) > COPIES_BYTES_MAX)
    throw invalidParameter(
      'Message',
      `The copies for all queues have more than ${COPIES_BYTES_MAX} bytes. Publish smaller messages`,
    );
  const result = await router.ask(group, 'publish', { command, to });
  if (result.kind === 'published') return result.messages;
  if (result.kind === 'topicOutOfRange') throw new Error('a publish was out of range');
  throw new SqsError(
    'RequestThrottled',
    'The group of this topic remembers too many recent calls. Publish more slowly.',
  );
}

/** Waits until the client's window has room for the copies. Each is a row in memory until the group has stored it. */
async function payForCopies(
  { work }: TopicCall,
  { group }: DefinedTopic,
  messages: readonly TopicMessage[],
  matches: readonly (readonly StoredSubscription[])[],
): Promise<void> {
  let [bytes, copies] = [0, 0];
  for (const [at, { body, attributes }] of messages.entries()) {
    const count = Math.max(matches[at]?.length ?? 0, 1);
    bytes += count * (body.length + bytesOfAttributes(attributes));
    copies += count;
  }
  await work?.writeTurn(bytes, copies, [group]);
}

/** Resolves to the subscriptions that take each message. */
async function matching(
  { topics, work }: TopicCall,
  { subscriptions }: DefinedTopic,
  messages: readonly TopicMessage[],
): Promise<StoredSubscription[][]> {
  const meter = new ApplyMeter(MATCHING_STEP);
  const matches: StoredSubscription[][] = [];
  for (const { body, attributes } of messages) {
    const takers: StoredSubscription[] = [];
    const fields: { MessageBody?: unknown; MessageAttributes?: unknown } = {};
    const fieldsIn = (scope: FilterScope): unknown => {
      fields[scope] ??= scope === 'MessageBody' ? jsonIn(body) : fieldsOfAttributes(attributes);
      return fields[scope];
    };
    for (const subscription of subscriptions) {
      const steps = topics.filterOf(subscription)?.(fieldsIn(subscription.scope), meter);
      let step = steps?.next();
      for (; step?.done === false; step = steps?.next()) {
        await work?.turn();
        meter.refill();
      }
      if (step?.value !== false) takers.push(subscription);
    }
    matches.push(takers);
  }
  return matches;
}

/** Filters do not see binary attributes. */
function fieldsOfAttributes(attributes: readonly MessageAttribute[]): object {
  const valueIn = ({ type, value }: MessageAttribute): unknown => {
    if (type === 'String.Array' || type === 'Number.Array') return jsonIn(value);
    return type.startsWith('Number') ? Number(value.toString()) : value.toString();
  };
  return Object.fromEntries(
    attributes.filter(({ type }) => !isBinary(type)).map((one) => [one.name, valueIn(one)]),
  );
}

/** What is not JSON stays a text. */
function jsonIn(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    return bytes.toString();
  }
}

/** The notification of Amazon SNS. The sequence number comes last, where the log writes it. */
function envelope(arn: string, message: TopicMessage, to: readonly PartAddress[]): PublishedForm {
  const { id, attributes } = message;
  const isNumbered = arn.endsWith('.fifo');
  const pairs = attributes.map(({ name, type, value }) => [
    name,
    { Type: type, Value: value.toString(isBinary(type) ? 'base64' : 'utf8') },
  ]);
  const notification = {
    Type: 'Notification',
    MessageId: messageIdOf(id),
    TopicArn: arn,
    Subject: message.subject,
    Message: message.body.toString(),
    Timestamp: new Date(message.sentMs).toISOString(),
    UnsubscribeURL: UNSUBSCRIBE_URL,
    MessageAttributes: pairs.length === 0 ? undefined : Object.fromEntries(pairs),
    SequenceNumber: isNumbered ? sequenceNumberOf(0) : undefined,
  };
  const body = Buffer.from(
    JSON.stringify(notification).replace(NONCHARACTERS, (sign) => `\\u${sign.charCodeAt(0).toString(16)}`),
  );
  const content = encodeContent(id, { ...message, attributes: [], body });
  const numberAt = isNumbered
    ? Buffer.from(content).lastIndexOf(body) + body.length - NUMBER_DIGITS - '"}'.length
    : 0;
  return { content, numberAt, to };
}

function deduplicationOf(
  { id, attributes }: DefinedTopic,
  { deduplicationId, groupId }: TopicMessage,
): string {
  if (deduplicationId === undefined) return '';
  return digestOf(id, deduplicationId, attributes['FifoThroughputScope'] === 'MessageGroup' ? groupId : '');
}
