/** Every call of etcd's API: its messages, its path in the JSON gateway, and whether a client may repeat it. */
import { MESSAGES, type Message, type MessageName } from './etcd-messages.ts';
import type { MessageType } from './protobuf/message-type.ts';

/** `unary`: one request, one answer. `serverStream`: one request, many answers. `bothStream`: many of each. */
export type RpcKind = 'unary' | 'serverStream' | 'bothStream';

/**
 * Whether a call whose outcome is unknown may be sent again. `once`: no, a write could be done twice. `local`: yes, and it
 * asks about the member that answers, which needs no leader for it.
 */
type Repetition = 'once' | 'repeatable' | 'local';

const STREAM = 'stream ';
type Unstreamed<Name extends string> = Name extends `stream ${infer Single}` ? Single : Name;
/** The names of a package's messages, without the package. */
type LocalName<Home extends string, Name = MessageName> = Name extends `${Home}.${infer Local}`
  ? Local | `stream ${Local}`
  : never;
type Named<Home extends string, Name extends string> = Message<`${Home}.${Unstreamed<Name>}` & MessageName>;

export interface Rpc<Request = unknown, Response = unknown> {
  /** `/package.Service/Method` */
  readonly path: string;
  readonly kind: RpcKind;
  readonly request: MessageType<Request>;
  readonly response: MessageType<Response>;
  /** Its paths in the JSON gateway; empty for calls that only gRPC has. */
  readonly gatewayPaths: readonly string[];
  readonly isRepeatable: boolean;
  readonly isLocal: boolean;
}

function rpc<Home extends string, Request extends LocalName<Home>, Response extends LocalName<Home>>(
  path: `${Home}.${string}/${string}`,
  request: Request,
  response: Response,
  gatewayPaths: readonly `/v3/${string}`[] = [],
  repetition: Repetition = 'once',
): Rpc<Named<Home, Request>, Named<Home, Response>> {
  const home = path.slice(0, path.indexOf('.'));
  const typeOf = (name: string) => MESSAGES.type(`${home}.${name.replace(STREAM, '')}` as MessageName);
  return {
    path: `/${path}`,
    kind: request.startsWith(STREAM) ? 'bothStream' : response.startsWith(STREAM) ? 'serverStream' : 'unary',
    // Types are made when they are needed: a command makes one call of nearly fifty.
    get request() {
      return typeOf(request) as MessageType<Named<Home, Request>>;
    },
    get response() {
      return typeOf(response) as MessageType<Named<Home, Response>>;
    },
    gatewayPaths,
    isRepeatable: repetition !== 'once',
    isLocal: repetition === 'local',
  };
}

/** The client has other endpoints. So a member that still catches up refuses the call, instead of holding it. */
export const HAS_OTHERS_HEADER = 'synod-has-others';

/** With UNAVAILABLE. Clients compare the whole text, because they may then send even a write again. */
export const CATCHING_UP_TEXT =
  'synod: this member is catching up from a snapshot, and has not processed the request: send it to another member, or again later';

