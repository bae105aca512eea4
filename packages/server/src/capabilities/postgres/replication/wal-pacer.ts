/**
 * Keeps a long statement from writing WAL faster than the log accepts it, because all answers would wait behind that WAL.
 * The gate paces short statements by holding their answers. PostgreSQL cannot slow a running one, so its process is paused.
 */
import { PACING, POLL_MS, WATCH_MS } from '@synod/coordination/postgres/limits.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { sleep } from '@synod/runtime/time/waiting.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { PausedProcesses } from './paused-processes.ts';
import { SAMPLE, WalWriters } from './wal-writers.ts';

export class WalPacer {
  private readonly server: ServerProcess;
  private readonly reign: Reign;
  private readonly isInDoubt: () => boolean;
  private readonly writers = new WalWriters();
  private failure: string | undefined;
  private flushedLsn = 0;
  private isPacing = false;
  private isClosed = false;

  /** @param isInDoubt whether another member may have taken over */
  constructor(server: ServerProcess, reign: Reign, isInDoubt: () => boolean) {
    this.server = server;
    this.reign = reign;
    this.isInDoubt = isInDoubt;
  }

  /** Why a backlog grows unchecked, if it does. */
  get problem(): string | undefined {
    return this.isBehind(PACING.writersBytes) ? this.failure : undefined;
  }

  /** How many statements were paused. */
  get pausedStatements(): number {
    return this.writers.found;
  }

  readonly sawFlushed = (lsn: number): void => {
    this.flushedLsn = lsn;
    if (this.isPacing || !this.isBehind(PACING.writersBytes)) return;
    this.isPacing = true;
    void this.server
      .withConnection((connection) => this.pace(connection), BEYOND_MAX_CONNECTIONS)
      .catch(({ message }: Error) => {
        this.failure = `a bulk load delays all answers, and cannot be slowed: ${message}`;
        return sleep(WATCH_MS);
      })
      .then(() => {
        this.isPacing = false;
      });
  };

  close(): void {
    this.isClosed = true;
  }

  private isBehind(byBytes: number): boolean {
    const { acceptedLsn } = this.reign;
    return !this.isClosed && acceptedLsn > 0 && this.flushedLsn - acceptedLsn > byBytes;
  }

  /** Resolves when the log has kept up for a while. */
  private async pace(connection: SqlConnection): Promise<void> {
    const paused = new PausedProcesses(this.server.directory.programs.account, () => connection.close());
    const { writers } = this;
    let behindAtMs = performance.now();
    let askedAtMs = Number.POSITIVE_INFINITY;
    const giveSlice = (stayingIds: readonly string[]): void => {
      writers.knownOnesRun();
      if (paused.areStill) paused.giveSlice(PACING.sliceMs, stayingIds);
    };
    // The sample may itself wait for a lock of a paused process, so a timer gives the slices.
    const timer = setInterval(() => {
      const nowMs = performance.now();
      if (!this.isBehind(PACING.writersBytes))
        giveSlice(nowMs - behindAtMs < PACING.slicingMs ? writers.ids : []);
      else {
        behindAtMs = nowMs;
        // PG10: a holder of an advisory lock must run in order to end.
        if (this.isInDoubt() || (paused.ids.length > 0 && nowMs - paused.sinceMs > PACING.pauseMsMax))
          giveSlice(writers.ids);
        else if (nowMs - askedAtMs > PACING.lateMs && writers.mayNudge) {
          askedAtMs = nowMs;
          paused.nudge(PACING.nudgeMs, paused.ids);
        }
      }
    }, 2 * PACING.sliceMs);
    try {
      while (!this.isClosed && performance.now() - behindAtMs < PACING.calmMs) {
        const isBehind = this.isBehind(PACING.writersBytes);
        if (isBehind) {
          // Only a process that has stood still during the whole sample shows where it has stopped.
          const stillIds = paused.areStill ? paused.ids : [];
          askedAtMs = performance.now();
          writers.see(await connection.query(SAMPLE), performance.now());
          askedAtMs = Number.POSITIVE_INFINITY;
          if (paused.areStill && stillIds === paused.ids)
            paused.nudge(PACING.nudgeMs, writers.inTheWay(stillIds, performance.now()));
          paused.add(writers.ids);
          this.failure = undefined;
        }
        await sleep(isBehind && (writers.isGrowing || !paused.areStill) ? PACING.sampleMs : POLL_MS);
      }
    } finally {
      clearInterval(timer);
      paused.close();
      writers.knownOnesRun();
    }
  }
}
