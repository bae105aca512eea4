/** The member's own flags of `synod start`, with their defaults and help. Each capability has further flags. */

import { type FlagScope, flag, type WorkingFlag } from '../../base/flags/flag-table.ts';
import { plainText } from '../../base/flags/plain-spelling.ts';
import type { Warn } from '../../base/values/numbers.ts';
import type { Capability } from '../../host/contract/capability.ts';
import { FLAGS_OF_DISCOVERY } from './flags-of-discovery.ts';
import { FLAGS_OF_TLS } from './flags-of-tls.ts';
import {
  FLAGS_WITHOUT_EFFECT,
  type GoneFlag,
  type HarmlessFlag,
  type OlderFlag,
} from './flags-without-effect.ts';

export type StartFlag = WorkingFlag | HarmlessFlag | OlderFlag | GoneFlag;

export const FLAGS = {
  name: flag({
    kind: 'string',
    default: 'default',
    scope: 'member',
    help: 'human-readable name of this member',
  }),
  zone: flag({
    kind: 'string',
    scope: 'remembered',
    help: 'the site of this member; copies of files lie in two zones',
  }),
  witness: flag({
    kind: 'boolean',
    default: 'false',
    scope: 'remembered',
    help: 'only vote between two sites, and serve no clients',
  }),
  observe: flag({
    kind: 'urls',
    scope: 'member',
    help: 'peer URLs of members; serve clients as their observer, without a vote',
  }),
  workers: flag({
    kind: 'string',
    default: '0',
    scope: 'cluster',
    help: 'child processes for all that is not in group 0; auto: by the cores',
  }),
  'data-dir': flag({ kind: 'string', scope: 'member', help: 'data directory; empty: NAME.etcd' }),
  'wal-dir': flag({
    kind: 'string',
    scope: 'remembered',
    help: 'journal directory, to put it on a separate disk; empty: inside data-dir',
  }),
  'listen-peer-urls': flag({
    kind: 'urls',
    default: 'http://localhost:2380',
    scope: 'remembered',
    help: 'addresses to listen on for other members',
  }),
  'listen-client-urls': flag({
    kind: 'urls',
    default: 'http://localhost:2379',
    scope: 'remembered',
    help: 'addresses to listen on for clients',
  }),
  'listen-client-http-urls': flag({
    kind: 'urls',
    scope: 'remembered',
    help: 'addresses for HTTP/1.1 only; if given, listen-client-urls serve gRPC only',
  }),
  'encrypted-at-rest': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'cluster',
    mustMatch: 'unless-witness',
    help: 'declare that the volumes are encrypted, so that clients may ask for server-side encryption',
  }),
  isolated: flag({
    kind: 'boolean',
    default: 'false',
    scope: 'cluster',
    help: 'take no scheduled backups, and run no health checks and no jobs of pg_cron, as suits a copy of a cluster',
  }),
  'access-key-file': flag({
    kind: 'string',
    scope: 'reserved',
    help: 'file with the passphrase that encrypts access keys, the same at every member',
  }),
  'backup-target': flag({
    kind: 'string',
    scope: 'cluster',
    isPathUnless: /^\w+:\/\//,
    help: 'directory or s3:// address for scheduled backups; empty: none',
  }),
  'backup-interval': flag({
    kind: 'duration',
    default: '24h',
    scope: 'cluster',
    help: 'time between two scheduled backups',
  }),
  'backup-keep': flag({
    kind: 'string',
    default: 'last=7',
    scope: 'cluster',
    help: 'which scheduled backups to keep, such as last=3,daily=7,weekly=4',
  }),
  'backup-key-file': flag({
    kind: 'string',
    scope: 'cluster',
    isPathUnless: /^cluster\.key$/,
    help: 'file with the key that encrypts scheduled backups',
  }),
  'backup-verify-period': flag({
    kind: 'duration',
    default: '720h',
    scope: 'cluster',
    help: 'time in which the schedule reads all data of its backups again; 0: it verifies nothing',
  }),
  'backup-warning-age': flag({
    kind: 'duration',
    scope: 'cluster',
    help: 'age at which the last backup is overdue; empty: two intervals, or 168h without a schedule; 0: never',
  }),
  'listen-dashboard-urls': flag({
    kind: 'urls',
    scope: 'remembered',
    help: 'addresses to serve the dashboard on; empty: none',
  }),
  'dashboard-allow': flag({
    kind: 'list',
    scope: 'cluster',
    help: 'what the dashboard may do besides reading: edit, backup',
  }),
  'dashboard-hosts': flag({
    kind: 'list',
    scope: 'cluster',
    help: 'further host names under which browsers reach the dashboard without TLS',
  }),
  'initial-advertise-peer-urls': flag({
    kind: 'urls',
    default: 'http://localhost:2380',
    scope: 'remembered',
    help: "this member's addresses, as other members reach them",
  }),
  'advertise-client-urls': flag({
    kind: 'urls',
    default: 'http://localhost:2379',
    scope: 'remembered',
    help: "this member's addresses, as clients reach them",
  }),
  'initial-cluster': flag({
    kind: 'string',
    default: 'default=http://localhost:2380',
    scope: 'member',
    help: 'founding members: name=peer-url, separated by commas',
  }),
  ...FLAGS_OF_DISCOVERY,
  'initial-cluster-state': flag({
    kind: 'string',
    default: 'new',
    choices: ['new', 'existing'],
    scope: 'reserved',
    help: 'whether a member without data founds a new cluster or joins an existing one',
  }),
  'strict-reconfig-check': flag({
    kind: 'boolean',
    default: 'true',
    scope: 'cluster',
    help: 'refuse membership changes that endanger the quorum',
  }),
  'force-new-cluster': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'member',
    help: 'continue alone with this member’s data; only if the other members are lost for good',
  }),
  'give-up-groups': flag({
    kind: 'list',
    scope: 'member',
    help: 'with --force-new-cluster: groups that may begin empty if this member lacks their data',
  }),
  'update-peer-urls': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'member',
    help: 'the members have moved to the addresses in --initial-cluster',
  }),
  'auto-repair': flag({
    kind: 'boolean',
    default: 'true',
    scope: 'cluster',
    help: 'repair a damaged journal or store from the other members',
  }),
  'max-learners': flag({ kind: 'count', default: '1', scope: 'cluster', help: 'maximum number of learners' }),
  'leader-rank': flag({
    kind: 'count',
    default: '1',
    scope: 'remembered',
    help: 'leadership prefers healthy members of a higher rank; 0 never keeps it',
  }),
  'initial-cluster-token': flag({
    kind: 'string',
    default: 'etcd-cluster',
    scope: 'reserved',
    help: 'makes clusters with the same addresses distinct',
  }),
  consensus: flag({
    kind: 'string',
    default: 'raft',
    choices: ['raft', 'paxos'],
    scope: 'member',
    help: 'consensus protocol, raft or paxos; the same for all members',
  }),
  'heartbeat-interval': flag({
    kind: 'milliseconds',
    default: '100',
    scope: 'cluster',
    mustMatch: true,
    help: 'milliseconds between heartbeats',
  }),
  'election-timeout': flag({
    kind: 'milliseconds',
    default: '1000',
    scope: 'cluster',
    mustMatch: true,
    help: 'milliseconds without a leader before an election',
  }),
  'initial-election-tick-advance': flag({
    kind: 'boolean',
    default: 'true',
    scope: 'cluster',
    help: 'let a starting member stand for election early',
  }),
  'pre-vote': flag({
    kind: 'boolean',
    default: 'true',
    scope: 'cluster',
    help: 'ask the others before standing for election, to avoid disturbing a leader',
  }),
  'snapshot-count': flag({
    kind: 'count',
    default: '10000',
    scope: 'cluster',
    help: 'number of applied entries after which the log is trimmed',
  }),
  'quota-backend-bytes': flag({
    kind: 'size',
    default: '0',
    scope: 'cluster',
    mustMatch: true,
    help: 'refuse writes when the store has this many bytes (0: 2 GiB; negative: no quota)',
  }),
  'min-free-bytes': flag({
    kind: 'size',
    default: '-1',
    scope: 'cluster',
    help: 'refuse bulk writes when a disk has less free space (negative: a fifth of the disk, at most 1 GiB)',
  }),
  'auto-compaction-mode': flag({
    kind: 'string',
    default: 'periodic',
    choices: ['periodic', 'revision'],
    scope: 'cluster',
    mustMatch: true,
    help: 'whether automatic compaction goes by time or by revisions',
  }),
  'auto-compaction-retention': flag({
    kind: 'duration',
    ownForms: /^\+?\d+$/,
    default: '0',
    scope: 'cluster',
    mustMatch: true,
    help: 'history to keep: hours or a duration (periodic), or a number of revisions; 0: no compaction',
  }),
  'max-txn-ops': flag({
    kind: 'count',
    default: '128',
    scope: 'cluster',
    mustMatch: 'unless-witness',
    help: 'maximum number of operations in a transaction',
  }),
  'max-request-bytes': flag({
    kind: 'size',
    default: '1572864',
    scope: 'cluster',
    mustMatch: 'unless-witness',
    help: 'maximum size of a request in bytes',
  }),
  'max-concurrent-streams': flag({
    kind: 'count',
    default: '4294967295',
    scope: 'cluster',
    help: 'maximum number of open calls per client connection',
  }),
  'max-client-connections': flag({
    kind: 'count',
    default: '0',
    scope: 'cluster',
    help: 'maximum number of client connections (0: as many as the limit on open files allows)',
  }),
  'max-client-connections-per-address': flag({
    kind: 'count',
    default: '10000',
    scope: 'cluster',
    help: 'maximum number of client connections per address, and at most half of all (0: no limit)',
  }),
  'memory-limit': flag({
    kind: 'size',
    ownForms: /^\d+([KMGT]iB)?$/,
    scope: 'cluster',
    help: "memory of the member with its workers, such as 2GiB (default: the container's or the machine's)",
  }),
  'max-requests-per-second': flag({
    kind: 'count',
    default: '0',
    scope: 'cluster',
    help: 'maximum number of requests per second and client connection (0: no limit)',
  }),
  'namespace-port-offset': flag({
    kind: 'count',
    default: '0',
    scope: 'remembered',
    help: 'added to the port of each namespace, for members that share a machine',
  }),
  'grpc-keepalive-min-time': flag({
    kind: 'duration',
    default: '5s',
    scope: 'cluster',
    help: 'disconnect clients that ping more often',
  }),
  'grpc-keepalive-interval': flag({
    kind: 'duration',
    default: '2h',
    scope: 'cluster',
    help: 'how often to ping an idle client (0s: never)',
  }),
  'grpc-keepalive-timeout': flag({
    kind: 'duration',
    default: '20s',
    scope: 'cluster',
    help: 'how long to wait for the answer to a ping (0s: no pings)',
  }),
  'watch-progress-notify-interval': flag({
    kind: 'duration',
    default: '10m',
    scope: 'cluster',
    help: 'how often a watch without events reports progress',
  }),
  'auth-token': flag({
    kind: 'string',
    durationsAt: /(?<=,ttl=)[^,]+/g,
    default: 'simple',
    scope: 'cluster',
    help: 'simple, or jwt with its options: jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m',
  }),
  'auth-token-ttl': flag({
    kind: 'seconds',
    default: '300',
    scope: 'cluster',
    help: 'simple tokens expire when not used for this many seconds',
  }),
  'bcrypt-cost': flag({
    kind: 'count',
    default: '10',
    scope: 'cluster',
    help: 'cost of password hashes, from 4 to 31; each step doubles the time',
  }),
  'enable-grpc-gateway': flag({
    kind: 'boolean',
    default: 'true',
    scope: 'cluster',
    help: 'serve the JSON gateway under /v3/',
  }),
  cors: flag({
    kind: 'list',
    default: '*',
    scope: 'cluster',
    help: 'origins of web pages that may call over HTTP/1.1; *: any; none',
  }),
  'host-whitelist': flag({
    kind: 'list',
    default: '*',
    scope: 'cluster',
    help: 'host names that HTTP/1.1 requests without TLS may use; *: any',
  }),
  ...FLAGS_OF_TLS,
  logger: flag({
    kind: 'string',
    default: 'zap',
    choices: ['zap'],
    scope: 'member',
    help: 'accepted for etcd’s sake; the log has etcd’s fields',
  }),
  'log-level': flag({
    kind: 'string',
    default: 'info',
    choices: ['debug', 'info', 'warn', 'error', 'panic', 'fatal'],
    scope: 'member',
    help: 'debug, info, warn, error, panic or fatal',
  }),
  'log-format': flag({
    kind: 'string',
    default: 'json',
    choices: ['json', 'console'],
    scope: 'member',
    help: 'json or console; if not set, a terminal gets text',
  }),
  'audit-log': flag({
    kind: 'string',
    scope: 'cluster',
    isPathUnless: /^std(out|err)$/,
    help: 'file, stdout or stderr for a line about each change; empty: none',
  }),
  'log-outputs': flag({
    kind: 'list',
    default: 'default',
    scope: 'member',
    help: 'default (stderr), stdout, stderr or files, separated by commas',
  }),
  'config-file': flag({
    kind: 'string',
    scope: 'member',
    help: 'YAML file with these flags as keys; all other flags and variables are then ignored',
  }),
  'feature-gates': flag({
    kind: 'string',
    scope: 'cluster',
    help: 'experiments to turn on: InitialCorruptCheck=true, CompactHashCheck=true, separated by commas',
  }),
  'experimental-initial-corrupt-check': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'cluster',
    help: 'older form of --feature-gates InitialCorruptCheck=true',
  }),
  'experimental-compact-hash-check-enabled': flag({
    kind: 'boolean',
    default: 'false',
    scope: 'cluster',
    help: 'older form of --feature-gates CompactHashCheck=true',
  }),
  metrics: flag({
    kind: 'string',
    default: 'basic',
    choices: ['basic', 'extensive'],
    scope: 'cluster',
    help: 'basic, or extensive, which adds histograms of call durations',
  }),
  'listen-metrics-urls': flag({
    kind: 'urls',
    scope: 'remembered',
    help: 'extra addresses for metrics and health only',
  }),
  'warning-unary-request-duration': flag({
    kind: 'duration',
    default: '300ms',
    scope: 'cluster',
    help: 'log writes that take longer than this to answer',
  }),
  'upgrade-trial': flag({
    kind: 'duration',
    ownForms: /^(never|\d+d)$/,
    default: '7d',
    scope: 'cluster',
    mustMatch: true,
    help: 'how long an upgrade can be taken back without `synod upgrade finish`: a duration, 0 or never',
  }),
  'corrupt-check-time': flag({
    kind: 'duration',
    default: '0s',
    scope: 'cluster',
    mustMatch: true,
    help: 'how often the leader compares the data of all members (0s: never)',
  }),
  'compact-hash-check-time': flag({
    kind: 'duration',
    default: '1m',
    scope: 'cluster',
    help: 'how often the leader compares hashes of compactions, if CompactHashCheck is on',
  }),
  'warning-apply-duration': flag({
    kind: 'duration',
    default: '100ms',
    scope: 'cluster',
    help: 'log entries that take longer than this to apply, and ranges that take longer to answer',
  }),
  ...FLAGS_WITHOUT_EFFECT,
} as const satisfies Readonly<Record<string, StartFlag>>;

