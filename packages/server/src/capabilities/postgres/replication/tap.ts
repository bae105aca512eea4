/** Reads the primary's WAL as its synchronous standby and proposes it. Reports as flushed only what the log has accepted. */

import { ACKNOWLEDGE_MS, RETRY_FIRST_MS } from '@synod/coordination/postgres/limits.ts';
import { lsnText, type WalTimeline } from '@synod/coordination/postgres/log/positions.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { REPLICATION } from '../server/base-copy.ts';
import type { ServerProcess } from '../server/server-process.ts';
import { MEMBER_NAME } from '../settings/settings.ts';
import { ANSWER, COPY, int64, message, REQUEST } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { feedbackMessages, type Horizon, NO_HORIZON, type VacuumHolds } from './vacuum-holds.ts';

export interface TapOptions {
  readonly server: ServerProcess;
  readonly reign: Reign;
  readonly timeline: WalTimeline;
  readonly fromLsn: number;
  readonly broke: (error: Error) => void;
  /** Whether a process of the server may be waiting to hear that the log has this position. Undefined: always. */
  readonly isAwaited?: (lsn: number) => boolean;
  /** Hears how far the server has flushed its WAL. */
  readonly sawFlushed?: (lsn: number) => void;
  readonly holds?: VacuumHolds;
}

/** Its kind, the position of its bytes, the end of the WAL, and a time. */
const WAL_HEADER_BYTES = 25;

/** The slot keeps a checkpoint from removing WAL that the tap has not read. */
export const CREATE_SLOT = `select pg_create_physical_replication_slot('${MEMBER_NAME}', true)`;
/** The slots of an earlier run have no reader, and would keep WAL for ever. */
export const DROP_SLOTS = 'select pg_drop_replication_slot(slot_name) from pg_replication_slots';

/**
 * Runs until the server or the reign ends, and connects again if the connection breaks.
 * @returns whether the server has shut down and the log has all of its WAL
 */
export async function runTap(options: TapOptions): Promise<boolean> {
  const { server, reign, broke } = options;
  let lastReason = '';
  while (server.isRunning && reign.isCurrent) {
    try {
      await server.withConnection((connection) => stream(connection, options), {
        ...REPLICATION,
        application_name: server.tapName,
      });
      return reign.acceptedLsn === reign.proposedLsn;
    } catch (error) {
      await sleep(RETRY_FIRST_MS);
      const reason = (error as Error).message;
      if (server.isRunning && reign.isCurrent && reason !== lastReason) broke(error as Error);
      lastReason = reason;
    }
  }
  return false;
}

async function stream(
  connection: SqlConnection,
  { server, reign, timeline, fromLsn, isAwaited, sawFlushed, holds }: TapOptions,
): Promise<void> {
  const nextLsn = (): number => Math.max(fromLsn, reign.proposedLsn);
  let timer: NodeJS.Timeout | undefined;
  const acknowledge = (): void => {
    clearTimeout(timer);
    timer = undefined;
    const lsn = int64(reign.acceptedLsn);
    connection.stream.write(message(COPY.data, Buffer.from('r'), lsn, lsn, lsn, int64(0), Buffer.of(0)));
  };
  const accepted = (): void => {
    if (isAwaited?.(reign.acceptedLsn) ?? true) acknowledge();
    else timer ??= setTimeout(acknowledge, ACKNOWLEDGE_MS);
  };
  await connection.send(
    message(
      REQUEST.query,
      `START_REPLICATION SLOT ${MEMBER_NAME} PHYSICAL ${lsnText(nextLsn())} TIMELINE ${timeline.id}`,
    ),
  );
  reign.onAccepted.add(accepted);
  const stopHolding = holds && passHolds(connection, holds);
  try {
    for (;;) {
      const { type, body } = await connection.next();
      // The server says this after its last checkpoint is acknowledged.
      if (type === ANSWER.complete) return;
      if (type !== COPY.data || body.toString('latin1', 0, 1) !== 'w') {
        acknowledge();
        continue;
      }
      const lsn = Number(body.readBigUInt64BE(1));
      if (lsn !== nextLsn())
        throw new Error(`the WAL goes on at ${lsnText(lsn)} instead of ${lsnText(nextLsn())}`);
      sawFlushed?.(Number(body.readBigUInt64BE(9)));
      const bytes = body.subarray(WAL_HEADER_BYTES);
      if (lsn === timeline.startLsn)
        reign.proposeWal({ kind: 'timeline', id: timeline.id, lsn, capacities: server.capacities }, bytes);
      else reign.proposeWal({ kind: 'wal', lsn }, bytes);
      await reign.room();
      // The next run of the server has a tap of its own.
      if (connection.stream.destroyed) server.checkRunning();
    }
  } finally {
    clearTimeout(timer);
    reign.onAccepted.delete(accepted);
    stopHolding?.();
  }
}

/** Sends the horizon whenever it changes, until the returned function is called. */
function passHolds(connection: SqlConnection, holds: VacuumHolds): () => void {
  let sent: Horizon | undefined;
  const send = (): void => {
    const { horizon } = holds;
    if (horizon.rows === sent?.rows && horizon.catalogue === sent.catalogue) return;
    connection.stream.write(feedbackMessages(sent ?? NO_HORIZON, horizon));
    sent = horizon;
  };
  send();
  holds.listeners.add(send);
  return () => holds.listeners.delete(send);
}
