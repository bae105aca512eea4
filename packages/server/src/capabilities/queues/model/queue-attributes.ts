/** The attributes that clients may set on a queue: their defaults, their checks, and the one spelling in which each is kept. */
import { ENCRYPTION_ADVICE } from '../../../host/encryption-advice.ts';
import { parseJsonDocument, withoutByteOrderMark } from '../../../host/json-input.ts';
import { statementsOf } from './access-policy.ts';
import {
  ALLOWED_SOURCES_MAX,
  DELAY_SECONDS,
  KEY_REUSE_SECONDS,
  MESSAGE_SIZE,
  POLICY_LIMITS,
  RECEIVES_BEFORE_DEAD,
  RETENTION_SECONDS,
  VISIBILITY_SECONDS,
  WAIT_SECONDS,
  type WholeRange,
} from './limits.ts';
import { isRecord, wholeIn } from './parameters.ts';
import { nameInArn } from './queue-names.ts';
import { invalidValue, SqsError, shown } from './sqs-error.ts';

interface AttributeRule {
  /** Gives the value to keep. An empty one removes the attribute. @throws SqsError */
  readonly read: (value: string, name: string) => string;
  readonly initial?: string;
  readonly isForFifo?: true;
}

const BOOLEAN = choice('true', 'false');

const RULES = {
  VisibilityTimeout: { read: whole(VISIBILITY_SECONDS), initial: '30' },
  DelaySeconds: { read: whole(DELAY_SECONDS), initial: '0' },
  MessageRetentionPeriod: { read: whole(RETENTION_SECONDS), initial: '345600' },
  MaximumMessageSize: { read: whole(MESSAGE_SIZE), initial: String(MESSAGE_SIZE.max) },
  ReceiveMessageWaitTimeSeconds: { read: whole(WAIT_SECONDS), initial: '0' },
  RedrivePolicy: { read: (value) => value && JSON.stringify(readRedrivePolicy(value)) },
  RedriveAllowPolicy: { read: (value) => value && JSON.stringify(readAllowPolicy(value)) },
  Policy: { read: (value) => value && checkPolicy(value) },
  FifoQueue: { read: choice('true'), initial: 'true', isForFifo: true },
  ContentBasedDeduplication: { read: BOOLEAN, initial: 'false', isForFifo: true },
  DeduplicationScope: { read: choice('queue', 'messageGroup'), initial: 'queue', isForFifo: true },
  FifoThroughputLimit: {
    read: choice('perQueue', 'perMessageGroupId'),
    initial: 'perQueue',
    isForFifo: true,
  },
  KmsMasterKeyId: { read: (value, name) => value && refuseKms(name) },
  // Checked and then dropped: it has no meaning without a key, and tools send it anyway.
  KmsDataKeyReusePeriodSeconds: { read: (value, name) => whole(KEY_REUSE_SECONDS)(value, name) && '' },
  SqsManagedSseEnabled: { read: BOOLEAN },
} as const satisfies Record<string, AttributeRule>;

export type QueueAttributes = { readonly [Name in keyof typeof RULES]?: string };

const RULE_BY_NAME: ReadonlyMap<string, AttributeRule> = new Map(Object.entries(RULES));

export function initialAttributes(isFifo: boolean, isEncryptedAtRest = false): QueueAttributes {
  const initial = Object.fromEntries(
    [...RULE_BY_NAME]
      .filter(([, rule]) => isFifo || !rule.isForFifo)
      .map(([name, rule]) => [name, rule.initial ?? '']),
  );
  return { ...initial, SqsManagedSseEnabled: String(isEncryptedAtRest) };
}

export function readAttributes(
  given: readonly (readonly [string, string])[],
  isFifo: boolean,
  isEncryptedAtRest = false,
): QueueAttributes {
  const read: QueueAttributes = Object.fromEntries(
    given.map(([name, value]) => [name, ruleOf(name, isFifo).read(value, name)]),
  );
  if (read.SqsManagedSseEnabled === 'true' && !isEncryptedAtRest)
    throw new SqsError('UnsupportedOperation', `SqsManagedSseEnabled cannot be true. ${ENCRYPTION_ADVICE}`);
  return read;
}

export function mergeAttributes(present: QueueAttributes, changes: QueueAttributes): QueueAttributes {
  const merged: QueueAttributes = Object.fromEntries(
    Object.entries({ ...present, ...changes }).filter(([, value]) => value !== ''),
  );
  if (merged.FifoThroughputLimit === 'perMessageGroupId' && merged.DeduplicationScope !== 'messageGroup')
    throw invalidAttribute(
      'FifoThroughputLimit',
      'perMessageGroupId needs the DeduplicationScope messageGroup',
    );
  return merged;
}

