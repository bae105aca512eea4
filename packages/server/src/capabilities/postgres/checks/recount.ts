/**
 * Autovacuum acts on counters that are not in the WAL, so a new primary has none. This restores them once after each start as
 * the primary. ANALYZE counts a table's dead rows from a sample, and autovacuum then decides as usual. Like autovacuum, the work
 * is throttled, runs a table's functions as its owner, and gives way to every client.
 */
import { ignoreTimeout } from '@synod/coordination/waiting/waits.ts';
import type { Log } from '@synod/runtime/log/log.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import type { ServerProcess } from '../server/server-process.ts';
import { MEMBER_NAME } from '../settings/settings.ts';
import { SqlFailure } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { type ListedDatabase, runComposed, visit } from './databases.ts';
import { RECOUNT } from './limits.ts';

/** The pacer spares the members' sessions, so this one writes at most 8 MB of pages a second. */
const THROTTLED = { statement_timeout: '0', vacuum_cost_delay: '10', vacuum_cost_limit: '200' };
/** A lock, a cancel, a stop or a limit. */
const PASSING = /^(40|53|55P03|57)/;

/**
 * ANALYZE counts neither inserts nor the rows of TOAST tables and of its own catalogue. Those get a VACUUM, which skips unchanged
 * pages. A fifth is autovacuum's own share for inserts. The order is random, so that frequent hand-overs leave no table out.
 */
const tasksSince = (since: string): string => `select c.oid,
    encode(textsend(format(case when is_analyzed then 'vacuum (truncate off, process_toast off, parallel 0) %s' else 'analyze %s' end,
      c.oid::regclass)), 'hex'), c.oid::regclass
  from pg_class c left join pg_class owner on owner.reltoastrelid = c.oid,
    lateral (select c.relkind = 't' or c.oid = 'pg_statistic'::regclass as has_no_sample) kind,
    lateral (select has_no_sample or coalesce(
      greatest(pg_stat_get_last_analyze_time(c.oid), pg_stat_get_last_autoanalyze_time(c.oid)) > '${since}', false) as is_analyzed) past
  where c.relkind in ('r', 'm', 't') and c.relpersistence = 'p' and current_setting('autovacuum')::bool
    and (not c.relisshared or current_database() = '${MEMBER_NAME}')
    and not exists (select from pg_options_to_table(coalesce(c.reloptions, owner.reloptions))
      where case when option_name = 'autovacuum_enabled' then not option_value::bool end)
    and (not is_analyzed or (has_no_sample or c.relpages - c.relallvisible > 100 + c.relpages / 5)
      and not coalesce(greatest(pg_stat_get_last_vacuum_time(c.oid), pg_stat_get_last_autovacuum_time(c.oid)) > '${since}', false))
    and case when c.oid < 16384 then pg_relation_size(c.oid) >= ${RECOUNT.catalogueBytesMin} else true end
  order by random()`;

/**
 * Whether a tenth of the table's pages have changed since a vacuum. In other tables the lost counts are below autovacuum's thresholds,
 * and ANALYZE would only write hint bits into the WAL. The visibility map has two bits for each page, after a header of 24 bytes.
 */
const hasChanged = (table: string): string => `select pages - visible > pages / 10
  from (select pg_relation_size(${table}) / 8192 as pages) size, (
    select coalesce(sum(bit_count(('x' || encode(bits, 'hex'))::varbit & ('x' || repeat('55', length(bits)))::varbit)), 0) as visible
    from generate_series(0, pg_relation_size(${table}, 'vm') / 8192 - 1) page,
      pg_read_binary_file(pg_relation_filepath(${table}) || '_vm', page * 8192 + 24, 8192 - 24, true) bits) map`;

/** DROP DATABASE and CREATE DATABASE lock the database, and then wait for its sessions without a lock. */
const isInTheWay = (processId: string, database: string): string => `select exists (select from pg_locks
  where case when granted then locktype = 'object' and classid = 'pg_database'::regclass and objid = ${database}
      and mode in ('ShareLock', 'AccessExclusiveLock')
    else ${processId} = any(pg_blocking_pids(pid)) end)`;

interface Progress {
  readonly database: ListedDatabase;
  /** The tables of the first listing, except those that need nothing more. Later tables have their counters. */
  tables?: Set<string>;
  /** What is left of the last listing. */
  tasks: string[][];
  listings: number;
  dueAtMs: number;
}

