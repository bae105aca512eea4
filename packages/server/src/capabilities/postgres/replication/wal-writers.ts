/**
 * Tells from samples of `pg_stat_activity` which long statements write WAL, and which paused processes are in the way of others.
 * PostgreSQL counts the WAL of a statement only at its end.
 */
import { PACING } from '@synod/coordination/postgres/limits.ts';
import { parseLsn } from '@synod/coordination/postgres/log/positions.ts';
import { MEMBER_NAME } from '../settings/settings.ts';

/** A subscription's worker has no state and no times while it copies a table. */
export const SAMPLE = `select (select pg_current_wal_insert_lsn()), pid, query_start,
    datid is not null and backend_type <> 'walsender' and usesysid is distinct from '${MEMBER_NAME}'::regrole::oid
      and coalesce(state, 'active') = 'active'
      and (least(xact_start, query_start) < now() - interval '${PACING.longMs} ms') is not false,
    backend_xid is not null, concat(wait_event_type, ':', wait_event)
  from pg_stat_get_activity(null)`;

/** The spelling of the events differs between versions. A process holds `WALWriteLock` while it writes the WAL's files. */
const WRITES_WAL = /^IO:WAL(Init)?(Write|Sync)$/i;
/** Locks that are meant for microseconds. */
const WAITS_FOR_SHORT_LOCK = /^(LWLock:|Lock:extend$|IPC:BufferIO$|Timeout:SpinDelay$)/i;
/** A throttled vacuum spends most of its time in its pauses. */
const WORKS = /^(:$|IO:|LWLock:|Timeout:VacuumDelay$)/;

interface SampledProcess {
  readonly id: string;
  /** Names its current statement. */
  readonly statement: string;
  readonly isLong: boolean;
  readonly hasTransactionId: boolean;
  readonly wait: string;
}

export class WalWriters {
  /** The processes whose long statements count as writers. */
  ids: readonly string[] = [];
  /** How many statements have counted as writers. Rises. */
  found = 0;
  /** Whether the WAL has grown between the last two samples. */
  isGrowing = false;
  private processes: readonly SampledProcess[] = [];
  private statements = new Set<string>();
  private lsn = 0;
  /** Since when no known writer explains the growth of the WAL. Undefined: since the next sample. */
  private unexplained: { readonly lsn: number; readonly atMs: number } | undefined;
  /** By process: since when it has waited for a short lock in every sample. */
  private blockedSinceMs = new Map<string, number>();

  /** @param rows those of `SAMPLE` */
  see(rows: readonly string[][], nowMs: number): void {
    const lsn = parseLsn(rows[0]?.[0] ?? '0/0');
    this.isGrowing = lsn > this.lsn;
    this.lsn = lsn;
    this.processes = rows.map(([, id = '', start, isLong, hasId, wait = '']) => ({
      id,
      statement: `${id} ${start}`,
      isLong: isLong === 't',
      hasTransactionId: hasId === 't',
      wait,
    }));
    this.unexplained ??= { lsn, atMs: nowMs };
    // The server's own WAL writer may do all the writing for a slow scan. Then any statement that works may be the cause.
    const isHidden =
      lsn - this.unexplained.lsn > PACING.hiddenBytes && nowMs - this.unexplained.atMs > PACING.hiddenMs;
    const writers = this.processes.filter(
      ({ statement, isLong, hasTransactionId, wait }) =>
        isLong &&
        (this.statements.has(statement) ||
          WRITES_WAL.test(wait) ||
          (WORKS.test(wait) && (hasTransactionId || isHidden))),
    );
    const newCount = writers.filter(({ statement }) => !this.statements.has(statement)).length;
    if (newCount > 0) this.knownOnesRun();
    this.found += newCount;
    this.statements = new Set(writers.map(({ statement }) => statement));
    this.ids = writers.map(({ id }) => id);
    const blocked = this.processes.filter(({ wait }) => WAITS_FOR_SHORT_LOCK.test(wait));
    this.blockedSinceMs = new Map(blocked.map(({ id }) => [id, this.blockedSinceMs.get(id) ?? nowMs]));
  }

  /** Whether the paused processes may write some more WAL in order to leave a lock. */
  get mayNudge(): boolean {
    return this.lsn - (this.unexplained?.lsn ?? this.lsn) < PACING.nudgeBytes;
  }

  /** The WAL up to the next sample needs no other explanation. */
  knownOnesRun(): void {
    this.unexplained = undefined;
  }

  /**
   * Those of the paused processes that may hold a short lock. One that writes WAL or waits for such a lock shows it. One that
   * copies into a buffer does not, so all count once another process has waited for long.
   */
  inTheWay(pausedIds: readonly string[], nowMs: number): readonly string[] {
    if (!this.mayNudge) return [];
    if ([...this.blockedSinceMs.values()].some((sinceMs) => nowMs - sinceMs > PACING.blockedMs)) {
      this.blockedSinceMs.clear();
      return pausedIds;
    }
    return this.processes
      .filter(
        ({ id, wait }) => pausedIds.includes(id) && (WRITES_WAL.test(wait) || wait.startsWith('LWLock:')),
      )
      .map(({ id }) => id);
  }
}
