/**
 * Starts a primary again on its own files, in the same reign and timeline. Its machine has not crashed, so the files have
 * all that it wrote. The next `Primary` has a gate and a tap of its own, so no answer from before the crash can pass.
 */

import { QUESTION_MS, STALL_MS, UNLOGGED_IDS_MAX, WATCH_MS } from '@synod/coordination/postgres/limits.ts';
import { databaseOf, lastTimeline } from '@synod/coordination/postgres/log/log-state.ts';
import { lsnText, parseLsn } from '@synod/coordination/postgres/log/positions.ts';
import { catchUp, type Reign, stretched } from '@synod/coordination/postgres/reign/reign.ts';
import type { WalArchive } from '../log/archive.ts';
import { isUnfinishedRecord } from '../log/wal-tail.ts';
import { identify } from '../server/base-copy.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import { type ServerParameters, withoutWorkers } from '../settings/settings.ts';
import type { RoleParts } from './role-parts.ts';
import type { Standby } from './standby.ts';

export interface Recovery {
  readonly standby: Standby;
  readonly reign: Reign;
  readonly timelineId: number;
  /** Ends the recovery by throwing. */
  readonly check: () => void;
}

/** Call it after the last `Primary` is closed. Resolves when the server may serve again. */
export async function recoverPrimary(parts: RoleParts, recovery: Recovery, isCutOff: boolean): Promise<void> {
  const { standby, reign, timelineId, check } = recovery;
  const { archive, changes, replica } = parts;
  let recoveredLsn = Number.POSITIVE_INFINITY;
  const restartWith = async (parameters: ServerParameters): Promise<void> => {
    const server = await standby.restartAsPrimary(parameters);
    recoveredLsn = Math.min(recoveredLsn, await untilRecovered(server, timelineId, check));
  };
  const isConfirmed = async (): Promise<boolean> =>
    (await catchUp(replica)) &&
    (await changes.until(() => reign.acceptedLsn >= reign.proposedLsn, stretched(parts, QUESTION_MS)));
  if (isCutOff || !(await isConfirmed())) {
    // Until then the server only checks the password of `synod postgres status`.
    await restartWith(withoutWorkers(parts.settings.parameters));
    while (!(await isConfirmed())) {
      check();
      await changes.next(WATCH_MS);
    }
  }
  check();
  await restartWith({});
  checkRecovered(archive, recoveredLsn, reign.proposedLsn);
}

/** PG5. @throws Error if a recovery has ended before the WAL that the log has from these files */
export function checkRecovered(archive: WalArchive, recoveredLsn: number, endLsn: number): void {
  const read = (lsn: number): Buffer => archive.files.readWal(databaseOf(archive.state), lsn, lsn + 4).bytes;
  if (!isUnfinishedRecord(read, { fromLsn: recoveredLsn, endLsn }))
    throw new Error(
      `PostgreSQL has recovered its WAL only to ${lsnText(recoveredLsn)} of ${lsnText(endLsn)}, so its files are damaged`,
    );
}

/** Resolves to the end of the WAL that PostgreSQL has replayed. Infinite after a clean stop, which needs no replay. */
export async function untilRecovered(
  server: ServerProcess,
  timelineId: number,
  check: () => void,
): Promise<number> {
  if (!(await server.whileWorking(server.untilStarted(check), /startup|checkpointer/, STALL_MS)))
    throw new Error(`its recovery has made no progress for ${STALL_MS} ms`);
  if (lastTimeline(await identify(server)).id !== timelineId)
    throw new Error('PostgreSQL has recovered to another timeline');
  const lsn = await server.withConnection((connection) =>
    connection.value('select pg_last_wal_replay_lsn()'),
  );
  return lsn === '' ? Number.POSITIVE_INFINITY : parseLsn(lsn);
}

/**
 * A transaction that has written nothing leaves its id out of the WAL, although its client may have read it. Each process
 * had one at most, and the gate bounds the ids in WAL that the log lacks.
 * Skipping as many makes `pg_xact_status` say that they were aborted.
 */
export async function skipTransactionIds(server: ServerProcess): Promise<void> {
  const { max_connections = 0, max_wal_senders = 0, max_worker_processes = 0 } = server.capacities;
  const count = max_connections + max_wal_senders + max_worker_processes + UNLOGGED_IDS_MAX;
  await server.withConnection(
    (connection) => connection.query('begin; select pg_current_xact_id(); rollback;'.repeat(count)),
    BEYOND_MAX_CONNECTIONS,
  );
}
