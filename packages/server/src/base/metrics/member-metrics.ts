/**
 * One member's metrics, under the names that dashboards for etcd expect. Hot paths add to plain numbers, and Prometheus's samples are
 * made when the page is scraped.
 */
import type { CoordinationMember, KeyspaceTally } from '@synod/coordination';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { Registry } from 'prom-client';
import type { SlowRequests } from '../log/slow-requests.ts';
import { ApplyMetrics } from './apply-metrics.ts';
import { DiskMetrics } from './disk-metrics.ts';
import { MetricsPage } from './metrics-page.ts';
import { PeerMetrics, type PeerSources, type SnapshotSource } from './peer-metrics.ts';
import { ProcessFamilies } from './process-families.ts';
import { addProcessMetrics } from './process-metrics.ts';
import { RequestMetrics } from './request-metrics.ts';

/** Where gauges and counters are read from at a scrape. */
export interface MetricSources extends PeerSources {
  readonly currentRevision: () => number;
  readonly compactRevision: () => number;
  readonly clusterVersion: () => number;
  readonly authRevision: () => number;
  readonly keys: () => number;
  readonly keyspace: () => Readonly<KeyspaceTally>;
  readonly leasesRenewed: () => number;
  readonly leasesExpired: () => number;
  readonly storeBytes: () => { readonly totalBytes: number; readonly usedBytes: number };
  /** 0: no quota. */
  readonly storeBytesMax: () => number;
  /** Open reads of the store, each of which keeps the state of a moment. */
  readonly openReads: () => number;
  readonly isDefragmenting: () => boolean;
  readonly proposalsPending: () => number;
  readonly proposalsFailed: () => number;
  readonly committedIndex: () => number;
  readonly appliedIndex: () => number;
  readonly replica: () => ReplicaSource;
  readonly watchers: () => number;
  readonly slowWatchers: () => number;
  readonly watchStreams: () => number;
  readonly isLearner: () => boolean;
}

export interface ReplicaSource extends SnapshotSource {
  readonly lateHeartbeats: number;
  readonly readRoundsFailed: number;
  readonly readRoundsSlow: number;
  readonly isRestoring: boolean;
}

/** Facts that never change while a member runs. */
export interface ConstantFacts {
  /** 16 hex digits. */
  readonly memberId: string;
  /** The feature gates that have an effect here, by name, and whether each is on. */
  readonly features: Readonly<Record<string, boolean>>;
}

/** A monotonic clock and the wall clock. Tests have their own. */
export interface MetricClocks {
  readonly nowMs: () => number;
  readonly unixMs: () => number;
}

const PROCESS_CLOCKS: MetricClocks = { nowMs: () => performance.now(), unixMs: Date.now };

export class MemberMetrics {
  /** Others may add their own metrics here. */
  readonly families = new ProcessFamilies();
  readonly requests: RequestMetrics;
  readonly applies: ApplyMetrics;
  readonly disk: DiskMetrics;
  readonly peers: PeerMetrics;
  readonly page: MetricsPage;
  /** Written by the member. */
  readonly repairs = { counts: { journal: 0, state: 0 }, isInProgress: false };
  private isLeader = false;
  private leader: string | undefined;
  private leaderChanges = 0;

  /** @param slow decides which requests are slow */
  constructor(facts: ConstantFacts, slow: SlowRequests, clocks: MetricClocks = PROCESS_CLOCKS) {
    const { families } = this;
    const { nowMs, unixMs } = clocks;
    this.requests = new RequestMetrics(families, slow, unixMs);
    this.applies = new ApplyMetrics(families, slow, nowMs);
    this.disk = new DiskMetrics(families);
    this.peers = new PeerMetrics(families, facts.memberId);
    this.addFacts(facts);
    addProcessMetrics(families);
    this.page = new MetricsPage(families);
    families.gauge('etcd_server_has_leader', 'Whether a leader is known: 1 or 0.', () =>
      this.leader === undefined ? 0 : 1,
    );
    families.gauge('etcd_server_is_leader', 'Whether this member leads: 1 or 0.', () =>
      this.isLeader ? 1 : 0,
    );
    families.counter(
      'etcd_server_leader_changes_seen_total',
      'Changes of leader seen.',
      () => this.leaderChanges,
    );
    families.counter(
      'etcd_server_slow_apply_total',
      'Entries and ranges that took longer than --warning-apply-duration.',
      () => this.applies.slowCount + this.requests.slowCount,
    );
    families.counters(
      'synod_repairs_total',
      'Repairs that this process has begun, by the damaged part.',
      () => Object.entries(this.repairs.counts).map(([part, count]) => [{ part }, count] as const),
    );
    families.gauge(
      'synod_repair_in_progress',
      'Whether this member is catching up after a repair: 1 or 0.',
      () => Number(this.repairs.isInProgress),
    );
  }

  get registry(): Registry {
    return this.families.registry;
  }

  roleChanged(isLeader: boolean, leader: string | undefined): void {
    if (leader !== undefined && leader !== this.leader) this.leaderChanges++;
    this.isLeader = isLeader;
    this.leader = leader;
  }

  /** Adds the metrics that are read from the member's parts. Called once, when these exist. */
  connect(sources: MetricSources): void {
    const { families } = this;
    this.connectKeyspace(sources);
    this.connectStore(sources);
    this.connectConsensus(sources);
    this.peers.connect(families, sources);
    families.gauge('etcd_debugging_mvcc_watcher_total', 'Watches.', sources.watchers);
    families.gauge(
      'etcd_debugging_mvcc_slow_watcher_total',
      'Watches that are catching up.',
      sources.slowWatchers,
    );
    families.gauge('etcd_debugging_mvcc_watch_stream_total', 'Watch streams.', sources.watchStreams);
  }

