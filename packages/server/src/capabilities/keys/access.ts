/**
 * Guards every call while auth is enabled: identifies the caller, and refuses callers that may not make the call at all. Rights to
 * keys are checked later, by the service for reads and by the state machine for commands. A call without a line in this table needs
 * the root role, so a new call is closed until it gets one. Then each call begins its work under the caller's name.
 */

import { OWN_CALL } from '@synod/client/own-calls.ts';
import { RPC } from '@synod/client/rpc.ts';
import { LOCAL_TOKEN_PREFIX } from '@synod/client/sign-in.ts';
import type { Caller } from '@synod/coordination';
import type { AccessLevel } from '@synod/coordination/service/service-api.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import type { RequestKind } from '../../base/admission/lanes.ts';
import { SMALL_BYTES } from '../../base/admission/limits.ts';
import { takesTokens } from '../../host/own-calls.ts';
import type { Tokens } from '../../host/tokens/tokens.ts';
import { ETCD_ERRORS } from './calls/error-table.ts';
import type { EtcdContext } from './calls/etcd-context.ts';
import { ANYBODY, type Identity, INVALID, identify, tokenOf, userOf } from './calls/identity.ts';
import type {
  CallMetadata,
  FailingCall,
  RpcMethod,
  RpcTable,
  ServedMethod,
  StreamCall,
  StreamListener,
  UnaryCall,
} from './calls/rpc.ts';
import { PacedStream, WaitingStream } from './waiting-stream.ts';

/**
 * `public`: no caller is needed. `anybody`: likewise, but a token that is sent must be valid. `keys`: decided where the keys are
 * known.
 */
export type CallAccess = 'public' | 'anybody' | 'keys' | AccessLevel;

/** Each watch on this stream is checked by itself, and refused in a response. */
const WATCH = '/etcdserverpb.Watch/Watch';
/** In etcd these services are clients of their own member, and all their errors have the code UNKNOWN. */
const COMPOSED = /^\/v3(lock|election)pb\./;
const ALARM = '/etcdserverpb.Maintenance/Alarm';
const ALARM_GET = 0;
/** Not Watch: one that was opened with an outdated password would go on after the member has learned of the change. */
const LOCAL_CALLS: ReadonlySet<string> = new Set(
  [RPC.status, RPC.memberList, RPC.snapshot, RPC.hash, RPC.hashRevision].map(({ path }) => path),
);

/** The rules of etcd 3.7, including its corrections of 2026. */
export const ACCESS: ReadonlyMap<string, CallAccess> = new Map<string, CallAccess>([
  ...service('etcdserverpb.KV', {
    Range: 'keys',
    RangeStream: 'keys',
    Put: 'keys',
    DeleteRange: 'keys',
    Txn: 'keys',
    Compact: 'root',
  }),
  ...service('etcdserverpb.Watch', { Watch: 'keys' }),
  ...service('etcdserverpb.Lease', {
    LeaseGrant: 'user',
    LeaseRevoke: 'user',
    LeaseKeepAlive: 'user',
    LeaseTimeToLive: 'user',
    LeaseLeases: 'user',
  }),
  ...service('etcdserverpb.Cluster', {
    MemberAdd: 'root',
    MemberRemove: 'root',
    MemberUpdate: 'root',
    MemberList: 'user',
    MemberPromote: 'root',
  }),
  ...service('etcdserverpb.Maintenance', {
    // For listing alarms. Raising and clearing them needs root: see `accessOf`.
    Alarm: 'user',
    Status: 'user',
    Defragment: 'root',
    Hash: 'root',
    HashKV: 'root',
    Snapshot: 'root',
    MoveLeader: 'root',
    Downgrade: 'root',
  }),
  ...service('etcdserverpb.Auth', {
    AuthEnable: 'root',
    AuthDisable: 'root',
    // Issuers of web tokens need the auth revision, which is part of each token.
    AuthStatus: 'anybody',
    Authenticate: 'public',
    UserAdd: 'root',
    // Users may read their own roles.
    UserGet: 'user',
    UserList: 'root',
    UserDelete: 'root',
    UserChangePassword: 'root',
    UserGrantRole: 'root',
    UserRevokeRole: 'root',
    RoleAdd: 'root',
    RoleGet: 'user',
    RoleList: 'root',
    RoleDelete: 'root',
    RoleGrantPermission: 'root',
    RoleRevokePermission: 'root',
  }),
  // The keys are checked in the commands and reads that these calls consist of.
  ...service('v3lockpb.Lock', { Lock: 'keys', Unlock: 'keys' }),
  ...service('v3electionpb.Election', {
    Campaign: 'keys',
    Proclaim: 'keys',
    Leader: 'keys',
    Observe: 'keys',
    Resign: 'keys',
  }),
  ...service('grpc.health.v1.Health', { Check: 'public', List: 'public', Watch: 'public' }),
]);

function service(
  name: string,
  methods: Readonly<Record<string, CallAccess>>,
): (readonly [string, CallAccess])[] {
  return Object.entries(methods).map(([method, access]) => [`/${name}/${method}`, access] as const);
}

export function guarded(
  methods: Iterable<readonly [string, ServedMethod]>,
  context: EtcdContext,
  tokens: Tokens,
): RpcTable {
  const table = new Map<string, RpcMethod>();
  for (const [path, method] of methods) table.set(path, guardedMethod(path, method, context, tokens));
  return table;
}

