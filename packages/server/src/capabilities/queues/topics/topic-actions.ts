/** The actions of topics by name: those of Amazon SNS that concern queues, and two of Synod. */
import { publish, publishBatch } from './publish.ts';
import {
  getSubscriptionAttributes,
  listSubscriptions,
  listSubscriptionsByTopic,
  setSubscriptionAttributes,
  subscribe,
  unsubscribe,
} from './subscriptions.ts';
import type { TopicAction } from './topic-call.ts';
import {
  createTopic,
  deleteTopic,
  describeTopic,
  describeTopics,
  getTopicAttributes,
  listTopics,
  listTopicTags,
  setTopicAttributes,
  tagTopic,
  untagTopic,
} from './topic-settings.ts';

export const TOPIC_ACTIONS: ReadonlyMap<string, TopicAction> = new Map(
  Object.entries({
    CreateTopic: createTopic,
    DeleteTopic: deleteTopic,
    GetSubscriptionAttributes: getSubscriptionAttributes,
    GetTopicAttributes: getTopicAttributes,
    ListSubscriptions: listSubscriptions,
    ListSubscriptionsByTopic: listSubscriptionsByTopic,
    ListTagsForResource: listTopicTags,
    ListTopics: listTopics,
    Publish: publish,
    PublishBatch: publishBatch,
    SetSubscriptionAttributes: setSubscriptionAttributes,
    SetTopicAttributes: setTopicAttributes,
    Subscribe: subscribe,
    TagResource: tagTopic,
    Unsubscribe: unsubscribe,
    UntagResource: untagTopic,
    DescribeTopic: describeTopic,
    DescribeTopics: describeTopics,
  }),
);
