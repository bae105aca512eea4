/** Topics at one member, over Amazon SNS's API and the calls for events (docs/internals/spec/topics.md). */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { MEMBER_CALLER } from '@synod/coordination';
import { STATUS } from '@synod/network/grpc/status.ts';
import { until } from '@synod/network/test/until.ts';
import { denial, policyOf } from '../tls-policy.ts';
import { invocation, type Message, type TestQueue, type Texts } from './queue-client.ts';
import { queueMember } from './queue-member.ts';
import { attributeFields, messageAttribute, RAW, sns, TestTopic, textsIn } from './topic-client.ts';

const { client, host, pass, metrics, synod } = await queueMember({ after }, { sqs: { groups: 2 } });
const FIFO = { FifoTopic: 'true', ContentBasedDeduplication: 'true' };
const INVALID = { status: 400, code: 'InvalidParameter' };

const inGroup = (group: number, attributes = {}) => client.queue(attributes, { 'synod:group': group });
const own = (action: string, input: object) =>
  host.calls.call({ service: 'queues', action, input, caller: MEMBER_CALLER });

/** All messages, once no letter is on its way. */
async function arrived(queue: TestQueue): Promise<Message[]> {
  await until(async () => !/^synod_queue_outbox_messages\S* [1-9]/m.test(await metrics()));
  return await queue.receive({ MessageAttributeNames: ['All'] });
}

const bodiesIn = async (queue: TestQueue) => (await arrived(queue)).map(({ Body }) => Body);

test('TP1 TP2 a message reaches the queues of all groups once, also if its call is repeated', async () => {
  const topic = await TestTopic.created(client);
  const queues = await Promise.all([
    inGroup(0),
    inGroup(1),
    inGroup(2),
    client.queue({}, { 'synod:parts': 2 }),
  ]);
  await Promise.all(queues.map((queue) => topic.subscribe(queue)));
  const [id] = await topic.publish('a', messageAttribute('kind', 'x'), invocation('one'));
  assert.deepEqual(await topic.publish('a', messageAttribute('kind', 'x'), invocation('one')), [id]);
  for (const queue of queues)
    assert.deepEqual(
      (await arrived(queue)).map(({ MessageId, Body, MessageAttributes }) => [
        MessageId,
        Body,
        MessageAttributes,
      ]),
      [[id, 'a', { kind: { DataType: 'String', StringValue: 'x' } }]],
    );
  assert.match(await metrics(), new RegExp(`queue="${queues[2].name}",event="sent"} 1\n`));
});

test('the envelope has the fields of Amazon SNS, and the text for queues', async () => {
  const [topic, queue] = [await TestTopic.created(client), await inGroup(1)];
  await topic.subscribe(queue, {});
  const fields = { Subject: 'é', MessageStructure: 'json', ...messageAttribute('b', 'AAE=', 'Binary') };
  const [MessageId] = await topic.publish('{"default":"d","sqs":"<\\"q\\">"}', fields);
  const [message] = await arrived(queue);
  const { Timestamp, ...rest } = JSON.parse(message!.Body);
  assert.match(Timestamp, /^\d{4}-.*\.\d{3}Z$/);
  assert.deepEqual(rest, {
    Type: 'Notification',
    MessageId,
    TopicArn: topic.arn,
    Subject: 'é',
    Message: '<"q">',
    UnsubscribeURL: 'https://synod.invalid/?Action=Unsubscribe',
    MessageAttributes: { b: { Type: 'Binary', Value: 'AAE=' } },
  });
  assert.equal(message!.MessageAttributes, undefined);
});

test('TP4 a FIFO topic keeps the order, numbers its messages, and drops duplicates for five minutes', async () => {
  const topic = await TestTopic.created(client, FIFO);
  const [near, far] = [await inGroup(1, { FifoQueue: true }), await inGroup(2, { FifoQueue: true })];
  await Promise.all([topic.subscribe(near), topic.subscribe(far, {})]);
  const answers = [];
  for (const body of 'abac') answers.push(await topic.publish(body, { MessageGroupId: 'g' }));
  assert.deepEqual(answers.splice(2, 1), [answers[0]]);
  assert.ok(answers[0]![1]! < answers[1]![1]! && answers[1]![1]! < answers[2]![1]!);
  const notifications = (await bodiesIn(far)).map((body) => JSON.parse(body));
  assert.deepEqual(
    notifications.map(({ MessageId, SequenceNumber }) => [MessageId, SequenceNumber]),
    answers,
  );
  await pass(301);
  await topic.publish('a', { MessageGroupId: 'g' });
  assert.deepEqual(await bodiesIn(near), [...'abca']);
});

