/** Queues in a cluster whose members stop and start. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import { persistently, until } from '@synod/network/test/until.ts';
import { GroupCopies } from '../../../src/capabilities/queues/broker/group-copies.ts';
import { run } from '../../cli/client/recorded-terminal.ts';
import { stateOf } from '../../member/module-state.ts';
import { TestCluster } from '../../member/test-cluster.ts';
import { invocation, type Refused, TestQueue } from './queue-client.ts';
import { ANY_PORT, clientAt, queueMember } from './queue-member.ts';

test('Q27 groups, counts and ids hold at every member and over a restart; without a majority the answer is 503', async (context) => {
  const cluster = await TestCluster.started(context, { sqs: ANY_PORT });
  const { name } = await clientAt(cluster.members[0]!).fifo();
  const at = (place: number): TestQueue => new TestQueue(clientAt(cluster.members[place]!), name);
  const poll = at(2).call('ReceiveMessage', { WaitTimeSeconds: 20 }, invocation('poll'));
  await at(1).sendAll('a1', 'a2');
  const first = await poll;
  await Promise.all(cluster.members.map((member) => cluster.stop(member)));
  await cluster.startAll();
  await at(0).send('a1');
  assert.deepEqual([await at(0).bodies(), await at(2).counts()], [[], [1, 1, 0]]);
  assert.deepEqual(await at(1).call('ReceiveMessage', {}, invocation('poll')), first);
  await cluster.stop(cluster.members[2]!);
  await at(0).delete(first.Messages![0]!);
  assert.deepEqual(await at(1).bodies(), ['a2']);
  await cluster.stop(cluster.members[1]!);
  const calls = [
    at(0).send('b'),
    at(0).receive(),
    at(0).client.call('GetQueueUrl', { QueueName: 'unknown' }),
  ];
  await Promise.all(
    calls.map((call) => assert.rejects(call, ({ answer }: Refused) => answer.status === 503)),
  );
});

test('while a restore has dropped the messages of a copy, no client finds its queues empty', async (context) => {
  const { client, services, pass, metrics, untilWaiting } = await queueMember(context, {
    sqs: { groups: 2 },
  });
  const [full, empty] = [
    await client.queue({}, { 'synod:group': '1' }),
    await client.queue({}, { 'synod:group': '1' }),
  ];
  await client.queue({}, { 'synod:parts': '2' });
  await full.sendAll('a');
  await pass(1);
  const poll = empty.call('ReceiveMessage', { WaitTimeSeconds: 20 });
  await untilWaiting(empty, 1);
  const state = await stateOf(services[1]!, queuesModule);
  state.beforeCommit();
  state.unload();
  const asked = context.mock.method(GroupCopies.prototype, 'routeTo');
  const counts = full.counts();
  await until(() => asked.mock.callCount() > 12);
  assert.doesNotMatch(await metrics(), /^synod_queue_messages/m);
  state.load();
  assert.deepEqual([await counts, await full.bodies()], [[1, 0, 0], ['a']]);
  await empty.send('b');
  assert.equal((await poll).Messages![0]!.Body, 'b');
});

test('a full store refuses sends, leaves keys alone, and takes sends again once it is emptied', async (context) => {
  const { client, synod } = await queueMember(context, { storeBytesMax: 1_000_000 });
  const queue = await client.queue();
  const send = () => queue.send('x'.repeat(100_000));
  await assert.rejects(
    until(() => send().then(() => false)),
    { code: 'RequestThrottled', message: /quota-backend-bytes/ },
  );
  assert.equal((await synod('put a 1')).code, 0);
  for (const message of await queue.receive()) await queue.delete(message);
  await until(() => send().catch(() => false));
});

test('a member that is first asked for queues under the alarm CORRUPT serves them once it is cleared', async (context) => {
  const cluster = await TestCluster.started(context, { size: 1, electionTimeoutMs: 1_000 });
  const { client, config, running } = cluster.members[0]!;
  const alarm = (action: bigint) =>
    persistently(() =>
      client.call('Maintenance', 'Alarm', { action, alarm: 2n, memberID: BigInt(`0x${config.memberId}`) }),
    );
  const create = () => run([`--endpoints=127.0.0.1:${running!.clientPorts[0]}`, 'queue', 'create', 'mail']);
  await alarm(1n);
  assert.match((await create()).stderr, /alarm CORRUPT names this member/);
  await alarm(2n);
  await until(async () => (await create()).code === 0, { withinMs: 30_000 });
});
