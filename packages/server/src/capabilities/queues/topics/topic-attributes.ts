/** The attributes that clients may set on topics and subscriptions, with their checks. */
import { parseJsonDocument, withoutByteOrderMark } from '../../../host/json-input.ts';
import { MESSAGE_SIZE } from '../model/limits.ts';
import { wholeIn } from '../model/parameters.ts';
import { SqsError, shown } from '../model/sqs-error.ts';
import { compileFilter } from './filter-policy.ts';
import { invalidParameter } from './topic-names.ts';
import type { StoredSubscription } from './topic-registry.ts';

type Pairs = readonly (readonly [string, string])[];
/** Gives the value to keep. An empty one removes the attribute. @throws SqsError */
type Rule = (value: string, name: string) => string;

const DEFAULT_MESSAGE_BYTES = 256 * 1024;
const POLICY_BYTES_MAX = 30 * 1024;
const FILTER_BYTES_MAX = 256 * 1024;
const BOOLEAN = oneOfWords('true', 'false');
/** They ask for logs in CloudWatch. */
const FEEDBACK = /^[A-Za-z]+(Success|Failure)Feedback(RoleArn|SampleRate)$/;

const FOR_ALL: Readonly<Record<string, Rule>> = {
  DisplayName: (value, name) =>
    /^\P{Cc}{0,100}$/u.test(value) ? value : refuse(name, 'It has at most 100 characters'),
  Policy: (value, name) => value && checkedPolicy(value, name),
  MaximumMessageSize: (value, name) =>
    value &&
    String(
      wholeIn(value, MESSAGE_SIZE) ??
        refuse(name, `It must be between ${MESSAGE_SIZE.min} and ${MESSAGE_SIZE.max}`),
    ),
  FifoTopic: (value, name) => BOOLEAN(value, name).replace('false', ''),
  ContentBasedDeduplication: (value, name) =>
    BOOLEAN(value, name) === 'false' ? '' : refuse(name, 'Only a FIFO topic deduplicates'),
  TracingConfig: (value, name) => (value === 'PassThrough' ? '' : notOffered('has no X-Ray')(value, name)),
  KmsMasterKeyId: notOffered('does not encrypt messages'),
  SignatureVersion: notOffered('does not sign notifications'),
  DeliveryPolicy: notOffered('delivers only to queues, and never gives up'),
  ArchivePolicy: notOffered('keeps no archive of a topic'),
  DataProtectionPolicy: notOffered('does not look for sensitive data'),
};

const FOR_FIFO: Readonly<Record<string, Rule>> = {
  ...FOR_ALL,
  ContentBasedDeduplication: BOOLEAN,
  FifoThroughputScope: oneOfWords('Topic', 'MessageGroup'),
};

const NOT_FOR_SUBSCRIPTIONS: Readonly<Record<string, Rule>> = {
  DeliveryPolicy: notOffered('delivers only to queues, and never gives up'),
  RedrivePolicy: notOffered('never gives up a delivery, so only the queue needs dead letters'),
  ReplayPolicy: notOffered('keeps no archive of a topic'),
  SubscriptionRoleArn: notOffered('delivers only to queues'),
};

/** @throws SqsError */
export function withTopicAttributes(
  present: Readonly<Record<string, string>>,
  given: Pairs,
  isFifo: boolean,
): Record<string, string> {
  const changes = given.map(([name, value]) => {
    const rule = FEEDBACK.test(name)
      ? notOffered('logs no deliveries')
      : ruleIn(isFifo ? FOR_FIFO : FOR_ALL, name);
    return [name, rule(value, name)] as const;
  });
  const merged = { ...present, ...Object.fromEntries(changes) };
  if (Boolean(merged['FifoTopic']) !== isFifo)
    refuse('FifoTopic', 'It is true if and only if the name of the topic ends with .fifo');
  return Object.fromEntries(Object.entries(merged).filter(([, value]) => value !== ''));
}

/** @throws SqsError */
export function withSubscriptionAttributes(present: StoredSubscription, given: Pairs): StoredSubscription {
  const next = { ...present };
  for (const [name, value] of given) {
    if (name === 'RawMessageDelivery') next.isRaw = BOOLEAN(value, name) === 'true';
    else if (name === 'FilterPolicy') next.filterPolicy = value;
    else if (name === 'FilterPolicyScope')
      next.scope = oneOfWords('MessageAttributes', 'MessageBody')(value, name);
    else ruleIn(NOT_FOR_SUBSCRIPTIONS, name)(value, name);
  }
  if (Buffer.byteLength(next.filterPolicy) > FILTER_BYTES_MAX)
    refuse('FilterPolicy', `It has at most ${FILTER_BYTES_MAX} bytes`);
  const hasFilter = compileFilter(next.filterPolicy, next.scope) !== undefined;
  return {
    ...next,
    filterPolicy: hasFilter ? JSON.stringify(JSON.parse(withoutByteOrderMark(next.filterPolicy))) : '',
  };
}

/** Of one message with its attributes, and of all messages in a batch. */
export function publishedBytesMax(attributes: Readonly<Record<string, string>>): number {
  return Number(attributes['MaximumMessageSize'] ?? DEFAULT_MESSAGE_BYTES);
}

function checkedPolicy(text: string, name: string): string {
  if (Buffer.byteLength(text) > POLICY_BYTES_MAX) refuse(name, `It has at most ${POLICY_BYTES_MAX} bytes`);
  parseJsonDocument(text, (reason) => refuse(name, reason));
  return withoutByteOrderMark(text);
}

function ruleIn(rules: Readonly<Record<string, Rule>>, name: string): Rule {
  const rule = Object.hasOwn(rules, name) ? rules[name] : undefined;
  return rule ?? refuse('AttributeName', `There is no attribute ${shown(name)} here`);
}

function oneOfWords<Word extends string>(...words: readonly Word[]): (value: string, name: string) => Word {
  return (value, name) =>
    words.find((word) => word.toLowerCase() === value.toLowerCase()) ??
    refuse(name, `It must be ${words.join(' or ')}`);
}

/** Tools send these with an empty value, which asks for what is already so. */
function notOffered(fact: string): Rule {
  return (value, name) => {
    if (['', '{}', '0'].includes(value)) return '';
    throw new SqsError('UnsupportedOperation', `Synod ${fact}. Leave ${shown(name)} out.`);
  };
}

function refuse(name: string, reason: string): never {
  throw invalidParameter(name, reason);
}
