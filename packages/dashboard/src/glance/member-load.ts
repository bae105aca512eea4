/** Computes a member's load from two readings of its metrics. */

export const GLANCE_METRICS = {
  requests: 'etcd_server_request_duration_seconds',
  syncs: 'etcd_disk_wal_fsync_duration_seconds',
  keys: 'etcd_debugging_mvcc_keys_total',
  commits: 'etcd_server_proposals_committed_total',
  store: 'etcd_mvcc_db_total_size_in_use_in_bytes',
  peers: 'etcd_network_active_peers',
  processor: 'process_cpu_seconds_total',
  memory: 'process_resident_memory_bytes',
} as const;

/** One line of the metrics page. */
export interface MetricRow {
  readonly name: string;
  readonly labels: Readonly<Record<string, string | number | undefined>>;
  readonly value: number;
}

export interface MetricReading {
  /** By a monotonic clock. */
  readonly atMs: number;
  readonly rows: readonly MetricRow[];
}

export interface MemberLoad {
  readonly requestsPerSecond: number;
  /** The 99th percentile. Undefined: there were no requests. */
  readonly latencyMs: number | undefined;
  /** The mean. Undefined: there were no syncs. */
  readonly syncMs: number | undefined;
  /** 1 is a whole processor. */
  readonly processorShare: number;
  readonly memoryBytes: number;
  readonly storeBytes: number;
  readonly keys: number;
  readonly commitsPerSecond: number;
}

/** Undefined if the member restarted between the readings. */
export function loadBetween(before: MetricReading, now: MetricReading): MemberLoad | undefined {
  const { requests, syncs, processor, memory, store, keys, commits } = GLANCE_METRICS;
  const seconds = (now.atMs - before.atMs) / 1000;
  const rise = (name: string): number => total(now, name) - total(before, name);
  const requestCount = rise(`${requests}_count`);
  const syncCount = rise(`${syncs}_count`);
  if (seconds <= 0 || Math.min(rise(processor), requestCount, syncCount) < 0) return undefined;
  return {
    requestsPerSecond: requestCount / seconds,
    latencyMs: requestCount === 0 ? undefined : 1000 * valueAtRank(before, now, 0.99 * requestCount),
    syncMs: syncCount === 0 ? undefined : (1000 * rise(`${syncs}_sum`)) / syncCount,
    processorShare: rise(processor) / seconds,
    memoryBytes: total(now, memory),
    storeBytes: total(now, store),
    keys: total(now, keys),
    commitsPerSecond: rise(commits) / seconds,
  };
}

/** The ids of the connected members, as 16 hex digits. */
export function connectedPeers(rows: readonly MetricRow[]): string[] {
  return rows
    .filter(({ name, value }) => name === GLANCE_METRICS.peers && value > 0)
    .map(({ labels }) => String(labels['Remote']).padStart(16, '0'));
}

/** The sum over all labels, or over those of one bucket. */
function total({ rows }: MetricReading, name: string, bound?: number): number {
  let sum = 0;
  for (const row of rows)
    if (row.name === name && (bound === undefined || Number(row.labels['le']) === bound)) sum += row.value;
  return sum;
}

/** The duration of a request in seconds. Interpolates within a bucket, as Prometheus does. */
function valueAtRank(before: MetricReading, now: MetricReading, rank: number): number {
  const name = `${GLANCE_METRICS.requests}_bucket`;
  const bounds = new Set(
    now.rows.filter((row) => row.name === name).map(({ labels }) => Number(labels['le'])),
  );
  let lower = { bound: 0, count: 0 };
  for (const bound of [...bounds].filter(Number.isFinite)) {
    const count = total(now, name, bound) - total(before, name, bound);
    if (count >= rank)
      return lower.bound + ((bound - lower.bound) * (rank - lower.count)) / (count - lower.count);
    lower = { bound, count };
  }
  return lower.bound;
}
