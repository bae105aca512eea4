/** Lists, move tasks, what Synod adds to the API, the command line, and rights. */

import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { after, test } from 'node:test';
import { inspect } from 'node:util';
import { until } from '@synod/network/test/until.ts';
import { connect, op, when } from '@synod/sdk';
import { ACTIONS } from '../../../src/capabilities/queues/actions/action-list.ts';
import { Signers } from '../../../src/capabilities/queues/http/signers.ts';
import type { SqsSettings } from '../../../src/capabilities/queues/model/settings.ts';
import { openSecret, sealSecret } from '../../../src/services/access-keys/secret-seal.ts';
import { accepted, refused } from '../../config/read.ts';
import { attribute, entries, type TestQueue, type Texts } from './queue-client.ts';
import { queueMember } from './queue-member.ts';
import { signed, type TestKey } from './signing.ts';

const { client, pass, synod, endpoint, metrics, member, services } = await queueMember({ after });
const INVALID = { code: 'InvalidParameterValue' };

async function collect<Item>(items: AsyncIterable<Item>, pick: (item: Item) => string): Promise<string[]> {
  const all: string[] = [];
  for await (const item of items) all.push(pick(item));
  return all;
}

async function endOfTask({ arn }: TestQueue): Promise<Texts> {
  const task = async (): Promise<Texts> =>
    (await client.call('ListMessageMoveTasks', { SourceArn: arn })).Results![0]!;
  await until(async () => !(await task())['Status']!.endsWith('ING'));
  return await task();
}

test('lists come in pages, by name', async () => {
  for (const QueueName of ['page-c', 'page-a', 'page-b', 'Page-d', 'pag', 'pagf'])
    await client.call('CreateQueue', { QueueName });
  const urls = (...names: string[]) =>
    names.map((name) => `http://127.0.0.1:${client.port}/000000000000/page-${name}`);
  const { QueueUrls, NextToken } = await client.call('ListQueues', {
    QueueNamePrefix: 'page',
    MaxResults: 2,
  });
  assert.deepEqual(QueueUrls, urls('a', 'b'));
  assert.deepEqual(await client.call('ListQueues', { QueueNamePrefix: 'page', MaxResults: 2, NextToken }), {
    QueueUrls: urls('c'),
  });
});

test('the habits of clients are accepted: empty maps as lists, nulls, other paths, and attempt ids in any queue', async () => {
  const queue = await client.queue({ KmsMasterKeyId: '', KmsDataKeyReusePeriodSeconds: 300 });
  await queue.send('a', {
    MessageAttributes: [],
    DelaySeconds: null,
    QueueUrl: `https://other.test/queue/${queue.name}/`,
  });
  const { ReceiptHandle } = await queue.one({ ReceiveRequestAttemptId: 'x', MaxNumberOfMessages: '1' });
  await queue.call(
    'DeleteMessage',
    { ReceiptHandle },
    { path: '/queue/any', headers: { accept: 'application/json' } },
  );
  assert.deepEqual(await queue.counts(), [0, 0, 0]);
});

test('the MD5 of attributes is the one that AWS gives, and a type may have a label with dots', async () => {
  const queue = await client.queue();
  const md5Of = async (value: string) =>
    String((await queue.send('foo', attribute('X'.repeat(3), value)))['MD5OfMessageAttributes']);
  assert.equal(await md5Of('xxx'), '37819bc3d58fcdbf7bc9aa49ff38a4e6');
  await queue.send('foo', attribute('timestamp', '1493147359900', 'Number.java.lang.Long'));
});

test('concurrent changes of one queue all count', async () => {
  const queue = await client.queue();
  const keys = ['__proto__', ...'abcdefg'];
  await Promise.all(keys.map((key) => queue.call('TagQueue', { Tags: { [key]: '' } })));
  assert.deepEqual(Object.keys((await queue.call('ListQueueTags'))['Tags'] as object).sort(), keys);
});

test('a deleted queue ends its long polls, and its handles do nothing in its successor', async () => {
  const queue = await client.queue();
  await queue.send('old');
  const old = await queue.one();
  const poll = assert.rejects(queue.receive({ WaitTimeSeconds: 20 }), { code: 'NonExistentQueue' });
  await queue.call('DeleteQueue');
  await poll;
  await client.call('CreateQueue', { QueueName: queue.name });
  await assert.rejects(queue.delete(old), { code: 'ReceiptHandleIsInvalid' });
  assert.deepEqual(await queue.counts(), [0, 0, 0]);
});

