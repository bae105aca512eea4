/**
 * Every call of etcd’s API with an empty, malformed or too large request, and by callers without permission. Status and
 * text must equal those of a real etcd.
 */
import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { WIRE_RPCS } from '@synod/client/test/wire/wire-tables.ts';
import { Cluster } from '../../harness/cluster.ts';
import { sharedCluster } from '../../harness/shared-cluster.ts';
import { targetNamed } from '../../harness/target.ts';
import { GrpcChannel } from './grpc/channel.ts';
import { bytesField, decodeFields, encodeFields, type Fields } from './grpc/protobuf-fields.ts';

/** Long enough for an answer, and what a stream that stays open costs. */
const OPEN_MS = 1_000;
/** Over the most that a member takes, 2 MiB. */
const LARGE_BYTES = 2_200_000;
const FLAGS = ['--bcrypt-cost=4'];
const LEASE = 77;

const KEY: Fields = [[1, 'k']];
const USER: Fields = [
  [1, 'bob'],
  [2, 'p'],
];
const USER_ROLE: Fields = [
  [1, 'bob'],
  [2, 'r'],
];
const PEER: Fields = [[1, 'http://127.0.0.1:1']];
const ELECTION_KEY: Fields = [
  [1, 'e'],
  [2, 'e/4d'],
  [3, 1],
  [4, LEASE],
];

const OBSERVE = 'v3electionpb.Election/Observe';

/** Each with what a careful client would send, for callers who may not. */
const CALLS: Readonly<Record<string, Fields>> = {
  'etcdserverpb.KV/Range': KEY,
  'etcdserverpb.KV/RangeStream': KEY,
  'etcdserverpb.KV/Put': KEY,
  'etcdserverpb.KV/DeleteRange': KEY,
  'etcdserverpb.KV/Txn': [[2, encodeFields([[1, encodeFields(KEY)]])]],
  'etcdserverpb.KV/Compact': [[1, 1]],
  'etcdserverpb.Watch/Watch': [[1, encodeFields(KEY)]],
  'etcdserverpb.Lease/LeaseGrant': [[1, 60]],
  'etcdserverpb.Lease/LeaseRevoke': [[1, LEASE]],
  'etcdserverpb.Lease/LeaseKeepAlive': [[1, LEASE]],
  'etcdserverpb.Lease/LeaseTimeToLive': [[1, LEASE]],
  'etcdserverpb.Lease/LeaseLeases': [],
  'etcdserverpb.Cluster/MemberAdd': PEER,
  'etcdserverpb.Cluster/MemberRemove': [[1, 1]],
  'etcdserverpb.Cluster/MemberUpdate': [[1, 1]],
  'etcdserverpb.Cluster/MemberList': [],
  'etcdserverpb.Cluster/MemberPromote': [[1, 1]],
  'etcdserverpb.Maintenance/Alarm': [],
  'etcdserverpb.Maintenance/Status': [],
  'etcdserverpb.Maintenance/Defragment': [],
  'etcdserverpb.Maintenance/Hash': [],
  'etcdserverpb.Maintenance/HashKV': [],
  'etcdserverpb.Maintenance/Snapshot': [],
  'etcdserverpb.Maintenance/MoveLeader': [[1, 1]],
  'etcdserverpb.Maintenance/Downgrade': [[2, '3.6']],
  'etcdserverpb.Auth/AuthEnable': [],
  'etcdserverpb.Auth/AuthDisable': [],
  'etcdserverpb.Auth/AuthStatus': [],
  'etcdserverpb.Auth/Authenticate': USER,
  'etcdserverpb.Auth/UserAdd': USER,
  'etcdserverpb.Auth/UserGet': [[1, 'bob']],
  'etcdserverpb.Auth/UserList': [],
  'etcdserverpb.Auth/UserDelete': [[1, 'bob']],
  'etcdserverpb.Auth/UserChangePassword': USER,
  'etcdserverpb.Auth/UserGrantRole': USER_ROLE,
  'etcdserverpb.Auth/UserRevokeRole': USER_ROLE,
  'etcdserverpb.Auth/RoleAdd': [[1, 'r']],
  'etcdserverpb.Auth/RoleGet': [[1, 'r']],
  'etcdserverpb.Auth/RoleList': [],
  'etcdserverpb.Auth/RoleDelete': [[1, 'r']],
  'etcdserverpb.Auth/RoleGrantPermission': [
    [1, 'r'],
    [2, encodeFields([[2, 'k']])],
  ],
  'etcdserverpb.Auth/RoleRevokePermission': USER_ROLE,
  'v3lockpb.Lock/Lock': [[1, 'l']],
  'v3lockpb.Lock/Unlock': [[1, 'l/4d']],
  'v3electionpb.Election/Campaign': [[1, 'e']],
  'v3electionpb.Election/Proclaim': [[1, encodeFields(ELECTION_KEY)]],
  'v3electionpb.Election/Leader': [[1, 'e']],
  [OBSERVE]: [[1, 'e']],
  'v3electionpb.Election/Resign': [[1, encodeFields(ELECTION_KEY)]],
};

