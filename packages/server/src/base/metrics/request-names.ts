/** The names of commands in the metrics. Commands without a name are left out. */
import type { AuthCommand, KeyspaceCommand, LeaseCommand, StateCommand } from '@synod/coordination';

const KEYSPACE: Readonly<Record<KeyspaceCommand['kind'], string>> = {
  put: 'Put',
  deleteRange: 'DeleteRange',
  transaction: 'Txn',
  compact: 'Compaction',
};

const LEASES: Readonly<Record<LeaseCommand['kind'], string>> = {
  grant: 'LeaseGrant',
  revoke: 'LeaseRevoke',
  checkpoint: 'LeaseCheckpoint',
};

const AUTH: Readonly<Record<AuthCommand['kind'], string>> = {
  enable: 'AuthEnable',
  disable: 'AuthDisable',
  signIn: 'Authenticate',
  addUser: 'AuthUserAdd',
  changePassword: 'AuthUserChangePassword',
  deleteUser: 'AuthUserDelete',
  grantRole: 'AuthUserGrantRole',
  revokeRole: 'AuthUserRevokeRole',
  addRole: 'AuthRoleAdd',
  deleteRole: 'AuthRoleDelete',
  grantPermission: 'AuthRoleGrantPermission',
  revokePermission: 'AuthRoleRevokePermission',
  replacePermissions: 'AuthRoleReplacePermissions',
  replaceRoles: 'AuthUserReplaceRoles',
};

const NAMES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  keyspace: KEYSPACE,
  leases: LEASES,
  // As in etcd, other changes of the members are left out.
  members: { publish: 'ClusterMemberAttrSet' },
  auth: AUTH,
  alarms: { raise: 'Alarm', clear: 'Alarm' },
};

export function requestName({ module, kind }: StateCommand): string | undefined {
  return NAMES[module]?.[kind];
}