test('a dead-letter queue must exist, be of the same kind and allow its source; without it, messages stay', async () => {
  const [queue, dead] = [await client.queue(), await client.queue()];
  for (const wrong of [
    queue,
    await client.fifo(),
    await client.queue({ RedriveAllowPolicy: '{"redrivePermission":"denyAll"}' }),
  ])
    await assert.rejects(queue.set(wrong.asDeadLetters(1)), INVALID);
  await queue.set(dead.asDeadLetters(1));
  await dead.call('DeleteQueue');
  await assert.rejects(client.queue(dead.asDeadLetters(1)), INVALID);
  await queue.send('a');
  for (let round = 0; round < 3; round++) await queue.one({ VisibilityTimeout: 0 });
});

test('a move task brings each dead letter back to its own source, with a new count', async () => {
  const dead = await client.queue();
  const sources = [
    await client.queue(dead.asDeadLetters(1)),
    await client.queue(dead.asDeadLetters(1), { 'synod:group': 0 }),
  ];
  for (const source of sources) {
    await source.send(source.name);
    await source.one({ VisibilityTimeout: 0 });
    await source.receive();
  }
  await until(async () => (await dead.counts())[0] === 2);
  assert.equal((await synod(`queue redrive ${dead.name}`)).stdout, 'Messages moved: 2\n');
  for (const source of sources)
    assert.partialDeepStrictEqual(await source.one({ WaitTimeSeconds: 20 }), {
      Body: source.name,
      Attributes: { ApproximateReceiveCount: '1' },
    });
});

test('a move task fails at a message without a source, and can be cancelled', async () => {
  const dead = await client.queue();
  const queue = await client.queue(dead.asDeadLetters(1));
  for (let round = 0; round < 6; round++) await dead.call('SendMessageBatch', entries(10));
  await client.call('StartMessageMoveTask', { SourceArn: dead.arn });
  assert.equal((await endOfTask(dead))['FailureReason'], 'CouldNotDetermineMessageSource');
  const slowly = { SourceArn: dead.arn, DestinationArn: queue.arn, MaxNumberOfMessagesPerSecond: 1 };
  const handle = await client.call('StartMessageMoveTask', slowly);
  await assert.rejects(client.call('StartMessageMoveTask', slowly), INVALID);
  await client.call('CancelMessageMoveTask', handle);
  const { Status, ApproximateNumberOfMessagesMoved: moved } = await endOfTask(dead);
  assert.deepEqual(
    [Status, (await queue.counts())[0], (await dead.counts())[0]],
    ['CANCELLED', moved, 60 - Number(moved)],
  );
});

test('higher priorities come first, but never overtake in a group', async () => {
  for (const [kind, order] of [
    ['queue', ['a9', 'b5', 'a0']],
    ['fifo', ['b5', 'a0', 'a9']],
  ] as const) {
    const queue = await client[kind]();
    for (const body of ['a0', 'b5', 'a9'])
      await queue.send(body, attribute('synod.priority', body[1]!, 'Number'));
    assert.deepEqual(await queue.bodies(), order);
  }
});

test('the groups of a standard queue take turns', async () => {
  const queue = await client.queue();
  for (const body of ['a1', 'a2', 'a3', 'b1', 'b2']) await queue.send(body, { MessageGroupId: body[0] });
  assert.deepEqual(await queue.bodies(), ['a1', 'b1', 'a2', 'b2', 'a3']);
});

test('a long delay may exceed the retention, and its time needs a zone', async () => {
  const queue = await client.queue();
  const month = 30 * 86_400;
  await assert.rejects(queue.send('a', attribute('synod.not-before', '2020-01-01T00:00:00')), INVALID);
  await queue.send('past', attribute('synod.not-before', '2020-01-01T00:00:00+01:00'));
  await queue.send('later', attribute('synod.not-before', new Date(Date.now() + month * 1000).toISOString()));
  assert.deepEqual(await queue.bodies(), ['past']);
  await pass(month - 100);
  assert.deepEqual(await queue.counts(), [0, 0, 1]);
  await pass(100);
  assert.deepEqual(await queue.bodies(), ['later']);
});

test('U5 fences rise, and a fenced queue refuses older handles', async () => {
  const queue = await client.queue({}, { 'synod:fenced': true });
  await queue.send('a');
  const asked = { AttributeNames: ['SynodFence'], VisibilityTimeout: 0 };
  const [old, latest] = [await queue.one(asked), await queue.one(asked)];
  assert.ok(Number(latest.Attributes['SynodFence']) > Number(old.Attributes['SynodFence']));
  assert.equal(latest.ReceiptHandle.split('.')[4], latest.Attributes['SynodFence']);
  await assert.rejects(queue.delete(old), INVALID);
  await assert.rejects(queue.hide(old, 5), INVALID);
  await queue.delete(latest);
});