test('filters choose by attributes or by the body, and a change holds for the next message', async () => {
  const topic = await TestTopic.created(client);
  const [big, red] = [await inGroup(1), await inGroup(2)];
  const SubscriptionArn = await topic.subscribe(big, { ...RAW, FilterPolicy: '{"n":[{"numeric":[">",5]}]}' });
  await topic.subscribe(red, {
    ...RAW,
    FilterPolicy: '{"car":{"colour":["red"]}}',
    FilterPolicyScope: 'MessageBody',
  });
  await topic.publish('1', messageAttribute('n', '6', 'Number'));
  await topic.publish('2', messageAttribute('n', '6'));
  await topic.publish('3', messageAttribute('n', '[1,7]', 'String.Array'));
  await sns(client, 'SetSubscriptionAttributes', {
    SubscriptionArn,
    AttributeName: 'FilterPolicy',
    AttributeValue: '{}',
  });
  await topic.publish('{"car":{"colour":"red"}}');
  assert.deepEqual(await bodiesIn(big), ['1', '3', '{"car":{"colour":"red"}}']);
  assert.deepEqual(await bodiesIn(red), ['{"car":{"colour":"red"}}']);
  assert.match(await metrics(), new RegExp(`topic="${topic.name}",event="filtered_out"} 4\n`));
});

test('a message waits for the delay of each queue', async () => {
  const topic = await TestTopic.created(client);
  const queues = await Promise.all([1, 2].map((group) => inGroup(group, { DelaySeconds: 600 })));
  for (const queue of queues) await topic.subscribe(queue);
  await topic.publish('a');
  for (const queue of queues)
    assert.deepEqual([await bodiesIn(queue), await queue.counts()], [[], [0, 0, 1]]);
});

test('a deleted queue holds up no other, and gets messages again when it is back', async () => {
  const topic = await TestTopic.created(client);
  const [gone, other] = [await inGroup(2), await inGroup(2)];
  await Promise.all([topic.subscribe(gone), topic.subscribe(other)]);
  await gone.call('DeleteQueue');
  await topic.publish('a');
  await client.call('CreateQueue', { QueueName: gone.name });
  await topic.publish('b');
  await topic.call('DeleteTopic');
  assert.deepEqual([await bodiesIn(gone), await bodiesIn(other)], [['b'], ['a', 'b']]);
  assert.match(await topic.call('DeleteTopic'), /DeleteTopicResponse/);
  await assert.rejects(topic.publish('c'), { status: 404, code: 'NotFound' });
});

test('an entry of a batch fails alone', async () => {
  const [topic, queue] = [await TestTopic.created(client), await inGroup(1)];
  await topic.subscribe(queue);
  const fields = ['a', '', 'c'].flatMap((text, at) => [
    [`PublishBatchRequestEntries.member.${at + 1}.Id`, `e${at}`],
    [`PublishBatchRequestEntries.member.${at + 1}.Message`, text],
  ]);
  const xml = await topic.call('PublishBatch', Object.fromEntries(fields));
  assert.match(xml, /<Failed><member><Id>e1<.*<Code>InvalidParameter</);
  assert.deepEqual(await bodiesIn(queue), ['a', 'c']);
  await assert.rejects(topic.call('PublishBatch', { PublishBatchRequestEntries: '' }), {
    code: 'EmptyBatchRequest',
  });
});

test('a list has pages, in which no subscription is lost', async () => {
  const queue = await inGroup(1);
  const topics = await Promise.all(Array.from({ length: 101 }, () => TestTopic.created(client)));
  const arns = await Promise.all(topics.map((topic) => topic.subscribe(queue)));
  const first = await sns(client, 'ListSubscriptions');
  const second = await sns(client, 'ListSubscriptions', { NextToken: textsIn(first, 'NextToken')[0]! });
  assert.deepEqual([textsIn(first, 'Owner').length, textsIn(second, 'NextToken')], [100, []]);
  const listed = textsIn(first + second, 'SubscriptionArn').filter((arn) => arns.includes(arn));
  assert.deepEqual(listed.sort(), arns.sort());
  await Promise.all(topics.map((topic) => topic.call('DeleteTopic')));
});

