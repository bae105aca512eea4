/** The table's requests for etcd's API, over gRPC and the JSON gateway, and for the plain paths beside it. */

import { mock } from 'node:test';
import { OWN_CALL } from '@synod/client/own-calls.ts';
import { CALLS } from '@synod/client/rpc.ts';
import { batchesModule } from '@synod/coordination/batches/batches-module.ts';
import { leasesModule } from '@synod/coordination/leases/leases-module.ts';
import { jsonToProtobuf } from '../../src/capabilities/keys/gateway/json-to-protobuf.ts';
import { StartGate } from '../../src/capabilities/keys/start-gate.ts';
import { type HttpRoute, HttpRoutes } from '../../src/host/http/http-routes.ts';
import { stateOf } from '../member/module-state.ts';
import { type Surface, withoutRemark } from './authority-table.ts';
import { below, type GuardedMember, SECRET } from './guarded-member.ts';
import { grpcFrame, grpcReply, inWords, type Reply, type Sender } from './secure-requests.ts';

const gated = mock.method(StartGate.prototype, 'guard');
const routed = mock.method(HttpRoutes.prototype, 'add');

/** The streams that stay open, and what completes their answer. */
export const STREAM_ENDS: Readonly<Record<string, RegExp>> = {
  Watch: new RegExp(`${SECRET}|"events".*\n|rpc error`),
  Observe: new RegExp(`${SECRET}|}\n`),
  'Health/Watch': /./,
};

export function openEtcd(member: GuardedMember, { tls, token }: Sender, call: string, body: object) {
  const rpc = rpcOf(call);
  const frame = grpcFrame(rpc === undefined ? Buffer.alloc(0) : jsonToProtobuf(rpc.request, body));
  const stream = tls.openGrpc(member.port('clients'), rpc?.path ?? `/grpc.health.v1.${call}`, token);
  stream.write(frame);
  return { stream, frame };
}

export function sendEtcd(member: GuardedMember, sender: Sender, call: string, body: object): Promise<Reply> {
  return grpcReply(openEtcd(member, sender, call, body).stream.end(), STREAM_ENDS[call]);
}

/** A key, and an election of the same name that a lease has won. */
export async function seedKeys(member: GuardedMember) {
  const name = member.newName();
  const [key, value] = [btoa(name), btoa(SECRET)];
  const { ID: lease } = await member.etcd('LeaseGrant', { TTL: 1_000_000 });
  const [{ leader }, { header }] = await Promise.all([
    member.etcd<{ leader: { key: string } }>('Campaign', { name: key, lease, value }),
    member.etcd<{ header: { revision: string } }>('Put', { key, value }),
    member.etcd('Put', { key: btoa(`${name}-${SECRET}`), lease }),
  ]);
  return { name, key, lease, leader, revision: Number(header.revision) };
}

export async function etcdSurface(member: GuardedMember): Promise<Surface> {
  const { service } = member.host;
  const [leases, { keys }] = await Promise.all([
    stateOf(service, leasesModule),
    stateOf(service, batchesModule),
  ]);
  let bodies: Readonly<Record<string, object>>;
  return {
    served: () =>
      [...gated.mock.calls[0]!.arguments[0].keys()]
        .filter((path) => path !== OWN_CALL.path)
        .map((path) => /(Health\/)?\w+$/.exec(path)![0]),
    forms: (call) => ['gRPC', ...(rpcOf(call)?.gatewayPaths ?? [])],
    state: () => [
      service.revision,
      keys.compactRevision,
      service.authRevision,
      service.activeAlarms(),
      [...leases.ids()],
      member.running.memberNames,
    ],
    async prepare(call) {
      if (!service.authEnabled) await member.enable();
      if (service.activeAlarms().length > 0)
        await member.etcd('Alarm', { ...bodies['Alarm (raise)'], action: 'DEACTIVATE' });
      bodies = /^(User|Role)/.test(call) ? await accountBodies(member) : await otherBodies(member);
    },
    async send(call, sender, form) {
      const body =
        call === 'Authenticate'
          ? { name: sender.user ?? '', password: sender.password ?? '' }
          : (bodies[call] ?? {});
      if (form === 'gRPC') return await sendEtcd(member, sender, call, body);
      const reply = await sender.tls.http(member.port('clients'), `POST ${form}`, {
        headers: headersOf(sender),
        body,
        until: STREAM_ENDS[call],
      });
      return inWords({ ...reply, status: /"code":(\d+)/.exec(reply.text)?.[1] ?? reply.status });
    },
  };
}

export function plainSurface(member: GuardedMember): Surface {
  return {
    served: () => servedPaths().filter((path) => !path.startsWith('/commands')),
    forms: (call) => (/^\/(metrics|health|livez|readyz)/.test(call) ? ['clients', 'metrics'] : ['clients']),
    prepare: () => seedKeys(member),
    send: (call, sender, port) =>
      sender.tls.http(member.port(port), `GET ${call}`, { headers: headersOf(sender) }),
  };
}

export function servedPaths(): string[] {
  return routed.mock.calls.flatMap((call) => (call.arguments as HttpRoute[]).map(({ path }) => path));
}

function headersOf({ token }: Sender) {
  return token === undefined ? undefined : { authorization: token };
}

function rpcOf(call: string) {
  return CALLS.find(({ path }) => path.endsWith(`/${withoutRemark(call)}`));
}

async function otherBodies(member: GuardedMember) {
  const { key, lease, leader, revision } = await seedKeys(member);
  const free = { name: btoa(member.newName()), lease };
  const peerURLs = member.config.advertisePeerUrls;
  return {
    Range: { key },
    RangeStream: { key },
    Put: { key },
    DeleteRange: { key },
    Txn: { success: [{ request_put: { key } }] },
    Compact: { revision },
    Watch: { create_request: { key, start_revision: revision } },
    LeaseGrant: { TTL: 1_000_000 },
    LeaseRevoke: { ID: lease },
    LeaseKeepAlive: { ID: lease },
    LeaseTimeToLive: { ID: lease, keys: true },
    Lock: free,
    Unlock: { key: leader.key },
    Campaign: free,
    Proclaim: { leader },
    Resign: { leader },
    Leader: { name: key },
    Observe: { name: key },
    MemberAdd: { peerURLs },
    MemberRemove: { ID: 1 },
    MemberUpdate: { ID: 1, peerURLs },
    MemberPromote: { ID: 1 },
    MoveLeader: { targetID: 1 },
    Downgrade: { action: 'CANCEL' },
    'Alarm (raise)': { action: 'ACTIVATE', alarm: 'NOSPACE', memberID: 1 },
  };
}

async function accountBodies(member: GuardedMember) {
  const name = member.newName();
  await member.addUser(name, [name]);
  return {
    UserAdd: { name: member.newName(), password: 'new' },
    UserGet: { name: SECRET },
    UserDelete: { name },
    UserChangePassword: { name, password: 'new' },
    UserGrantRole: { user: name, role: 'root' },
    UserRevokeRole: { name, role: name },
    RoleAdd: { name: member.newName() },
    RoleGet: { role: SECRET },
    RoleDelete: { role: name },
    RoleGrantPermission: { name, perm: below('more') },
    RoleRevokePermission: { role: name, ...below(name) },
  };
}
