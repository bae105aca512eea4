/** The actions that read and change the attributes, tags and policy of a queue. */

import { parseJsonInput } from '../../../host/json-input.ts';
import { TLS_STATEMENTS_SINCE } from '../../../services/access-keys/tls-statements.ts';
import { MessageCounts } from '../broker/message-counts.ts';
import { changesTls, refuseUnenforced, statementsOf } from '../model/access-policy.ts';
import {
  allowsSource,
  mergeAttributes,
  type QueueAttributes,
  readAttributes,
  ruleOf,
} from '../model/queue-attributes.ts';
import { type DefinedQueue, deadLettersOf } from '../model/queue-definition.ts';
import { arnOf, isFifoName } from '../model/queue-names.ts';
import { changedPlacement, checkTags } from '../model/queue-tags.ts';
import { invalidValue, missing, type SqsError } from '../model/sqs-error.ts';
import { type ActionCall, demand, permittedName } from './action-call.ts';

type Pairs = [string, string][];
type Statements = Record<string, unknown>[];

/** The actions that the owner of a queue may share. */
const SHARED_ACTIONS = [
  '*',
  'SendMessage',
  'ReceiveMessage',
  'DeleteMessage',
  'ChangeMessageVisibility',
  'GetQueueAttributes',
  'GetQueueUrl',
  'ListDeadLetterSourceQueues',
  'PurgeQueue',
];

export async function getQueueAttributes(call: ActionCall): Promise<object> {
  const { broker, settings } = call.member;
  const queue = await broker.current(permittedName(call, 'read or write'));
  const counts = await MessageCounts.of(broker, [queue]);
  const { attributes, createdMs, modifiedMs } = queue.definition;
  const all = {
    QueueArn: arnOf(settings, queue.name),
    ApproximateNumberOfMessages: counts.sum(queue, 'ready'),
    ApproximateNumberOfMessagesNotVisible: counts.sum(queue, 'inFlight'),
    ApproximateNumberOfMessagesDelayed: counts.sum(queue, 'delayed'),
    CreatedTimestamp: Math.floor(createdMs / 1000),
    LastModifiedTimestamp: Math.floor(modifiedMs / 1000),
    ...attributes,
    // The operator may have withdrawn the declaration.
    ...(!settings.isEncryptedAtRest && { SqsManagedSseEnabled: 'false' }),
  };
  const names = call.input.texts('AttributeNames');
  for (const name of names) if (name !== 'All' && !Object.hasOwn(all, name)) ruleOf(name, queue.isFifo);
  const asked = Object.entries(all).filter(([name]) => names.includes('All') || names.includes(name));
  return asked.length === 0
    ? {}
    : { Attributes: Object.fromEntries(asked.map(([name, value]) => [name, String(value)])) };
}

export function setQueueAttributes(call: ActionCall): Promise<undefined> {
  if (!call.input.has('Attributes')) throw missing('Attributes');
  return changeAttributes(call, () => call.input.textPairs('Attributes'));
}

export async function listQueueTags(call: ActionCall): Promise<object> {
  const { definition } = await call.member.broker.current(permittedName(call, 'read or write'));
  return Object.keys(definition.tags).length === 0 ? {} : { Tags: definition.tags };
}

export function tagQueue(call: ActionCall): Promise<undefined> {
  const given = call.input.textPairs('Tags');
  if (given.length === 0) throw missing('Tags');
  return changeTags(call, (tags) => [...tags, ...given]);
}

export function untagQueue(call: ActionCall): Promise<undefined> {
  const keys = call.input.requiredTexts('TagKeys');
  return changeTags(call, (tags) => tags.filter(([key]) => !keys.includes(key)));
}

export function addPermission(call: ActionCall): Promise<undefined> {
  const label = call.input.requiredText('Label');
  if (!/^[\w-]{1,80}$/.test(label))
    throw invalidValue('Label', label, 'Must have 1 to 80 letters, digits, hyphens and underscores');
  const principals = call.input.requiredTexts('AWSAccountIds').map((account) => {
    if (!/^\d{12}$/.test(account)) throw invalidValue('AWSAccountIds', account, 'Must have 12 digits');
    return `arn:aws:iam::${account}:root`;
  });
  const actions = call.input.requiredTexts('Actions').map((action) => {
    if (!SHARED_ACTIONS.includes(action))
      throw invalidValue('Actions', action, `Must be one of ${SHARED_ACTIONS.join(', ')}`);
    return `SQS:${action}`;
  });
  return changeStatements(call, (statements, arn) => {
    if (statements.some(({ Sid }) => Sid === label)) throw invalidValue('Label', label, 'Already exists');
    return [
      ...statements,
      {
        Sid: label,
        Effect: 'Allow',
        Principal: { AWS: oneOrAll(principals) },
        Action: oneOrAll(actions),
        Resource: arn,
      },
    ];
  });
}