test('bad input, and what is not offered, is refused with its cause', async () => {
  const [topic, fifo] = [
    await TestTopic.created(client),
    await TestTopic.created(client, { FifoTopic: 'true' }),
  ];
  const [queue, ordered] = [await inGroup(1), await client.fifo()];
  assert.equal(await topic.subscribe(queue), await topic.subscribe(queue, {}));
  const create = (attributes: Texts, Name = 'other') =>
    sns(client, 'CreateTopic', { Name, ...attributeFields(attributes) });
  const cases: [() => Promise<unknown>, RegExp, object?][] = [
    [() => create({}, 'a b'), /Topic Name/],
    [() => create({}, 'other.fifo'), /FifoTopic/],
    [() => create({ constructor: 'x' }), /no attribute constructor/],
    [() => create({ KmsMasterKeyId: 'alias/aws/sns' }), /encrypt/],
    [() => create({ MaximumMessageSize: '1048577' }), /between 1024 and 1048576/],
    [() => create({ Policy: policyOf(denial('sns:*', topic.arn)) }), /not the topic other/],
    [() => create({ Policy: policyOf(denial('sqs:*', '*')) }), /which no topic has/],
    [() => create({ DisplayName: 'x' }, topic.name), /different attributes/],
    [() => create({ Policy: '{"Statement":{"Effect":"Deny"}}' }), /would not enforce.*\/\/topic\/other/],
    [() => topic.call('Subscribe', { Protocol: 'https', Endpoint: 'https://localhost' }), /only to queues/],
    [() => topic.subscribe({ arn: `${queue.arn}-none` }), /does not exist/],
    [() => topic.subscribe(ordered), /FIFO/],
    [() => topic.subscribe(queue, { RawMessageDelivery: 'false' }), /different attributes/],
    [() => fifo.subscribe(queue, { RedrivePolicy: '{"deadLetterTargetArn":"x"}' }), /never gives up/],
    [() => topic.publish('x'.repeat(256 * 1024 + 1)), /too long/],
    [() => topic.publish('\u0001'), /characters/],
    [() => topic.publish('a', { Subject: 'a\nb' }), /Subject/],
    [() => topic.publish('{"sqs":"a"}', { MessageStructure: 'json' }), /No default/],
    [() => topic.publish('a', { MessageDeduplicationId: 'a' }), /Only a FIFO/],
    [() => topic.publish('a', { TopicArn: queue.arn }), /not the ARN of a topic/],
    [() => fifo.publish('a'), /MessageGroupId/],
    [() => fifo.publish('a', { MessageGroupId: 'g' }), /ContentBasedDeduplication/],
    [
      () => topic.publish('a', messageAttribute('n', 'x', 'Number')),
      /number/,
      { code: 'ParameterValueInvalid' },
    ],
    [() => topic.call('AddPermission'), /roles/, { code: 'InvalidAction' }],
    [
      () => sns(client, 'ListTagsForResource', { ResourceArn: 'none' }),
      /exist/,
      { code: 'ResourceNotFound' },
    ],
  ];
  for (const [call, message, error = INVALID] of cases) await assert.rejects(call(), { ...error, message });
  await topic.publish('"'.repeat(256 * 1024));
});

test('MaximumMessageSize raises and lowers the limit of a message and of a batch', async () => {
  const topic = await TestTopic.created(client, { MaximumMessageSize: String(2 ** 20) });
  const [raw, enveloped] = [await inGroup(1), await inGroup(2)];
  await topic.subscribe(raw);
  await topic.subscribe(enveloped, {});
  const text = `${'"'.repeat(2 ** 16)}${'x'.repeat(2 ** 20 - 2 ** 16)}`;
  await topic.publish(text);
  assert.ok((await bodiesIn(raw))[0] === text);
  assert.ok(JSON.parse((await bodiesIn(enveloped))[0]!).Message === text);
  await topic.call('SetTopicAttributes', { AttributeName: 'MaximumMessageSize', AttributeValue: '1024' });
  await assert.rejects(topic.publish('x'.repeat(1025)), { ...INVALID, message: /1024 bytes/ });
  const entries = [1, 2].flatMap((at) => [
    [`PublishBatchRequestEntries.member.${at}.Id`, `e${at}`],
    [`PublishBatchRequestEntries.member.${at}.Message`, 'x'.repeat(513)],
  ]);
  await assert.rejects(topic.call('PublishBatch', Object.fromEntries(entries)), {
    code: 'BatchRequestTooLong',
  });
});

test('a topic takes more attributes and characters than SendMessage does', async () => {
  const [topic, enveloped, raw] = [await TestTopic.created(client), await inGroup(1), await inGroup(1)];
  await topic.subscribe(enveloped, {});
  await topic.publish('\u001b\uffff');
  const [body = ''] = await bodiesIn(enveloped);
  assert.match(body, /"Message":"\\u001b\\uffff"/);
  await topic.subscribe(raw);
  const names = ['AWS.SNS.SMS.SMSType', ...Array.from({ length: 400 }, (_, at) => `a${at}`)];
  await topic.publish(
    'a',
    Object.assign({}, ...names.map((name, at) => messageAttribute(name, 'v', 'String', at + 1))),
  );
  assert.equal(Object.keys(JSON.parse((await bodiesIn(enveloped))[0]!).MessageAttributes).length, 401);
  assert.equal(Object.keys((await arrived(raw))[0]!.MessageAttributes!).length, 401);
});