/** @throws SqsError if a queue of this kind has no such attribute */
export function ruleOf(name: string, isFifo: boolean): AttributeRule {
  const rule = RULE_BY_NAME.get(name);
  if (rule === undefined || (rule.isForFifo && !isFifo))
    throw new SqsError('InvalidAttributeName', `Unknown Attribute ${shown(name)}.`);
  return rule;
}

export function readRedrivePolicy(text: string): {
  readonly deadLetterTargetArn: string;
  readonly maxReceiveCount: number;
} {
  const { deadLetterTargetArn, maxReceiveCount: count } = parseJsonDocument(text, (reason) =>
    invalidValue('RedrivePolicy', text, reason),
  );
  if (nameInArn(deadLetterTargetArn) === undefined)
    throw invalidValue('RedrivePolicy', text, 'Must be JSON with the ARN of a queue as deadLetterTargetArn');
  const maxReceiveCount = wholeIn(count, RECEIVES_BEFORE_DEAD);
  if (maxReceiveCount === undefined)
    throw invalidValue(
      'RedrivePolicy',
      text,
      `maxReceiveCount must be between 1 and ${RECEIVES_BEFORE_DEAD.max}`,
    );
  return { deadLetterTargetArn: deadLetterTargetArn as string, maxReceiveCount };
}

/** Whether a queue with these attributes takes the dead letters of the source. */
export function allowsSource({ RedriveAllowPolicy }: QueueAttributes, source: string): boolean {
  if (RedriveAllowPolicy === undefined) return true;
  const { redrivePermission, sourceQueueArns = [] } = readAllowPolicy(RedriveAllowPolicy);
  return redrivePermission === 'allowAll' || sourceQueueArns.some((arn) => nameInArn(arn) === source);
}

function readAllowPolicy(text: string): {
  readonly redrivePermission: string;
  readonly sourceQueueArns?: readonly unknown[];
} {
  const { redrivePermission, sourceQueueArns: arns } = parseJsonDocument(text, (reason) =>
    invalidValue('RedriveAllowPolicy', text, reason),
  );
  if ((redrivePermission === 'allowAll' || redrivePermission === 'denyAll') && arns === undefined)
    return { redrivePermission };
  const areArns =
    Array.isArray(arns) && arns.length > 0 && arns.length <= ALLOWED_SOURCES_MAX && arns.every(nameInArn);
  if (redrivePermission === 'byQueue' && areArns) return { redrivePermission, sourceQueueArns: arns };
  throw invalidValue(
    'RedriveAllowPolicy',
    text,
    `redrivePermission must be allowAll, denyAll, or byQueue with 1 to ${ALLOWED_SOURCES_MAX} sourceQueueArns`,
  );
}

function checkPolicy(text: string): string {
  checkPolicyLimit('bytes', Buffer.byteLength(text));
  const policy = parseJsonDocument(text, (reason) => invalidAttribute('Policy', reason));
  const statements = statementsOf(policy);
  checkPolicyLimit('statements', statements.length);
  checkPolicyLimit(
    'principals',
    statements.flatMap(({ Principal }) =>
      isRecord(Principal) ? Object.values(Principal).flat() : [Principal],
    ).length,
  );
  for (const { Action } of statements) checkPolicyLimit('actions', [Action].flat().length);
  return withoutByteOrderMark(text);
}

function checkPolicyLimit(what: keyof typeof POLICY_LIMITS, count: number): void {
  if (count > POLICY_LIMITS[what])
    throw new SqsError(
      'OverLimit',
      `${count} ${what} were found in the policy, maximum allowed is ${POLICY_LIMITS[what]}.`,
    );
}

function whole(range: WholeRange): AttributeRule['read'] {
  return (value, name) => {
    const number = wholeIn(value, range);
    if (number === undefined) throw invalidAttribute(name, `Must be between ${range.min} and ${range.max}`);
    return String(number);
  };
}

function choice(...words: readonly string[]): AttributeRule['read'] {
  return (value, name) => {
    const word = words.find((one) => one.toLowerCase() === value.toLowerCase());
    if (word === undefined) throw invalidAttribute(name, `Must be ${words.join(' or ')}`);
    return word;
  };
}

function refuseKms(name: string): never {
  throw new SqsError(
    'UnsupportedOperation',
    `Synod does not encrypt with keys of KMS. Leave ${name} out, and use SqsManagedSseEnabled.`,
  );
}

function invalidAttribute(name: string, reason: string): SqsError {
  return new SqsError('InvalidAttributeValue', `Invalid value for the parameter ${name}. Reason: ${reason}.`);
}
