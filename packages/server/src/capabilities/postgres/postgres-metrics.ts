/** The metrics of a member's PostgreSQL (docs/use/postgres.md). */

import { ROLES } from '@synod/coordination/postgres/roles/role-ports.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import { archiveBytes } from './log/archive-image.ts';
import type { Supervisor } from './roles/supervisor.ts';

export function addPostgresMetrics(
  metrics: MetricFamilies,
  /** Undefined while the group is down. */
  current: () => Supervisor | undefined,
  sessions: () => number,
): void {
  const add = (
    kind: 'gauges' | 'counters',
    name: string,
    help: string,
    read: (of: Supervisor) => number,
  ): void =>
    metrics[kind](name, help, () => {
      const supervisor = current();
      return supervisor === undefined ? [] : [[{}, read(supervisor)]];
    });
  metrics.gauges('synod_postgres_role', "1 for the role that this member's PostgreSQL has.", () =>
    ROLES.map((role) => [{ role }, Number(role === current()?.role)]),
  );
  metrics.gauge('synod_postgres_sessions', "Clients' sessions through this member.", sessions);
  metrics.gauges(
    'synod_postgres_transaction_id_age',
    'The age of the oldest unfrozen transaction id. PostgreSQL refuses writes at 2.1 billion.',
    () => {
      const age = current()?.checks.report().transactionIdAge;
      return age === undefined ? [] : [[{}, age]];
    },
  );
  add(
    'counters',
    'synod_postgres_takeovers_total',
    'Takeovers since the database was created.',
    ({ parts }) => parts.archive.state.reign,
  );
  add(
    'counters',
    'synod_postgres_rebuilds_total',
    "Times this member has built PostgreSQL's files from its archive.",
    (supervisor) => supervisor.rebuilds,
  );
  add(
    'gauges',
    'synod_postgres_reads_memory',
    "1 if this member is the primary, and reads PostgreSQL's memory to release answers.",
    ({ primary }) => Number(primary?.readsMemory ?? false),
  );
  add(
    'counters',
    'synod_postgres_paused_statements_total',
    'Statements that this member has paused since it became the primary, because the log lacked their WAL.',
    ({ primary }) => primary?.pacer.pausedStatements ?? 0,
  );
  add(
    'gauges',
    'synod_postgres_wal_position_bytes',
    'The end of the WAL that a quorum has.',
    ({ parts }) => parts.archive.state.endLsn,
  );
  add(
    'gauges',
    'synod_postgres_replay_lag_bytes',
    "WAL that this member's standby has not replayed.",
    (supervisor) => supervisor.unreplayedBytes,
  );
  add(
    'gauges',
    'synod_postgres_archive_bytes',
    'The size of the base copy and the WAL that this member keeps.',
    ({ parts }) => archiveBytes(parts.archive.content),
  );
  add(
    'gauges',
    'synod_postgres_disk_free_bytes',
    'Free space on the disk of the data directory.',
    (supervisor) => supervisor.disk.freeBytes,
  );
}