test('a transaction deletes a message and writes a key, both or neither', async () => {
  await using keys = await connect(endpoint);
  const queue = await client.queue({}, { 'synod:group': 0 });
  await queue.send('a');
  const [old, latest] = [await queue.one({ VisibilityTimeout: 0 }), await queue.one()].map(
    ({ ReceiptHandle }) => `/synod.queues/${ReceiptHandle}`,
  );
  const commit = async (receipt: string, condition = when('other').isMissing()) =>
    (
      await keys.transaction({
        if: [when(receipt).exists(), condition],
        do: [op.put('result', 'a'), op.delete(receipt)],
      })
    ).succeeded;
  assert.deepEqual(
    [
      await commit(old!),
      await commit(latest!, when('other').exists()),
      await keys.get(old!),
      await keys.count({ prefix: '' }),
    ],
    [false, false, undefined, 0],
  );
  assert.match((await keys.get(latest!))!.value, /"Body":"a"/);
  assert.deepEqual(
    [await commit(latest!), await commit(latest!), (await keys.get('result'))?.version, await queue.counts()],
    [true, false, 1, [0, 0, 0]],
  );
  await assert.rejects(keys.transaction({ do: [op.put(latest!, 'x')] }), /can only ask/);
  await assert.rejects(keys.put(latest!, 'x'), /only in a transaction/);
  await assert.rejects(keys.delete(latest!), /only in a transaction/);
});

test('a range shows the messages of all parts in pages, and receives none', async () => {
  await using keys = await connect(endpoint);
  const queue = await client.queue({}, { 'synod:parts': 2 });
  await Promise.all(Array.from({ length: 120 }, () => queue.call('SendMessageBatch', entries(10))));
  const found = await collect(
    keys.list({ prefix: `/synod.queues/${queue.name}/` }),
    ({ value }) => JSON.parse(value).MessageId,
  );
  assert.deepEqual([found.length, new Set(found).size], [1200, 1200]);
  assert.deepEqual(await collect(keys.queue(queue.name).peek(), ({ id }) => id), found);
  assert.deepEqual(await queue.counts(), [1200, 0, 0]);
});

