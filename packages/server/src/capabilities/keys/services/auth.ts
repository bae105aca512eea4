/** etcdserverpb.Auth: users, roles and permissions. Who may call is decided in access.ts. Authenticate has its own file. */

import type { MessageType } from '@synod/client/protobuf/message-type.ts';
import { RPC } from '@synod/client/rpc.ts';
import {
  type AuthCommand,
  type Caller,
  type CommandResult,
  key,
  type Permission,
  ROOT,
} from '@synod/coordination';
import type { AuthKnown, ServiceFailure } from '@synod/coordination/service/service-api.ts';
import type { Work } from '../../../base/admission/work.ts';
import { PASSWORD_BYTES_MAX } from '../../../base/passwords/limits.ts';
import type { PasswordHasher } from '../../../base/passwords/password-hasher.ts';
import type { Tokens } from '../../../host/tokens/tokens.ts';
import type { EtcdContext } from '../calls/etcd-context.ts';
import type { ServedMethod, UnaryCall } from '../calls/rpc.ts';
import { spanOf } from '../messages/key-request.ts';
import { Authentication } from './authenticate.ts';

type AuthFacts = AuthKnown['facts'];
type Handler = (call: UnaryCall, caller: Caller | undefined, work: Work) => void;

export function authHandlers(
  context: EtcdContext,
  passwords: PasswordHasher,
  tokens: Tokens,
): readonly (readonly [string, ServedMethod])[] {
  const methods: Readonly<Record<string, Handler>> = {
    AuthEnable: (call, caller) => submitFieldless(context, call, caller, { module: 'auth', kind: 'enable' }),
    AuthDisable: (call, caller) =>
      submitFieldless(context, call, caller, { module: 'auth', kind: 'disable' }),
    AuthStatus: (call) => authStatus(context, call),
    Authenticate: (call, _, work) => Authentication.begin({ context, passwords, tokens }, call, work),
    UserAdd: (call, caller) => userAdd(context, passwords, call, caller),
    UserGet: (call, caller) => userGet(context, call, caller),
    UserList: (call) =>
      list(context, call, (facts) =>
        RPC.userList.response.encode(context.writer, { users: facts.userNames() }),
      ),
    UserDelete: change(context, RPC.userDelete.request, ({ name }) => ({ kind: 'deleteUser', user: name })),
    UserChangePassword: (call, caller) => userChangePassword(context, passwords, call, caller),
    UserGrantRole: change(context, RPC.userGrantRole.request, ({ user, role }) => ({
      kind: 'grantRole',
      user,
      role,
    })),
    UserRevokeRole: change(context, RPC.userRevokeRole.request, ({ name, role }) => ({
      kind: 'revokeRole',
      user: name,
      role,
    })),
    RoleAdd: change(context, RPC.roleAdd.request, ({ name }) => ({ kind: 'addRole', role: name })),
    RoleGet: (call, caller) => roleGet(context, call, caller),
    RoleList: (call) =>
      list(context, call, (facts) =>
        RPC.roleList.response.encode(context.writer, { roles: facts.roleNames() }),
      ),
    RoleDelete: change(context, RPC.roleDelete.request, ({ role }) => ({ kind: 'deleteRole', role })),
    RoleGrantPermission: (call, caller) => roleGrantPermission(context, call, caller),
    RoleRevokePermission: change(context, RPC.roleRevokePermission.request, (request) => ({
      kind: 'revokePermission',
      role: request.role,
      span: spanOf(request.key, request.range_end),
    })),
  };
  return Object.entries(methods).map(
    ([name, handler]) => [`/etcdserverpb.Auth/${name}`, { kind: 'unary', handler }] as const,
  );
}

/** A command without its module, which is always `auth`. */
type Change = AuthCommand extends infer One ? (One extends AuthCommand ? Omit<One, 'module'> : never) : never;

/** A call that is one command. */
function change<Request>(
  context: EtcdContext,
  type: MessageType<Request>,
  changeOf: (request: Request) => Change,
): Handler {
  return (call, caller) => {
    const request = context.decode(call, type.decode);
    if (request === undefined || context.refuses(call, false)) return;
    submit(context, call, caller, { module: 'auth', ...changeOf(request) });
  };
}

function submitFieldless(
  context: EtcdContext,
  call: UnaryCall,
  caller: Caller | undefined,
  command: AuthCommand,
): void {
  if (context.isMessage(call) && !context.refuses(call, false)) submit(context, call, caller, command);
}

function submit(
  context: EtcdContext,
  call: UnaryCall,
  caller: Caller | undefined,
  command: AuthCommand,
): void {
  context.service.submit(
    command,
    {
      complete(result: CommandResult | ServiceFailure) {
        if (result.kind === 'authChanged') {
          context.writeHeader(result.revision);
          call.respond(context.writer.finish());
        } else if (result.kind === 'failure' || result.kind === 'serviceFailure')
          context.failWith(call, result);
        else throw new Error(`an auth command came to a ${result.kind}`);
      },
    },
    caller,
  );
}

