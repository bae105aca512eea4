/** Every limit from both sides, every error with its form on the wire, and bad input. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, mock, test } from 'node:test';
import { IN_FLIGHT_MAX } from '@synod/coordination/queues/limits.ts';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import { ACTIONS } from '../../../src/capabilities/queues/actions/action-list.ts';
import { stateOf } from '../../member/module-state.ts';
import { attribute, entries, Refused } from './queue-client.ts';
import { queueMember } from './queue-member.ts';
import { signed } from './signing.ts';

const { client, services, synod } = await queueMember({ after }, { sqs: { hasCooldowns: true } });
const [queue, fifo, dead, changing] = [
  await client.queue(),
  await client.fifo(),
  await client.queue(),
  await client.queue(),
];
const MIB = 1024 * 1024;
const VALUE = 'InvalidParameterValue';
const x = (length: number): string => 'x'.repeat(length);
const many = <Item>(length: number, item: Item): Item[] => new Array(length).fill(item);
const mapOf = (length: number, value: unknown): object =>
  Object.fromEntries(many(length, value).map((one, at) => [`k${at}`, one]));
const policy = (Statement: unknown) => changing.set({ Policy: JSON.stringify({ Statement }) });

async function receiveOne(input: object) {
  await queue.send('a');
  return await queue.one(input);
}

async function startMove(input: object) {
  const source = await client.queue();
  await changing.set(source.asDeadLetters(1));
  return await client.call('StartMessageMoveTask', { SourceArn: source.arn, ...input });
}

/** What it limits, its lowest and highest value, the call, and the errors above and below. */
type Limit = [
  string,
  number | undefined,
  number,
  (value: number) => Promise<unknown>,
  above?: string,
  below?: string,
];

const ofQueue = (name: string, min: number, max: number): Limit => [
  `${name} of a queue`,
  min,
  max,
  (n) => changing.set({ [name]: n }),
  'InvalidAttributeValue',
];
const ofBatch = (action: string): Limit => [
  `entries of ${action}`,
  1,
  10,
  (n) => queue.call(action, entries(n)),
  'TooManyEntriesInBatchRequest',
  'EmptyBatchRequest',
];