test('the command line and the metrics', async () => {
  await synod('queue create cli VisibilityTimeout=600');
  await synod('queue send cli', Buffer.from('\ufeffgrüße', 'utf16le'));
  await synod('queue send cli later --delay 48h');
  await synod('queue send cli first --priority 3');
  const [handle, body] = (await synod('queue receive cli')).stdout.split('\n');
  assert.equal(body, 'first');
  assert.match(
    (await synod('queue peek cli')).stdout,
    /ready +0 +gr.+e\n.*delayed +0 +later\n.*inFlight +1 +first\n$/,
  );
  assert.match((await synod('queue list cli')).stdout, /\ncli +1 +1 +1 +\d+s +1\n$/);
  await synod(`queue ack cli ${handle}`);
  assert.equal((await synod('queue receive cli --ack')).stdout, Buffer.from('grüße\n').toString('latin1'));
  const page = await metrics();
  assert.match(page, /synod_queue_messages\{queue="cli",state="delayed"\} 1\n/);
  assert.match(page, /synod_queue_events_total\{queue="cli",event="deleted"\} 2\n/);
  const manual = readFileSync(new URL('../../../../../docs/use/queues.md', import.meta.url), 'utf8');
  for (const [, name] of page.matchAll(/^# TYPE (synod_queue\w+)/gm))
    assert.ok(manual.includes(`\`${name}\``), name);
  await synod('queue set cli DelaySeconds=7');
  assert.match((await synod('queue get cli')).stdout, /DelaySeconds +7\n/);
  await synod('queue delete cli');
  assert.match((await synod('queue purge cli')).stderr, /does not exist/);
});

test('jobs on the command line', async () => {
  const said = async (line: string): Promise<string> => (await synod(`queue ${line}`)).stdout;
  await said('create work');
  assert.deepEqual([await said('send work 1 --id a'), await said('send work 2 --id a')], ['a\n', 'a\n']);
  await using keys = await connect(endpoint);
  const [message] = await keys.queue('work').receive();
  await message!.fail('no \u001b[2Jpaper\nin tray 2', { final: true });
  await said('limit work 100 --per 1m');
  await said('pause work');
  assert.match(await said('list work'), /\nwork +0 .* 1 failed, paused, at most 100 in 60s\n/);
  assert.match(await said('failed work'), /\na +1 +no {2}\[2Jpaper\n$/);
  assert.match(await said('job work a'), /^State: failed\n[\s\S]*Body: 1\n.*\n.*paper\n {2}in tray 2\n$/);
  assert.equal(await said('retry work --failed'), 'Jobs retried: 1\n');
  assert.match((await synod('queue retry work a')).stderr, /no job a that has failed/);
  assert.equal(await said('remove work a'), 'Jobs removed: 1\n');
  assert.match((await synod('queue remove work')).stderr, /either an id or --failed/);
});

test('a dead letter that is moved to another queue stays failed in its own, and runs in the other', async () => {
  await using app = await connect(endpoint);
  const [own, other] = [app.queue('own', { attempts: 1 }), app.queue('other', { withKeys: true })];
  await other.work(() => 'mended');
  await own.send(1, { id: 'a' });
  await (await own.receive())[0]!.fail('no');
  await synod('queue redrive own-dead --to other');
  await until(async () => (await other.job('a'))?.result === 'mended');
  await until(async () => (await own.job('a'))?.state === 'failed');
  await assert.rejects(own.result('a'), { code: 'JOB_FAILED' });
});

test('the last page of dead letters names no next one, although a later one was removed', async () => {
  await using app = await connect(endpoint);
  const queue = app.queue('paged', { attempts: 1 });
  for (const id of ['a', 'b']) await queue.send(1, { id });
  for (const message of await queue.receive({ count: 2 })) await message.fail('no');
  await queue.remove('b');
  assert.deepEqual(Object.keys(await client.call('ListFailedJobs', { QueueUrl: 'paged' })), ['Jobs']);
});

test('failed jobs are removed page by page, and a job that fails meanwhile stays', async () => {
  await using app = await connect(endpoint);
  const queue = app.queue('swept', { attempts: 1 });
  const fail = async (id: string): Promise<void> => {
    await queue.send(1, { id });
    await (await queue.receive())[0]!.fail('no');
  };
  const remove = (NextToken?: unknown) =>
    client.call('RemoveFailedJobs', { QueueUrl: 'swept', MaxResults: 2, NextToken });
  for (const id of ['a', 'b', 'c']) await fail(id);
  const first = await remove();
  assert.equal(first['Count'], 2);
  await fail('late');
  await assert.rejects(remove('1-2'), INVALID);
  assert.deepEqual(await remove(first['NextToken']), { Count: 1 });
  const states = await Promise.all(['a', 'b', 'c', 'late'].map(async (id) => (await queue.job(id))?.state));
  assert.deepEqual(states, [undefined, undefined, undefined, 'failed']);
});

test('without access keys, other machines and web pages are refused', async () => {
  for (const headers of [
    { origin: 'https://page.test' },
    { 'sec-fetch-site': 'cross-site' },
    { host: 'rebound.test' },
  ])
    await assert.rejects(client.call('ListQueues', {}, { headers }), {
      code: 'InvalidSecurity',
    });
  const request = { socket: { remoteAddress: '192.0.2.1' }, headers: {} } as IncomingMessage;
  const find = (flags: string) =>
    new Signers(
      services[0]!,
      { byId: new Map() },
      { sqs: accepted(flags).capabilities['queues'] as SqsSettings, accessKeyPassphrases: [] },
    ).find(request, Buffer.of());
  await assert.rejects(find(''), /--sqs-allow-unsigned/);
  assert.equal((await find('--sqs-allow-unsigned')).sender, '192.0.2.1');
});

test('passphrases are read however their file was saved, and each of them opens its secrets', () => {
  const lines = ['n'.repeat(32), 'o'.repeat(32)];
  const saved = `\ufeff# new first\r\n${lines.join(' \r\n')}\r\n\r\n`;
  for (const file of [lines.join('\n'), Buffer.from(saved), Buffer.from(saved, 'utf16le')])
    assert.deepEqual(
      accepted('--access-key-file=/key', { files: { '/key': file } }).accessKeyPassphrases,
      lines,
    );
  assert.match(refused('--access-key-file=/key', { files: { '/key': 'n'.repeat(31) } }).message, /openssl/);
  const owner = { id: 'ID', user: 'u' };
  const key = { ...owner, createdMs: 0, sealedSecret: sealSecret(lines[1]!, owner, 'secret') };
  assert.deepEqual(
    [openSecret(lines, key), openSecret([lines[0]!], key), openSecret(lines, { ...key, user: 'root' })],
    ['secret', undefined, undefined],
  );
});

// The last test, because it enables authentication.
test('an access key has the rights of its user, and ends with that user', async () => {
  const [queue, other] = [await client.queue(), await client.queue()];
  const keys: Record<string, TestKey> = {};
  for (const right of ['read', 'write', 'readwrite']) {
    for (const line of [
      `user add ${right}:pw`,
      `role add ${right}`,
      `role grant-permission ${right} ${right} //queue/${queue.name}`,
      `user grant-role ${right} ${right}`,
    ])
      await synod(line);
    keys[right] = JSON.parse((await synod(`access-key add ${right} -w json`)).stdout);
  }
  for (const line of ['user add root:pw', 'auth enable']) await synod(line);
  const call = (user: string, action: string, input: object) =>
    client.call(action, input, signed(keys[user]!, action, input));
  const permitted = async (user: string, { name, arn }: TestQueue): Promise<string[]> => {
    const TaskHandle = btoa(JSON.stringify({ taskId: 't', sourceArn: arn }));
    const input = {
      QueueUrl: name,
      QueueName: name,
      SourceArn: arn,
      TaskHandle,
      Attributes: {},
      Tags: { a: 'b' },
      TagKeys: ['a'],
      Label: 'l',
      Actions: ['*'],
      AWSAccountIds: ['1'.repeat(12)],
    };
    const codes = await Promise.all(
      [...ACTIONS.keys()].map((action) => call(user, action, input).catch(({ code }) => code)),
    );
    return [...ACTIONS.keys()].filter((_, at) => codes[at] !== 'AccessDenied');
  };
  const beyondSettings = (actions: string[]): string[] =>
    actions.filter((action) => !/^(Get|List|Describe|Create)/.test(action));
  assert.deepEqual(await permitted('readwrite', other), ['ListQueues', 'DescribeQueues']);
  assert.deepEqual(beyondSettings(await permitted('read', queue)), ['PeekMessages']);
  assert.deepEqual(beyondSettings(await permitted('write', queue)), [
    'SendMessage',
    'SendMessageBatch',
    'SendJob',
    'SendJobs',
  ]);
  await synod('--user root:pw role grant-permission write write //queue/early');
  await using sender = await connect({ endpoints: endpoint, user: { name: 'write', password: 'pw' } });
  await assert.rejects(
    sender.queue('early', { visibilitySeconds: 5 }).send(1),
    /readwrite for the key \/\/queue\/early.*A sender needs only write/,
  );
  await sender.queue('early').send(1);
  for (const text of [inspect(sender, { depth: null }), JSON.stringify(sender.queue('early'))])
    assert.doesNotMatch(text, /password|token/);
  assert.deepEqual(await call('read', 'ListQueues', {}), {
    QueueUrls: [`http://127.0.0.1/000000000000/${queue.name}`],
  });
  await assert.rejects(
    call('readwrite', 'SetQueueAttributes', { QueueUrl: queue.name, Attributes: other.asDeadLetters(1) }),
    { code: 'AccessDenied' },
  );
  const signature = signed(keys['readwrite']!, 'ReceiveMessage', { QueueUrl: queue.name });
  await assert.rejects(queue.call('PurgeQueue', {}, signature), { code: 'SignatureDoesNotMatch' });
  await assert.rejects(other.call('ReceiveMessage', {}, signature), { code: 'SignatureDoesNotMatch' });
  assert.equal((await synod(`--user write:pw queue send ${queue.name} a`)).code, 0);
  for (const line of [
    `queue receive ${queue.name}`,
    `get --prefix /synod.queues/${queue.name}/`,
    'access-key add write',
    'access-key list',
  ])
    for (const user of ['--user write:pw ', ''])
      assert.match((await synod(user + line)).stderr, /permission|user name is empty/);
  assert.deepEqual(await permitted('readwrite', queue), [...ACTIONS.keys()]);
  await synod(`--user root:pw queue delete ${queue.name}`);
  await assert.rejects(call('write', 'CreateQueue', { QueueName: queue.name }), { code: 'AccessDenied' });
  for (const line of ['user delete read', 'user add read:pw', `access-key delete ${keys['write']!.id}`])
    await synod(`--user root:pw ${line}`);
  for (const user of ['read', 'write'])
    await assert.rejects(call(user, 'ListQueues', {}), { code: 'InvalidClientTokenId' });
  const journal = Buffer.concat(
    globSync(`${member.config.dataDirectory}/journal/*.log`).map((file) => readFileSync(file)),
  );
  assert.deepEqual(
    [journal.includes(keys['read']!.id), journal.includes(keys['read']!.secret)],
    [true, false],
  );
});