export type FlagName = keyof typeof FLAGS;
export type WorkingFlagName = {
  [Name in FlagName]: (typeof FLAGS)[Name]['status'] extends 'works' ? Name : never;
}[FlagName];

/** Earlier names of flags in etcd. */
export const OLDER_NAMES: ReadonlyMap<string, FlagName> = new Map<string, FlagName>([
  ...(
    [
      'backend-bbolt-freelist-type',
      'bootstrap-defrag-threshold-megabytes',
      'compact-hash-check-time',
      'compaction-batch-limit',
      'compaction-sleep-interval',
      'corrupt-check-time',
      'distributed-tracing-address',
      'distributed-tracing-instance-id',
      'distributed-tracing-sampling-rate',
      'distributed-tracing-service-name',
      'downgrade-check-time',
      'enable-distributed-tracing',
      'max-learners',
      'memory-mlock',
      'peer-skip-client-san-verification',
      'snapshot-catchup-entries',
      'warning-apply-duration',
      'warning-unary-request-duration',
      'watch-progress-notify-interval',
    ] as const
  ).map((name) => [`experimental-${name}`, name] as const),
  ['experimental-snapshot-catch-up-entries', 'snapshot-catchup-entries'],
  ['log-output', 'log-outputs'],
  ['ca-file', 'trusted-ca-file'],
  ['peer-ca-file', 'peer-trusted-ca-file'],
]);