test('a policy that requires TLS denies the plain calls that it names, and can be removed', async () => {
  const denied = { status: 403, message: /without TLS/ };
  const [topic, queue] = [await TestTopic.created(client), await inGroup(1)];
  await topic.subscribe(queue);
  const Policy = policyOf(denial('sqs:SendMessage', queue.arn), denial('sqs:*', `${queue.arn}-other`));
  await queue.call('SetQueueAttributes', { Attributes: { Policy } });
  await assert.rejects(
    queue.call('SendMessageBatch', { Entries: [{ Id: 'a', MessageBody: 'a' }] }),
    /without TLS/,
  );
  assert.match((await synod(`queue send ${queue.name} a`)).stderr, /without TLS/);
  await topic.publish('from the topic');
  assert.deepEqual(await bodiesIn(queue), ['from the topic']);
  await queue.call('SetQueueAttributes', { Attributes: { Policy: policyOf(denial('SQS:*', undefined)) } });
  await assert.rejects(queue.receive(), /without TLS/);
  await assert.rejects(
    queue.call('SetQueueAttributes', { Attributes: { Policy: '', DelaySeconds: '1' } }),
    /without TLS/,
  );
  await queue.call('SetQueueAttributes', { Attributes: { Policy: '' } });
  await queue.receive();

  const setPolicy = (AttributeValue: string) =>
    topic.call('SetTopicAttributes', { AttributeName: 'Policy', AttributeValue });
  await setPolicy(policyOf(denial('sns:Publish', topic.arn)));
  await assert.rejects(topic.publish('a'), { ...denied, code: 'AuthorizationError' });
  assert.match(await topic.call('GetTopicAttributes'), /SecureTransport/);
  await setPolicy(policyOf(denial('sns:*', topic.arn)));
  await assert.rejects(topic.call('DeleteTopic'), denied);
  await setPolicy('');
  await topic.publish('a');
});

test("each action in Amazon's models works under its own service, or is refused as not implemented", async () => {
  const versions: Texts = { sqs: '2012-11-05', sns: '2010-03-31', sts: '2011-06-15' };
  const rows = readFileSync(join(import.meta.dirname, 'wire/actions.tsv'), 'utf8')
    .trim()
    .split('\n')
    .slice(1);
  for (const row of rows) {
    const [service = '', action, isImplemented] = row.split('\t');
    const { text } = await client.post(`Action=${action}&Version=${versions[service]}`);
    assert.match(text, new RegExp(`xmlns="[^"]*${versions[service]}/"`), row);
    assert.equal(/InvalidAction.*does not implement/.test(text), isImplemented === 'no', row);
    assert.equal(text.includes('InvalidAction'), isImplemented === 'no', row);
  }
  const { text } = await client.post('Action=GetCallerIdentity');
  assert.deepEqual(textsIn(text, 'Account'), ['000000000000']);
});

test('TP3 an event arrives once in each queue, however late it is brought again', async () => {
  const topic = await TestTopic.created(client);
  const [direct, subscribed] = [await inGroup(2, { FifoQueue: true }), await inGroup(2)];
  await topic.subscribe(subscribed);
  const deliver = async (Source: string, ...sequences: number[]) => {
    const Events = sequences.map((Sequence) => ({
      Sequence,
      Body: Source + Sequence,
      Group: 'é '.repeat(99),
    }));
    for (const { arn } of [topic, direct]) await own('DeliverEvents', { TargetArn: arn, Source, Events });
  };
  await deliver('a', 0, 2);
  await pass(3_600);
  await deliver('a', 0, 2, 3);
  await deliver('a', 2);
  await deliver('b', 2);
  for (const queue of [direct, subscribed]) assert.deepEqual(await bodiesIn(queue), ['a0', 'a2', 'a3', 'b2']);
  await assert.rejects(deliver('a', 5, 4), /Sequence/);
  for (const { arn } of [topic, direct]) {
    assert.deepEqual(await own('CheckEventTarget', { TargetArn: arn }), {});
    for (const action of ['CheckEventTarget', 'DeliverEvents'])
      await assert.rejects(own(action, { TargetArn: arn.replace(/(?=\w+(\.fifo)?$)/, 'x'), Source: 'a' }), {
        status: STATUS.notFound,
      });
  }
});
