/** Kills the leader of a queue while clients send and receive through all members, and compares what went in and out. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { until } from '@synod/network/test/until.ts';
import { invocation, type Output, Refused } from '../../../server/test/capabilities/queues/queue-client.ts';
import type { QueueCluster } from './cluster.ts';

const SENDERS = 16;
const SENDS_AROUND_KILL = 300;
const ATTEMPTS_MAX = 100;

/** Starts the member again afterwards. @returns the milliseconds from the kill until a later send was acknowledged */
export async function killLeaderUnderLoad(members: QueueCluster): Promise<number> {
  const queue = await members.clients[0]!.queue({}, { 'synod:group': 1 });
  const call = (action: string, input: object) =>
    callAnyMember(members, action, { QueueUrl: queue.name, ...input });
  const [sent, received] = [[] as unknown[], [] as unknown[]];
  let [killedMs, resumedMs, goal] = [Infinity, Infinity, Infinity];
  const send = async (): Promise<void> => {
    while (sent.length < goal) {
      const startedMs = performance.now();
      sent.push((await call('SendMessage', { MessageBody: 'x' }))['MessageId']);
      if (startedMs > killedMs) resumedMs = Math.min(resumedMs, performance.now());
    }
  };
  const receive = async (): Promise<boolean> => {
    const { Messages = [] } = await call('ReceiveMessage', { MaxNumberOfMessages: 10 });
    received.push(...Messages.map(({ MessageId }) => MessageId));
    if (Messages.length > 0)
      await call('DeleteMessageBatch', {
        Entries: Messages.map(({ MessageId: Id, ReceiptHandle }) => ({ Id, ReceiptHandle })),
      });
    return Messages.length > 0;
  };
  const work = async (): Promise<void> => {
    while (sent.length < goal) await receive();
  };
  const load = Promise.all([...Array.from({ length: SENDERS }, send), work(), work(), work()]);
  await until(() => sent.length >= SENDS_AROUND_KILL);
  const leader = members.cluster.members[await members.leader()]!;
  killedMs = performance.now();
  await leader.kill();
  goal = sent.length + SENDS_AROUND_KILL;
  await load;
  await leader.start();
  await until(async () => !(await receive()));
  assert.deepEqual(received.sort(), sent.sort());
  assert.deepEqual(await queue.counts(), [0, 0, 0]);
  return resumedMs - killedMs;
}

/** As an SDK behind a name with all addresses. */
async function callAnyMember({ clients }: QueueCluster, action: string, input: object): Promise<Output> {
  const options = invocation(randomUUID());
  const first = Math.floor(Math.random() * clients.length);
  for (let attempt = 0; ; attempt++)
    try {
      return await clients[(first + attempt) % clients.length]!.call(action, input, options);
    } catch (error) {
      if (attempt === ATTEMPTS_MAX || (error instanceof Refused && error.answer.status !== 503)) throw error;
      await delay(20);
    }
}