export function removePermission(call: ActionCall): Promise<undefined> {
  const label = call.input.requiredText('Label');
  return changeStatements(call, (statements) => {
    if (!statements.some(({ Sid }) => Sid === label))
      throw invalidValue('Label', label, 'The policy has no such label');
    return statements.filter(({ Sid }) => Sid !== label);
  });
}

/** The dead-letter queue that these attributes give to a queue. @throws SqsError if it cannot be one */
export function deadLetterTarget(
  call: ActionCall,
  source: string,
  attributes: QueueAttributes,
): DefinedQueue | undefined {
  const name = deadLettersOf(attributes)?.name;
  if (name === undefined) return undefined;
  demand(call, name, 'write');
  const target = call.member.broker.named(name);
  const invalid = (reason: string): SqsError =>
    invalidValue('RedrivePolicy', attributes.RedrivePolicy, reason);
  if (name === source) throw invalid('A queue cannot be its own dead-letter queue');
  if (target === undefined) throw invalid('Dead letter target does not exist');
  if (target.isFifo !== isFifoName(source)) throw invalid('Both queues must be FIFO queues, or neither');
  if (!allowsSource(target.definition.attributes, source))
    throw invalid(`The RedriveAllowPolicy of ${name} does not allow this queue`);
  return target;
}

/** @throws SqsError if the changes ask for a policy that would not be enforced */
export function checkQueuePolicy({ member }: ActionCall, name: string, changes: QueueAttributes): void {
  const [next, present] = [changes.Policy, member.broker.named(name)?.definition.attributes.Policy];
  refuseUnenforced({ next, present, account: member.settings.account, owner: { kind: 'queue', name } });
  if (changesTls(next, present))
    member.broker.demandVersion(TLS_STATEMENTS_SINCE, 'A policy that requires TLS');
}

async function changeAttributes(
  call: ActionCall,
  changesOf: (queue: DefinedQueue) => Pairs,
): Promise<undefined> {
  await call.member.broker.change(permittedName(call, 'readwrite'), (queue) => {
    const { name, isFifo, definition } = queue;
    const changes = readAttributes(changesOf(queue), isFifo, call.member.settings.isEncryptedAtRest);
    deadLetterTarget(call, name, changes);
    checkQueuePolicy(call, name, changes);
    return {
      ...definition,
      attributes: mergeAttributes(definition.attributes, changes),
      modifiedMs: call.member.broker.time.nowMs(),
    };
  });
}

function changeStatements(
  call: ActionCall,
  change: (statements: Statements, arn: string) => Statements,
): Promise<undefined> {
  return changeAttributes(call, ({ name, definition }) => {
    const arn = arnOf(call.member.settings, name);
    const policy = parseJsonInput(definition.attributes.Policy ?? '') ?? {
      Version: '2008-10-17',
      Id: `${arn}/SQSDefaultPolicy`,
    };
    const statements = change(statementsOf(policy), arn);
    return [['Policy', statements.length === 0 ? '' : JSON.stringify({ ...policy, Statement: statements })]];
  });
}

async function changeTags(call: ActionCall, change: (tags: Pairs) => Pairs): Promise<undefined> {
  await call.member.broker.change(permittedName(call, 'readwrite'), ({ definition }) => {
    const tags = Object.fromEntries(change(Object.entries(definition.tags)));
    checkTags(tags);
    const fixed = changedPlacement(definition.tags, tags);
    if (fixed !== undefined) throw invalidValue('Tags', fixed, 'This tag is fixed when the queue is created');
    return { ...definition, tags };
  });
}

function oneOrAll(values: readonly string[]): string | readonly string[] {
  const [first] = values;
  return first !== undefined && values.length === 1 ? first : values;
}