export class Recount {
  private readonly server: ServerProcess;
  private readonly log: Log;
  private readonly mayWrite: () => boolean;
  private readonly since = new Date().toISOString();
  private restsUntilMs = performance.now() + RECOUNT.delayMs;
  /** The databases that are not done. */
  private open: Progress[] | undefined;

  constructor(
    server: ServerProcess,
    { log, mayWrite }: { readonly log: Log; readonly mayWrite: () => boolean },
  ) {
    this.server = server;
    this.log = log;
    this.mayWrite = mayWrite;
  }

  /** Works for one session, if one is due. */
  async step(databases: readonly ListedDatabase[]): Promise<void> {
    if (performance.now() < this.restsUntilMs || !this.mayWrite()) return;
    this.open ??= await this.begin(databases);
    const startMs = performance.now();
    const progress = this.open.find(({ dueAtMs }) => dueAtMs < startMs);
    if (progress === undefined) return;
    const database = databases.find(({ oid }) => oid === progress.database.oid);
    const isDone =
      database === undefined ||
      (await visit(this.server, database, (connection) => this.work(connection, progress), THROTTLED).catch(
        () => {
          progress.tasks = [];
          progress.listings++;
          return false;
        },
      ));
    if (isDone) this.open = this.open.filter((other) => other !== progress);
    if (progress.tasks.length === 0)
      progress.dueAtMs = performance.now() + RECOUNT.delayMs * progress.listings ** 2;
    this.restsUntilMs =
      performance.now() + Math.min(RECOUNT.restMsMax, RECOUNT.restFactor * (performance.now() - startMs));
  }

  /** The checkpoint brings the files of the visibility maps up to date. */
  private async begin(databases: readonly ListedDatabase[]): Promise<Progress[]> {
    await visit(
      this.server,
      { startupName: MEMBER_NAME },
      (connection) => connection.query('checkpoint'),
      THROTTLED,
    );
    return databases
      .map((database) => ({ database, tasks: [], listings: 0, dueAtMs: Math.random() }))
      .sort((one, other) => one.dueAtMs - other.dueAtMs);
  }

  /** Resolves to whether the database is done. */
  private async work(connection: SqlConnection, progress: Progress): Promise<boolean> {
    const endMs = performance.now() + RECOUNT.sessionMs;
    if (progress.tasks.length === 0) {
      const tasks = await connection.query(tasksSince(this.since));
      progress.tables ??= new Set(tasks.map(([oid = '']) => oid));
      progress.tasks = tasks.filter(([oid = '']) => progress.tables?.has(oid));
      progress.listings++;
      if (progress.tasks.length === 0) return true;
    }
    const processId = await connection.value('select pg_backend_pid()');
    do {
      const [oid = '', statement = '', name] = progress.tasks.pop() ?? [];
      try {
        // This also spares an empty table. Once analyzed, the planner would take it to stay empty.
        if ((await connection.value(hasChanged(oid))) !== 't') progress.tables?.delete(oid);
        else
          await this.giveWay(
            connection,
            runComposed(connection, statement),
            isInTheWay(processId, progress.database.oid),
          );
      } catch (error) {
        if (!(error instanceof SqlFailure)) throw error;
        if (PASSING.test(error.code)) continue;
        progress.tables?.delete(oid);
        this.log.warn(
          `could not count the dead rows of ${name} in the database ${progress.database.name}: ${error.message}`,
        );
      }
    } while (progress.tasks.length > 0 && performance.now() < endMs && this.mayWrite());
    return false;
  }

  /** Waits for a statement. Cancels it if a client waits for it, or if that cannot be told. */
  private async giveWay(
    connection: SqlConnection,
    statement: Promise<unknown>,
    question: string,
  ): Promise<void> {
    const ended = statement.then(
      () => true,
      () => true,
    );
    const hasEnded = () => withTimeout(ended, RECOUNT.yieldMs, 'the statement').catch(ignoreTimeout);
    if (!(await hasEnded())) {
      const watch = async (watcher: SqlConnection): Promise<void> => {
        while (this.mayWrite() && (await watcher.value(question)) === 'f') if (await hasEnded()) return;
      };
      // Without a watcher the statement is cancelled.
      await visit(this.server, { startupName: MEMBER_NAME }, watch).catch(() => {});
      for (let isOver = await Promise.race([ended, false]); !isOver; isOver = (await hasEnded()) === true)
        await this.server.cancel(connection.cancelKey);
    }
    await statement;
  }
}
