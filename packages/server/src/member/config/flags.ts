/** The member's own flags of `synod start`, with their defaults and help. Each capability has further flags. */

import { type WorkingFlag, works } from '../../base/flags/flag-table.ts';
import type { Capability } from '../../host/contract/capability.ts';
import {
  FLAGS_WITHOUT_EFFECT,
  type GoneFlag,
  type HarmlessFlag,
  type OlderFlag,
} from './flags-without-effect.ts';

export type StartFlag = WorkingFlag | HarmlessFlag | OlderFlag | GoneFlag;

export const FLAGS = {
  name: works('string', 'default', 'human-readable name of this member'),
  zone: works('string', '', 'the site of this member; copies of files lie in two zones'),
  witness: works('boolean', 'false', 'only vote between two sites, and serve no clients'),
  observe: works('urls', '', 'peer URLs of members; serve clients as their observer, without a vote'),
  workers: works('string', '0', 'child processes for all that is not in group 0; auto: by the cores'),
  'data-dir': works('string', '', 'data directory; empty: NAME.etcd'),
  'wal-dir': works('string', '', 'journal directory, to put it on a separate disk; empty: inside data-dir'),
  'listen-peer-urls': works('urls', 'http://localhost:2380', 'addresses to listen on for other members'),
  'listen-client-urls': works('urls', 'http://localhost:2379', 'addresses to listen on for clients'),
  'listen-client-http-urls': works(
    'urls',
    '',
    'addresses for HTTP/1.1 only; if given, listen-client-urls serve gRPC only',
  ),
  'encrypted-at-rest': works(
    'boolean',
    'false',
    'declare that the volumes are encrypted, so that clients may ask for server-side encryption',
  ),
  'access-key-file': works(
    'string',
    '',
    'file with the passphrase that encrypts access keys, the same at every member',
  ),
  'backup-target': works('string', '', 'directory or s3:// address for scheduled backups; empty: none'),
  'backup-interval': works('duration', '24h', 'time between two scheduled backups'),
  'backup-keep': works(
    'string',
    'last=7',
    'which scheduled backups to keep, such as last=3,daily=7,weekly=4',
  ),
  'backup-key-file': works('string', '', 'file with the key that encrypts scheduled backups'),
  'backup-verify-period': works(
    'duration',
    '720h',
    'time in which the schedule reads all data of its backups again; 0: it verifies nothing',
  ),
  'backup-warning-age': works(
    'string',
    '',
    'age at which the last backup is overdue; empty: two intervals, or 168h without a schedule; 0: never',
  ),
  'listen-dashboard-urls': works('urls', '', 'addresses to serve the dashboard on; empty: none'),
  'dashboard-allow': works('list', '', 'what the dashboard may do besides reading: edit, backup'),
  'dashboard-hosts': works(
    'list',
    '',
    'further host names under which browsers reach the dashboard without TLS',
  ),
  'initial-advertise-peer-urls': works(
    'urls',
    'http://localhost:2380',
    "this member's addresses, as other members reach them",
  ),
  'advertise-client-urls': works(
    'urls',
    'http://localhost:2379',
    "this member's addresses, as clients reach them",
  ),
  'initial-cluster': works(
    'string',
    'default=http://localhost:2380',
    'founding members: name=peer-url, separated by commas',
  ),
  'discovery-srv': works('string', '', 'find the founding members in the SRV records of this domain'),
  'discovery-srv-name': works(
    'string',
    '',
    'suffix of the SRV service name, if a domain has several clusters',
  ),
  'discovery-token': works('string', '', 'the cluster’s name at the discovery service'),
  'discovery-endpoints': works(
    'list',
    '',
    'the discovery service: a cluster with etcd’s API, where the founding members find each other',
  ),
  'discovery-dial-timeout': works('duration', '2s', 'how long to wait for a connection to the service'),
  'discovery-request-timeout': works('duration', '5s', 'how long to wait for an answer from the service'),
  'discovery-keepalive-time': works(
    'duration',
    '2s',
    'how often to ping the service; less than 10s counts as 10s',
  ),
  'discovery-keepalive-timeout': works('duration', '6s', 'how long to wait for the answer to a ping'),
  'discovery-insecure-transport': works('boolean', 'true', 'no TLS for endpoints without a scheme'),
  'discovery-insecure-skip-tls-verify': works('boolean', 'false', 'accept any certificate of the service'),
  'discovery-cert': works('string', '', 'client certificate for the service (PEM file)'),
  'discovery-key': works('string', '', 'private key of discovery-cert (PEM file)'),
  'discovery-cacert': works('string', '', 'CA certificates to trust for the service (PEM file)'),
  'discovery-user': works('string', '', 'user name at the service'),
  'discovery-password': works('string', '', 'password of discovery-user'),
  'initial-cluster-state': works(
    'string',
    'new',
    'whether a member without data founds a new cluster or joins an existing one',
    {
      choices: ['new', 'existing'],
    },
  ),
  'strict-reconfig-check': works('boolean', 'true', 'refuse membership changes that endanger the quorum'),
  'force-new-cluster': works(
    'boolean',
    'false',
    'continue alone with this member’s data; only if the other members are lost for good',
  ),
  'give-up-groups': works(
    'list',
    '',
    'with --force-new-cluster: groups that may begin empty if this member lacks their data',
  ),
  'update-peer-urls': works(
    'boolean',
    'false',
    'the members have moved to the addresses in --initial-cluster',
  ),
  'auto-repair': works('boolean', 'true', 'repair a damaged journal or store from the other members'),
  'max-learners': works('count', '1', 'maximum number of learners'),
  'leader-rank': works('count', '1', 'leadership prefers healthy members of a higher rank; 0 never keeps it'),
  'initial-cluster-token': works('string', 'etcd-cluster', 'makes clusters with the same addresses distinct'),
  consensus: works('string', 'raft', 'consensus protocol, raft or paxos; the same for all members', {
    choices: ['raft', 'paxos'],
  }),
  'heartbeat-interval': works('milliseconds', '100', 'milliseconds between heartbeats'),
  'election-timeout': works('milliseconds', '1000', 'milliseconds without a leader before an election'),
  'initial-election-tick-advance': works('boolean', 'true', 'let a starting member stand for election early'),
  'pre-vote': works(
    'boolean',
    'true',
    'ask the others before standing for election, to avoid disturbing a leader',
  ),
  'snapshot-count': works('count', '10000', 'number of applied entries after which the log is trimmed'),
  'quota-backend-bytes': works(
    'count',
    '0',
    'refuse writes when the store has this many bytes (0: 2 GiB; negative: no quota)',
  ),
  'min-free-bytes': works(
    'count',
    '-1',
    'refuse bulk writes when a disk has less free space (negative: a fifth of the disk, at most 1 GiB)',
  ),
  'auto-compaction-mode': works(
    'string',
    'periodic',
    'whether automatic compaction goes by time or by revisions',
    {
      choices: ['periodic', 'revision'],
    },
  ),
  'auto-compaction-retention': works(
    'string',
    '0',
    'history to keep: hours or a duration (periodic), or a number of revisions; 0: no compaction',
  ),
  'max-txn-ops': works('count', '128', 'maximum number of operations in a transaction'),
  'max-request-bytes': works('count', '1572864', 'maximum size of a request in bytes'),
  'max-concurrent-streams': works(
    'count',
    '4294967295',
    'maximum number of open calls per client connection',
  ),
  'max-client-connections': works(
    'count',
    '0',
    'maximum number of client connections (0: as many as the limit on open files allows)',
  ),
  'max-client-connections-per-address': works(
    'count',
    '10000',
    'maximum number of client connections per address, and at most half of all (0: no limit)',
  ),
  'memory-limit': works(
    'string',
    '',
    "memory of the member with its workers, such as 2GiB (default: the container's or the machine's)",
  ),
  'max-requests-per-second': works(
    'count',
    '0',
    'maximum number of requests per second and client connection (0: no limit)',
  ),
  'namespace-port-offset': works(
    'count',
    '0',
    'added to the port of each namespace, for members that share a machine',
  ),
  'grpc-keepalive-min-time': works('duration', '5s', 'disconnect clients that ping more often'),
  'grpc-keepalive-interval': works('duration', '2h', 'how often to ping an idle client (0s: never)'),
  'grpc-keepalive-timeout': works(
    'duration',
    '20s',
    'how long to wait for the answer to a ping (0s: no pings)',
  ),
  'watch-progress-notify-interval': works(
    'duration',
    '10m',
    'how often a watch without events reports progress',
  ),
  'auth-token': works(
    'string',
    'simple',
    'simple, or jwt with its options: jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m',
  ),
  'auth-token-ttl': works('count', '300', 'simple tokens expire when not used for this many seconds'),
  'bcrypt-cost': works('count', '10', 'cost of password hashes, from 4 to 31; each step doubles the time'),
  'enable-grpc-gateway': works('boolean', 'true', 'serve the JSON gateway under /v3/'),
  cors: works('list', '*', 'origins of web pages that may call over HTTP/1.1; *: any; none'),
  'host-whitelist': works('list', '*', 'host names that HTTP/1.1 requests without TLS may use; *: any'),
  'cert-file': works('string', '', 'server certificate for clients (PEM file); https:// addresses need it'),
  'key-file': works('string', '', 'private key of cert-file (PEM file)'),
  'client-cert-auth': works('boolean', 'false', 'require client certificates; the common name is the user'),
  'client-cert-ports': works(
    'list',
    '',
    'ports that ask for client certificates, as NAME or NAME:optional; empty: all',
  ),
  'client-crl-file': works('string', '', 'revocation list for client certificates (PEM or DER file)'),
  'client-cert-allowed-hostname': works(
    'list',
    '',
    'client certificates must be valid for one of these host names',
  ),
  'client-cert-allowed-cn': works('list', '', 'client certificates must have one of these common names'),
  'trusted-ca-file': works('string', '', 'CA certificates to trust for clients (PEM file)'),
  'auto-tls': works(
    'boolean',
    'false',
    'serve clients with a self-signed certificate, created at the first start',
  ),
  'peer-cert-file': works('string', '', 'certificate for connections between members (PEM file)'),
  'peer-key-file': works('string', '', 'private key of peer-cert-file (PEM file)'),
  'peer-client-cert-auth': works('boolean', 'false', 'require certificates from other members'),
  'peer-client-cert-file': works(
    'string',
    '',
    'separate certificate for connecting to other members (PEM file)',
  ),
  'peer-client-key-file': works('string', '', 'private key of peer-client-cert-file (PEM file)'),
  'peer-trusted-ca-file': works('string', '', 'CA certificates to trust for other members (PEM file)'),
  'peer-cert-allowed-cn': works('list', '', 'certificates of members must have one of these common names'),
  'peer-cert-allowed-hostname': works(
    'list',
    '',
    'certificates of members must be valid for one of these host names',
  ),
  'peer-skip-client-san-verification': works(
    'boolean',
    'false',
    'accept members from addresses that their certificates are not valid for',
  ),
  'peer-auto-tls': works(
    'boolean',
    'false',
    'encrypt connections between members with self-signed certificates, created at the first start',
  ),
  'self-signed-cert-validity': works('count', '1', 'how many years self-signed certificates are valid'),
  'peer-crl-file': works('string', '', 'revocation list for certificates of members (PEM or DER file)'),
  'cipher-suites': works('list', '', 'allowed cipher suites for TLS 1.2, with Go’s names'),
  'tls-min-version': works('string', 'TLS1.2', 'TLS1.2 or TLS1.3'),
  'tls-max-version': works('string', '', 'TLS1.2 or TLS1.3; empty: the newest'),
  logger: works('string', 'zap', 'accepted for etcd’s sake; the log has etcd’s fields', { choices: ['zap'] }),
  'log-level': works('string', 'info', 'debug, info, warn, error, panic or fatal', {
    choices: ['debug', 'info', 'warn', 'error', 'panic', 'fatal'],
  }),
  'log-format': works('string', 'json', 'json or console; if not set, a terminal gets text', {
    choices: ['json', 'console'],
  }),
  'audit-log': works('string', '', 'file, stdout or stderr for a line about each change; empty: none'),
  'log-outputs': works('list', 'default', 'default (stderr), stdout, stderr or files, separated by commas'),
  'config-file': works(
    'string',
    '',
    'YAML file with these flags as keys; all other flags and variables are then ignored',
  ),
  'feature-gates': works(
    'string',
    '',
    'experiments to turn on: InitialCorruptCheck=true, CompactHashCheck=true, separated by commas',
  ),
  'experimental-initial-corrupt-check': works(
    'boolean',
    'false',
    'older form of --feature-gates InitialCorruptCheck=true',
  ),
  'experimental-compact-hash-check-enabled': works(
    'boolean',
    'false',
    'older form of --feature-gates CompactHashCheck=true',
  ),
  metrics: works('string', 'basic', 'basic, or extensive, which adds histograms of call durations', {
    choices: ['basic', 'extensive'],
  }),
  'listen-metrics-urls': works('urls', '', 'extra addresses for metrics and health only'),
  'warning-unary-request-duration': works(
    'duration',
    '300ms',
    'log writes that take longer than this to answer',
  ),
  'upgrade-trial': works(
    'string',
    '7d',
    'how long an upgrade can be taken back without `synod upgrade finish`: a duration, 0 or never',
  ),
  'corrupt-check-time': works(
    'duration',
    '0s',
    'how often the leader compares the data of all members (0s: never)',
  ),
  'compact-hash-check-time': works(
    'duration',
    '1m',
    'how often the leader compares hashes of compactions, if CompactHashCheck is on',
  ),
  'warning-apply-duration': works(
    'duration',
    '100ms',
    'log entries that take longer than this to apply, and ranges that take longer to answer',
  ),
  ...FLAGS_WITHOUT_EFFECT,
} as const satisfies Readonly<Record<string, StartFlag>>;

export type FlagName = keyof typeof FLAGS;
export type WorkingFlagName = {
  [Name in FlagName]: (typeof FLAGS)[Name]['status'] extends 'works' ? Name : never;
}[FlagName];

/** Earlier names of flags in etcd. */
const OLDER_NAMES: ReadonlyMap<string, FlagName> = new Map<string, FlagName>([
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

export function isBoolean(flag: StartFlag): boolean {
  return flag.status === 'works' ? flag.kind === 'boolean' : /^(true|false)$/.test(flag.default);
}
