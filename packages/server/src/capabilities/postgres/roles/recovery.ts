/** What a primary's server goes through before it serves: its recovery, and the ids that it skips. */

import { STALL_MS, UNLOGGED_IDS_MAX } from '@synod/coordination/postgres/limits.ts';
import { lastTimeline } from '@synod/coordination/postgres/log/log-state.ts';
import { parseLsn } from '@synod/coordination/postgres/log/positions.ts';
import type { RecoveredFiles } from '@synod/coordination/postgres/roles/server-steps.ts';
import { identify } from '../server/base-copy.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import { isWraparoundStop } from '../wire/messages.ts';

export async function untilRecovered(server: ServerProcess, check: () => void): Promise<RecoveredFiles> {
  if (!(await server.whileWorking(server.untilStarted(check), /startup|checkpointer/, STALL_MS)))
    throw new Error(`its recovery has made no progress for ${STALL_MS} ms`);
  const timelineId = lastTimeline(await identify(server)).id;
  const lsn = await server.withConnection((connection) =>
    connection.value('select pg_last_wal_replay_lsn()'),
  );
  return { timelineId, lsn: lsn === '' ? Number.POSITIVE_INFINITY : parseLsn(lsn) };
}

/**
 * A transaction that has written nothing leaves its id out of the WAL, although its client may have read it. Each process
 * had one at most, and the gate bounds the ids in WAL that the log lacks.
 * Skipping as many makes `pg_xact_status` say that they were aborted.
 */
export async function skipTransactionIds(server: ServerProcess): Promise<void> {
  const { max_connections = 0, max_wal_senders = 0, max_worker_processes = 0 } = server.capacities;
  const count = max_connections + max_wal_senders + max_worker_processes + UNLOGGED_IDS_MAX;
  await server
    .withConnection(
      (connection) => connection.query('begin; select pg_current_xact_id(); rollback;'.repeat(count)),
      BEYOND_MAX_CONNECTIONS,
    )
    .catch((error) => {
      // Only a primary that serves can be cured by a VACUUM.
      if (!isWraparoundStop(error)) throw error;
    });
}
