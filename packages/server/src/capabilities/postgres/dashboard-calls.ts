/** This member's PostgreSQL, as its metrics describe it. The dashboard never connects to the database, which has users of its own. */

import type { DatabaseVitals } from '@synod/dashboard/glance/glance.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { DashboardPart } from '../../host/contract/capability.ts';
import type { Host } from '../../host/host.ts';
import { metricRows } from '../../services/dashboard/history/load-history.ts';

export function dashboardPart({ metrics }: Host): DashboardPart {
  return { optionalView: 'postgres', vitals: async () => ({ database: await databaseVitals(metrics) }) };
}

/** Undefined: PostgreSQL does not run yet. */
async function databaseVitals(metrics: MetricFamilies): Promise<DatabaseVitals | undefined> {
  const role = (await metricRows(metrics, 'synod_postgres_role')).find(({ value }) => value === 1);
  if (role === undefined) return undefined;
  const read = async (name: string): Promise<number | undefined> =>
    (await metricRows(metrics, `synod_postgres_${name}`))[0]?.value;
  return {
    role: String(role.labels['role']),
    sessions: await read('sessions'),
    takeovers: await read('takeovers_total'),
    walPosition: await read('wal_position_bytes'),
    lagBytes: await read('replay_lag_bytes'),
    archiveBytes: await read('archive_bytes'),
    transactionIdAge: await read('transaction_id_age'),
  };
}