function userAdd(
  context: EtcdContext,
  passwords: PasswordHasher,
  call: UnaryCall,
  caller: Caller | undefined,
): void {
  const request = context.decode(call, RPC.userAdd.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const user = request.name;
  if (request.options?.no_password === true)
    submit(context, call, caller, { module: 'auth', kind: 'addUser', user, passwordHash: undefined });
  else
    withHash(context, passwords, call, request.password, (passwordHash) =>
      submit(context, call, caller, { module: 'auth', kind: 'addUser', user, passwordHash }),
    );
}

function userChangePassword(
  context: EtcdContext,
  passwords: PasswordHasher,
  call: UnaryCall,
  caller: Caller | undefined,
): void {
  const request = context.decode(call, RPC.userChangePassword.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const user = request.name;
  withHash(context, passwords, call, request.password, (passwordHash) =>
    submit(context, call, caller, { module: 'auth', kind: 'changePassword', user, passwordHash }),
  );
}

function withHash(
  context: EtcdContext,
  passwords: PasswordHasher,
  call: UnaryCall,
  password: string,
  go: (hash: string) => void,
): void {
  if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX) {
    context.fail(call, 'passwordTooLong');
    return;
  }
  passwords.hash(password, (hash) => {
    if (hash === undefined) context.fail(call, 'tooManyRequests');
    else go(hash);
  });
}

function authStatus(context: EtcdContext, call: UnaryCall): void {
  if (!context.isMessage(call) || context.refuses(call, false)) return;
  ask(context, call, ({ isEnabled, revision }) =>
    RPC.authStatus.response.encode(context.writer, { enabled: isEnabled, authRevision: revision }),
  );
}

function list(context: EtcdContext, call: UnaryCall, write: (facts: AuthFacts) => void): void {
  if (!context.isMessage(call) || context.refuses(call, false)) return;
  ask(context, call, write);
}

/** Reads the facts, and responds with the header and what `write` writes. */
function ask(context: EtcdContext, call: UnaryCall, write: (facts: AuthFacts) => void): void {
  whenKnown(context, call, (facts) => {
    context.writeHeader(context.service.revision);
    write(facts);
    call.respond(context.writer.finish());
  });
}

function whenKnown(context: EtcdContext, call: UnaryCall, go: (facts: AuthFacts) => void): void {
  context.service.auth({
    complete(result: AuthKnown | ServiceFailure) {
      if (result.kind === 'authKnown') go(result.facts);
      else context.failWith(call, result);
    },
  });
}

/** Users may read their own roles; root may read everyone's. */
function userGet(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.userGet.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  whenKnown(context, call, (facts) => {
    const refusal = context.service.accessRefusal(caller, 'root');
    const isSelf = caller?.kind === 'user' && caller.name === request.name;
    const user = facts.user(request.name);
    if (refusal !== undefined && !isSelf) context.fail(call, refusal.code);
    else if (user === undefined) context.fail(call, 'userNotFound');
    else {
      context.writeHeader(context.service.revision);
      RPC.userGet.response.encode(context.writer, { roles: user.roles });
      call.respond(context.writer.finish());
    }
  });
}

/** Users may read the permissions of their roles; root may read all. */
function roleGet(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.roleGet.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  whenKnown(context, call, (facts) => {
    const refusal = context.service.accessRefusal(caller, 'root');
    const isOwn = caller?.kind === 'user' && facts.user(caller.name)?.roles.includes(request.role) === true;
    const role = facts.role(request.role);
    if (refusal !== undefined && !isOwn) context.fail(call, refusal.code);
    else if (role === undefined) context.fail(call, 'roleNotFound');
    else {
      context.writeHeader(context.service.revision);
      const perm = role.name === ROOT ? [ALL_OF_ROOT] : role.permissions.map(wirePermission);
      RPC.roleGet.response.encode(context.writer, { perm });
      call.respond(context.writer.finish());
    }
  });
}

const ACCESSES: readonly Permission['access'][] = ['read', 'write', 'readWrite'];

/** etcd shows this permission for root, whose permissions are not stored. */
const ALL_OF_ROOT = { permType: ACCESSES.indexOf('readWrite'), key: '', range_end: '\0' };

function wirePermission({ access, span }: Permission) {
  return { permType: ACCESSES.indexOf(access), key: span.from, range_end: span.to ?? '' };
}

function roleGrantPermission(context: EtcdContext, call: UnaryCall, caller: Caller | undefined): void {
  const request = context.decode(call, RPC.roleGrantPermission.request.decode);
  if (request === undefined || context.refuses(call, false)) return;
  const asked = request.perm;
  if (asked === undefined) {
    context.fail(call, 'permissionNotGiven');
    return;
  }
  const access = ACCESSES[asked.permType];
  if (access === undefined) {
    context.fail(call, 'authManagementInvalid');
    return;
  }
  const permission: Permission = { access, span: spanOf(key(asked.key), asked.range_end) };
  submit(context, call, caller, { module: 'auth', kind: 'grantPermission', role: request.name, permission });
}
