/** The member's own commands, with their line in the help. Capabilities list theirs. */
import { commandsOf } from '../terminal/commands/client-command.ts';
import { CommandTable } from './command-table.ts';

const CLIENT_COMMANDS = {
  ...commandsOf(() => import('./client/commands/get.ts'), {
    get: ['get', 'read a key or a range of keys'],
  }),
  ...commandsOf(() => import('./client/commands/put.ts'), {
    put: ['put', 'write a key'],
  }),
  ...commandsOf(() => import('./client/commands/del.ts'), {
    del: ['del', 'delete a key or a range of keys'],
  }),
  ...commandsOf(() => import('./client/commands/txn.ts'), {
    txn: ['txn', 'run several operations atomically, depending on conditions'],
  }),
  ...commandsOf(() => import('./client/commands/watch.ts'), {
    watch: ['watch', 'print changes as they happen, or run a command for each'],
  }),
  ...commandsOf(() => import('./client/commands/lease.ts'), {
    'lease grant': ['leaseGrant', 'create a lease, which keys can be attached to'],
    'lease revoke': ['leaseRevoke', 'end a lease and delete its keys'],
    'lease timetolive': ['leaseTimeToLive', 'show the remaining time of a lease, and its keys'],
    'lease list': ['leaseList', 'list all leases'],
    'lease keep-alive': ['leaseKeepAlive', 'keep renewing a lease'],
  }),
  ...commandsOf(() => import('./client/commands/lock.ts'), {
    lock: ['lock', 'hold a lock, optionally while a command runs'],
  }),
  ...commandsOf(() => import('./client/commands/elect.ts'), {
    elect: ['elect', 'run for leader of an election, or follow who leads'],
  }),
  ...commandsOf(() => import('./client/commands/member.ts'), {
    'member list': ['memberList', 'list the members of the cluster'],
    'member add': ['memberAdd', 'add a member to the cluster'],
    'member remove': ['memberRemove', 'remove a member from the cluster'],
    'member update': ['memberUpdate', 'change the peer addresses of a member'],
    'member promote': ['memberPromote', 'make a learner a voting member'],
  }),
  ...commandsOf(() => import('./client/commands/group.ts'), {
    'member drain': ['memberDrain', 'move the copies of a member to the others'],
    'group list': ['groupList', 'list the groups, with their hosts and their moves'],
    'group set': ['groupSet', 'change how many copies a group has'],
  }),
  ...commandsOf(() => import('./client/commands/namespace.ts'), {
    'namespace create': ['namespaceCreate', 'give a team a server of its own, on a port of every member'],
    'namespace list': ['namespaceList', 'list the namespaces, with their ports, hosts and sizes'],
    'namespace set': ['namespaceSet', 'change the port, copies, quota, rate or root of a namespace'],
    'namespace compact': ['namespaceCompact', 'delete the old revisions of a namespace'],
    'namespace delete': ['namespaceDelete', 'delete a namespace with all its data'],
  }),
  ...commandsOf(() => import('./client/commands/namespace-restore.ts'), {
    'namespace restore': ['namespaceRestore', 'bring one namespace from a backup into a running cluster'],
  }),
  ...commandsOf(() => import('./client/commands/observer.ts'), {
    'observer list': ['observerList', 'list the observers, with their parents and their lag'],
    'observer remove': ['observerRemove', 'forget an observer that is gone for good'],
  }),
  ...commandsOf(() => import('./client/commands/endpoint.ts'), {
    'endpoint health': ['endpointHealth', 'check that members answer, and how fast'],
    'endpoint status': ['endpointStatus', 'show version, size, role and log position of members'],
    'endpoint hashkv': ['endpointHash', 'show a hash of each member’s data, to compare them'],
  }),
  ...commandsOf(() => import('./client/commands/health.ts'), {
    health: ['health', 'say whether everything is served, and who may be stopped'],
  }),
  ...commandsOf(() => import('./client/commands/recover.ts'), {
    recover: ['recover', 'continue from the survivors, after a majority is lost for good'],
  }),
  ...commandsOf(() => import('./client/commands/top.ts'), {
    top: ['top', 'show the members, their load and what is wrong, until you press q'],
  }),
  ...commandsOf(() => import('./client/commands/debug.ts'), {
    debug: ['debug', 'write one archive about all members, for a bug report'],
  }),
  ...commandsOf(() => import('./client/commands/alarm.ts'), {
    'alarm list': ['alarmList', 'list active alarms'],
    'alarm disarm': ['alarmDisarm', 'clear all alarms'],
  }),
  ...commandsOf(() => import('./client/commands/compaction.ts'), {
    compaction: ['compaction', 'delete old revisions'],
  }),
  ...commandsOf(() => import('./client/commands/defrag.ts'), {
    defrag: ['defrag', 'return freed space to the file system'],
  }),
  ...commandsOf(() => import('./client/commands/move-leader.ts'), {
    'move-leader': ['moveLeader', 'transfer leadership to another member'],
  }),
  ...commandsOf(() => import('./upgrade/switch-commands.ts'), {
    'upgrade apply': ['upgradeApply', 'take this machine to this release, in its turn'],
    'upgrade rollback': ['upgradeRollback', 'take this machine back to the release before'],
  }),
  ...commandsOf(() => import('./upgrade/trial-commands.ts'), {
    'upgrade status': ['upgradeStatus', 'show who runs which release'],
    'upgrade finish': ['upgradeFinish', 'end the trial of a release, and with it the way back'],
  }),
  ...commandsOf(() => import('./client/commands/downgrade.ts'), {
    'downgrade validate': ['downgradeValidate', 'check whether the cluster can be downgraded to a version'],
    'downgrade enable': ['downgradeEnable', 'start a downgrade to a version'],
    'downgrade cancel': ['downgradeCancel', 'cancel a downgrade'],
  }),
  ...commandsOf(() => import('./client/commands/backup-create.ts'), {
    'backup create': ['backupCreate', 'save everything that the cluster has to a directory or to S3'],
  }),
  ...commandsOf(() => import('./client/commands/backup.ts'), {
    'backup list': ['backupList', 'list the backups in a target'],
    'backup verify': ['backupVerify', 'check every piece of a backup'],
    'backup prune': ['backupPrune', 'remove old backups'],
  }),
  ...commandsOf(() => import('./client/commands/backup-restore.ts'), {
    'backup restore': ['backupRestore', 'create a data directory for a new cluster from a backup'],
  }),
  ...commandsOf(() => import('./client/commands/backup-rehearse.ts'), {
    'backup rehearse': ['backupRehearse', 'restore a backup as a copy, read from it, and remove it'],
  }),
  ...commandsOf(() => import('./client/commands/snapshot-save.ts'), {
    'snapshot save': ['snapshotSave', 'save the keys and the rest of the main log to a file'],
  }),
  ...commandsOf(() => import('./client/commands/snapshot-status.ts'), {
    'snapshot status': ['snapshotStatus', 'check a snapshot, and show what it contains'],
  }),
  ...commandsOf(() => import('./client/commands/snapshot-restore.ts'), {
    'snapshot restore': ['snapshotRestore', 'create a data directory for a new cluster from a snapshot'],
  }),
  ...commandsOf(() => import('./client/commands/auth.ts'), {
    'auth enable': ['authEnable', 'turn authentication on'],
    'auth disable': ['authDisable', 'turn authentication off'],
    'auth status': ['authStatus', 'show whether authentication is on'],
  }),
  ...commandsOf(() => import('./client/commands/user.ts'), {
    'user add': ['userAdd', 'add a user'],
    'user get': ['userGet', 'show the roles of a user'],
    'user list': ['userList', 'list all users'],
    'user delete': ['userDelete', 'delete a user'],
    'user passwd': ['userPassword', 'change a password'],
    'user grant-role': ['userGrantRole', 'give a role to a user'],
    'user revoke-role': ['userRevokeRole', 'take a role from a user'],
  }),
  ...commandsOf(() => import('./managed/access-commands.ts'), {
    'user credentials': ['userCredentials', 'write a credentials file for an application'],
    'token create': ['tokenCreate', 'create a join token for members, observers or agents'],
    'token list': ['tokenList', 'list the tokens'],
    'token revoke': ['tokenRevoke', 'revoke a token'],
  }),
  ...commandsOf(() => import('./client/commands/role.ts'), {
    'role add': ['roleAdd', 'add a role'],
    'role get': ['roleGet', 'show the permissions of a role'],
    'role list': ['roleList', 'list all roles'],
    'role delete': ['roleDelete', 'delete a role'],
    'role grant-permission': ['roleGrantPermission', 'allow a role to read or write keys'],
    'role revoke-permission': ['roleRevokePermission', 'take a permission from a role'],
  }),
  ...commandsOf(() => import('./client/commands/access-key.ts'), {
    'access-key add': ['accessKeyAdd', 'create an access key for a user'],
    'access-key list': ['accessKeyList', 'list the access keys'],
    'access-key delete': ['accessKeyDelete', 'delete an access key'],
  }),
  ...commandsOf(() => import('./managed/config-commands.ts'), {
    enable: ['enable', 'switch a capability on for the whole cluster'],
    disable: ['disable', 'switch a capability off for the whole cluster'],
    'config list': ['configList', 'show the settings of the cluster'],
    'config set': ['configSet', 'change a setting at all members'],
    'config unset': ['configUnset', 'give a setting its default'],
    'authority list': ['authorityList', 'list the certificate authorities'],
    'authority rotate': ['authorityRotate', 'let a new CA sign all certificates'],
    'authority retire': ['authorityRetire', 'stop trusting the old CAs'],
  }),
  ...commandsOf(() => import('./managed/secret-commands.ts'), {
    'secrets rotate': ['secretsRotate', 'replace all secrets, after a disk was in other hands'],
    'secrets status': ['secretsStatus', 'list who still needs new credentials'],
    'secrets finish': ['secretsFinish', 'revoke the old credentials of applications'],
  }),
  ...commandsOf(() => import('./client/commands/import-etcd.ts'), {
    'import-etcd': ['importEtcd', 'copy the keys of a running etcd with their revisions, and verify them'],
  }),
  ...commandsOf(() => import('./client/commands/make-mirror.ts'), {
    'make-mirror': ['makeMirror', 'copy all keys and later changes to another cluster'],
  }),
  ...commandsOf(() => import('./client/commands/options.ts'), {
    options: ['options', 'show the options of every client command'],
  }),
  ...commandsOf(() => import('./client/commands/completion.ts'), {
    completion: ['completion', 'print a script for shell completion'],
  }),
};

/** They have their own --help. */
const OTHER_COMMANDS = [
  'init',
  'join',
  'assemble',
  'service',
  'start',
  'dev',
  'sim',
  'check',
  'rebuild',
  'version',
  'help',
];

export const MEMBER_COMMANDS = new CommandTable(CLIENT_COMMANDS, OTHER_COMMANDS);

/** With those of the capabilities. Loading their list takes some milliseconds, which `synod get` does without. */
export async function allCommands(): Promise<CommandTable> {
  const { CAPABILITIES } = await import('../capabilities/list.ts');
  const undos = CAPABILITIES.map(
    ({ undo }) =>
      undo && {
        [`undo ${undo.name}`]: {
          summary: undo.summary,
          load: async () => (await import('./client/commands/undo.ts')).undoCommand(await undo.load()),
        },
      },
  );
  return new CommandTable(
    Object.assign({}, CLIENT_COMMANDS, ...CAPABILITIES.map(({ commands }) => commands), ...undos),
    [...OTHER_COMMANDS, ...CAPABILITIES.flatMap(({ tools }) => tools?.names ?? [])],
  );
}
