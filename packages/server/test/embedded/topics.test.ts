/** The SDK's topics and `synod topic`, with and without authentication. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { connect } from '@synod/sdk';
import { TOPIC_ACTIONS } from '../../src/capabilities/queues/topics/topic-actions.ts';
import { queueMember } from '../capabilities/queues/queue-member.ts';

const { endpoint, host, synod: cli } = await queueMember({ after });
const WAIT = { waitSeconds: 20, count: 10 };

test('a worker gets what was published, below a prefix, whoever starts first', async () => {
  await using synod = await connect({ endpoints: [endpoint], prefix: 'shop/' });
  const topic = synod.topic<object>('orders.fifo');
  const [all, large] = [synod.queue<object>('all.fifo'), synod.queue<object>('large')];
  await topic.publish({ total: 0 });
  const filter = { total: [{ numeric: ['>', 100] }] };
  await Promise.all([topic.subscribe('all.fifo', { filter }), topic.subscribe(large, { filter })]);
  await topic.subscribe(all);
  const orders = [{ total: 1, text: '\0\uffff' }, { total: 101 }];
  const ids = [await topic.publish(orders[0]!), await topic.publish(orders[1]!)];
  assert.deepEqual(
    (await all.receive(WAIT)).map(({ data }) => data),
    orders,
  );
  assert.deepEqual(
    (await large.receive(WAIT)).map(({ id }) => id),
    [ids[1]],
  );
  await topic.unsubscribe(all);
  assert.deepEqual(await topic.subscriptions(), [{ queue: 'large', filter, on: 'data' }]);
  assert.match((await cli('topic list')).stdout, /shop--orders.fifo +shop--large +raw +body \{"total"/);
  await assert.rejects(topic.subscribe(all, { filter: { total: 1 } }), {
    name: 'InvalidError',
    message: /an array/,
  });
  for (const tenant of [undefined, [undefined]])
    await assert.rejects(topic.subscribe(all, { filter: { tenant } }), /`filter.tenant(.0)?` is undefined/);
  await assert.rejects(topic.publish({}, { attributes: { size: 5 as never } }), /'size' must have a text/);
  await topic.delete();
  assert.deepEqual(await topic.subscriptions(), []);
});

test('the commands', async () => {
  for (const line of [
    'topic create news',
    'queue create eu',
    'topic subscribe news eu --on-attributes --filter \ufeff{"region":["eu"]}',
    'topic publish news one region=us',
    'topic publish news two region=eu',
    'topic unsubscribe news eu',
    'topic publish news three region=eu',
  ])
    assert.equal((await cli(line)).stderr, '', line);
  assert.equal((await cli('queue receive eu --limit 10 --ack')).stdout, 'two\n');
  assert.match((await cli('topic unsubscribe news eu')).stderr, /not subscribed/);
  assert.match((await cli('topic delete nwes')).stderr, /does not exist/);
});

// The last test, because it enables authentication.
test('each action needs its rights, and subscribing needs them for the topic and the queue', async () => {
  const grants = {
    other: ['readwrite //queue/eu'],
    publisher: ['write //topic/'],
    reader: ['read //topic/', 'write //queue/eu'],
    subscriber: ['read //topic/', 'readwrite //queue/eu'],
  };
  for (const [user, rights] of Object.entries(grants))
    for (const line of [
      `user add ${user}:pw`,
      `role add ${user}`,
      ...rights.map((right) => `role grant-permission ${user} --prefix ${right}`),
      `user grant-role ${user} ${user}`,
    ])
      await cli(line);
  for (const line of ['user add root:pw', 'auth enable']) await cli(line);
  const call = (name: string, action: string, input: object) =>
    host.calls.call({
      service: 'queues',
      action,
      input,
      caller: { kind: 'user', name, authRevision: 1_000 },
    });
  const Endpoint = 'arn:aws:sqs:us-east-1:000000000000:eu';
  const TargetArn = 'arn:aws:sns:us-east-1:000000000000:news';
  const given = {
    TopicArn: 'news',
    ResourceArn: 'news',
    TargetArn,
    Name: 'new',
    Protocol: 'sqs',
    Endpoint,
    TagKeys: ['a'],
  };
  const beyondLooking = async (user: string, looks: RegExp): Promise<string[]> => {
    const input = { ...given, ...(await call('root', 'Subscribe', given)), AttributeName: 'FilterPolicy' };
    const permitted = [];
    for (const action of [...TOPIC_ACTIONS.keys(), 'CheckEventTarget', 'DeliverEvents'])
      if (!/AccessDenied/.test(await call(user, action, input).then(() => '', String)))
        permitted.push(action);
    return permitted.filter((action) => !looks.test(action));
  };
  const looks = /^(Get|List|Describe)/;
  assert.deepEqual(await beyondLooking('other', /^(ListSubscriptions|ListTopics|DescribeTopics)$/), []);
  assert.deepEqual(await call('other', 'DescribeTopics', {}), { Topics: [] });
  assert.deepEqual(await beyondLooking('publisher', looks), ['Publish', 'PublishBatch']);
  assert.deepEqual(await beyondLooking('reader', looks), []);
  assert.deepEqual(await beyondLooking('subscriber', looks), [
    'SetSubscriptionAttributes',
    'Subscribe',
    'Unsubscribe',
  ]);
  await call('root', 'CheckEventTarget', { TargetArn, User: 'publisher' });
  await assert.rejects(call('root', 'CheckEventTarget', { TargetArn, User: 'reader' }), /\/\/topic\/news/);
  await using synod = await connect({ endpoints: [endpoint], user: { name: 'publisher', password: 'pw' } });
  await synod.topic('first.fifo').publish(1);
});
