/** What a member tells about itself: its status, and its metrics for Prometheus. */
import { DISK_BOUNDS, Distribution, doubling } from '@synod/runtime/metrics/distribution.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { UpgradeStatus } from './machine/upgrade-trial.ts';
import type { ReplicaMember } from './replica-membership.ts';

/** One member's view at one moment, as plain data. */
export interface ReplicationStatus {
  /** This member's name. */
  readonly name: string;
  /** As in its options. */
  readonly group: string | undefined;
  /** The same at all members. A restore or a recovery changes it. */
  readonly clusterId: string;
  /** The name of the leader. */
  readonly leader: string | undefined;
  /** Whether this member leads, and has neither failed nor been closed. */
  readonly isLeader: boolean;
  /** The term of Raft, or the ballot of Multi-Paxos. Each leader has a higher one than the last. */
  readonly epoch: number;
  /** The last entry in this member's log. */
  readonly lastIndex: number;
  /** The last entry that it knows to be committed. */
  readonly commitIndex: number;
  /** The last entry in its state. */
  readonly appliedIndex: number;
  /** The `machineVersion` of this member's program. */
  readonly machineVersion: number;
  /** The `machineVersion` that the cluster uses. All members have reached it. */
  readonly agreedVersion: number;
  /** Whether there is a way back, and what waits. */
  readonly upgrade: UpgradeStatus;
  /** What this member has sent to the log, and has no result for. */
  readonly pendingCommands: number;
  /** Why its state gives no answers now, for example while it fetches another member's. */
  readonly doubt: string | undefined;
  /** What this member has logged about the machine since its start, such as a state that cannot be saved. */
  readonly warnings: readonly string[];
  /** Why `failed` has resolved. */
  readonly failure: ReplicationFailure | undefined;
  /** All members, this one included. */
  readonly members: readonly ReplicaMemberStatus[];
}

/** A member as the reporting one sees it. */
export interface ReplicaMemberStatus extends ReplicaMember {
  /** True for the reporting member itself. */
  readonly isConnected: boolean;
  /** The last entry that it has confirmed. Only the leader knows it. */
  readonly matchIndex: number | undefined;
  /** At its last start. */
  readonly machineVersion: number | undefined;
}

/** Why a member cannot go on. */
export interface ReplicationFailure {
  /**
   * `broken`: its disk or machine failed. `differs`: its state is not the majority's. `refused`: the others belong to another cluster.
   * `outdated`: its directory is empty or an old copy. `removed`: it is no member any more.
   */
  readonly kind: 'broken' | 'differs' | 'refused' | 'outdated' | 'removed';
  /** The cause, and what to do. */
  readonly reason: string;
}

const PREFIX = 'synod_consensus_';
/** In seconds: a quarter of a millisecond to eight seconds. */
const CALL_BOUNDS = doubling(0.00025, 16);

/** The durations and rejections of one method. */
class CallMeter {
  readonly seconds = new Distribution(CALL_BOUNDS);
  rejections = 0;

  async measure<Value>(call: Promise<Value>): Promise<Value> {
    const begunMs = performance.now();
    try {
      return await call;
    } catch (error) {
      this.rejections++;
      throw error;
    } finally {
      this.seconds.observe((performance.now() - begunMs) / 1000);
    }
  }
}

/** All counts begin when the member is opened. */
export class ReplicationMetrics {
  readonly commands = new CallMeter();
  readonly reads = new CallMeter();
  readonly syncSeconds = new Distribution(DISK_BOUNDS);
  readonly snapshots = { snapshotSent: 0, snapshotReceived: 0 };
  leaderChanges = 0;
  differences = 0;
  lastBackupMs = 0;

  /** @param page is made for one scrape */
  addTo(page: MetricFamilies, status: ReplicationStatus): void {
    const own = page.part({ member: status.name, group: status.group ?? '' }, new AbortController().signal);
    const add = (name: string, help: string, value: number | boolean): void =>
      own[name.endsWith('_total') ? 'counter' : 'gauge'](PREFIX + name, help, () => Number(value));
    add('has_leader', 'Whether this member knows a leader.', status.leader !== undefined);
    add('is_leader', 'Whether this member leads.', status.isLeader);
    add('failed', 'Whether this member has failed.', status.failure !== undefined);
    add('in_doubt', 'Whether its state gives no answers now.', status.doubt !== undefined);
    add('last_index', 'The last entry in its log.', status.lastIndex);
    add('commit_index', 'The last entry known to be committed.', status.commitIndex);
    add('applied_index', 'The last entry in its state.', status.appliedIndex);
    add('machine_version', "The version of this member's machine.", status.machineVersion);
    add('agreed_version', 'The version that all members have reached.', status.agreedVersion);
    add('pending_commands', 'Commands that were sent and have no result.', status.pendingCommands);
    add('last_backup_timestamp_seconds', 'When its last backup ended, or 0.', this.lastBackupMs / 1000);
    add('leader_changes_total', 'Times that it learned of a leader.', this.leaderChanges);
    add('differences_total', 'Times that it differed from the majority.', this.differences);
    add('snapshots_sent_total', 'Snapshots sent to other members.', this.snapshots.snapshotSent);
    add('snapshots_received_total', 'Snapshots from other members.', this.snapshots.snapshotReceived);
    add('commands_rejected_total', 'Calls of submit that rejected.', this.commands.rejections);
    add('reads_rejected_total', 'Calls of ask that rejected.', this.reads.rejections);
    own.histogram(`${PREFIX}command_seconds`, 'The duration of submit.', this.commands.seconds);
    own.histogram(`${PREFIX}read_seconds`, 'The duration of ask.', this.reads.seconds);
    own.histogram(`${PREFIX}sync_seconds`, 'The duration of a sync of the journal.', this.syncSeconds);
    const byPeer = (
      name: string,
      help: string,
      read: (peer: ReplicaMemberStatus) => number | undefined,
    ): void =>
      own.gauges(PREFIX + name, help, () =>
        status.members
          .filter((peer) => peer.name !== status.name && read(peer) !== undefined)
          .map((peer) => [{ peer: peer.name ?? peer.address }, read(peer)!]),
      );
    byPeer('peer_connected', 'Whether this member reaches the peer.', (peer) => Number(peer.isConnected));
    byPeer(
      'peer_match_index',
      'The last entry that the peer confirmed to this leader.',
      (peer) => peer.matchIndex,
    );
  }
}
