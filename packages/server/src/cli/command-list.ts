/** The client commands by name, with their line in the help. A command's file is loaded only when it runs. */
import type { ClientCommand } from './client/client-command.ts';

export interface ListedCommand {
  readonly summary: string;
  load(): Promise<ClientCommand>;
}

export const CLIENT_COMMANDS: Readonly<Record<string, ListedCommand>> = {
  get: {
    summary: 'read a key or a range of keys',
    load: async () => (await import('./client/commands/get.ts')).get,
  },
  put: {
    summary: 'write a key',
    load: async () => (await import('./client/commands/put.ts')).put,
  },
  del: {
    summary: 'delete a key or a range of keys',
    load: async () => (await import('./client/commands/del.ts')).del,
  },
  txn: {
    summary: 'run several operations atomically, depending on conditions',
    load: async () => (await import('./client/commands/txn.ts')).txn,
  },
  watch: {
    summary: 'print changes as they happen, or run a command for each',
    load: async () => (await import('./client/commands/watch.ts')).watch,
  },
  'lease grant': {
    summary: 'create a lease, which keys can be attached to',
    load: async () => (await import('./client/commands/lease.ts')).leaseGrant,
  },
  'lease revoke': {
    summary: 'end a lease and delete its keys',
    load: async () => (await import('./client/commands/lease.ts')).leaseRevoke,
  },
  'lease timetolive': {
    summary: 'show the remaining time of a lease, and its keys',
    load: async () => (await import('./client/commands/lease.ts')).leaseTimeToLive,
  },
  'lease list': {
    summary: 'list all leases',
    load: async () => (await import('./client/commands/lease.ts')).leaseList,
  },
  'lease keep-alive': {
    summary: 'keep renewing a lease',
    load: async () => (await import('./client/commands/lease.ts')).leaseKeepAlive,
  },
  lock: {
    summary: 'hold a lock, optionally while a command runs',
    load: async () => (await import('./client/commands/lock.ts')).lock,
  },
  elect: {
    summary: 'run for leader of an election, or follow who leads',
    load: async () => (await import('./client/commands/elect.ts')).elect,
  },
  'member list': {
    summary: 'list the members of the cluster',
    load: async () => (await import('./client/commands/member.ts')).memberList,
  },
  'member add': {
    summary: 'add a member to the cluster',
    load: async () => (await import('./client/commands/member.ts')).memberAdd,
  },
  'member remove': {
    summary: 'remove a member from the cluster',
    load: async () => (await import('./client/commands/member.ts')).memberRemove,
  },
  'member update': {
    summary: 'change the peer addresses of a member',
    load: async () => (await import('./client/commands/member.ts')).memberUpdate,
  },
  'member promote': {
    summary: 'make a learner a voting member',
    load: async () => (await import('./client/commands/member.ts')).memberPromote,
  },
  'endpoint health': {
    summary: 'check that members answer, and how fast',
    load: async () => (await import('./client/commands/endpoint.ts')).endpointHealth,
  },
  'endpoint status': {
    summary: 'show version, size, role and log position of members',
    load: async () => (await import('./client/commands/endpoint.ts')).endpointStatus,
  },
  'endpoint hashkv': {
    summary: 'show a hash of each member’s data, to compare them',
    load: async () => (await import('./client/commands/endpoint.ts')).endpointHash,
  },
  top: {
    summary: 'show the members, their load and what is wrong, until you press q',
    load: async () => (await import('./client/commands/top.ts')).top,
  },
  'alarm list': {
    summary: 'list active alarms',
    load: async () => (await import('./client/commands/alarm.ts')).alarmList,
  },
  'alarm disarm': {
    summary: 'clear all alarms',
    load: async () => (await import('./client/commands/alarm.ts')).alarmDisarm,
  },
  compaction: {
    summary: 'delete old revisions',
    load: async () => (await import('./client/commands/compaction.ts')).compaction,
  },
  defrag: {
    summary: 'return freed space to the file system',
    load: async () => (await import('./client/commands/defrag.ts')).defrag,
  },
  'move-leader': {
    summary: 'transfer leadership to another member',
    load: async () => (await import('./client/commands/move-leader.ts')).moveLeader,
  },
  'downgrade validate': {
    summary: 'check whether the cluster can be downgraded to a version',
    load: async () => (await import('./client/commands/downgrade.ts')).downgradeValidate,
  },
  'downgrade enable': {
    summary: 'start a downgrade to a version',
    load: async () => (await import('./client/commands/downgrade.ts')).downgradeEnable,
  },
  'downgrade cancel': {
    summary: 'cancel a downgrade',
    load: async () => (await import('./client/commands/downgrade.ts')).downgradeCancel,
  },
  'snapshot save': {
    summary: 'save a backup of a member’s data to a file',
    load: async () => (await import('./client/commands/snapshot-save.ts')).snapshotSave,
  },
  'snapshot status': {
    summary: 'check a backup, and show what it contains',
    load: async () => (await import('./client/commands/snapshot-status.ts')).snapshotStatus,
  },
  'snapshot restore': {
    summary: 'create a data directory for a new cluster from a backup',
    load: async () => (await import('./client/commands/snapshot-restore.ts')).snapshotRestore,
  },
  'files ls': {
    summary: 'list buckets, files or the trash',
    load: async () => (await import('./client/commands/files.ts')).filesLs,
  },
  'files cp': {
    summary: 'copy files into, out of or within the file store',
    load: async () => (await import('./client/commands/files-copy.ts')).filesCp,
  },
  'files rm': {
    summary: 'move a file or folder to the trash',
    load: async () => (await import('./client/commands/files.ts')).filesRm,
  },
  'files restore': {
    summary: 'bring back a file, folder or bucket as it was',
    load: async () => (await import('./client/commands/files-copy.ts')).filesRestore,
  },
  'files bucket': {
    summary: 'create a bucket, or set its quota and trash',
    load: async () => (await import('./client/commands/files.ts')).filesBucket,
  },
  'files snapshot': {
    summary: 'create, list or delete snapshots of a bucket',
    load: async () => (await import('./client/commands/files.ts')).filesSnapshot,
  },
  'files empty-trash': {
    summary: 'delete the trash of a bucket for good',
    load: async () => (await import('./client/commands/files.ts')).filesEmptyTrash,
  },
  'files health': {
    summary: 'show the copies of files, and who may be switched off',
    load: async () => (await import('./client/commands/files.ts')).filesHealth,
  },
  'auth enable': {
    summary: 'turn authentication on',
    load: async () => (await import('./client/commands/auth.ts')).authEnable,
  },
  'auth disable': {
    summary: 'turn authentication off',
    load: async () => (await import('./client/commands/auth.ts')).authDisable,
  },
  'auth status': {
    summary: 'show whether authentication is on',
    load: async () => (await import('./client/commands/auth.ts')).authStatus,
  },
  'user add': {
    summary: 'add a user',
    load: async () => (await import('./client/commands/user.ts')).userAdd,
  },
  'user get': {
    summary: 'show the roles of a user',
    load: async () => (await import('./client/commands/user.ts')).userGet,
  },
  'user list': {
    summary: 'list all users',
    load: async () => (await import('./client/commands/user.ts')).userList,
  },
  'user delete': {
    summary: 'delete a user',
    load: async () => (await import('./client/commands/user.ts')).userDelete,
  },
  'user passwd': {
    summary: 'change a password',
    load: async () => (await import('./client/commands/user.ts')).userPassword,
  },
  'user grant-role': {
    summary: 'give a role to a user',
    load: async () => (await import('./client/commands/user.ts')).userGrantRole,
  },
  'user revoke-role': {
    summary: 'take a role from a user',
    load: async () => (await import('./client/commands/user.ts')).userRevokeRole,
  },
  'role add': {
    summary: 'add a role',
    load: async () => (await import('./client/commands/role.ts')).roleAdd,
  },
  'role get': {
    summary: 'show the permissions of a role',
    load: async () => (await import('./client/commands/role.ts')).roleGet,
  },
  'role list': {
    summary: 'list all roles',
    load: async () => (await import('./client/commands/role.ts')).roleList,
  },
  'role delete': {
    summary: 'delete a role',
    load: async () => (await import('./client/commands/role.ts')).roleDelete,
  },
  'role grant-permission': {
    summary: 'allow a role to read or write keys',
    load: async () => (await import('./client/commands/role.ts')).roleGrantPermission,
  },
  'role revoke-permission': {
    summary: 'take a permission from a role',
    load: async () => (await import('./client/commands/role.ts')).roleRevokePermission,
  },
  'queue create': {
    summary: 'create a queue',
    load: async () => (await import('./client/commands/queue.ts')).queueCreate,
  },
  'queue list': {
    summary: 'list the queues, with the counts of their messages',
    load: async () => (await import('./client/commands/queue.ts')).queueList,
  },
  'queue get': {
    summary: 'show the attributes of a queue',
    load: async () => (await import('./client/commands/queue.ts')).queueGet,
  },
  'queue set': {
    summary: 'change the attributes of a queue',
    load: async () => (await import('./client/commands/queue.ts')).queueSet,
  },
  'queue send': {
    summary: 'send a message',
    load: async () => (await import('./client/commands/queue-messages.ts')).queueSend,
  },
  'queue receive': {
    summary: 'receive messages',
    load: async () => (await import('./client/commands/queue-messages.ts')).queueReceive,
  },
  'queue ack': {
    summary: 'delete a received message',
    load: async () => (await import('./client/commands/queue-messages.ts')).queueAck,
  },
  'queue peek': {
    summary: 'show messages without receiving them',
    load: async () => (await import('./client/commands/queue-messages.ts')).queuePeek,
  },
  'queue redrive': {
    summary: 'move dead letters back to their queues',
    load: async () => (await import('./client/commands/queue.ts')).queueRedrive,
  },
  'queue purge': {
    summary: 'delete all messages of a queue',
    load: async () => (await import('./client/commands/queue.ts')).queuePurge,
  },
  'queue delete': {
    summary: 'delete a queue with its messages',
    load: async () => (await import('./client/commands/queue.ts')).queueDelete,
  },
  'access-key add': {
    summary: 'make credentials with which a user signs requests',
    load: async () => (await import('./client/commands/access-key.ts')).accessKeyAdd,
  },
  'access-key list': {
    summary: 'list the access keys',
    load: async () => (await import('./client/commands/access-key.ts')).accessKeyList,
  },
  'access-key delete': {
    summary: 'delete an access key',
    load: async () => (await import('./client/commands/access-key.ts')).accessKeyDelete,
  },
  'make-mirror': {
    summary: 'copy all keys and later changes to another cluster',
    load: async () => (await import('./client/commands/make-mirror.ts')).makeMirror,
  },
  options: {
    summary: 'show the options of every client command',
    load: async () => (await import('./client/commands/options.ts')).options,
  },
  completion: {
    summary: 'print a script for shell completion',
    load: async () => (await import('./client/commands/completion.ts')).completion,
  },
};