/** All flags of `synod start`. Each capability reads its own, so the types need not know their names. */
export type KnownFlags = typeof FLAGS;

export function flagsWith(capabilities: readonly Capability[]): KnownFlags {
  return Object.assign({}, FLAGS, ...capabilities.map(({ flags }) => flags));
}

/** Finds a flag by its current or an earlier name. */
export function flagNamed(known: KnownFlags, name: string): FlagName | undefined {
  return Object.hasOwn(known, name) ? (name as FlagName) : OLDER_NAMES.get(name);
}

/** Undefined for a name that is no flag, or one without effect. */
export function scopeOf(known: KnownFlags, name: string): FlagScope | undefined {
  const found: StartFlag | undefined = known[name as FlagName];
  return found?.status === 'works' ? found.scope : undefined;
}

/** The plain spelling of a value. A text that has none stays as it is, for its reader to refuse. */
export function plainSpelling(
  known: Readonly<Record<string, StartFlag>>,
  name: string,
  text: string,
  warn?: Warn,
): string {
  const found = known[name];
  return (found?.status === 'works' ? plainText(found, text, warn) : undefined) ?? text;
}

export function isBoolean(flag: StartFlag): boolean {
  return flag.status === 'works' ? flag.kind === 'boolean' : /^(true|false)$/.test(flag.default);
}