const LIMITS: Limit[] = [
  ofQueue('VisibilityTimeout', 0, 43_200),
  ofQueue('KmsDataKeyReusePeriodSeconds', 60, 86_400),
  ofQueue('DelaySeconds', 0, 900),
  ofQueue('MessageRetentionPeriod', 60, 1_209_600),
  ofQueue('MaximumMessageSize', 1024, MIB),
  ofQueue('ReceiveMessageWaitTimeSeconds', 0, 20),
  ...['SendMessageBatch', 'DeleteMessageBatch', 'ChangeMessageVisibilityBatch'].map(ofBatch),
  ['a name', 1, 80, (n) => client.call('CreateQueue', { QueueName: x(n) })],
  [
    'a name before .fifo',
    1,
    75,
    (n) => client.call('CreateQueue', { QueueName: `${x(n)}.fifo`, Attributes: { FifoQueue: true } }),
  ],
  ['maxReceiveCount', 1, 1000, (n) => changing.set(dead.asDeadLetters(n))],
  [
    'sourceQueueArns',
    1,
    10,
    (n) =>
      changing.set({
        RedriveAllowPolicy: JSON.stringify({
          redrivePermission: 'byQueue',
          sourceQueueArns: many(n, queue.arn),
        }),
      }),
  ],
  ['a body', 1, MIB, (n) => dead.send(x(n)), VALUE, 'MissingParameter'],
  [
    'a body in a queue for small ones',
    undefined,
    1024,
    async (n) => (await client.queue({ MaximumMessageSize: 1024 })).send(x(n)),
  ],
  [
    'half a batch',
    undefined,
    MIB / 2,
    (n) => dead.call('SendMessageBatch', entries(2, { MessageBody: x(n) })),
    'BatchRequestTooLong',
  ],
  ['a request', undefined, 7 * MIB, (n) => client.call('ListQueues', Buffer.from('{}'.padEnd(n)))],
  [
    'the Id of an entry',
    1,
    80,
    (n) => queue.call('SendMessageBatch', entries(1, { Id: x(n) })),
    'InvalidBatchEntryId',
  ],
  ['DelaySeconds', 0, 900, (n) => queue.send('a', { DelaySeconds: n })],
  [
    'message attributes',
    undefined,
    10,
    (n) => queue.send('a', { MessageAttributes: mapOf(n, { DataType: 'Binary', BinaryValue: 'AA==' }) }),
  ],
  ['the name of an attribute', 1, 256, (n) => queue.send('a', attribute(x(n), 'v'))],
  ['the label of a type', 1, 249, (n) => queue.send('a', attribute('k', 'v', `String.${x(n)}`))],
  [
    'a trace header',
    1,
    1024,
    (n) =>
      queue.send('a', {
        MessageSystemAttributes: { AWSTraceHeader: { DataType: 'String', StringValue: x(n) } },
      }),
  ],
  ['a priority', 0, 9, (n) => queue.send('a', attribute('synod.priority', String(n), 'Number'))],
  [
    'a long delay in days',
    undefined,
    3650,
    (n) => queue.send('a', attribute('synod.not-before', String(Date.now() + n * 86_400_000))),
  ],
  ['MessageGroupId', 1, 128, (n) => fifo.send('a', { MessageGroupId: x(n) })],
  ['MessageDeduplicationId', 1, 128, (n) => fifo.send('a', { MessageDeduplicationId: x(n) })],
  ['ReceiveRequestAttemptId', 1, 128, (n) => fifo.receive({ ReceiveRequestAttemptId: x(n) })],
  ['MaxNumberOfMessages', 1, 10, (n) => receiveOne({ MaxNumberOfMessages: n })],
  ['WaitTimeSeconds', 0, 20, (n) => receiveOne({ WaitTimeSeconds: n })],
  ['VisibilityTimeout of a receive', 0, 43_200, (n) => receiveOne({ VisibilityTimeout: n })],
  [
    'a changed VisibilityTimeout',
    0,
    43_200,
    async (n) => queue.hide(await receiveOne({ VisibilityTimeout: 0 }), n),
  ],
  ...['ListQueues', 'ListDeadLetterSourceQueues', 'PeekMessages'].map(
    (action): Limit => [`results of ${action}`, 1, 1000, (n) => queue.call(action, { MaxResults: n })],
  ),
  [
    'results of ListMessageMoveTasks',
    1,
    10,
    (n) => client.call('ListMessageMoveTasks', { SourceArn: dead.arn, MaxResults: n }),
  ],
  ['moves a second', 1, 500, (n) => startMove({ MaxNumberOfMessagesPerSecond: n })],
  ['tags', 1, 50, (n) => dead.call('TagQueue', { Tags: mapOf(n, 'v') }), VALUE, 'MissingParameter'],
  ['the key of a tag', 1, 128, (n) => queue.call('TagQueue', { Tags: { [x(n)]: 'v' } })],
  ['the value of a tag', undefined, 256, (n) => queue.call('TagQueue', { Tags: { k: x(n) } })],
  ['the group of a queue', 0, 16, (n) => client.queue({}, { 'synod:group': n })],
  [
    'a Label',
    1,
    80,
    (n) => queue.call('AddPermission', { Label: x(n), AWSAccountIds: ['0'.repeat(12)], Actions: ['*'] }),
    VALUE,
    'MissingParameter',
  ],
  [
    'the digits of an account',
    12,
    12,
    (n) => queue.call('AddPermission', { Label: 'l', AWSAccountIds: ['0'.repeat(n)], Actions: ['*'] }),
  ],
  [
    'actions of a statement',
    undefined,
    7,
    (n) => policy({ Effect: 'Allow', Action: many(n, 'SQS:*') }),
    'OverLimit',
  ],
  [
    'principals',
    undefined,
    50,
    (n) => policy({ Effect: 'Allow', Principal: { AWS: many(n, '0'.repeat(12)) } }),
    'OverLimit',
  ],
  ['statements', undefined, 20, (n) => policy(many(n, { Effect: 'Allow' })), 'OverLimit'],
  ['a policy', undefined, 8192, (n) => changing.set({ Policy: '{}'.padEnd(n) }), 'OverLimit'],
];

