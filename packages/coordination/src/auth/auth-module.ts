/** Users, roles and permissions as a module of the state, and their commands as bytes in the log. */

import { type ByteReader, type ByteWriter, MalformedBytes, unreachable } from '@synod/consensus';
import { listOf } from '@synod/consensus/bytes/fields.ts';
import { TABLE } from '../backend/backend.ts';
import type { StateModule } from '../state/state-module.ts';
import { readText, readTexts, writeText, writeTexts } from '../state/text-codec.ts';
import { type KeySpan, key } from '../state/values.ts';
import { readPermission, writePermission } from './account-rows.ts';
import type { AuthCommand, AuthResult } from './auth-commands.ts';
import { AuthState } from './auth-state.ts';

/** First byte of each of these commands. The second says which one it is. */
const AUTH_TAG = 64;

export const authModule: StateModule<AuthCommand, AuthResult, AuthState> = {
  name: 'auth',
  tables: [{ number: TABLE.auth, inNewCluster: 'kept' }],
  tags: [AUTH_TAG],
  newerCommands: { replacePermissions: 2, replaceRoles: 2 },
  write: writeAuthCommand,
  read: readAuthCommand,
  spaceOf: () => 0,
  changesKeys: () => false,
  open: ({ backend, changes }) => new AuthState(backend, (change) => changes.authChanged(change)),
};

/** Part of every log: a number keeps its meaning. */
const KIND = {
  enable: 1,
  disable: 2,
  signIn: 3,
  addUser: 4,
  changePassword: 5,
  deleteUser: 6,
  grantRole: 7,
  revokeRole: 8,
  addRole: 9,
  deleteRole: 10,
  grantPermission: 11,
  revokePermission: 12,
  replacePermissions: 13,
  replaceRoles: 14,
} as const satisfies Record<AuthCommand['kind'], number>;

const PERMISSIONS = listOf({ write: writePermission, read: readPermission });

function writeAuthCommand(writer: ByteWriter, command: AuthCommand): void {
  writer.u8(AUTH_TAG);
  writer.u8(KIND[command.kind]);
  switch (command.kind) {
    case 'enable':
    case 'disable':
      return;
    case 'signIn':
      writeText(writer, command.user);
      writer.varint(command.authRevision);
      writeText(writer, command.token);
      return;
    case 'addUser':
      writeText(writer, command.user);
      writer.u8(command.passwordHash === undefined ? 0 : 1);
      if (command.passwordHash !== undefined) writeText(writer, command.passwordHash);
      return;
    case 'changePassword':
      writeText(writer, command.user);
      writeText(writer, command.passwordHash);
      return;
    case 'deleteUser':
      writeText(writer, command.user);
      return;
    case 'grantRole':
    case 'revokeRole':
      writeText(writer, command.user);
      writeText(writer, command.role);
      return;
    case 'addRole':
    case 'deleteRole':
      writeText(writer, command.role);
      return;
    case 'grantPermission':
      writeText(writer, command.role);
      writePermission(writer, command.permission);
      return;
    case 'revokePermission':
      writeText(writer, command.role);
      writeSpan(writer, command.span);
      return;
    case 'replacePermissions':
      writeText(writer, command.role);
      PERMISSIONS.write(writer, command.permissions);
      return;
    case 'replaceRoles':
      writeText(writer, command.user);
      writeTexts(writer, command.roles);
      return;
    default:
      unreachable(command);
  }
}

function readAuthCommand(reader: ByteReader): AuthCommand {
  const number = reader.u8();
  const module = 'auth';
  switch (number) {
    case KIND.enable:
      return { module, kind: 'enable' };
    case KIND.disable:
      return { module, kind: 'disable' };
    case KIND.signIn: {
      const user = readText(reader);
      const authRevision = reader.varint();
      return { module, kind: 'signIn', user, authRevision, token: readText(reader) };
    }
    case KIND.addUser: {
      const user = readText(reader);
      const passwordHash = reader.u8() === 0 ? undefined : readText(reader);
      return { module, kind: 'addUser', user, passwordHash };
    }
    case KIND.changePassword: {
      const user = readText(reader);
      return { module, kind: 'changePassword', user, passwordHash: readText(reader) };
    }
    case KIND.deleteUser:
      return { module, kind: 'deleteUser', user: readText(reader) };
    case KIND.grantRole:
    case KIND.revokeRole: {
      const user = readText(reader);
      const kind = number === KIND.grantRole ? 'grantRole' : 'revokeRole';
      return { module, kind, user, role: readText(reader) };
    }
    case KIND.addRole:
      return { module, kind: 'addRole', role: readText(reader) };
    case KIND.deleteRole:
      return { module, kind: 'deleteRole', role: readText(reader) };
    case KIND.grantPermission: {
      const role = readText(reader);
      return { module, kind: 'grantPermission', role, permission: readPermission(reader) };
    }
    case KIND.revokePermission: {
      const role = readText(reader);
      return { module, kind: 'revokePermission', role, span: readSpan(reader) };
    }
    case KIND.replacePermissions:
      return {
        module,
        kind: 'replacePermissions',
        role: readText(reader),
        permissions: PERMISSIONS.read(reader),
      };
    case KIND.replaceRoles:
      return { module, kind: 'replaceRoles', user: readText(reader), roles: readTexts(reader) };
    default:
      throw new MalformedBytes(`an auth command numbered ${number}`);
  }
}

function writeSpan(writer: ByteWriter, { from, to }: KeySpan): void {
  writer.latin1(from);
  writer.u8(to === undefined ? 0 : 1);
  if (to !== undefined) writer.latin1(to);
}

function readSpan(reader: ByteReader): KeySpan {
  const from = key(reader.latin1());
  return { from, to: reader.u8() === 0 ? undefined : key(reader.latin1()) };
}
