/** Queues and topics whose groups live on different members, asked through members that lack them. */

import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import { BackupHolds } from '@synod/coordination/control/backup-holds.ts';
import { until } from '@synod/network/test/until.ts';
import { connect } from '@synod/sdk';
import { Receivers } from '../../../src/capabilities/queues/broker/receivers.ts';
import { SqsError } from '../../../src/capabilities/queues/model/sqs-error.ts';
import { QuestionStreams } from '../../../src/capabilities/queues/streams/question-streams.ts';
import { backUp, endpointOf, restoredCluster, temporaryDirectory } from '../../backup/test-backups.ts';
import { run } from '../../cli/client/recorded-terminal.ts';
import type { TestMember } from '../../member/test-cluster.ts';
import { type ClientCall, tourOfActions } from './action-tour.ts';
import { invocation, type Output, type QueueClient, type Refused, TestQueue } from './queue-client.ts';
import { clientAt, suspendPollTimeouts } from './queue-member.ts';
import { SPREAD_SQS, SpreadCluster } from './spread-cluster.ts';
import { TestTopic } from './topic-client.ts';

const FIRST = { 'synod:group': '1' };
const SECOND = { 'synod:group': '2' };

/** `client` is at the member without copies. */
type Scene = (context: TestContext, spread: SpreadCluster, client: QueueClient) => Promise<void>;

