/**
 * Stops a primary's writes at the floor of free disk. New transactions are read-only, and running ones are cancelled. A user
 * may still ask for READ WRITE, because DROP and TRUNCATE need it. Those write little WAL, so only much WAL is stopped.
 */

import {
  BRAKE_INTERVAL_MS,
  BRAKE_LOOKBACK_MS,
  BRAKE_WAL_BYTES,
  QUESTION_MS,
  WAL_AMPLIFICATION,
} from '@synod/coordination/postgres/limits.ts';
import { SEGMENT_BYTES } from '@synod/coordination/postgres/log/positions.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { AMPLE_BYTES } from '../../../base/disk/limits.ts';
import type { AnswerGate } from '../replication/gate.ts';
import type { Rewrites } from '../replication/gated-stream.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import type { ServerParameters } from '../settings/settings.ts';
import { GROUP_NAME } from '../settings/settings.ts';
import { SQL_STATE, SqlFailure } from '../wire/messages.ts';
import { beginRewriter, errorRewriter } from '../wire/rewriters.ts';
import type { DiskKeeper } from './disk-keeper.ts';
import type { RoleParts } from './role-parts.ts';

/** Autovacuum and subscriptions ignore a read-only default. After a load, a vacuum writes every page to the WAL again. */
const BRAKED = { default_transaction_read_only: 'on', autovacuum: 'off', wal_retrieve_retry_interval: '24d' };
const UNBRAKED = {
  default_transaction_read_only: 'off',
  autovacuum: 'on',
  wal_retrieve_retry_interval: '5s',
};
/** A cancel would count as an error of a subscription, which `disable_on_error` would then turn off. */
const CANCEL_WRITERS = `select case when backend_type ~ '^logical' then pg_terminate_backend(pid) else pg_cancel_backend(pid) end
  from pg_stat_activity where backend_type ~ '^(autovacuum|logical replication.*) worker$'
    or backend_type in ('client backend', 'pg_cron') and backend_xid is not null`;
const HOW_TO_DELETE =
  'To drop or truncate a table now, run SET TRANSACTION READ WRITE first in its transaction.';

interface BrakedPrimary {
  readonly server: ServerProcess;
  readonly gate: AnswerGate;
  readonly reign: Reign;
  readonly keeper: DiskKeeper;
}

export class WriteBrake {
  private readonly parts: RoleParts;
  private readonly primary: BrakedPrimary;
  private readonly timer: NodeJS.Timeout;
  /** Why writes were last refused, and when. Errors that this causes come a little later. */
  private last: { readonly shortage: string; readonly atMs: number } | undefined;
  /** The end of the WAL when writers were last cancelled. Undefined: there is room. */
  private cancelledLsn: number | undefined;
  private cancelledAtMs = Number.NEGATIVE_INFINITY;
  private isCancelling = false;
  private seenLsn = 0;
  /** What the log had accepted at the last reviews, oldest first. The measured free space may not show later WAL. */
  private readonly acceptedLsns: number[] = [];
  /** The end of the WAL when the last checkpoint was asked for. */
  private checkpointLsn = 0;

  constructor(parts: RoleParts, primary: BrakedPrimary) {
    this.parts = parts;
    this.primary = primary;
    this.timer = setInterval(() => this.review(), BRAKE_INTERVAL_MS).unref();
    this.review();
  }

  /** For one session. */
  rewrites(): Rewrites {
    return {
      request: beginRewriter(() => this.cancelledLsn !== undefined),
      answer: errorRewriter((failure) => this.explain(failure)),
    };
  }

  /** The error that a client gets in the place of one that the brake has caused. */
  private explain({ code, message }: SqlFailure): SqlFailure | undefined {
    const { last, cancelledAtMs } = this;
    const nowMs = performance.now();
    if (last === undefined || nowMs - last.atMs > QUESTION_MS) return undefined;
    const isCancelled = code === SQL_STATE.cancelled && nowMs - cancelledAtMs < QUESTION_MS;
    if (!isCancelled && code !== SQL_STATE.readOnly) return undefined;
    const what = isCancelled ? 'the statement was cancelled' : message;
    return new SqlFailure(SQL_STATE.diskFull, `${what}, because ${last.shortage} ${HOW_TO_DELETE}`);
  }

  close(): void {
    clearInterval(this.timer);
  }

  private review(): void {
    const { disk, settings } = this.parts;
    const { server, gate, reign, keeper } = this.primary;
    if (!server.isRunning) return;
    // One statement writes WAL faster than the log takes it. A round of the gate shows how far it is ahead.
    if (reign.proposedLsn !== this.seenLsn && disk.shortage(GROUP_NAME, AMPLE_BYTES) !== undefined)
      gate.hold(() => {});
    this.seenLsn = reign.proposedLsn;
    const endLsn = Math.max(gate.lastProbe.lsn, reign.proposedLsn);
    if (reign.acceptedLsn > 0) this.acceptedLsns.push(reign.acceptedLsn);
    if (this.acceptedLsns.length > BRAKE_LOOKBACK_MS / BRAKE_INTERVAL_MS) this.acceptedLsns.shift();
    const aheadBytes = Math.max(0, endLsn - (this.acceptedLsns[0] ?? endLsn));
    const shortage = disk.shortage(GROUP_NAME, aheadBytes * WAL_AMPLIFICATION) ?? keeper.ownShortage;
    const wasShort = this.cancelledLsn !== undefined;
    try {
      if ((shortage !== undefined) !== wasShort)
        server.reload(wasShort ? unbraked(settings.parameters) : BRAKED);
    } catch (error) {
      this.parts.log.debug(`PostgreSQL's settings cannot be written yet: ${(error as Error).message}`);
      return;
    }
    if (shortage === undefined) {
      this.cancelledLsn = undefined;
      return;
    }
    this.last = { shortage, atMs: performance.now() };
    if (this.cancelledLsn === undefined || endLsn - this.cancelledLsn > BRAKE_WAL_BYTES) this.cancel(endLsn);
    else if (aheadBytes === 0 && endLsn - this.checkpointLsn > SEGMENT_BYTES) this.checkpoint(endLsn);
  }

  /** Lets every member's PostgreSQL remove the WAL that the writers have left. */
  private checkpoint(endLsn: number): void {
    this.checkpointLsn = endLsn;
    this.primary.server
      .withConnection((connection) => connection.query('checkpoint'), BEYOND_MAX_CONNECTIONS)
      .catch(({ message }: Error) => this.parts.log.debug(`a checkpoint has failed: ${message}`));
  }

  private cancel(endLsn: number): void {
    this.cancelledLsn = endLsn;
    if (this.isCancelling) return;
    this.isCancelling = true;
    this.primary.server
      .withConnection((connection) => {
        this.cancelledAtMs = performance.now();
        return connection.query(CANCEL_WRITERS);
      }, BEYOND_MAX_CONNECTIONS)
      .catch(({ message }: Error) => this.parts.log.warn(`could not cancel PostgreSQL's writers: ${message}`))
      .finally(() => {
        this.isCancelling = false;
      });
  }
}

function unbraked(parameters: ServerParameters): ServerParameters {
  return Object.fromEntries(
    Object.entries(UNBRAKED).map(([name, usual]) => [name, parameters[name] ?? usual]),
  );
}
