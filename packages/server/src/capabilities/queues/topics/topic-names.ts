/** The names of topics, and the ARNs of topics and subscriptions. Only the name counts: a cluster has one account. */
import type { SqsSettings } from '../model/settings.ts';
import { SqsError, shown } from '../model/sqs-error.ts';

const NAME = /^(?=.{1,256}$)[\w-]+(\.fifo)?$/;
const ARN = /^arn:[\w-]{1,32}:sns:[\w-]{0,64}:\w{0,64}:([\w.-]{1,256})(?::([\w-]{1,64}))?$/;

/** The words begin as those of Amazon SNS. */
export function invalidParameter(parameter: string, reason: string): SqsError {
  return new SqsError('InvalidParameterValue', `Invalid parameter: ${parameter} Reason: ${reason}.`);
}

export function checkTopicName(name: string): string {
  if (NAME.test(name)) return name;
  throw invalidParameter(
    'Topic Name',
    'A name has 1 to 256 letters, digits, hyphens and underscores, and ends with .fifo for a FIFO topic',
  );
}

/** Synod's own clients give the name in place of the ARN. */
export function topicNameIn(arn: string, parameter: string): string {
  const [, name, subscription] = NAME.test(arn) ? [arn, arn] : (ARN.exec(arn) ?? []);
  if (name !== undefined && subscription === undefined) return name;
  throw invalidParameter(parameter, `${shown(arn)} is not the ARN of a topic`);
}

export function subscriptionIn(arn: string): { readonly topic: string; readonly id: string } {
  const [, topic, id] = ARN.exec(arn) ?? [];
  if (topic !== undefined && id !== undefined) return { topic, id };
  throw invalidParameter('SubscriptionArn', `${shown(arn)} is not the ARN of a subscription`);
}

export function topicArnOf({ region, account }: SqsSettings, name: string): string {
  return `arn:aws:sns:${region}:${account}:${name}`;
}
