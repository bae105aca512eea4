/** Jobs as an operator meets them: in health, in the metrics, and after a restore. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STATUS } from '@synod/network/grpc/status.ts';
import { until } from '@synod/network/test/until.ts';
import { connect } from '@synod/sdk';
import { type OwnCall, OwnCallError } from '../../../src/host/own-calls.ts';
import { backUp, restoredCluster, temporaryDirectory } from '../../backup/test-backups.ts';
import { ANY_PORT, queueMember } from './queue-member.ts';

const DAY_SECONDS = 86_400;

test('health and a metric warn a day before a waiting job is deleted, and the remedy ends that', async (context) => {
  const { endpoint, synod: command, metrics, pass } = await queueMember(context);
  await using synod = await connect(endpoint);
  await synod.queue('mail').send(1);
  await synod.queue('brief', { retentionSeconds: 3_600 }).send(1);
  const failing = synod.queue('failing', { attempts: 1 });
  await failing.send(1);
  await (await failing.receive())[0]!.fail('no');
  await command('queue set failing-dead MessageRetentionPeriod=345600');
  const warnings = async () => (await command('health')).stdout.match(/The queue \S+ deletes.*/g) ?? [];
  await pass(3_000);
  assert.deepEqual(await warnings(), []);
  await pass(3 * DAY_SECONDS);
  assert.match((await warnings()).join('\n'), /^The queue mail deletes its oldest message in 23 h[^\n]*$/);
  assert.match(await metrics(), /synod_queue_retention_used_ratio\{queue="mail"\} 0\.75\d/);
  const [, remedy] = /`synod (queue set mail .*?)`/s.exec((await command('health')).stdout)!;
  await command(remedy!);
  assert.deepEqual(await warnings(), []);
});

test('an older dead letter does not hide the warning for the jobs of its queue', async (context) => {
  const { endpoint, synod: command, pass } = await queueMember(context);
  await using synod = await connect(endpoint);
  await synod.queue('slow').counts();
  const fast = synod.queue('fast', { attempts: 1, deadLetterQueue: 'slow' });
  await fast.send(1);
  await (await fast.receive())[0]!.fail('no');
  await synod.queue('slow').send(2);
  await pass(1);
  await pass(3 * DAY_SECONDS + 60);
  assert.match((await command('health')).stdout, /The queue slow deletes its oldest message/);
});

test('a follower and a wait for a result go on after a busy member has refused them', async (context) => {
  const { endpoint, host } = await queueMember(context);
  await using synod = await connect(endpoint);
  const queue = synod.queue('mail');
  const events = await queue.events();
  await queue.send(1, { id: 'a' });
  const serve = host.calls.call.bind(host.calls);
  const toRefuse = new Set(['GetJob', 'GetJobEvents']);
  context.mock.method(host.calls, 'call', (call: OwnCall) =>
    toRefuse.delete(call.action)
      ? Promise.reject(new OwnCallError(STATUS.resourceExhausted, 'RequestThrottled: Too many requests.'))
      : serve(call),
  );
  await queue.work(() => 'sent');
  const [result, { value: event }] = await Promise.all([queue.result('a'), events.next()]);
  assert.deepEqual([result, event.kind, toRefuse.size], ['sent', 'done', 0]);
});

test('a restore has the recurring jobs, the rules of a job, its replacement, and the limit', async (context) => {
  const { endpoint, member } = await queueMember(context);
  await using original = await connect(endpoint);
  const before = original.queue('reports', { concurrency: 1 });
  await before.send('old', { id: 'a' });
  await before.receive({ visibilitySeconds: 1 });
  await before.send('new', { id: 'a', replace: true, attempts: 1 });
  await original.queue('ticks').setRecurring('tick', 1, { everySeconds: 1 });
  const target = temporaryDirectory(context);
  await backUp(member, target);
  const { members } = await restoredCluster(context, { target }, { size: 1, sqs: ANY_PORT });
  await using restored = await connect(`127.0.0.1:${members[0]!.running!.clientPorts[0]}`);
  const queue = restored.queue('reports');
  const [message] = await queue.receive({ waitSeconds: 20 });
  await queue.send('other');
  assert.deepEqual([message?.data, await queue.receive()], ['new', []]);
  await message!.fail('no');
  await assert.rejects(queue.result('a'), /failed in attempt 1/);
  const ticks = async () => (await restored.queue('ticks').counts()).ready;
  const count = await ticks();
  await until(async () => (await ticks()) > count);
});

test('health names a recurring job that a wrong clock has put off, and setting it again mends that', async (context) => {
  const { endpoint, host, synod: command } = await queueMember(context);
  await using synod = await connect(endpoint);
  const queue = synod.queue('ticks');
  const set = () => queue.setRecurring('tick', 1, { everySeconds: 3_600 });
  const warns = async () =>
    /recurring job tick of the queue ticks waits until/.test((await command('health')).stdout);
  await set();
  const ahead = context.mock.method(host.time, 'nowMs', () => Date.now() + 30 * DAY_SECONDS * 1000);
  await until(async () => (await queue.counts()).ready > 0);
  ahead.mock.restore();
  assert.equal(await warns(), true);
  await set();
  assert.equal(await warns(), false);
  assert.ok(+(await queue.recurring().next()).value.nextAt <= Date.now() + 3_600_000);
});

test('the events for followers take only a small share of the quota', async (context) => {
  const { endpoint } = await queueMember(context, { storeBytesMax: 4_000_000 });
  await using synod = await connect({ endpoints: endpoint, timeoutMs: 30_000 });
  const queue = synod.queue('reports');
  const events = await queue.events();
  await queue.send(1);
  const [message] = await queue.receive({ visibilitySeconds: 600 });
  for (let round = 0; round < 2; round++)
    await Promise.all(Array.from({ length: 40 }, () => message!.progress('x'.repeat(4_000))));
  assert.equal((await events.next()).value.kind, 'missed');
});