/** First words of two-word commands: `lease` of `lease grant`. */
export const COMMAND_GROUPS: ReadonlySet<string> = new Set(
  Object.keys(CLIENT_COMMANDS)
    .filter((name) => name.includes(' '))
    .map((name) => name.split(' ')[0]!),
);

/** All other commands. They have their own --help. */
export const OTHER_COMMANDS = [
  'start',
  'dev',
  'sim',
  'check',
  'rebuild',
  'postgres',
  'import-znodes',
  'import-consul',
  'services',
  'check-health',
  'version',
  'help',
] as const;

const FIRST_WORDS: ReadonlySet<string> = new Set(
  [...Object.keys(CLIENT_COMMANDS), ...OTHER_COMMANDS].map((name) => name.split(' ')[0]!),
);

/** The first word of the client command that `given` abbreviates, as in etcdctl: `mem` is `member`. */
export function clientWord(given: string): string | undefined {
  // In etcdctl, no other commands begin with the same letters as these.
  const word = ['put', 'txn'].find((name) => name[0] === given) ?? wholeWord(given, FIRST_WORDS);
  return word !== undefined && (OTHER_COMMANDS as readonly string[]).includes(word) ? undefined : word;
}

/** The second word that `given` abbreviates: `member li` is `member list`. */
export function secondWord(group: string, given: string): string | undefined {
  const names = Object.keys(CLIENT_COMMANDS).filter((name) => name.startsWith(`${group} `));
  return wholeWord(given, new Set(names.map((name) => name.slice(group.length + 1))));
}

/** The word itself, or the only word that begins with it. */
function wholeWord(given: string, words: ReadonlySet<string>): string | undefined {
  if (words.has(given)) return given;
  const [found, ...more] = [...words].filter((word) => given !== '' && word.startsWith(given));
  return more.length === 0 ? found : undefined;
}