for (const [what, min, max, call, above = VALUE, below = above] of LIMITS)
  test(`the limit of ${what}: ${min ?? 0} to ${max}`, async () => {
    await assert.rejects(call(max + 1), { code: above });
    if (min !== undefined) await assert.rejects(call(min - 1), { code: below });
    for (const value of new Set([min ?? max, max])) await call(value);
  });

test('the limit of messages in flight: a standard queue refuses, and a FIFO queue gives nothing', async () => {
  const { store } = await stateOf(services[1]!, queuesModule);
  for (const kind of ['queue', 'fifo'] as const) {
    const full = await client[kind]();
    await full.sendAll('a', 'b');
    [...store.parts.values()].at(-1)!.counts.inFlight = IN_FLIGHT_MAX - 1;
    assert.deepEqual(await full.bodies(), ['a']);
    if (kind === 'fifo') assert.deepEqual(await full.bodies(), []);
    else await assert.rejects(full.bodies(), { code: 'OverLimit' });
  }
});

/** A call while every linearizable read fails with this code, or throws without one. */
function whileReadsFail(code?: string): Promise<unknown> {
  const { ask } = services[0]!;
  const failing = mock.method(services[0]!, 'ask', (...call: { complete(result: object): void }[]) => {
    // The member's own timers make local reads meanwhile.
    if (!call[1]) return Reflect.apply(ask, services[0], call);
    assert.ok(code);
    call[3]!.complete({ kind: 'serviceFailure', code });
  });
  return client.call('ListQueues').finally(() => failing.mock.restore());
}

async function withAccessKey(changes: object, atMs?: number): Promise<unknown> {
  await synod('user add signer --no-password');
  const key = JSON.parse((await synod('access-key add signer -w json')).stdout);
  return await client
    .call('ListQueues', {}, signed({ ...key, ...changes }, 'ListQueues', {}, atMs))
    .finally(() => synod('user delete signer'));
}