let reference: Cluster;
const cluster = sharedCluster(
  { memberCount: 1, extraFlags: FLAGS },
  {
    started: async () => {
      reference = await Cluster.start({ target: targetNamed('etcd'), memberCount: 1, extraFlags: FLAGS });
    },
    stopping: () => reference?.destroy(),
  },
);

/** As a line; a stream that stays open has neither status nor error. On a connection of its own: a refused one may go. */
async function outcome(
  { members }: Cluster,
  path: string,
  message: Uint8Array,
  token?: string,
): Promise<string> {
  const channel = new GrpcChannel(members[0]!);
  const late = sleep(2 * OPEN_MS, { status: -1, text: '' }, { ref: false });
  const answer = await Promise.race([channel.unary(`/${path}`, message, OPEN_MS, token), late]);
  channel.close();
  return answer.status === -1 ? 'stays open' : `${answer.status} ${answer.text}`;
}

test('covers every call', () => {
  assert.deepEqual(Object.keys(CALLS).sort(), WIRE_RPCS.map(({ path }) => path.slice(1)).sort());
});

describe('bad requests', () => {
  for (const path of Object.keys(CALLS)) {
    const same = async (message: Uint8Array): Promise<string> => {
      const told = await outcome(cluster(), path, message);
      assert.equal(told, await outcome(reference, path, message));
      return told;
    };

    test(`${path} with an empty request`, async () => {
      await same(new Uint8Array(0));
    });

    test(`${path} with malformed bytes`, async () => {
      const broken = Uint8Array.of(0x0a, 0xff, 0x01, 0x61);
      const words = /^13 grpc: (error unmarshalling request:|failed to unmarshal the received message)/;
      const told = await outcome(cluster(), path, broken);
      const expected = await outcome(reference, path, broken);
      assert.match(told, words);
      assert.equal(words.exec(told)![0], words.exec(expected)?.[0], expected);
    });

    test(`${path} with too many bytes`, async () => {
      const told = await same(new Uint8Array(LARGE_BYTES));
      assert.equal(told, `8 grpc: received message larger than max (${LARGE_BYTES} vs. 2097152)`);
    });
  }
});

describe('callers without permission', () => {
  const tokens = new Map<Cluster, string>();

  before(async () => {
    for (const one of [cluster(), reference]) tokens.set(one, await enableAuth(one));
  });

  const callers: Readonly<Record<string, (one: Cluster) => string | undefined>> = {
    'without a token': () => undefined,
    'with an invalid token': () => 'bad.1',
    'without a role': (one) => tokens.get(one),
  };
  for (const [path, fields] of Object.entries(CALLS))
    test(`${path} refuses them`, async () => {
      const message = encodeFields(fields);
      // etcd ends this call without an error, as if the election had no leader.
      if (path === OBSERVE) {
        assert.equal(await outcome(reference, path, message), '0 ');
        assert.equal(await outcome(cluster(), path, message), '2 etcdserver: user name is empty');
        return;
      }
      for (const [who, tokenAt] of Object.entries(callers)) {
        const [told, expected] = await Promise.all(
          [cluster(), reference].map((one) => outcome(one, path, message, tokenAt(one))),
        );
        assert.equal(told, expected, who);
      }
    });
});

/** @returns the token of a user without a role */
async function enableAuth({ members }: Cluster): Promise<string> {
  const channel = new GrpcChannel(members[0]!);
  const user = (name: string): Fields => [
    [1, name],
    [2, 'p'],
  ];
  const ask = async (path: string, fields: Fields): Promise<Buffer> => {
    const answer = await channel.unary(`/etcdserverpb.${path}`, encodeFields(fields));
    assert.equal(answer.status, 0, `${path}: ${answer.text}`);
    return answer.message!;
  };
  await ask('Auth/UserAdd', user('root'));
  await ask('Auth/UserAdd', user('nobody'));
  await ask('Auth/RoleAdd', [[1, 'root']]);
  await ask('Auth/UserGrantRole', [
    [1, 'root'],
    [2, 'root'],
  ]);
  await ask('Lease/LeaseGrant', [
    [1, 600],
    [2, LEASE],
  ]);
  await ask('Auth/AuthEnable', []);
  const token = bytesField(decodeFields(await ask('Auth/Authenticate', user('nobody'))), 2).toString();
  channel.close();
  return token;
}
