/** Asks the primary for a position in its WAL that lies after every commit that a session can have seen. */
import { parseLsn } from '../log/positions.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';

/**
 * A transaction writes its commit record before it becomes visible, and becoming visible changes the snapshot. So if
 * the snapshot is that of the last probe, all visible commits are flushed. If not, the probe flushes all WAL, by an
 * empty message behind it. Before version 17 only a message in a transaction of its own is flushed.
 */
function probeSql(major: number): string {
  const flush =
    major >= 17 ? "pg_logical_emit_message(false, '', '', true)" : "pg_logical_emit_message(true, '', '')";
  return `prepare probe(text) as select pg_current_snapshot()::text,
    case when pg_current_snapshot()::text <> $1 and pg_current_wal_insert_lsn() > pg_current_wal_flush_lsn()
    then ${flush} else pg_current_wal_flush_lsn() end`;
}

export class CommitProbe {
  private readonly server: ServerProcess;
  private connection: SqlConnection | undefined;
  /** Of the last probe that succeeded. It has only digits, colons and commas. */
  private snapshot = '';

  constructor(server: ServerProcess) {
    this.server = server;
  }

  /** The position is flushed, so the tap will get it. One call at a time. After a failure the next call connects again. */
  async measure(): Promise<number> {
    try {
      if (this.connection === undefined) {
        this.connection = await this.server.connect({
          ...BEYOND_MAX_CONNECTIONS,
          plan_cache_mode: 'force_generic_plan',
          commit_delay: '0',
        });
        await this.connection.query(probeSql(this.server.directory.programs.major));
      }
      const [snapshot = '', lsn = ''] = await this.connection.row(`execute probe('${this.snapshot}')`);
      this.snapshot = snapshot;
      return parseLsn(lsn);
    } catch (error) {
      this.connection?.close();
      this.connection = undefined;
      throw error;
    }
  }
}