export const REQUESTS: Record<string, Scene> = {
  async 'all actions of SQS work at a member without copies'(_, spread, client) {
    await tourOfActions(asSdk(client), 'tour');
    const open = spread.hostAt(spread.outsiders[0]!).groups.list();
    assert.deepEqual(
      open.map(({ status }) => status),
      [undefined, undefined],
    );
  },

  async 'TP1 Q20 copies of a topic, dead letters and a redrive pass between groups without a common host'(
    _,
    spread,
    client,
  ) {
    const dead = await client.queue({}, FIRST);
    const source = await client.queue(dead.asDeadLetters(1), SECOND);
    const topic = await TestTopic.created(client);
    await topic.subscribe(source);
    const large = 'é'.repeat(100_000);
    await topic.publish(large);
    await source.one({ WaitTimeSeconds: 20, VisibilityTimeout: 0 });
    assert.deepEqual(await source.receive(), []);
    await until(async () => (await dead.counts())[0] === 1);
    assert.equal((await dead.call('PeekMessages')).Messages![0]!.Body, large);
    const listed = await run([
      endpointOf(spread.outsiders[0]!),
      'get',
      '--prefix',
      `/synod.queues/${dead.name}/`,
    ]);
    assert.ok(Buffer.from(listed.stdout, 'latin1').includes(large));
    await client.call('StartMessageMoveTask', { SourceArn: dead.arn });
    assert.deepEqual(await source.bodies({ WaitTimeSeconds: 20 }), [large]);
    assert.deepEqual(await dead.counts(), [0, 0, 0]);
  },

  async 'U7 a job is followed, retried and removed across both groups'(context, _, client) {
    const dead = await client.queue({}, FIRST);
    const queue = await client.queue(dead.asDeadLetters(1), SECOND);
    const job = async (more = {}) => (await queue.call('GetJob', { Id: 'a', ...more }))['Job'];
    const fail = async (): Promise<void> => {
      const { ReceiptHandle } = await queue.one({ WaitTimeSeconds: 20 });
      await queue.call('FailMessage', { ReceiptHandle, Error: 'no' });
      await until(async () => (await dead.counts())[0] === 1);
    };
    const send = () => queue.call('SendJob', { Id: 'a', MessageBody: 'x', KeepSeconds: 0 });
    await send();
    await fail();
    await send();
    assert.partialDeepStrictEqual(await client.call('DescribeQueues', { QueueNamePrefix: queue.name }), {
      Queues: [{ Ready: 0, Failed: 1 }],
    });
    assert.partialDeepStrictEqual(await queue.call('ListFailedJobs'), { Jobs: [{ Id: 'a', Body: 'x' }] });
    assert.equal((await queue.call('RetryJob', { Id: 'a' }))['Count'], 1);
    await fail();
    assert.equal((await queue.call('RemoveFailedJobs'))['Count'], 1);
    assert.equal(await job(), undefined);

    await queue.call('SendJob', { Id: 'a', MessageBody: 'y' });
    suspendPollTimeouts(context);
    const ended = job({ WaitTimeSeconds: 20 });
    const { ReceiptHandle, Attributes } = await queue.one({ AttributeNames: ['SynodStory'] });
    assert.equal(JSON.parse(Attributes['SynodStory']!).Id, 'a');
    await queue.call('FinishMessage', { ReceiptHandle, Result: '7' });
    assert.partialDeepStrictEqual(await ended, { State: 'done', Result: '7' });
  },

  async 'U10 U13 the jobs of a queue with a part in each group are sent, listed, followed and recur'(
    context,
    spread,
    client,
  ) {
    await using synod = await connect({
      endpoints: endpointOf(spread.outsiders[0]!).replace('--endpoints=', ''),
      timeoutMs: 30_000,
    });
    const queue = synod.queue('spread-jobs', { parts: 2 });
    const ids = [...'abcdefgh'];
    assert.deepEqual(await queue.sendMany([...ids, 'a'].map((id) => ({ data: id, id, attempts: 2 }))), {
      sent: 8,
      duplicates: 1,
    });
    const first = await queue.jobs('waiting', { limit: 5 });
    const rest = await queue.jobs('waiting', { from: first.next });
    assert.deepEqual([...first.jobs, ...rest.jobs].map(({ id }) => id).sort(), ids);
    for (const id of ids) await queue.setRecurring(id, 1, { everySeconds: id === 'a' ? 1 : 86_400 });
    const page = await client.call('ListRecurringJobs', {
      QueueUrl: queue.name,
      MaxResults: 3,
      NextToken: 'b',
    });
    assert.partialDeepStrictEqual(page, { Jobs: [{ Id: 'b' }, { Id: 'c' }, { Id: 'd' }], NextToken: 'e' });
    suspendPollTimeouts(context);
    const events = await queue.events();
    await queue.work(() => {});
    const open = new Set([...ids, 'a@']);
    for await (const { id } of events) if (open.delete(id!.slice(0, 2)) && open.size === 0) break;
    await queue.removeRecurring('a');
  },

  async 'Q7 Q29 a queue with a part in each group gives each message to one long poll, and repeats a receive'(
    _,
    spread,
    client,
  ) {
    const queue = await client.queue({}, { 'synod:parts': '2' });
    const polls = spread.running.map((member) =>
      at(member, queue).call('ReceiveMessage', { WaitTimeSeconds: 20 }, invocation(member.config.name)),
    );
    await untilWaiting(spread, queue, 2 * polls.length);
    const bodies = [...'abcdefg'];
    await Promise.all(bodies.map((body) => queue.send(body)));
    const answers = await Promise.all(polls);
    assert.deepEqual(answers.map(({ Messages }) => Messages?.[0]?.Body).sort(), bodies);
    await queue.sendAll(...'hijklm');
    for (const [place, { config }] of spread.running.entries())
      assert.deepEqual(await queue.call('ReceiveMessage', {}, invocation(config.name)), answers[place]);
    assert.deepEqual(await queue.counts(), [6, 7, 0]);
    const held = (group: number) =>
      spread.metric(`synod_queue_messages{queue="${queue.name}",group="${group}",state="in_flight"}`);
    await until('three hosts report each part', async () => (await held(1)) + (await held(2)) === 3 * 7);
  },

  async 'a long poll follows its queue to the keys, and the inlet passes messages on'(_, spread, client) {
    const queue = await client.queue({}, FIRST);
    const poll = queue.bodies({ WaitTimeSeconds: 20 });
    await untilWaiting(spread, queue, 1);
    await queue.call('MoveQueueToKeys');
    await queue.send('a');
    assert.deepEqual(await poll, ['a']);
  },

  async 'H8 Q10 a hang-up reaches the host, and messages that cross it go back uncounted'(
    context,
    spread,
    client,
  ) {
    const queue = await client.queue({}, FIRST);
    const hangUpWhen = async (moment: () => Promise<unknown>): Promise<void> => {
      const hangUp = new AbortController();
      const poll = queue.call('ReceiveMessage', { WaitTimeSeconds: 20 }, { signal: hangUp.signal });
      await moment();
      hangUp.abort();
      await assert.rejects(poll);
    };
    await hangUpWhen(() => untilWaiting(spread, queue, 1));
    await untilWaiting(spread, queue, 0);

    await queue.send('a');
    const { receiveFrom } = Receivers.prototype;
    const taken = Promise.withResolvers<void>();
    const late = context.mock.method(Receivers.prototype, 'receiveFrom');
    late.mock.mockImplementationOnce(async function (this: Receivers, group, defined, request) {
      const messages = await receiveFrom.call(this, group, defined, request);
      taken.resolve();
      await until(() => request.client.isGone);
      return messages;
    });
    await hangUpWhen(() => taken.promise);
    assert.equal((await queue.one({ WaitTimeSeconds: 20 })).Attributes['ApproximateReceiveCount'], '1');
  },

  async 'H8 a long poll that loses its rights while it waits at a host takes no message'(
    context,
    spread,
    client,
  ) {
    const queue = await client.queue({}, FIRST);
    const { receive } = Receivers.prototype;
    let isRevoked = false;
    const checkRights = (): void => {
      if (isRevoked) throw new SqsError('AccessDenied', 'revoked');
    };
    const receiving = context.mock.method(Receivers.prototype, 'receive');
    receiving.mock.mockImplementationOnce(function (this: Receivers, defined, request) {
      return receive.call(this, defined, { ...request, checkRights });
    });
    const refused = assert.rejects(queue.receive({ WaitTimeSeconds: 20 }), { code: 'AccessDenied' });
    await untilWaiting(spread, queue, 1);
    isRevoked = true;
    await queue.send('a');
    await refused;
    assert.equal((await queue.one()).Attributes['ApproximateReceiveCount'], '1');
  },

  async 'H8 a send whose answer is lost is not repeated, and a read is'(context, _, client) {
    const queue = await client.queue({}, FIRST);
    const { ask } = QuestionStreams.prototype;
    const asking = context.mock.method(QuestionStreams.prototype, 'ask');
    const loseOneAnswer = (): void =>
      asking.mock.mockImplementationOnce(async function (this: QuestionStreams, ...question) {
        await ask.apply(this, question);
        return { kind: 'lost' };
      });
    loseOneAnswer();
    await assert.rejects(queue.send('a'), { code: 'ServiceUnavailable', message: /may have taken effect/ });
    loseOneAnswer();
    assert.deepEqual(await queue.counts(), [1, 0, 0]);
  },
};

