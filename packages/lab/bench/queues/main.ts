/**
 * Measures queues on three members. Needs Linux.
 * `node packages/lab/bench/queues/main.ts [backlog] [idle] [failover] [front] [--count 10000] [--rounds 5]`
 */
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { cpuSeconds, ownBytes, residentBytes } from '../../harness/server-usage.ts';
import { QueueCluster } from '../../interop/queues/cluster.ts';
import { killLeaderUnderLoad } from '../../interop/queues/leader-kill.ts';
import { measureFront } from './front.ts';
import { alternate, QueueLoad } from './load.ts';

const BACKLOG = 1_000_000;
const IDLE_POLLS = 1_000;
const POLL_SECONDS = 20;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { count: { type: 'string', default: '10000' }, rounds: { type: 'string', default: '5' } },
});
const [count, rounds] = [Number(values.count), Number(values.rounds)];
const PARTS = { backlog, idle, failover, front };
if (
  ![count, rounds].every((number) => Number.isInteger(number) && number > 0) ||
  !positionals.every((name) => Object.hasOwn(PARTS, name))
) {
  process.stderr.write(
    `The parts are ${Object.keys(PARTS).join(', ')}. --count and --rounds take numbers above 0.\n`,
  );
  process.exit(2);
}
for (const [name, measure] of Object.entries(PARTS)) {
  if (positionals.length > 0 && !positionals.includes(name)) continue;
  await using members = await QueueCluster.start();
  for await (const line of measure(members)) process.stdout.write(`${line}\n`);
}

async function* backlog(members: QueueCluster): AsyncGenerator<string> {
  const memory = (): string =>
    members.processIds.map((id) => `${ownBytes(id) >> 20} (${residentBytes([id]) >> 20})`).join(', ');
  const full = await QueueLoad.open(members);
  yield `MiB of each member (with mapped files), new: ${memory()}`;
  await full.sendByTen(BACKLOG);
  yield `with ${BACKLOG} messages: ${memory()}`;
  await using other = await QueueCluster.start();
  yield* await alternate(
    { 'no backlog': await QueueLoad.open(other), backlog: full },
    { count, rounds, warmUps: 1 },
  );
  yield `after the rounds: ${memory()}`;
}

async function* idle(members: QueueCluster): AsyncGenerator<string> {
  const load = await QueueLoad.open(members);
  const entries = async (): Promise<number> =>
    (await members.metric('synod_group_committed_index'))[0]! +
    (await members.metric('etcd_server_proposals_committed_total'))[0]!;
  const observe = async (seconds: number): Promise<string> => {
    const entriesBefore = await entries();
    const before = members.processIds.map((id) => cpuSeconds([id]));
    await delay(seconds * 1000);
    const shares = members.processIds.map((id, at) =>
      ((100 * (cpuSeconds([id]) - before[at]!)) / seconds).toFixed(2),
    );
    return `${shares.join(', ')} % of a processor, ${(await entries()) - entriesBefore} log entries`;
  };
  const poll = async (at: number, waits: readonly number[]): Promise<void> => {
    for (const WaitTimeSeconds of waits)
      await load.call(members.clients[at % members.clients.length]!, 'ReceiveMessage', { WaitTimeSeconds });
  };
  const pollAll = (waits: readonly number[]) =>
    Promise.all(Array.from({ length: IDLE_POLLS }, (_, at) => poll(at, waits)));
  await pollAll([1, 1, 1, 1, 1]);
  const polls = pollAll([POLL_SECONDS, POLL_SECONDS, POLL_SECONDS, 10]);
  await delay((POLL_SECONDS + 5) * 1000);
  yield `${IDLE_POLLS} long polls, renewed every ${POLL_SECONDS} s: ${await observe(2 * POLL_SECONDS)}`;
  await polls;
  yield `no polls: ${await observe(2 * POLL_SECONDS)}`;
}

async function* failover(members: QueueCluster): AsyncGenerator<string> {
  for (let round = 0; round < rounds; round++)
    yield `leader killed: sends again after ${Math.round(await killLeaderUnderLoad(members))} ms`;
}

async function* front(members: QueueCluster): AsyncGenerator<string> {
  yield* await measureFront(members, { count, rounds });
}
