/** The actions that create, list and delete topics, and that read and change their attributes and tags. */
import { hash, randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { DescribedTopic } from '@synod/client/topic-messages.ts';
import { TLS_STATEMENTS_SINCE } from '../../../services/access-keys/tls-statements.ts';
import { catchUp } from '../broker/service-calls.ts';
import { changesTls, refuseUnenforced } from '../model/access-policy.ts';
import { TAG_LIMITS } from '../model/limits.ts';
import { RequestParameters } from '../model/parameters.ts';
import { isFifoName } from '../model/queue-names.ts';
import { groupsAskedFor } from '../model/queue-tags.ts';
import { SqsError } from '../model/sqs-error.ts';
import { publishedBytesMax, withTopicAttributes } from './topic-attributes.ts';
import { demandTopic, mayUseTopic, permittedTopic, type TopicCall } from './topic-call.ts';
import { checkTopicName, invalidParameter, topicArnOf } from './topic-names.ts';
import { type DefinedTopic, existingTopic, type TopicDefinition } from './topic-registry.ts';

type Tags = TopicDefinition['tags'];

const PAGE_ITEMS = 100;
/** Members of an earlier release would not follow MaximumMessageSize. */
const MESSAGE_SIZE_SINCE = 13;
const GROUP_TAG = 'synod:group';

export async function createTopic(call: TopicCall): Promise<object> {
  const { input, member, topics } = call;
  const name = checkTopicName(input.text('Name') ?? '');
  const given = input.textPairs('Attributes');
  given.push(['DataProtectionPolicy', input.text('DataProtectionPolicy') ?? '']);
  if (isFifoName(name) && !given.some(([key]) => key === 'FifoTopic')) given.push(['FifoTopic', 'false']);
  const tags = withTags({}, input);
  // Many publishers make sure of their topic at every start.
  const right = mayUseTopic(call, name, 'read or write') ? 'read or write' : 'readwrite';
  demandTopic(call, name, right, 'A publisher needs only write, and a subscriber only read.');
  await topics.change(name, (topic) => {
    const initial = isFifoName(name) ? { FifoTopic: 'true', ContentBasedDeduplication: 'false' } : {};
    const attributes = changedAttributes(call, name, topic?.attributes ?? initial, given);
    if (topic === undefined) {
      // Publishers and subscribers of the SDK may start in any order. They choose no settings.
      const isPlain = isDeepStrictEqual({ ...attributes, ...tags }, initial);
      if (!(isPlain && input.has('SynodForUse'))) demandTopic(call, name, 'readwrite');
      const group = groupsAskedFor(tags, true)?.[0] ?? usualGroup(name, member.settings.groups);
      return { format: 1, id: randomUUID(), group, attributes, tags, subscriptions: [] };
    }
    if (!isDeepStrictEqual(attributes, topic.attributes))
      throw invalidParameter('Attributes', 'Topic already exists with different attributes');
    if (!isDeepStrictEqual({ ...topic.tags, ...tags }, topic.tags))
      throw invalidParameter('Tags', 'Topic already exists with different tags');
    return topic;
  });
  // Its group may be new, and answers once it is founded.
  await member.broker.router.ask((await topics.current(name)).group, 'highestQueue', {});
  return { TopicArn: topicArnOf(member.settings, name) };
}

/** Messages that were published still reach their queues. */
export async function deleteTopic(call: TopicCall): Promise<undefined> {
  await call.topics.change(permittedTopic(call, 'readwrite'), () => undefined);
}

export async function listTopics(call: TopicCall): Promise<object> {
  const { items, NextToken } = pageOfNamed(call, await visibleTopics(call), ({ name }) => name);
  return {
    Topics: items.map(({ name }) => ({ TopicArn: topicArnOf(call.member.settings, name) })),
    NextToken,
  };
}

/** Synod's own action: all topics with their queues, in one call. */
export async function describeTopics(call: TopicCall): Promise<object> {
  return { Topics: (await visibleTopics(call)).map((topic) => descriptionOf(call, topic)) };
}

export async function describeTopic(call: TopicCall): Promise<object> {
  return descriptionOf(call, await call.topics.current(permittedTopic(call, 'read or write')));
}

export async function getTopicAttributes(call: TopicCall): Promise<object> {
  const { name, attributes, subscriptions } = await call.topics.current(
    permittedTopic(call, 'read or write'),
  );
  const { settings } = call.member;
  const TopicArn = topicArnOf(settings, name);
  // Tools expect every topic to have a policy.
  const statement = {
    Sid: '__default_statement_ID',
    Effect: 'Allow',
    Principal: { AWS: `arn:aws:iam::${settings.account}:root` },
    Action: 'SNS:*',
    Resource: TopicArn,
  };
  return {
    Attributes: {
      TopicArn,
      Owner: settings.account,
      DisplayName: '',
      Policy: JSON.stringify({ Version: '2008-10-17', Id: '__default_policy_ID', Statement: [statement] }),
      SubscriptionsConfirmed: String(subscriptions.length),
      SubscriptionsPending: '0',
      SubscriptionsDeleted: '0',
      ...attributes,
    },
  };
}

export async function setTopicAttributes(call: TopicCall): Promise<undefined> {
  const name = permittedTopic(call, 'readwrite');
  await call.topics.change(name, (found) => {
    const topic = existingTopic(found);
    return {
      ...topic,
      attributes: changedAttributes(call, name, topic.attributes, [attributeIn(call.input)]),
    };
  });
}

export async function listTopicTags(call: TopicCall): Promise<object> {
  const name = permittedTopic(call, 'read or write', 'ResourceArn');
  const { tags } = await call.topics.current(name).catch(asMissingResource);
  return { Tags: Object.entries(tags).map(([Key, Value]) => ({ Key, Value })) };
}

export function tagTopic(call: TopicCall): Promise<object> {
  return changeTopicTags(call, (tags) => withTags(tags, call.input));
}

export function untagTopic(call: TopicCall): Promise<object> {
  const keys = call.input.requiredTexts('TagKeys');
  return changeTopicTags(call, (tags) =>
    Object.fromEntries(Object.entries(tags).filter(([key]) => !keys.includes(key))),
  );
}

export function attributeIn(input: RequestParameters): [string, string] {
  return [input.requiredText('AttributeName'), input.text('AttributeValue') ?? ''];
}

/** By name. */
export async function visibleTopics(call: TopicCall): Promise<DefinedTopic[]> {
  await catchUp(call.member.broker.service);
  await call.work?.turn();
  return call.topics.all().filter(({ name }) => mayUseTopic(call, name, 'read or write'));
}

/** A token has the last name of its page. @param all in the order of their names */
export function pageOfNamed<Item>(
  { input }: TopicCall,
  all: readonly Item[],
  nameOf: (item: Item) => string,
) {
  const after = /^after\.(.*)/.exec(input.text('NextToken') || 'after.')?.[1];
  if (after === undefined)
    throw invalidParameter('NextToken', 'It must be the NextToken of an earlier answer');
  const rest = all.filter((item) => nameOf(item) > after);
  const last = rest.length > PAGE_ITEMS ? rest[PAGE_ITEMS - 1] : undefined;
  return { items: rest.slice(0, PAGE_ITEMS), NextToken: last && `after.${nameOf(last)}` };
}

function descriptionOf({ member }: TopicCall, { name, group, subscriptions }: DefinedTopic): DescribedTopic {
  return {
    Name: name,
    Group: group,
    Subscriptions: subscriptions.map(({ queue, isRaw, filterPolicy, scope }) => ({
      Queue: queue,
      QueueExists: member.broker.named(queue) !== undefined,
      IsRaw: isRaw,
      FilterPolicy: filterPolicy || undefined,
      FilterPolicyScope: scope,
    })),
  };
}

/** A topic that is created again gets the same group, which remembers its events. Without groups, it is beside the keys. */
function usualGroup(name: string, groups: number): number {
  return groups === 0 ? 0 : 1 + (hash('sha256', name, 'buffer').readUInt32BE() % groups);
}

function changedAttributes(
  { member }: TopicCall,
  name: string,
  present: TopicDefinition['attributes'],
  given: readonly [string, string][],
): TopicDefinition['attributes'] {
  const attributes = withTopicAttributes(present, given, isFifoName(name));
  const policies = { next: attributes['Policy'], present: present['Policy'] };
  refuseUnenforced({ ...policies, account: member.settings.account, owner: { kind: 'topic', name } });
  if (changesTls(policies.next, policies.present))
    member.broker.demandVersion(TLS_STATEMENTS_SINCE, 'A policy that requires TLS');
  if (publishedBytesMax(attributes) !== publishedBytesMax(present))
    member.broker.demandVersion(MESSAGE_SIZE_SINCE, 'MaximumMessageSize');
  return attributes;
}

function withTags(present: Tags, input: RequestParameters): Tags {
  const { count, keyLength, valueLength } = TAG_LIMITS;
  const given = input.list('Tags').map((item) => {
    const tag = new RequestParameters(item, 'Tags');
    const [key, value] = [tag.requiredText('Key'), tag.text('Value') ?? ''];
    if ([...key].length > keyLength || [...value].length > valueLength)
      throw invalidParameter('Tags', `A key has at most ${keyLength} characters, and a value ${valueLength}`);
    if (key.startsWith('synod:') && key !== GROUP_TAG)
      throw invalidParameter('Tags', `Synod's only tag for topics is ${GROUP_TAG}`);
    return [key, value] as const;
  });
  if (new Map(given).size < given.length) throw invalidParameter('Tags', 'Duplicated keys are not allowed');
  const tags = { ...present, ...Object.fromEntries(given) };
  if (Object.keys(tags).length > count)
    throw new SqsError('TagLimitExceeded', `A topic has at most ${count} tags.`);
  return tags;
}

async function changeTopicTags(call: TopicCall, change: (tags: Tags) => Tags): Promise<object> {
  await call.topics
    .change(permittedTopic(call, 'readwrite', 'ResourceArn'), (found) => {
      const topic = existingTopic(found);
      const tags = change(topic.tags);
      if (tags[GROUP_TAG] !== topic.tags[GROUP_TAG])
        throw invalidParameter('Tags', `${GROUP_TAG} is fixed when the topic is created`);
      return { ...topic, tags };
    })
    .catch(asMissingResource);
  return {};
}

function asMissingResource(error: unknown): never {
  const isMissing = error instanceof SqsError && error.name === 'NotFound';
  throw isMissing ? new SqsError('ResourceNotFoundException', 'Resource does not exist') : error;
}
