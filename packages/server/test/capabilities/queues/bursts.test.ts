/** Calls of the client library that share a request. */
import assert from 'node:assert/strict';
import { after, type TestContext, test } from 'node:test';
import { STATUS } from '@synod/network/grpc/status.ts';
import { connect } from '@synod/sdk';
import { type OwnCall, OwnCallError } from '../../../src/host/own-calls.ts';
import { queueMember } from './queue-member.ts';

const { host, endpoint } = await queueMember({ after });
const serve = host.calls.call.bind(host.calls);
const asEarlierRelease = (call: OwnCall) => serve({ ...call, action: 'Unknown' });
let queues = 0;

async function losingTheAnswer(call: OwnCall): Promise<never> {
  await serve(call);
  throw new OwnCallError(STATUS.unavailable, 'lost');
}

/** These take the place of the member. */
async function application(context: TestContext, { onBurst = serve, onSendJobs = serve } = {}) {
  const actions: string[] = [];
  context.mock.method(host.calls, 'call', (call: OwnCall) => {
    if (/^(Send|Finish)/.test(call.action)) actions.push(call.action);
    if (call.action === 'SendJobs') return onSendJobs(call);
    return call.action.endsWith('Burst') ? onBurst(call) : serve(call);
  });
  const synod = await connect(endpoint);
  context.after(() => synod.close());
  const queue = synod.queue<string>(`queue-${++queues}`, { format: 'text' });
  const send = (...texts: string[]) => Promise.allSettled(texts.map((text) => queue.send(text)));
  const bodies = async () => (await queue.receive({ count: 10 })).map(({ body }) => body).sort();
  return { synod, actions, queue, send, bodies };
}

test('jobs and their results share requests, and each keeps its own result', async (context) => {
  const { actions, queue } = await application(context);
  const ids = Array.from({ length: 40 }, (_, at) => `${at}`);
  await Promise.all(ids.map((id) => queue.send(id, { id })));
  assert.deepEqual(actions.splice(0), ['SendJobs', 'SendJobs']);
  await queue.work(({ data }) => data, { concurrency: 10 });
  assert.deepEqual(await Promise.all(ids.map((id) => queue.result(id))), ids);
  assert.ok(actions.includes('FinishMessageBurst') && actions.length < 20, `${actions}`);
});

test('a refused call gets its own error, and the others succeed', async (context) => {
  const { actions, send, bodies } = await application(context);
  const [, refused] = await send('a', '\0', 'b');
  assert.match(`${(refused as PromiseRejectedResult).reason}`, /InvalidMessageContents/);
  assert.deepEqual(
    [actions, await bodies()],
    [
      ['SendJobs', 'SendMessageBurst', 'SendMessage'],
      ['a', 'b'],
    ],
  );
});

test('sends whose answer is lost have no second effect, and get the ids of their messages', async (context) => {
  let attempts = 0;
  const { queue } = await application(context, {
    onSendJobs: (call) => (++attempts > 1 ? serve(call) : losingTheAnswer(call)),
  });
  const sent = await Promise.all([queue.send('a'), queue.send('a')]);
  assert.deepEqual([attempts, (await queue.receive({ count: 10 })).map(({ id }) => id)], [2, sent]);
  attempts = 0;
  assert.equal(await queue.trySend('b', { id: 'b' }), true);
});

test('a burst whose answer is lost has no second effect, also if it then meets an earlier release', async (context) => {
  let attempts = 0;
  const { actions, send, bodies } = await application(context, {
    onSendJobs: asEarlierRelease,
    onBurst: (call) => (++attempts > 2 ? asEarlierRelease(call) : losingTheAnswer(call)),
  });
  await send('a', 'a');
  await send('b', 'c');
  assert.deepEqual([attempts, actions.length, await bodies()], [3, 8, ['a', 'a', 'b', 'c']]);
});

test('a call of a burst cannot name another queue, and a burst has a limit', async (context) => {
  const { queue, bodies } = await application(context);
  await bodies();
  const burst = (count: number) => {
    const Calls = Array(count).fill({ Input: { QueueUrl: 'queue-1', MessageBody: 'a' } });
    return serve({
      service: 'queues',
      action: 'SendMessageBurst',
      input: { QueueUrl: queue.name, Calls },
      caller: undefined,
    });
  };
  await burst(1);
  await assert.rejects(burst(33), /at most 32/);
  assert.deepEqual(await bodies(), ['a']);
});

test('the grace of close() covers sends that have not left yet', async (context) => {
  const { synod, send } = await application(context);
  const [sent] = await Promise.all([send('a', 'b'), synod.close({ graceMs: 30_000 })]);
  assert.deepEqual(
    sent.map(({ status }) => status),
    ['fulfilled', 'fulfilled'],
  );
});
