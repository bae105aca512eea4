/** After a recovery or a restore, groups have gone back by different amounts (RC7). */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { QueueCommand } from '@synod/coordination/queues/queue-commands.ts';
import { queueDirectoryModule } from '@synod/coordination/queues/queue-directory.ts';
import { queuesModule } from '@synod/coordination/queues/queues-module.ts';
import { until } from '@synod/network/test/until.ts';
import { submit } from '../../../src/capabilities/queues/broker/service-calls.ts';
import { stateOf } from '../../member/module-state.ts';
import { queueMember } from './queue-member.ts';

const SETTINGS = { version: 1, isOrdered: false, retentionMs: 60_000, delayMs: 0 };
const LETTER = {
  content: new Uint8Array(16),
  strand: 0,
  priority: 0,
  receives: 0,
  firstReceivedMs: 0,
  ageMs: 0,
  source: 0,
};

/** Group 1 has the queue 1. `remember` tells it what the other groups have lost. */
async function withFirstQueue(context: TestContext) {
  const member = await queueMember(context, { sqs: { groups: 2 } });
  const first = await member.client.queue({}, { 'synod:group': '1' });
  const group = member.services[1]!;
  const remember = (command: object) =>
    submit(group, queuesModule, { module: 'queues', ...command } as QueueCommand);
  return { ...member, first, remember, store: (await stateOf(group, queuesModule)).store };
}

test('RC7 dead letters arrive once, although their group had sent letters with these numbers before', async (context) => {
  const { client, first, remember } = await withFirstQueue(context);
  await remember({
    kind: 'adopt',
    fromGroup: 2,
    letters: [{ sequence: 2, letter: { ...LETTER, queue: 99 } }],
  });
  const source = await client.queue(first.asDeadLetters(1), { 'synod:group': '2' });
  await source.sendAll('a', 'b', 'c');
  assert.equal((await source.receive({ VisibilityTimeout: 0 })).length, 3);
  await until(
    async () => (await source.receive()).length === 0 && (await source.counts()).join() === '0,0,0',
  );
  await until(async () => (await first.counts())[0]! > 0);
  assert.deepEqual(await first.bodies(), ['a', 'b', 'c']);
});

test('RC7 a new queue gets neither the messages nor the deletion of a queue that the directory has lost', async (context) => {
  const { client, remember, store } = await withFirstQueue(context);
  await remember({ kind: 'configure', queue: 2, settings: SETTINGS });
  await remember({
    kind: 'adopt',
    fromGroup: 0,
    letters: [{ sequence: 1, letter: { ...LETTER, queue: 2 } }],
  });
  await remember({ kind: 'drop', queue: 3 });
  for (const body of ['x', 'y']) {
    const queue = await client.queue({}, { 'synod:group': '1' });
    assert.deepEqual(await queue.counts(), [0, 0, 0]);
    await queue.send(body);
    assert.deepEqual(await queue.bodies(), [body]);
  }
  assert.equal(((await client.call('ListQueues'))['QueueUrls'] as string[]).length, 3);
  await until(() => !store.parts.has(2));
});

test('RC7 the messages of a lost queue are removed, also if no queue is created', async (context) => {
  const { remember, store, services } = await withFirstQueue(context);
  await remember({ kind: 'configure', queue: 3, settings: SETTINGS });
  await until(() => !store.parts.has(3), { withinMs: 20_000 });
  const directory = await stateOf(services[0]!, queueDirectoryModule);
  assert.deepEqual([...directory.byId.keys()], [1]);
});

test('RC7 a group takes the settings of the directory, although it has seen their version before', async (context) => {
  const { first, remember, store } = await withFirstQueue(context);
  await remember({ kind: 'configure', queue: 1, settings: { ...SETTINGS, version: 4 } });
  await first.set({ MessageRetentionPeriod: '120' });
  await until(() => store.parts.get(1)!.facts.settings.retentionMs === 120_000, { withinMs: 20_000 });
});
