/** The actions of subscriptions. Whoever makes or changes one may read the topic, and read and write the queue. */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { byBytes } from '@synod/coordination/state/values.ts';
import { demand } from '../actions/action-call.ts';
import { arnOf, isFifoName, nameInArn } from '../model/queue-names.ts';
import { SqsError, shown } from '../model/sqs-error.ts';
import { withSubscriptionAttributes } from './topic-attributes.ts';
import { demandTopic, mayUseTopic, permittedTopic, type TopicCall } from './topic-call.ts';
import { invalidParameter, subscriptionIn, topicArnOf } from './topic-names.ts';
import {
  type DefinedTopic,
  existingTopic,
  type StoredSubscription,
  type TopicDefinition,
} from './topic-registry.ts';
import { attributeIn, pageOfNamed, visibleTopics } from './topic-settings.ts';

const SUBSCRIPTIONS_MAX = 1_000;
const PLAIN = { isRaw: false, filterPolicy: '', scope: 'MessageAttributes' } as const;

/** With `SynodReplace`, the attributes replace those of an existing subscription. */
export async function subscribe(call: TopicCall): Promise<object> {
  const { input, member } = call;
  const name = permittedTopic(call, 'read');
  const protocol = input.requiredText('Protocol');
  if (protocol !== 'sqs')
    throw invalidParameter(
      'Protocol',
      `Synod delivers only to queues, not by ${shown(protocol)}. Use the protocol sqs`,
    );
  const queue = queueIn(call);
  demand(call, queue, 'readwrite');
  if (isFifoName(queue) && !isFifoName(name))
    throw invalidParameter('Endpoint', 'FIFO SQS Queues can not be subscribed to standard SNS topics');
  const given = input.textPairs('Attributes');
  let id: string = randomUUID();
  await call.topics.change(name, (found) => {
    const topic = existingTopic(found);
    if (member.broker.named(queue) === undefined)
      throw invalidParameter('Endpoint', `The queue ${queue} does not exist. Create it first`);
    const present = topic.subscriptions.find((one) => one.queue === queue);
    id = present?.id ?? id;
    const replaces = present === undefined || input.has('SynodReplace');
    const next = withSubscriptionAttributes(replaces ? { id, queue, ...PLAIN } : present, given);
    if (!replaces && !isDeepStrictEqual(next, present))
      throw invalidParameter('Attributes', 'Subscription already exists with different attributes');
    return withSubscription(topic, queue, next);
  });
  return { SubscriptionArn: `${topicArnOf(member.settings, name)}:${id}` };
}

/** Synod's own clients name the topic and the queue. The owner of the topic may end every subscription. */
export async function unsubscribe(call: TopicCall): Promise<undefined> {
  const { input } = call;
  const { topic: name, id } = input.has('TopicArn')
    ? { topic: permittedTopic(call, 'read'), id: undefined }
    : permittedSubscription(call);
  const queue = id === undefined ? queueIn(call) : undefined;
  await call.topics.change(name, (topic) => {
    const present = topic?.subscriptions.find((one) => one.id === id || one.queue === queue);
    if (topic === undefined || present === undefined) return topic;
    if (!mayUseTopic(call, name, 'readwrite')) demand(call, present.queue, 'readwrite');
    return withSubscription(topic, present.queue, undefined);
  });
}

export async function getSubscriptionAttributes(call: TopicCall): Promise<object> {
  const { topic: name, id } = permittedSubscription(call);
  const topic = await call.topics.current(name);
  const subscription = subscriptionWith(topic, id);
  const { isRaw, filterPolicy, scope } = subscription;
  return {
    Attributes: {
      ...summaryOf(call, topic, subscription),
      PendingConfirmation: 'false',
      ConfirmationWasAuthenticated: 'true',
      RawMessageDelivery: String(isRaw),
      ...(filterPolicy && { FilterPolicy: filterPolicy, FilterPolicyScope: scope }),
    },
  };
}

export async function setSubscriptionAttributes(call: TopicCall): Promise<undefined> {
  const { topic: name, id } = permittedSubscription(call);
  await call.topics.change(name, (found) => {
    const topic = existingTopic(found);
    const present = subscriptionWith(topic, id);
    demand(call, present.queue, 'readwrite');
    return withSubscription(
      topic,
      present.queue,
      withSubscriptionAttributes(present, [attributeIn(call.input)]),
    );
  });
}

export async function listSubscriptions(call: TopicCall): Promise<object> {
  return listOf(call, await visibleTopics(call));
}

export async function listSubscriptionsByTopic(call: TopicCall): Promise<object> {
  return listOf(call, [await call.topics.current(permittedTopic(call, 'read or write'))]);
}

function listOf(call: TopicCall, topics: readonly DefinedTopic[]): object {
  const all = topics.flatMap((topic) => topic.subscriptions.map((one) => [topic, one] as const));
  // No character of a name sorts before the !.
  const { items, NextToken } = pageOfNamed(call, all, ([{ name }, { queue }]) => `${name}!${queue}`);
  return { Subscriptions: items.map(([topic, one]) => summaryOf(call, topic, one)), NextToken };
}

function summaryOf(
  { member: { settings } }: TopicCall,
  { name }: DefinedTopic,
  { id, queue }: StoredSubscription,
) {
  const TopicArn = topicArnOf(settings, name);
  return {
    SubscriptionArn: `${TopicArn}:${id}`,
    Owner: settings.account,
    Protocol: 'sqs',
    Endpoint: arnOf(settings, queue),
    TopicArn,
  };
}

/** Keeps the subscriptions in the order of their queues' names. */
function withSubscription(
  topic: DefinedTopic,
  queue: string,
  next: StoredSubscription | undefined,
): TopicDefinition {
  const subscriptions = topic.subscriptions.filter((one) => one.queue !== queue).concat(next ?? []);
  if (subscriptions.length > SUBSCRIPTIONS_MAX)
    throw new SqsError(
      'SubscriptionLimitExceeded',
      `A topic has at most ${SUBSCRIPTIONS_MAX} subscriptions.`,
    );
  return { ...topic, subscriptions: subscriptions.sort((one, other) => byBytes(one.queue, other.queue)) };
}

function subscriptionWith({ subscriptions }: DefinedTopic, id: string): StoredSubscription {
  const subscription = subscriptions.find((one) => one.id === id);
  if (subscription === undefined) throw new SqsError('NotFound', 'Subscription does not exist');
  return subscription;
}

function permittedSubscription(call: TopicCall): ReturnType<typeof subscriptionIn> {
  const named = subscriptionIn(call.input.requiredText('SubscriptionArn'));
  demandTopic(call, named.topic, 'read');
  return named;
}

function queueIn({ input }: TopicCall): string {
  const queue = nameInArn(input.text('Endpoint'));
  if (queue === undefined)
    throw invalidParameter('Endpoint', 'Give the ARN of a queue, which is its attribute QueueArn');
  return queue;
}