function guardedMethod(path: string, method: ServedMethod, context: EtcdContext, tokens: Tokens): RpcMethod {
  // `OwnCalls` checks the further rights that each action declares.
  const access = path === OWN_CALL.path ? 'user' : (ACCESS.get(path) ?? 'root');
  const { service } = context;
  const identifyCaller = (
    call: CallMetadata & FailingCall & { readonly message?: Uint8Array },
    done: (identity: Identity) => void,
  ): void => {
    const token = tokenOf(call);
    if (!token?.startsWith(LOCAL_TOKEN_PREFIX)) identify(call, tokens, service, done);
    else if (takesLocalToken(context, path, call.message))
      done({ caller: () => context.localTokens.find(token) ?? 'invalidAuthToken' });
    else if (service.hasLeader) done(INVALID);
    // Told that its token is invalid, a client would sign in again and again.
    else context.fail(refusable(path, call), 'noLeader');
  };
  const kind = kindOf(path);
  if (method.kind === 'unary') {
    const handler = (call: UnaryCall, caller: Caller | undefined): void => {
      const work = context.admission.begin(kind, call.peerAddress, userOf(caller));
      call.atEnd(work);
      const serve = (): void => method.handler(call, caller, work);
      // The message has arrived, so waiting would free no memory.
      if (call.message.length > SMALL_BYTES && !work.hold(call.message.length)) {
        work.refuse();
        context.fail(call, 'tooManyRequests');
      }
      // Its kind is in the message.
      else if (path === OWN_CALL.path) serve();
      else if (!work.runNow(serve)) {
        work.later(serve);
        call.slowDown?.();
      }
    };
    if (access === 'public') return { kind: 'unary', handler: (call) => handler(call, undefined) };
    return {
      kind: 'unary',
      handler(call) {
        // The only cost of auth while it is disabled.
        if (!service.authEnabled) {
          handler(call, undefined);
          return;
        }
        identifyCaller(call, (identity) => {
          call.identified?.(identity);
          const isJoining =
            identity === ANYBODY && path === OWN_CALL.path && takesTokens(serviceOf(context, call.message));
          const level = isJoining ? 'anybody' : accessOf(path, access, context, call.message);
          const caller = admitted(context, refusable(path, call), identity, level);
          if (caller !== 'refused') handler(call, caller);
        });
      },
    };
  }
  const open = (call: StreamCall, identity: Identity): StreamListener =>
    new PacedStream({ admission: context.admission, kind, user: userOf(identity.caller()), call }, (work) =>
      method.open(call, identity, work),
    );
  if (access === 'public') return { kind: 'stream', open: (call) => open(call, ANYBODY) };
  return {
    kind: 'stream',
    open(call) {
      // If auth is enabled while the stream is open, later requests on it have no caller, and no rights.
      if (!service.authEnabled) return open(call, ANYBODY);
      const stream = new WaitingStream(call);
      identifyCaller(call, (identity) =>
        stream.serve(() =>
          path !== WATCH && admitted(context, refusable(path, call), identity, access) === 'refused'
            ? undefined
            : open(call, identity),
        ),
      );
      return stream;
    },
  };
}

function kindOf(path: string): RequestKind {
  const isUrgent = ACCESS.get(path) === 'root' || /\/(LeaseKeepAlive|Status)$|\.Health\//.test(path);
  return { name: `etcd ${path.slice(path.lastIndexOf('/') + 1)}`, isUrgent };
}

/** The calls that this member answers from its own state (A16). */
function takesLocalToken(context: EtcdContext, path: string, message: Uint8Array | undefined): boolean {
  if (path === OWN_CALL.path) return context.options.ownCalls!.isLocal(serviceOf(context, message!));
  if (path === RPC.range.path)
    return context.tryDecode(message!, RPC.range.request.decode)?.serializable === true;
  return LOCAL_CALLS.has(path);
}

function serviceOf(context: EtcdContext, message: Uint8Array): string {
  return context.tryDecode(message, OWN_CALL.request.decode)?.service ?? '';
}

function refusable(path: string, call: FailingCall): FailingCall {
  return COMPOSED.test(path) ? { fail: (_code, text) => call.fail(STATUS.unknown, text) } : call;
}

/** Returns the caller if it may make the call. Otherwise fails the call and returns 'refused'. */
function admitted(
  context: EtcdContext,
  call: FailingCall,
  identity: Identity,
  access: CallAccess,
): Caller | undefined | 'refused' {
  const caller = identity.caller();
  if (caller === 'invalidAuthToken') {
    context.fail(call, caller);
    return 'refused';
  }
  if (access === 'public' || access === 'anybody' || access === 'keys') return caller;
  const refusal = context.service.accessRefusal(caller, access);
  if (refusal === undefined) return caller;
  const { grpcCode, text } = ETCD_ERRORS[refusal.code];
  call.fail(grpcCode, text);
  return 'refused';
}

function accessOf(path: string, access: CallAccess, context: EtcdContext, message: Uint8Array): CallAccess {
  if (path !== ALARM) return access;
  const request = context.tryDecode(message, RPC.alarm.request.decode);
  return request?.action === ALARM_GET ? access : 'root';
}
