/** The rules of docs/internals/spec/queues.md, over HTTP. Q27 needs a cluster: see cluster.test.ts. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { until } from '@synod/network/test/until.ts';
import { QueueGroup } from '../../../src/capabilities/queues/broker/queue-group.ts';
import { attribute, entries, invocation } from './queue-client.ts';
import { queueMember, suspendPollTimeouts } from './queue-member.ts';

const { client, pass, untilWaiting, services } = await queueMember({ after });
const INVALID = { code: 'InvalidParameterValue' };
const NOT_HIDDEN = { VisibilityTimeout: 0 };
const MIB = 1024 * 1024;

test('Q1 each receive gives a new handle, and deleting what is gone succeeds', async () => {
  for (const queue of [await client.queue(), await client.fifo()]) {
    await queue.send('a');
    const [first, second] = [await queue.one(NOT_HIDDEN), await queue.one()];
    assert.notEqual(first.ReceiptHandle, second.ReceiptHandle);
    for (const message of [second, second, first]) await queue.delete(message);
    assert.deepEqual(await queue.counts(), [0, 0, 0]);
  }
});

test('Q2 an expired handle deletes in a standard queue, and is refused in a FIFO queue', async () => {
  const [standard, fifo] = [await client.queue(), await client.fifo()];
  for (const queue of [standard, fifo]) await queue.send('a');
  const [one, other] = [await standard.one(), await fifo.one()];
  await pass(600);
  await standard.delete(one);
  await assert.rejects(fifo.delete(other), { ...INVALID, message: /has expired/ });
  assert.deepEqual([await standard.bodies(), await fifo.bodies()], [[], ['a']]);
});

test('Q3 an older handle still changes the visibility and deletes', async () => {
  const queue = await client.queue();
  await queue.send('a');
  const old = await queue.one(NOT_HIDDEN);
  await queue.one();
  await queue.hide(old, 0);
  await queue.one();
  await queue.delete(old);
  assert.deepEqual(await queue.counts(), [0, 0, 0]);
});

test('Q4 changing the visibility succeeds after the timeout, and fails after a deletion or with garbage', async () => {
  const queue = await client.queue();
  await queue.send('a');
  const message = await queue.one();
  await pass(600);
  await queue.hide(message, 100);
  await queue.delete(message);
  await assert.rejects(queue.hide(message, 100), INVALID);
  await assert.rejects(queue.hide({ ReceiptHandle: 'garbage' }, 100), { code: 'ReceiptHandleIsInvalid' });
});

test('Q5 a new timeout counts from its call, for this receive only, and up to 12 hours in all', async () => {
  const queue = await client.queue();
  await queue.send('a');
  const message = await queue.one();
  await pass(500);
  await assert.rejects(queue.hide(message, 43_200 - 499), INVALID);
  await queue.hide(message, 42_600);
  await pass(42_500);
  assert.deepEqual(await queue.bodies(), []);
  await pass(100);
  await queue.one();
  await pass(600);
  await queue.hide(await queue.one(), 43_100);
});

test('Q6 with a timeout of 0 a message stays ready, and its count rises', async () => {
  const queue = await client.fifo();
  await queue.send('a');
  for (const count of ['1', '2', '3'])
    assert.deepEqual(
      (await queue.receive(NOT_HIDDEN)).map(({ Attributes }) => Attributes['ApproximateReceiveCount']),
      [count],
    );
});

test('Q7 a long poll ends with the first message, and each message wakes a poll', async (context) => {
  suspendPollTimeouts(context);
  const queue = await client.queue();
  const poll = queue.bodies({ WaitTimeSeconds: 20 });
  await untilWaiting(queue, 1);
  await queue.send('a');
  assert.deepEqual(await poll, ['a']);
  const polls = Array.from({ length: 10 }, () => queue.one({ WaitTimeSeconds: 20 }));
  await untilWaiting(queue, 10);
  await queue.call('SendMessageBatch', entries(10));
  assert.equal(new Set((await Promise.all(polls)).map(({ MessageId }) => MessageId)).size, 10);
});

test('Q8 the wait time of the request beats that of the queue', async () => {
  const queue = await client.queue({ ReceiveMessageWaitTimeSeconds: 20 });
  const poll = queue.bodies();
  await untilWaiting(queue, 1);
  assert.deepEqual(await queue.bodies({ WaitTimeSeconds: 0 }), []);
  await queue.send('a');
  assert.deepEqual(await poll, ['a']);
});

test('Q9 an empty queue answers without Messages, and writes no log entry', async () => {
  const queue = await client.queue({}, { 'synod:group': 0 });
  const before = services[0]!.status().commitIndex;
  const polls = [0, 1].map((WaitTimeSeconds) => queue.call('ReceiveMessage', { WaitTimeSeconds }));
  assert.deepEqual(await Promise.all(polls), [{}, {}]);
  assert.equal(services[0]!.status().commitIndex, before);
});

test('Q10 a client that hung up in a long poll gets no message', async () => {
  const queue = await client.queue();
  const hangUp = new AbortController();
  const poll = queue.call('ReceiveMessage', { WaitTimeSeconds: 20 }, { signal: hangUp.signal });
  await untilWaiting(queue, 1);
  hangUp.abort();
  await assert.rejects(poll);
  await untilWaiting(queue, 0);
  await queue.send('a');
  assert.equal((await queue.one()).Attributes['ApproximateReceiveCount'], '1');
});

test('Q10 messages go back uncounted if the client hangs up while they are taken', async (context) => {
  const queue = await client.queue();
  await queue.send('a');
  const { submit } = QueueGroup.prototype;
  const released = Promise.withResolvers<void>();
  const holding = context.mock.method(
    QueueGroup.prototype,
    'submit',
    function (this: QueueGroup, command: Parameters<typeof submit>[0]) {
      return released.promise.then(() => submit.call(this, command));
    },
  );
  const hangUp = new AbortController();
  const poll = queue.call('ReceiveMessage', { WaitTimeSeconds: 20 }, { signal: hangUp.signal });
  await until(() => holding.mock.calls.some((call) => call.arguments[0]?.kind === 'take'));
  hangUp.abort();
  await assert.rejects(poll);
  // By the end of another call, the member has seen the connection close.
  await queue.counts();
  released.resolve();
  assert.equal((await queue.one({ WaitTimeSeconds: 20 })).Attributes['ApproximateReceiveCount'], '1');
});

test('Q11 a group in flight gives nothing more', async () => {
  const queue = await client.fifo();
  await queue.sendAll('a1', 'a2');
  const first = await queue.one();
  await queue.sendAll('a3', 'b1');
  assert.deepEqual(await queue.bodies(), ['b1']);
  await queue.delete(first);
  assert.deepEqual(await queue.bodies(), ['a2', 'a3']);
});

test('Q12 one receive empties a group in order, then takes the next', async () => {
  const queue = await client.fifo();
  await queue.sendAll('a1', 'b1', 'c1', 'a2', 'b2', 'a3');
  assert.deepEqual(await queue.bodies({ MaxNumberOfMessages: 4 }), ['a1', 'a2', 'a3', 'b1']);
  assert.deepEqual(await queue.bodies(), ['c1']);
});

test('Q13 the messages of a group before its first hidden one may be received again', async () => {
  const queue = await client.fifo();
  await queue.sendAll('a1', 'a2', 'a3');
  const [first, , third] = await queue.receive();
  await queue.hide(third!, 0);
  assert.deepEqual(await queue.bodies(), []);
  await queue.hide(first!, 0);
  assert.deepEqual(await queue.bodies(), ['a1']);
});

test('Q14 a delayed message does not block its group', async () => {
  const queue = await client.fifo({ DelaySeconds: 300 });
  await queue.send('a1');
  await pass(300);
  await queue.send('a2');
  assert.deepEqual(await queue.bodies(), ['a1']);
});

test('Q15 a FIFO queue refuses the delay of a message, and 0 means its own', async () => {
  const [fifo, standard] = [
    await client.fifo({ DelaySeconds: 300 }),
    await client.queue({ DelaySeconds: 300 }),
  ];
  await assert.rejects(fifo.send('a', { DelaySeconds: 1 }), INVALID);
  for (const queue of [fifo, standard]) await queue.send('a', { DelaySeconds: 0 });
  assert.deepEqual([await fifo.bodies(), await standard.bodies()], [[], ['a']]);
});

test('Q16 a new delay affects the waiting messages of a FIFO queue only, and keeps their order', async () => {
  const [fifo, standard] = [
    await client.fifo({ DelaySeconds: 900 }),
    await client.queue({ DelaySeconds: 900 }),
  ];
  for (const queue of [fifo, standard]) {
    await queue.send('a1');
    await queue.set({ DelaySeconds: 0 });
    await queue.send('a2');
  }
  assert.deepEqual(await fifo.bodies({ WaitTimeSeconds: 20 }), ['a1', 'a2']);
  assert.deepEqual(await standard.bodies(), ['a2']);
});

test('Q17 a duplicate within 300 s is answered as the first send, also after its deletion', async () => {
  const queue = await client.fifo();
  const first = await queue.send('a');
  await queue.delete(await queue.one());
  await pass(200);
  assert.deepEqual(await queue.send('a'), first);
  assert.deepEqual(await queue.bodies(), []);
  await pass(100);
  assert.ok(String((await queue.send('a'))['SequenceNumber']) > String(first['SequenceNumber']));
  assert.deepEqual(await queue.bodies(), ['a']);
});

test('Q18 deduplication spans all groups, unless the queue was created otherwise', async () => {
  const scope = { DeduplicationScope: 'messageGroup' };
  const [created, changed] = [await client.fifo(scope), await client.fifo()];
  await changed.set(scope);
  for (const queue of [created, changed])
    for (const body of ['a1', 'a2', 'b1']) await queue.send(body, { MessageDeduplicationId: 'same' });
  assert.deepEqual([await created.bodies(), await changed.bodies()], [['a1', 'b1'], ['a1']]);
});

test('Q19 a purge takes delayed messages and those in flight, and forgets deduplication ids', async () => {
  const queue = await client.fifo();
  await queue.sendAll('a', 'b');
  const old = await queue.one();
  await queue.set({ DelaySeconds: 300 });
  await queue.send('c');
  assert.deepEqual(await queue.counts(), [1, 1, 1]);
  await queue.call('PurgeQueue');
  await queue.send('a');
  await queue.delete(old);
  await pass(600);
  assert.deepEqual(await queue.bodies(), ['a']);
});

for (const group of [1, 2])
  test(`Q20 the receive after the last one moves a message to its dead-letter queue, from group ${group} to 1`, async () => {
    const dead = await client.queue();
    const queue = await client.queue(dead.asDeadLetters(2), { 'synod:group': group });
    await queue.send('a');
    await queue.one(NOT_HIDDEN);
    const last = await queue.one(NOT_HIDDEN);
    await queue.send('b');
    assert.deepEqual(await dead.counts(), [0, 0, 0]);
    assert.deepEqual(await queue.bodies(), ['b']);
    const letter = await dead.one({ WaitTimeSeconds: 20 });
    assert.equal(letter.MessageId, last.MessageId);
    assert.deepEqual(letter.Attributes, {
      ...last.Attributes,
      ApproximateReceiveCount: '3',
      DeadLetterQueueSourceArn: queue.arn,
    });
  });

test('Q21 a dead letter ages from its first send, but in a FIFO queue from the move', async () => {
  for (const [kind, left] of [
    ['queue', 0],
    ['fifo', 1],
  ] as const) {
    const dead = await client[kind]({ MessageRetentionPeriod: 1_000 });
    const queue = await client[kind](dead.asDeadLetters(1));
    await queue.send('a');
    await queue.one();
    await pass(700);
    await queue.receive();
    assert.deepEqual(await dead.counts(), [1, 0, 0]);
    await pass(400);
    assert.deepEqual(await dead.counts(), [left, 0, 0]);
  }
});

test('Q22 the retention removes messages in flight, and deleting them then succeeds', async () => {
  const queue = await client.fifo({ MessageRetentionPeriod: 300 });
  await queue.send('a1');
  const message = await queue.one();
  await pass(200);
  await queue.send('a2');
  await pass(100);
  assert.deepEqual(await queue.bodies(), ['a2']);
  await queue.delete(message);
});

test('Q23 an entry of a batch fails alone, but some faults fail all', async () => {
  const queue = await client.fifo();
  const good = { Id: 'good', MessageBody: 'a', MessageGroupId: 'g' };
  const beside = (other: object) =>
    queue.call('SendMessageBatch', { Entries: [{ ...good, Id: 'other', ...other }, good] });
  await assert.rejects(beside({ Id: 'a b' }), { code: 'InvalidBatchEntryId' });
  await assert.rejects(beside({ MessageGroupId: undefined }), INVALID);
  await assert.rejects(beside({ MessageBody: 'x'.repeat(MIB) }), { code: 'BatchRequestTooLong' });
  await assert.rejects(queue.call('SendMessageBatch', entries(11)), { code: 'TooManyEntriesInBatchRequest' });
  assert.deepEqual(await queue.counts(), [0, 0, 0]);
  const { Successful, Failed } = await beside({ MessageBody: '\0' });
  assert.partialDeepStrictEqual(Failed, [{ Id: 'other', Code: 'InvalidMessageContents', SenderFault: true }]);
  assert.partialDeepStrictEqual(Successful, [{ Id: 'good', MessageId: (await queue.one()).MessageId }]);
});

test('Q24 a message has at most 1 MiB of UTF-8, with its attributes', async () => {
  const queue = await client.queue();
  const body = 'é'.repeat((MIB - 8) / 2);
  await assert.rejects(queue.send(body, attribute('k', 'vv')), INVALID);
  await queue.send(body, attribute('k', 'v'));
  assert.ok((await queue.one()).Body === body);
});

test('Q25 CR LF comes back unchanged, in XML too', async () => {
  const queue = await client.queue();
  await client.post('Action=SendMessage&MessageBody=%EF%BB%BFa%0D%0A%3Cb%3E+%26', {
    path: `/000000000000/${queue.name}`,
  });
  assert.deepEqual(await queue.bodies(NOT_HIDDEN), ['\ufeffa\r\n<b> &']);
  const { text } = await client.post(`Action=ReceiveMessage&QueueUrl=${queue.name}`);
  assert.match(text, /<Body>\ufeffa&#xD;\n&lt;b&gt; &amp;<\/Body>/);
});

test('Q26 creating a queue again compares the given attributes with the present ones', async () => {
  const queue = await client.queue({ DelaySeconds: 1 });
  await queue.set({ DelaySeconds: 2 });
  const again = (Attributes: object) =>
    client.call(
      'CreateQueue',
      { QueueName: queue.name, Attributes },
      { headers: { host: 'queues.localhost:1' } },
    );
  for (const same of [{}, { DelaySeconds: '02' }, { Policy: '' }])
    assert.deepEqual(await again(same), { QueueUrl: `http://queues.localhost:1/000000000000/${queue.name}` });
  await assert.rejects(again({ DelaySeconds: 1 }), { code: 'QueueAlreadyExists', message: /DelaySeconds/ });
});

test('Q28 a receive with the same attempt id gets the same handles for 15 minutes, unless a message was changed', async () => {
  const queue = await client.fifo();
  await queue.sendAll('a1', 'a2');
  const first = await queue.receive({ ReceiveRequestAttemptId: 'x' });
  await pass(800);
  assert.deepEqual(await queue.receive({ ReceiveRequestAttemptId: 'x' }), first);
  await pass(500);
  assert.deepEqual(await queue.receive({ ReceiveRequestAttemptId: 'x' }), []);
  await pass(100);
  const [, second] = await queue.receive({ ReceiveRequestAttemptId: 'y' });
  await queue.hide(second!, 500);
  assert.deepEqual(await queue.receive({ ReceiveRequestAttemptId: 'y' }), []);
});

test('Q29 a repeated invocation gets the first answer and has no second effect', async () => {
  const queue = await client.queue({}, { 'synod:parts': 2 });
  const twice = async (action: string, input: object, id: string): Promise<void> => {
    const first = await queue.call(action, input, invocation(id));
    assert.deepEqual(await queue.call(action, input, invocation(id)), first);
  };
  await queue.call('PurgeQueue', {}, invocation('purge'));
  // Two different calls are both done even if a client gives them one id.
  for (const MessageBody of ['a', 'b']) await twice('SendMessage', { MessageBody }, 'one');
  for (const id of 'abcdef') await twice('SendMessageBatch', entries(2), id);
  for (const id of 'abcdef') await twice('ReceiveMessage', { AttributeNames: ['All'] }, id);
  await queue.call('PurgeQueue', {}, invocation('purge'));
  assert.deepEqual(await queue.counts(), [8, 6, 0]);
});

test('Q29 the last attempt of an SDK with its default settings still has no second effect', async () => {
  const [standard, fifo] = [await client.queue(), await client.fifo()];
  const attempt = async () => [
    await standard.call('SendMessage', { MessageBody: 'a' }, invocation('send')),
    await standard.call('ReceiveMessage', { VisibilityTimeout: 3600 }, invocation('receive')),
    // The second entry is a duplicate of the first.
    await fifo.call(
      'SendMessageBatch',
      entries(2, { MessageBody: 'a', MessageGroupId: 'g' }),
      invocation('x'),
    ),
  ];
  const first = await attempt();
  // boto3 in its legacy mode: four attempts of 60 s to connect and 60 s to read, their pauses, and one more connection.
  await pass(555);
  assert.deepEqual(await attempt(), first);
  assert.deepEqual([...(await standard.counts()), ...(await fifo.counts())], [0, 1, 0, 1, 0, 0]);
});

test('Q31 the trace header of a request goes with its messages, unless they have their own', async () => {
  const queue = await client.queue();
  const own = { AWSTraceHeader: { DataType: 'String', StringValue: 'Root=own' } };
  const Entries = [
    { Id: 'a', MessageBody: 'a' },
    { Id: 'b', MessageBody: 'b', MessageSystemAttributes: own },
  ];
  const traced = (text: string) => ({ headers: { 'x-amzn-trace-id': text } });
  const { Successful } = await queue.call('SendMessageBatch', { Entries }, traced('Root=1-2-3;Sampled=1'));
  assert.equal(Successful![0]!['MD5OfMessageSystemAttributes'], undefined);
  await queue.call('SendMessage', { MessageBody: 'c' }, traced('x'.repeat(1025)));
  assert.deepEqual(
    (await queue.receive()).map(({ Attributes }) => Attributes['AWSTraceHeader']),
    ['Root=1-2-3;Sampled=1', 'Root=own', undefined],
  );
});
