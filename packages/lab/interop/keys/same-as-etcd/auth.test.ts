/**
 * Authentication compared with a real etcd over gRPC: random requests about users and roles, and every call by users
 * with different permissions.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type TableMessage, tableDecode, tableEncode } from '@synod/client/test/wire/table-codec.ts';
import { WIRE_RPCS } from '@synod/client/test/wire/wire-tables.ts';
import { Cluster } from '../../../harness/cluster.ts';
import { targetNamed } from '../../../harness/target.ts';
import { GrpcChannel } from '../grpc/channel.ts';
import { AUTH_FLAGS, compareAuth } from './comparison/auth.ts';

const SEED = Number(process.env['SYNOD_INTEROP_SEED'] ?? 20_240_229);
const REQUESTS = Number(process.env['SYNOD_INTEROP_AUTH_REQUESTS'] ?? 4_000);

let clusters: readonly Cluster[] = [];
let members: readonly GrpcChannel[] = [];
let etcd: GrpcChannel;

before(async () => {
  clusters = await Promise.all([
    Cluster.start({ extraFlags: AUTH_FLAGS }),
    Cluster.start({ target: targetNamed('etcd'), memberCount: 1, extraFlags: AUTH_FLAGS }),
  ]);
  members = clusters[0]!.members.map((member) => new GrpcChannel(member));
  etcd = new GrpcChannel(clusters[1]!.members[0]!);
});
after(async () => {
  for (const channel of [...members, etcd]) channel.close();
  await Promise.all(clusters.map((cluster) => cluster.destroy()));
});

test(`A1 to A11 ${REQUESTS} random requests with authentication, seed ${SEED}`, (context) =>
  compareAuth(context, { etcd, members, seed: SEED, count: REQUESTS }));

// Relies on the test above, which leaves authentication enabled.
test('A4 every call by root, by a user without permissions, without a token, and with a wrong token', async () => {
  const answersOf = async (channel: GrpcChannel): Promise<unknown> => {
    const root = await signedIn(channel, 'root');
    const call = async (name: string, fields: Record<string, string>): Promise<void> => {
      const request = tableEncode(`etcdserverpb.Auth${name}Request`, fields);
      assert.equal((await channel.unary(`/etcdserverpb.Auth/${name}`, request, 30_000, root)).status, 0);
    };
    await call('UserAdd', { name: 'plain', password: 'p1' });
    const tokens = { root, plain: await signedIn(channel, 'plain'), nobody: undefined, wrong: 'wrong.1' };
    const answers: Record<string, unknown> = {};
    const long = tableEncode('etcdserverpb.AuthUserAddRequest', { name: 'long', password: 'p'.repeat(73) });
    const { status, text } = await channel.unary('/etcdserverpb.Auth/UserAdd', long, 30_000, root);
    answers['a long password'] = { status, text };
    for (const rpc of WIRE_RPCS.filter(({ path }) => !LEFT_OUT.has(path)))
      for (const [name, token] of Object.entries(tokens))
        if (token !== root || !NOT_BY_ROOT.has(rpc.path))
          answers[`${rpc.path} by ${name}`] = await outcome(channel, rpc, token);
    return answers;
  };
  const [ours, theirs] = await Promise.all([answersOf(members[0]!), answersOf(etcd)]);
  assert.deepEqual(ours, theirs);
});

/**
 * Watch refuses each watch rather than the call. Observe ends without an error if the caller is refused, which is a documented
 * difference.
 */
const LEFT_OUT = new Set(['/etcdserverpb.Watch/Watch', '/v3electionpb.Election/Observe']);
/** Calls that would affect the other ones if root made them, or whose answer depends on the number of members. */
const NOT_BY_ROOT = new Set([
  '/etcdserverpb.Auth/AuthDisable',
  '/etcdserverpb.Cluster/MemberAdd',
  '/etcdserverpb.Maintenance/MoveLeader',
]);

const key = Buffer.from('a');
const leader = { name: key, key: Buffer.from('a/1'), rev: 1n, lease: 1n };
/** Valid messages, so that only the caller can be at fault. If both are, etcd reports the message first, and Synod the caller. */
const MESSAGES: Readonly<Record<string, TableMessage>> = {
  'KV/Range': { key },
  'KV/RangeStream': { key },
  'KV/Put': { key },
  'KV/DeleteRange': { key },
  'Lease/LeaseGrant': { TTL: 60n, ID: 1n },
  'Cluster/MemberAdd': { peerURLs: ['http://127.0.0.1:9'], isLearner: true },
  'Auth/UserGet': { name: 'plain' },
  'Auth/RoleGet': { role: 'root' },
  'Auth/UserAdd': { name: 'another', password: 'p1' },
  'Auth/RoleAdd': { name: 'another' },
  'Lock/Lock': { name: key },
  'Lock/Unlock': { key },
  'Election/Campaign': { name: Buffer.from('b') },
  'Election/Leader': { name: key },
  'Election/Proclaim': { leader },
  'Election/Resign': { leader },
};

async function signedIn(channel: GrpcChannel, name: string): Promise<string> {
  const request = tableEncode('etcdserverpb.AuthenticateRequest', { name, password: 'p1' });
  const { message, text } = await channel.unary('/etcdserverpb.Auth/Authenticate', request);
  assert.ok(message !== undefined, text);
  return tableDecode('etcdserverpb.AuthenticateResponse', message)['token'] as string;
}

/** Returns the status with which the call ends, or `answers` if it sends a message. */
async function outcome(
  channel: GrpcChannel,
  rpc: (typeof WIRE_RPCS)[number],
  token: string | undefined,
): Promise<unknown> {
  const stream = channel.open(rpc.path, token);
  stream.send(tableEncode(rpc.request, MESSAGES[rpc.path.replace(/^\/\w+\./, '')] ?? {}));
  stream.halfClose();
  if ((await stream.next()) === undefined) return stream.ended;
  stream.cancel();
  return 'answers';
}
