/** The metrics of a member's PostgreSQL (docs/use/postgres.md). */
import type { MetricFamilies } from '../../metrics/families.ts';
import { ROLES } from './roles/peers.ts';
import type { Supervisor } from './roles/supervisor.ts';

export function addPostgresMetrics(
  metrics: MetricFamilies,
  supervisor: Supervisor,
  sessions: () => number,
): void {
  const { archive } = supervisor.parts;
  metrics.gauges('synod_postgres_role', "1 for the role that this member's PostgreSQL has.", () =>
    ROLES.map((role) => [{ role }, Number(role === supervisor.role)]),
  );
  metrics.gauge('synod_postgres_sessions', "Clients' sessions through this member.", sessions);
  metrics.counter(
    'synod_postgres_takeovers_total',
    'Takeovers since the database was created.',
    () => archive.state.reign,
  );
  metrics.counter(
    'synod_postgres_rebuilds_total',
    "Times this member has built PostgreSQL's files from its archive.",
    () => supervisor.rebuilds,
  );
  metrics.gauge(
    'synod_postgres_wal_position_bytes',
    'The end of the WAL that a quorum has.',
    () => archive.state.endLsn,
  );
  metrics.gauge('synod_postgres_replay_lag_bytes', "WAL that this member's standby has not replayed.", () =>
    supervisor.role === 'standby' ? Math.max(0, archive.state.endLsn - supervisor.report().lsn) : 0,
  );
  metrics.gauge(
    'synod_postgres_archive_bytes',
    'The size of the base copy and the WAL that this member keeps.',
    () => {
      const { base, state, firstLsn } = archive.content;
      return base === undefined ? 0 : base.bytes + state.endLsn - firstLsn;
    },
  );
  metrics.gauge(
    'synod_postgres_disk_free_bytes',
    'Free space on the disk of the data directory.',
    () => supervisor.disk.freeBytes,
  );
}
