/**
 * Repeats the random comparisons with a real etcd through the JSON gateways of both: every service, with requests in every form that a
 * client may write. Each answer must have the form that etcd's gateway writes.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Cluster } from '../../../harness/cluster.ts';
import { sharedCluster } from '../../../harness/shared-cluster.ts';
import { targetNamed } from '../../../harness/target.ts';
import { plainAnswer } from '../grpc/message-shapes.ts';
import { encodeFields } from '../grpc/protobuf-fields.ts';
import { AUTH_FLAGS, compareAuth } from './comparison/auth.ts';
import type { CallChannel } from './comparison/call-channel.ts';
import { openGateway } from './comparison/gateway-channel.ts';
import { compareKeyspaces } from './comparison/keyspace.ts';
import { compareLocks, LockPair } from './comparison/lock.ts';
import { compareMembers } from './comparison/member.ts';

const SEED = Number(process.env['SYNOD_INTEROP_SEED'] ?? 20_240_229);
/** Number of requests of KV and Lease. The other comparisons send these shares of it. */
const REQUESTS = Number(process.env['SYNOD_INTEROP_GATEWAY_REQUESTS'] ?? 3_000);
const AUTH_SHARE = 0.4;
const MEMBER_SHARE = 0.2;
const LOCK_SHARE = 0.1;
const LEASES = [0, 11, 12, 13, 99];

describe('JSON gateway', () => {
  let reference: Cluster;
  const cluster = sharedCluster(
    { extraFlags: AUTH_FLAGS },
    {
      started: async () => {
        reference = await Cluster.start({
          target: targetNamed('etcd'),
          memberCount: 1,
          extraFlags: AUTH_FLAGS,
        });
      },
      stopping: () => reference?.destroy(),
    },
  );
  const withChannels = async (
    taken: (channels: {
      readonly etcd: CallChannel;
      readonly members: readonly CallChannel[];
    }) => Promise<void>,
  ): Promise<void> => {
    const etcd = openGateway(reference.members[0]!, 'theirs');
    const members = cluster().members.map((member) => openGateway(member, 'ours'));
    try {
      await taken({ etcd, members });
    } finally {
      for (const channel of [etcd, ...members]) channel.close();
    }
  };

  test(`${REQUESTS} random requests of KV and Lease, and the history from watches, seed ${SEED}`, (context) =>
    withChannels((channels) => compareKeyspaces(context, { ...channels, seed: SEED, count: REQUESTS })));

  test('renewals of existing and unknown leases', () =>
    withChannels(async ({ etcd, members }) => {
      for (const id of LEASES)
        for (const member of members)
          assert.deepEqual(await renewed(member, id), await renewed(etcd, id), `lease ${id}`);
    }));

  test(`${REQUESTS * LOCK_SHARE} random requests of Lock and Election`, (context) =>
    withChannels(({ etcd, members }) => {
      const pair = new LockPair(members[1]!, etcd);
      return compareLocks(context, pair, { seed: SEED, count: REQUESTS * LOCK_SHARE });
    }));

  // Must be the last test, because it leaves authentication enabled.
  test(`${REQUESTS * AUTH_SHARE} random requests with authentication`, (context) =>
    withChannels((channels) =>
      compareAuth(context, { ...channels, seed: SEED, count: REQUESTS * AUTH_SHARE }),
    ));
});

test(`JSON gateway: ${REQUESTS * MEMBER_SHARE} random requests about members, alarms and maintenance`, (t) =>
  compareMembers(t, {
    open: openGateway,
    seed: SEED,
    count: REQUESTS * MEMBER_SHARE,
  }));

/** Returns all answers to one renewal. Resolves only if the server then ends the stream. */
async function renewed(channel: CallChannel, id: number): Promise<unknown[]> {
  const path = '/etcdserverpb.Lease/LeaseKeepAlive';
  const answers: unknown[] = [];
  for await (const message of channel.stream(path, encodeFields(id === 0 ? [] : [[1, id]]))) {
    const { header: _, ...answer } = plainAnswer(path, message);
    answers.push(answer);
  }
  return answers;
}
