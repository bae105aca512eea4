/**
 * Flags of etcd, current and removed, that have no effect in Synod. They are accepted so that command lines, units and files
 * written for etcd keep working.
 */

/** Concerns a part that Synod does not have. Accepts any value; a value other than the default causes a warning. */
export interface HarmlessFlag {
  readonly status: 'harmless';
  readonly default: string;
  /** What happens for any value. Ends the sentence of a warning. */
  readonly instead: string;
}

/** Removed from etcd, which ignores it. Accepts any value, always with a warning. */
export interface OlderFlag {
  readonly status: 'older';
  /** `true` or `false` marks a flag that needs no value. */
  readonly default: string;
  /** What happens, or what to use today. Ends the sentence of a warning. */
  readonly instead: string;
}

/** Removed from etcd. A member that ignored it would found a wrong cluster, so any value but the default is an error. */
export interface GoneFlag {
  readonly status: 'gone';
  readonly default: string;
  /** What it did, and what to use instead. Whole sentences. */
  readonly instead: string;
}

const harmless = (defaultText: string, instead: string): HarmlessFlag => ({
  status: 'harmless',
  default: defaultText,
  instead,
});
const older = (defaultText: string, instead: string): OlderFlag => ({
  status: 'older',
  default: defaultText,
  instead,
});
const gone = (defaultText: string, instead: string): GoneFlag => ({
  status: 'gone',
  default: defaultText,
  instead,
});

const NO_TRACES = 'no traces are sent';
const NO_VERSION_2 = 'Synod has no v2 API and no v2 store';
const NO_VERSION_2_DISCOVERY = 'Synod does not support etcd’s v2 discovery';
const NO_PROXY = 'Synod has no v2 proxy';
const NO_OLD_CLIENT = 'only etcd 0.4 had it';

export const FLAGS_WITHOUT_EFFECT = {
  'max-snapshots': harmless('5', 'a snapshot is deleted when a newer one is durable'),
  'max-wals': harmless('5', 'a journal segment is deleted when the log is trimmed beyond it'),
  'memory-mlock': harmless('false', 'memory is not locked: disable swap on members’ machines'),
  'backend-bbolt-freelist-type': harmless('map', 'the store is not bbolt'),
  'backend-batch-interval': harmless(
    '',
    'the store chooses when to commit; the journal is synced before every answer',
  ),
  'backend-batch-limit': harmless(
    '0',
    'the store chooses when to commit; the journal is synced before every answer',
  ),
  'socket-reuse-port': harmless('false', 'only one process can listen on a port'),
  'socket-reuse-address': harmless('false', 'an address can always be reused at once'),
  'raft-read-timeout': harmless('', 'Synod sets the time limits of connections between members'),
  'raft-write-timeout': harmless('', 'Synod sets the time limits of connections between members'),
  'discovery-fallback': harmless('exit', NO_VERSION_2_DISCOVERY),
  'discovery-proxy': harmless('', NO_VERSION_2_DISCOVERY),
  'v2-deprecation': harmless('', 'Synod has no v2 store'),
  'client-cert-file': harmless('', 'the JSON gateway calls its member in the same process'),
  'client-key-file': harmless('', 'the JSON gateway calls its member in the same process'),
  'enable-pprof': harmless('false', 'Synod has no Go profiles: use node’s --inspect and --cpu-prof'),
  'enable-log-rotation': harmless('false', 'log files are not rotated: use a tool such as logrotate'),
  'log-rotation-config-json': harmless(
    '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    'log files are not rotated: use a tool such as logrotate',
  ),
  'enable-distributed-tracing': harmless('false', NO_TRACES),
  'distributed-tracing-address': harmless('localhost:4317', NO_TRACES),
  'distributed-tracing-service-name': harmless('etcd', NO_TRACES),
  'distributed-tracing-instance-id': harmless('', NO_TRACES),
  'distributed-tracing-sampling-rate': harmless('0', NO_TRACES),
  'compaction-batch-limit': harmless('1000', 'a compaction runs in small steps between other work'),
  'bootstrap-defrag-threshold-megabytes': harmless('0', 'the store is defragmented only on request'),
  'compaction-sleep-interval': harmless('', 'a compaction runs in small steps between other work'),
  'downgrade-check-time': harmless('', 'Synod has no downgrades'),
  'snapshot-catchup-entries': harmless(
    '',
    'the log kept for lagging members depends on its size and their progress',
  ),
  'unsafe-no-fsync': harmless('false', 'every acknowledged write is synced'),
  'enable-v2': older('false', NO_VERSION_2),
  'experimental-enable-v2v3': older('', NO_VERSION_2),
  debug: older('false', 'use --log-level debug'),
  'log-package-levels': older('', 'all packages log at one level: use --log-level'),
  'experimental-enable-lease-checkpoint': older(
    'false',
    'the remaining time of leases is always checkpointed',
  ),
  'experimental-enable-lease-checkpoint-persist': older('false', 'lease checkpoints are always persisted'),
  'experimental-stop-grpc-service-on-defrag': older('false', 'a member keeps serving during defragmentation'),
  'experimental-txn-mode-write-with-shared-buffer': older('true', 'Synod has no such buffer'),
  'proxy-failure-wait': older('5000', NO_PROXY),
  'proxy-refresh-interval': older('30000', NO_PROXY),
  'proxy-dial-timeout': older('1000', NO_PROXY),
  'proxy-write-timeout': older('5000', NO_PROXY),
  'proxy-read-timeout': older('0', NO_PROXY),
  'cluster-active-size': older('false', NO_OLD_CLIENT),
  'cluster-remove-delay': older('false', NO_OLD_CLIENT),
  'cluster-sync-interval': older('false', NO_OLD_CLIENT),
  'max-result-buffer': older('false', NO_OLD_CLIENT),
  'max-retry-attempts': older('false', NO_OLD_CLIENT),
  'retry-interval': older('false', NO_OLD_CLIENT),
  'peer-heartbeat-interval': older('false', 'use --heartbeat-interval'),
  'peer-election-timeout': older('false', 'use --election-timeout'),
  config: older('false', 'use --config-file'),
  force: older('false', NO_OLD_CLIENT),
  snapshot: older('false', NO_OLD_CLIENT),
  v: older('false', 'use --log-level debug'),
  vv: older('false', 'use --log-level debug'),
  discovery: gone(
    '',
    'it selected etcd’s v2 discovery, which no longer exists. Use --discovery-token and --discovery-endpoints.',
  ),
  proxy: gone(
    'off',
    'it made this process a v2 proxy, which no longer exists. Clients connect directly to the members.',
  ),
} as const satisfies Readonly<Record<string, HarmlessFlag | OlderFlag | GoneFlag>>;