/** By the name that programs use, in the order of etcd's definitions. */
export const RPC = {
  range: rpc('etcdserverpb.KV/Range', 'RangeRequest', 'RangeResponse', ['/v3/kv/range'], 'repeatable'),
  rangeStream: rpc(
    'etcdserverpb.KV/RangeStream',
    'RangeRequest',
    'stream RangeStreamResponse',
    [],
    'repeatable',
  ),
  put: rpc('etcdserverpb.KV/Put', 'PutRequest', 'PutResponse', ['/v3/kv/put']),
  deleteRange: rpc('etcdserverpb.KV/DeleteRange', 'DeleteRangeRequest', 'DeleteRangeResponse', [
    '/v3/kv/deleterange',
  ]),
  transaction: rpc('etcdserverpb.KV/Txn', 'TxnRequest', 'TxnResponse', ['/v3/kv/txn']),
  compact: rpc('etcdserverpb.KV/Compact', 'CompactionRequest', 'CompactionResponse', ['/v3/kv/compaction']),

  watch: rpc(
    'etcdserverpb.Watch/Watch',
    'stream WatchRequest',
    'stream WatchResponse',
    ['/v3/watch'],
    'repeatable',
  ),

  leaseGrant: rpc('etcdserverpb.Lease/LeaseGrant', 'LeaseGrantRequest', 'LeaseGrantResponse', [
    '/v3/lease/grant',
  ]),
  leaseRevoke: rpc('etcdserverpb.Lease/LeaseRevoke', 'LeaseRevokeRequest', 'LeaseRevokeResponse', [
    '/v3/lease/revoke',
    '/v3/kv/lease/revoke',
  ]),
  leaseKeepAlive: rpc(
    'etcdserverpb.Lease/LeaseKeepAlive',
    'stream LeaseKeepAliveRequest',
    'stream LeaseKeepAliveResponse',
    ['/v3/lease/keepalive'],
    'repeatable',
  ),
  leaseTimeToLive: rpc(
    'etcdserverpb.Lease/LeaseTimeToLive',
    'LeaseTimeToLiveRequest',
    'LeaseTimeToLiveResponse',
    ['/v3/lease/timetolive', '/v3/kv/lease/timetolive'],
    'repeatable',
  ),
  leaseLeases: rpc(
    'etcdserverpb.Lease/LeaseLeases',
    'LeaseLeasesRequest',
    'LeaseLeasesResponse',
    ['/v3/lease/leases', '/v3/kv/lease/leases'],
    'repeatable',
  ),

  memberAdd: rpc('etcdserverpb.Cluster/MemberAdd', 'MemberAddRequest', 'MemberAddResponse', [
    '/v3/cluster/member/add',
  ]),
  memberRemove: rpc('etcdserverpb.Cluster/MemberRemove', 'MemberRemoveRequest', 'MemberRemoveResponse', [
    '/v3/cluster/member/remove',
  ]),
  memberUpdate: rpc('etcdserverpb.Cluster/MemberUpdate', 'MemberUpdateRequest', 'MemberUpdateResponse', [
    '/v3/cluster/member/update',
  ]),
  memberList: rpc(
    'etcdserverpb.Cluster/MemberList',
    'MemberListRequest',
    'MemberListResponse',
    ['/v3/cluster/member/list'],
    'repeatable',
  ),
  memberPromote: rpc('etcdserverpb.Cluster/MemberPromote', 'MemberPromoteRequest', 'MemberPromoteResponse', [
    '/v3/cluster/member/promote',
  ]),

  alarm: rpc(
    'etcdserverpb.Maintenance/Alarm',
    'AlarmRequest',
    'AlarmResponse',
    ['/v3/maintenance/alarm'],
    'repeatable',
  ),
  status: rpc(
    'etcdserverpb.Maintenance/Status',
    'StatusRequest',
    'StatusResponse',
    ['/v3/maintenance/status'],
    'local',
  ),
  defragment: rpc('etcdserverpb.Maintenance/Defragment', 'DefragmentRequest', 'DefragmentResponse', [
    '/v3/maintenance/defragment',
  ]),
  hash: rpc(
    'etcdserverpb.Maintenance/Hash',
    'HashRequest',
    'HashResponse',
    ['/v3/maintenance/hash'],
    'local',
  ),
  hashRevision: rpc(
    'etcdserverpb.Maintenance/HashKV',
    'HashKVRequest',
    'HashKVResponse',
    ['/v3/maintenance/hashkv'],
    'local',
  ),
  snapshot: rpc('etcdserverpb.Maintenance/Snapshot', 'SnapshotRequest', 'stream SnapshotResponse', [
    '/v3/maintenance/snapshot',
  ]),
  moveLeader: rpc('etcdserverpb.Maintenance/MoveLeader', 'MoveLeaderRequest', 'MoveLeaderResponse', [
    '/v3/maintenance/transfer-leadership',
  ]),
  downgrade: rpc('etcdserverpb.Maintenance/Downgrade', 'DowngradeRequest', 'DowngradeResponse', [
    '/v3/maintenance/downgrade',
  ]),

  authEnable: rpc('etcdserverpb.Auth/AuthEnable', 'AuthEnableRequest', 'AuthEnableResponse', [
    '/v3/auth/enable',
  ]),
  authDisable: rpc('etcdserverpb.Auth/AuthDisable', 'AuthDisableRequest', 'AuthDisableResponse', [
    '/v3/auth/disable',
  ]),
  authStatus: rpc(
    'etcdserverpb.Auth/AuthStatus',
    'AuthStatusRequest',
    'AuthStatusResponse',
    ['/v3/auth/status'],
    'repeatable',
  ),
  authenticate: rpc(
    'etcdserverpb.Auth/Authenticate',
    'AuthenticateRequest',
    'AuthenticateResponse',
    ['/v3/auth/authenticate'],
    'repeatable',
  ),
  userAdd: rpc('etcdserverpb.Auth/UserAdd', 'AuthUserAddRequest', 'AuthUserAddResponse', [
    '/v3/auth/user/add',
  ]),
  userGet: rpc(
    'etcdserverpb.Auth/UserGet',
    'AuthUserGetRequest',
    'AuthUserGetResponse',
    ['/v3/auth/user/get'],
    'repeatable',
  ),
  userList: rpc(
    'etcdserverpb.Auth/UserList',
    'AuthUserListRequest',
    'AuthUserListResponse',
    ['/v3/auth/user/list'],
    'repeatable',
  ),
  userDelete: rpc('etcdserverpb.Auth/UserDelete', 'AuthUserDeleteRequest', 'AuthUserDeleteResponse', [
    '/v3/auth/user/delete',
  ]),
  userChangePassword: rpc(
    'etcdserverpb.Auth/UserChangePassword',
    'AuthUserChangePasswordRequest',
    'AuthUserChangePasswordResponse',
    ['/v3/auth/user/changepw'],
  ),
  userGrantRole: rpc(
    'etcdserverpb.Auth/UserGrantRole',
    'AuthUserGrantRoleRequest',
    'AuthUserGrantRoleResponse',
    ['/v3/auth/user/grant'],
  ),
  userRevokeRole: rpc(
    'etcdserverpb.Auth/UserRevokeRole',
    'AuthUserRevokeRoleRequest',
    'AuthUserRevokeRoleResponse',
    ['/v3/auth/user/revoke'],
  ),
  roleAdd: rpc('etcdserverpb.Auth/RoleAdd', 'AuthRoleAddRequest', 'AuthRoleAddResponse', [
    '/v3/auth/role/add',
  ]),
  roleGet: rpc(
    'etcdserverpb.Auth/RoleGet',
    'AuthRoleGetRequest',
    'AuthRoleGetResponse',
    ['/v3/auth/role/get'],
    'repeatable',
  ),
  roleList: rpc(
    'etcdserverpb.Auth/RoleList',
    'AuthRoleListRequest',
    'AuthRoleListResponse',
    ['/v3/auth/role/list'],
    'repeatable',
  ),
  roleDelete: rpc('etcdserverpb.Auth/RoleDelete', 'AuthRoleDeleteRequest', 'AuthRoleDeleteResponse', [
    '/v3/auth/role/delete',
  ]),
  roleGrantPermission: rpc(
    'etcdserverpb.Auth/RoleGrantPermission',
    'AuthRoleGrantPermissionRequest',
    'AuthRoleGrantPermissionResponse',
    ['/v3/auth/role/grant'],
  ),
  roleRevokePermission: rpc(
    'etcdserverpb.Auth/RoleRevokePermission',
    'AuthRoleRevokePermissionRequest',
    'AuthRoleRevokePermissionResponse',
    ['/v3/auth/role/revoke'],
  ),

  lock: rpc('v3lockpb.Lock/Lock', 'LockRequest', 'LockResponse', ['/v3/lock/lock']),
  unlock: rpc('v3lockpb.Lock/Unlock', 'UnlockRequest', 'UnlockResponse', ['/v3/lock/unlock']),

  campaign: rpc('v3electionpb.Election/Campaign', 'CampaignRequest', 'CampaignResponse', [
    '/v3/election/campaign',
  ]),
  proclaim: rpc('v3electionpb.Election/Proclaim', 'ProclaimRequest', 'ProclaimResponse', [
    '/v3/election/proclaim',
  ]),
  leader: rpc(
    'v3electionpb.Election/Leader',
    'LeaderRequest',
    'LeaderResponse',
    ['/v3/election/leader'],
    'repeatable',
  ),
  observe: rpc(
    'v3electionpb.Election/Observe',
    'LeaderRequest',
    'stream LeaderResponse',
    ['/v3/election/observe'],
    'repeatable',
  ),
  resign: rpc('v3electionpb.Election/Resign', 'ResignRequest', 'ResignResponse', ['/v3/election/resign']),
};

export const CALLS: readonly Rpc[] = Object.values<Rpc>(RPC);