/** By error: a call that gets it, and what its text must name. */
const CAUSES: Record<string, [() => Promise<unknown>, RegExp]> = {
  QueueDoesNotExist: [() => client.call('GetQueueUrl', { QueueName: 'none' }), /does not exist/],
  QueueNameExists: [
    () => client.call('CreateQueue', { QueueName: queue.name, Attributes: { DelaySeconds: 5 } }),
    /DelaySeconds/,
  ],
  QueueDeletedRecently: [
    () =>
      client
        .queue()
        .then((gone) =>
          gone.call('DeleteQueue').then(() => client.call('CreateQueue', { QueueName: gone.name })),
        ),
    /60 seconds/,
  ],
  InvalidParameterValue: [() => queue.send('a', { DelaySeconds: 1.5 }), /1\.5.*DelaySeconds.*900/],
  MissingParameter: [() => client.call('SendMessage'), /QueueUrl/],
  InvalidAttributeName: [() => queue.set({ ContentBasedDeduplication: true }), /ContentBasedDeduplication/],
  InvalidAttributeValue: [() => fifo.set({ FifoQueue: false }), /FifoQueue/],
  InvalidMessageContents: [() => queue.send('\ud800'), /#x20 to #xD7FF/],
  ReceiptHandleIsInvalid: [async () => dead.delete(await receiveOne({})), /r1\./],
  TooManyEntriesInBatchRequest: [() => queue.call('SendMessageBatch', entries(11)), /10.*11/],
  EmptyBatchRequest: [() => queue.call('SendMessageBatch'), /one SendMessageBatchRequestEntry/],
  BatchEntryIdsNotDistinct: [() => queue.call('SendMessageBatch', entries(2, { Id: 'twin' })), /twin/],
  InvalidBatchEntryId: [() => queue.call('SendMessageBatch', entries(1, { Id: '.' })), /80/],
  BatchRequestTooLong: [
    () => queue.call('SendMessageBatch', entries(2, { MessageBody: x(600_000) })),
    /1048576.*1200000/,
  ],
  PurgeQueueInProgress: [
    () => dead.call('PurgeQueue').then(() => dead.call('PurgeQueue')),
    /queue q\d+ .*60 seconds/,
  ],
  OverLimit: [() => policy(many(21, {})), /20/],
  ResourceNotFoundException: [() => startMove({ DestinationArn: `${queue.arn}-none` }), /DestinationArn/],
  UnsupportedOperation: [() => queue.set({ KmsMasterKeyId: 'alias/aws/sqs' }), /encrypt/],
  InvalidAddress: [() => client.call('PurgeQueue', { QueueUrl: 'no url' }), /no url/],
  InvalidSecurity: [() => withAccessKey({ id: '' }), /access-key add/],
  SignatureDoesNotMatch: [() => withAccessKey({ secret: 'wrong' }), /secret/],
  InvalidClientTokenId: [() => withAccessKey({ id: 'STRANGER' }), /STRANGER/],
  RequestExpired: [() => withAccessKey({}, Date.now() - 901_000), /Z.*Z/],
  RequestThrottled: [() => whileReadsFail('tooManyRequests'), /slowly/],
  InvalidAction: [
    () => client.post('Action=Dance').then((answer) => Promise.reject(new Refused(answer))),
    /<Code>InvalidAction<.*Dance/,
  ],
  UnknownOperationException: [() => client.call('constructor'), /constructor/],
  ServiceUnavailable: [() => whileReadsFail('timeout'), /Try again/],
  InternalFailure: [() => whileReadsFail(), /log/],
};

for (const row of readFileSync(new URL('./wire/sqs-errors.tsv', import.meta.url), 'utf8')
  .trim()
  .split('\n')
  .slice(1)) {
  const [name, type, code, status, fault] = row.split('\t');
  test(`the error ${name}`, async () => {
    const [cause, names] = CAUSES[name!]!;
    await assert.rejects(cause(), ({ answer }: Refused) => {
      assert.deepEqual(
        [answer.status, answer.headers['x-amzn-query-error']],
        [Number(status), `${code};${fault}`],
      );
      assert.ok(answer.headers.date && answer.headers['x-amzn-requestid']);
      assert.match(answer.text, names);
      if (name !== 'InvalidAction') assert.equal(JSON.parse(answer.text).__type, type);
      return true;
    });
  });
}

test('a URL without a name is a missing queue, as at AWS', async () => {
  await assert.rejects(client.call('PurgeQueue', { QueueUrl: `http://${queue.name}` }), {
    code: 'NonExistentQueue',
  });
});

test('garbage gets a short error in both forms', async () => {
  for (const text of [
    '{',
    '[]',
    'null',
    '\xff\xfe',
    '%',
    '&'.repeat(5000),
    `{"a":${'['.repeat(MIB)}${']'.repeat(MIB)}}`,
    `Action${'.1'.repeat(50_000)}=x`,
  ]) {
    const body = Buffer.from(text, 'latin1');
    await assert.rejects(client.call('ListQueues', body), { code: VALUE });
    const answer = await client.post(body);
    assert.ok([400, 404].includes(answer.status) && answer.text.length < 1000, answer.text);
  }
});

test('names, types and values of attributes follow their rules', async () => {
  for (const name of ['.a', 'a.', 'a..b', 'AWS.x', 'amazon.x', 'a b'])
    await assert.rejects(queue.send('a', attribute(name, 'v')), { code: VALUE });
  for (const [value, type] of [
    ['', 'String'],
    ['\0', 'String'],
    ['v', 'Number'],
    ['v', 'Binary'],
    ['v', 'Text'],
  ] as const)
    await assert.rejects(queue.send('a', attribute('k', value, type)), { code: VALUE });
});

test('no action meets a bug, whatever type its parameters have', async () => {
  const names =
    'QueueName MessageBody Attributes AttributeNames MessageAttributes Entries Tags TagKeys ReceiptHandle SourceArn TaskHandle NextToken Label Actions'.split(
      ' ',
    );
  for (const action of [...ACTIONS.keys()].filter((name) => name !== 'DeleteQueue'))
    for (const value of [null, -1, '__proto__', [null], [{ Id: 'a', MessageBody: [] }], { toString: null }])
      await queue
        .call(action, Object.fromEntries(names.map((name) => [name, value])))
        .catch(({ answer }: Refused) => assert.ok(answer.status < 500, `${action} ${JSON.stringify(value)}`));
});
