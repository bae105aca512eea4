/** The metrics about what places the leader, and about its moves. */
import type { ControlPorts } from '@synod/coordination/control/ports.ts';
import type { MetricFamilies } from '../../base/metrics/families.ts';

export function addPlacementMetrics(metrics: MetricFamilies, ports: () => ControlPorts): void {
  const reports = () => ports().cluster.voterReports;
  metrics.gauge('synod_leader_rank', 'The value of --leader-rank.', () => reports().rank);
  metrics.gauge('synod_disk_is_slow', '1 while the disk is much slower than those of a majority.', () =>
    Number(reports().slowDisk !== undefined),
  );
  metrics.gauge('synod_election_timeout_seconds', 'The election timeout in force in group 0.', () => {
    const { cluster, tickMs } = ports();
    return (cluster.replica.electionTimeoutTicks * tickMs) / 1_000;
  });
  metrics.counters(
    'synod_leader_moves_total',
    'Transfers of the leadership of group 0 that this member has begun by itself.',
    () => [...ports().cluster.placement.moveCounts].map(([reason, count]) => [{ reason }, count]),
  );
}
