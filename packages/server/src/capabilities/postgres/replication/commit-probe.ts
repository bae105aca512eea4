/** Asks the primary for a position in its WAL that lies after everything that a session can have seen. */
import { parseLsn } from '../log/positions.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';

/**
 * A change is in the WAL before a session can see it. That goes for commits, and for sequences, whose numbers one open
 * transaction logs for all. The probe flushes all WAL, by an empty message behind it. Before version 17 only a message
 * in a transaction of its own is flushed.
 */
function probeSql(major: number): string {
  const flush =
    major >= 17 ? "pg_logical_emit_message(false, '', '', true)" : "pg_logical_emit_message(true, '', '')";
  return `prepare probe as select case when pg_current_wal_insert_lsn() > pg_current_wal_flush_lsn()
    then ${flush} else pg_current_wal_flush_lsn() end`;
}

export class CommitProbe {
  private readonly server: ServerProcess;
  private connection: SqlConnection | undefined;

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
      const [lsn = ''] = await this.connection.row('execute probe');
      return parseLsn(lsn);
    } catch (error) {
      this.connection?.close();
      this.connection = undefined;
      throw error;
    }
  }
}