  private addFacts({ memberId, features }: ConstantFacts): void {
    const { families } = this;
    families.fact('etcd_server_id', 'The id of this member, as a label.', { server_id: memberId });
    families.gauges(
      'etcd_server_feature_enabled',
      'Whether each feature gate is on: 1 or 0.',
      // All gates that have an effect here are at the stage ALPHA.
      () => Object.entries(features).map(([name, isOn]) => [{ name, stage: 'ALPHA' }, isOn ? 1 : 0] as const),
    );
  }

  private connectKeyspace(sources: MetricSources): void {
    const { families } = this;
    const { keyspace } = sources;
    families.gauge(
      'etcd_debugging_mvcc_current_revision',
      'The current revision of the keyspace.',
      sources.currentRevision,
    );
    families.gauge(
      'etcd_debugging_mvcc_compact_revision',
      'The revision of the last compaction.',
      sources.compactRevision,
    );
    families.gauge(
      'etcd_debugging_auth_revision',
      'The revision of users, roles and permissions.',
      sources.authRevision,
    );
    families.gauge(
      'synod_cluster_version',
      'The version that all members have agreed on.',
      sources.clusterVersion,
    );
    families.gauge('etcd_debugging_mvcc_keys_total', 'Keys that exist.', sources.keys);
    families.counter('etcd_mvcc_range_total', 'Ranges read.', () => keyspace().ranges);
    families.counter('etcd_mvcc_put_total', 'Puts applied.', () => keyspace().puts);
    families.counter('etcd_mvcc_delete_total', 'Deletions applied.', () => keyspace().deletions);
    families.counter('etcd_mvcc_txn_total', 'Transactions applied.', () => keyspace().transactions);
    families.gauge(
      'etcd_debugging_mvcc_total_put_size_in_bytes',
      'Bytes of the keys and values that were put.',
      () => keyspace().putBytes,
    );
    families.counter(
      'etcd_debugging_mvcc_db_compaction_keys_total',
      'Rows that compactions removed.',
      () => keyspace().rowsCompacted,
    );
    families.counter(
      'etcd_debugging_lease_renewed_total',
      'Leases that this member renewed as the leader.',
      sources.leasesRenewed,
    );
    families.counter(
      'etcd_debugging_server_lease_expired_total',
      'Leases that this member ended as the leader because they expired.',
      sources.leasesExpired,
    );
  }

  private connectStore({ storeBytes, storeBytesMax, openReads, isDefragmenting }: MetricSources): void {
    const { families } = this;
    families.gauge(
      'etcd_mvcc_db_total_size_in_bytes',
      'Bytes that the store takes on disk.',
      () => storeBytes().totalBytes,
    );
    families.gauge(
      'etcd_mvcc_db_total_size_in_use_in_bytes',
      'Bytes of the store that hold data.',
      () => storeBytes().usedBytes,
    );
    families.gauge(
      'etcd_server_quota_backend_bytes',
      'Bytes that the store may take; 0: no quota.',
      storeBytesMax,
    );
    families.gauge(
      'etcd_mvcc_db_open_read_transactions',
      'Open reads of the store, each of which keeps the state of a moment.',
      openReads,
    );
    families.gauge('etcd_disk_defrag_inflight', 'Whether the store is being defragmented: 1 or 0.', () =>
      isDefragmenting() ? 1 : 0,
    );
  }

  private connectConsensus(sources: MetricSources): void {
    const { families } = this;
    const { replica } = sources;
    families.gauge('etcd_server_is_learner', 'Whether this member is a learner: 1 or 0.', () =>
      sources.isLearner() ? 1 : 0,
    );
    families.gauge(
      'etcd_server_proposals_pending',
      'Proposals that wait for their results.',
      sources.proposalsPending,
    );
    families.counter(
      'etcd_server_proposals_failed_total',
      'Proposals that were refused or had no result in time.',
      sources.proposalsFailed,
    );
    families.gauge(
      'etcd_server_proposals_committed_total',
      'The highest index known committed.',
      sources.committedIndex,
    );
    families.gauge('etcd_server_proposals_applied_total', 'The highest index applied.', sources.appliedIndex);
    families.counter(
      'etcd_server_heartbeat_send_failures_total',
      'Heartbeats that were sent late, because the process was stalled.',
      () => replica().lateHeartbeats,
    );
    families.counter(
      'etcd_server_read_indexes_failed_total',
      'Rounds for linearizable reads that failed because no leader could confirm them.',
      () => replica().readRoundsFailed,
    );
    families.counter(
      'etcd_server_slow_read_indexes_total',
      'Rounds for linearizable reads that had no answer within an election timeout.',
      () => replica().readRoundsSlow,
    );
    families.gauge(
      'etcd_server_snapshot_apply_in_progress_total',
      "Whether another member's snapshot is being installed: 1 or 0.",
      () => (replica().isRestoring ? 1 : 0),
    );
  }
}

/** The metrics of the observers' tree. None has a label for each observer, because there may be thousands. */
export function addObserverMetrics(
  metrics: MetricFamilies,
  { replica, observers }: CoordinationMember,
): void {
  metrics.gauges('synod_observer_children', 'The observers that this member or observer feeds.', () => [
    [{}, replica.children.length],
  ]);
  metrics.gauges('synod_observer_level', 'At an observer: its level. 1: a member feeds it.', () => {
    const { source } = replica.status();
    return source === undefined ? [] : [[{}, source.path.length]];
  });
  metrics.gauges('synod_observers', 'At the leader: the enrolled observers, by state.', () => {
    const { registrar, roster } = observers!;
    if (registrar === undefined) return [];
    const present = roster.size - registrar.absent.length;
    return [
      [{ state: 'present' }, present],
      [{ state: 'absent' }, roster.size - present],
    ];
  });
}