export const UPKEEP: Record<string, Scene> = {
  async 'U1 U2 while groups move under load, no request fails, and each message arrives once and in order'(
    _,
    spread,
    client,
  ) {
    const queue = await client.queue({ FifoQueue: 'true', ContentBasedDeduplication: 'true' }, FIRST);
    const idle = await client.queue({}, FIRST);
    const polls = spread.running.map((member) =>
      at(member, idle).bodies({ WaitTimeSeconds: 20, MaxNumberOfMessages: 1 }),
    );
    const sent: string[] = [];
    const received: string[] = [];
    let isMoving = true;
    const loads = spread.running.map(async (member, place) => {
      const own = at(member, queue);
      for (let count = 0; isMoving; count++) {
        sent.push(`${place} ${count}`);
        await own.send(`${place} ${count}`);
        for (const message of await own.receive()) {
          received.push(message.Body);
          await own.delete(message);
        }
      }
    });
    const moving = async (): Promise<void> => {
      await spread.empty(await spread.leaderOf(1));
      await spread.empty(await spread.leaderOf(1));
      isMoving = false;
    };
    await Promise.all([moving(), ...loads]).finally(() => {
      isMoving = false;
    });
    received.push(...(await allBodies([queue])));
    const byStrand = (bodies: string[]) => Object.groupBy(bodies, (body) => body.charAt(0));
    assert.deepEqual(byStrand(received), byStrand(sent));
    await idle.sendAll(...'abcdefg');
    assert.deepEqual([...(await Promise.all(polls)).flat(), ...(await idle.bodies())].sort(), [...'abcdefg']);
  },

  async 'B2 while messages move between the groups, a member without copies gives a backup that has each once'(
    context,
    spread,
    client,
  ) {
    const left = await client.queue({}, FIRST);
    const right = await client.queue(left.asDeadLetters(1), SECOND);
    await left.set(right.asDeadLetters(1));
    const bodies = Array.from({ length: 30 }, (_, count) => `m${count}`).sort();
    await Promise.all(bodies.map((body) => left.send(body)));
    let isMoving = true;
    const loads = [left, right].map(async (queue) => {
      while (isMoving) await queue.receive({ VisibilityTimeout: 0, MaxNumberOfMessages: 3 });
    });
    const outsider = spread.outsiders[0]!;
    const target = temporaryDirectory(context);
    try {
      assert.equal((await backUp(outsider, target)).member, outsider.config.name);
      // The planted bug: the members ignore the hold.
      const bug = context.mock.getter(BackupHolds.prototype, 'isHeld', () => false);
      const unasserted = context.mock.method(BackupHolds.prototype, 'counted', (work: () => unknown) =>
        work(),
      );
      const begin = { action: 'begin', allowsGaps: false, fallback: 'nothing' };
      const ask = (call: object) =>
        spread
          .hostAt(outsider)
          .members.ask<object, object>(
            outsider.config.memberId,
            { name: 'backup-session', timeoutMs: 60_000 },
            call,
          );
      await assert.rejects(
        until(() =>
          ask(begin)
            .then((begun) => ask({ ...begun, action: 'end' }))
            .then(() => false),
        ),
        /messages may have moved/,
      );
      bug.mock.restore();
      unasserted.mock.restore();
    } finally {
      isMoving = false;
      await Promise.all(loads);
    }
    const [member] = (await restoredCluster(context, { target }, { sqs: SPREAD_SQS, size: 1 })).members;
    const queues = [left, right].map((queue) => at(member!, queue));
    for (const queue of queues) await queue.set({ RedrivePolicy: '' });
    const lettersIn = (group: number) =>
      spread.metric(`synod_queue_outbox_messages{group="${group}"}`, [member!]);
    await until(async () => (await lettersIn(1)) + (await lettersIn(2)) === 0);
    assert.deepEqual((await allBodies(queues)).sort(), bodies);
  },
};

