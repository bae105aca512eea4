/** Random requests about members, alarms and maintenance, compared with a real etcd over gRPC. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { tableEncode } from '@synod/client/test/wire/table-codec.ts';
import { Cluster } from '../../../harness/cluster.ts';
import { targetNamed } from '../../../harness/target.ts';
import { GrpcChannel } from '../grpc/channel.ts';
import { compareMembers } from './comparison/member.ts';

const SEED = Number(process.env['SYNOD_INTEROP_SEED'] ?? 20_240_229);
const REQUESTS = Number(process.env['SYNOD_INTEROP_MEMBER_REQUESTS'] ?? 2_000);

test(`${REQUESTS} random requests about members, alarms and maintenance, seed ${SEED}`, (t) =>
  compareMembers(t, { open: (member) => new GrpcChannel(member), seed: SEED, count: REQUESTS }));

test('only the leader can transfer leadership, and only to a voter', async () => {
  const sides = [undefined, 'etcd'] as const;
  const [ours, theirs] = await Promise.all(sides.map(movesAmongThree));
  assert.deepEqual(ours, theirs);
});

const MOVES = 3;
const UNKNOWN_ID = 0x0123456789abcdefn;

/** Returns the answers, and whether leadership was transferred to the requested member. */
async function movesAmongThree(target: 'etcd' | undefined): Promise<unknown[]> {
  const cluster = await Cluster.start(target === undefined ? {} : { target: targetNamed(target) });
  const answers: unknown[] = [];
  const move = async (at: { readonly clientUrl: string }, targetID: bigint): Promise<void> => {
    const channel = new GrpcChannel(at);
    const request = tableEncode('etcdserverpb.MoveLeaderRequest', { targetID });
    const { status, text } = await channel.unary('/etcdserverpb.Maintenance/MoveLeader', request);
    channel.close();
    answers.push({ status, text });
  };
  try {
    for (let moved = 0; moved < MOVES; moved++) {
      const leader = await cluster.leader();
      const follower = await cluster.follower();
      const statuses = await cluster.status();
      const idOf = ({ endpoint }: { readonly endpoint: string }): bigint =>
        BigInt(statuses.find((status) => status.endpoint === endpoint)!.memberId);
      await move(follower, idOf(follower));
      await move(leader, UNKNOWN_ID);
      await move(leader, idOf(follower));
      answers.push((await cluster.leader()) === follower);
    }
  } finally {
    await cluster.destroy();
  }
  return answers;
}