/** Leaves a member down, so it comes last. */
export const LOSS: Record<string, Scene> = {
  async 'a long poll outlasts the stop of its host, and with retries nothing is lost when a host is killed'(
    _,
    spread,
    client,
  ) {
    const queue = await client.queue({}, SECOND);
    const poll = queue.bodies({ WaitTimeSeconds: 20 });
    await untilWaiting(spread, queue, 1);
    const waiting = await Promise.all(
      spread.running.map((member) => spread.metric(waitingAt(queue), [member])),
    );
    const victim = spread.running[waiting.indexOf(1)]!;
    await spread.cluster.stop(victim);
    await withRetries((options) => queue.call('SendMessage', { MessageBody: 'first' }, options));
    assert.deepEqual(await poll, ['first']);

    await spread.cluster.startProcess(victim);
    const handOver = { name: 'queues-2', to: victim.config.memberId };
    await until('the process leads', async () => {
      const host = spread.hostAt(spread.hostsOf(2).find((member) => member !== victim)!);
      const leader = host.groups.list().find(({ name }) => name === handOver.name)?.status?.leader;
      if (leader !== undefined)
        await host.members.ask(leader, { name: 'groups-hand-over', timeoutMs: 5_000 }, handOver);
      return leader === handOver.to;
    });
    const sent: string[] = [];
    let sendsMax = Number.POSITIVE_INFINITY;
    const senders = [...'abcd'].map(async (sender) => {
      while (sent.length < sendsMax) {
        const MessageBody = `${sender}${sent.length}`;
        sent.push(MessageBody);
        await withRetries((options) => queue.call('SendMessage', { MessageBody }, options));
      }
    });
    await until(() => sent.length > 100);
    await spread.cluster.kill(victim);
    sendsMax = sent.length + 20;
    await Promise.all(senders);
    assert.deepEqual((await allBodies([queue])).sort(), sent.sort());
  },
};

/** Runs the scenes in their order on one cluster. */
export function testScenes(protocol: 'raft' | 'paxos', scenes: Record<string, Scene>): void {
  test(`groups of queues on different members, with ${protocol}`, async (context) => {
    const spread = await SpreadCluster.started(context, protocol);
    for (const [title, scene] of Object.entries(scenes))
      await context.test(title, (inner) => scene(inner, spread, clientAt(spread.outsiders[0]!)));
  });
}

function at(member: TestMember, { name }: TestQueue): TestQueue {
  return new TestQueue(clientAt(member), name);
}

function waitingAt({ name }: TestQueue): string {
  return `synod_queue_waiting_receives{queue="${name}"}`;
}

function untilWaiting(spread: SpreadCluster, queue: TestQueue, count: number): Promise<unknown> {
  return until(async () => (await spread.metric(waitingAt(queue))) === count, { withinMs: 15_000 });
}

/** Receives and deletes all that is ready. */
async function allBodies(queues: readonly TestQueue[]): Promise<string[]> {
  const bodies: string[] = [];
  for (const queue of queues)
    for (let messages = await queue.receive(); messages.length > 0; messages = await queue.receive()) {
      bodies.push(...messages.map(({ Body }) => Body));
      await Promise.all(messages.map((message) => queue.delete(message)));
    }
  return bodies;
}

/** As an SDK: three attempts with one invocation id. */
async function withRetries(call: (options: object) => Promise<Output>): Promise<Output> {
  const options = invocation(randomUUID());
  const again = (error: Refused) =>
    error.code === 'ServiceUnavailable' ? call(options) : Promise.reject(error);
  return await call(options).catch(again).catch(again);
}

/** An SDK takes and gives binary values as bytes, and names its errors. */
function asSdk(client: QueueClient): ClientCall {
  const converted = (value: object, convert: (binary: never) => unknown): Output =>
    JSON.parse(JSON.stringify(value), (name, field) =>
      name === 'BinaryValue' ? convert(field as never) : field,
    );
  return (action, input) =>
    client
      .call(
        action,
        converted(input, (bytes: Buffer) => Buffer.from(bytes).toString('base64')),
      )
      .then(
        (output) => converted(output, (text: string) => Buffer.from(text, 'base64')),
        (error: Refused) => Promise.reject(Object.assign(error, { name: error.code })),
      );
}
