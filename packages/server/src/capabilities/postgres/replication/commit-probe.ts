/** Asks the primary for a position in its WAL that lies after everything that a session can have seen, and for its logical slots. */
import { parseLsn } from '@synod/coordination/postgres/log/positions.ts';
import { BEYOND_MAX_CONNECTIONS, type ServerProcess } from '../server/server-process.ts';
import { MEMBER_NAME } from '../settings/settings.ts';
import { isWraparoundStop } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';

export interface Sighting {
  /** It is flushed, or soon will be, so the tap will get it. */
  readonly lsn: number;
  readonly slots: readonly SeenSlot[];
  /** The oldest rows of the catalogue that the tap's slot holds, without the epoch. Known only if there are slots. */
  readonly heldTransactionId: number | null;
  readonly nextTransactionId: number;
}

export interface SeenSlot {
  readonly name: string;
  readonly active: boolean;
  readonly confirmed: string;
  readonly lost: boolean | null;
}

const NO_SLOTS = { slots: [], heldTransactionId: null, nextTransactionId: 0 };
/** Only logical slots have a confirmed position, and only when they are complete. */
const IS_KEPT = 'confirmed_flush_lsn is not null and not temporary';
const SLOTS = `select json_build_object(
    'slots', (select json_agg(json_build_object('name', slot_name, 'active', active, 'confirmed', confirmed_flush_lsn,
      'lost', wal_status = 'lost') order by slot_name) from pg_replication_slots where ${IS_KEPT}),
    'heldTransactionId', (select catalog_xmin::text::int8 from pg_replication_slots where slot_name = '${MEMBER_NAME}'),
    'nextTransactionId', pg_snapshot_xmax(pg_current_snapshot())::text::int8)`;

/** At the wraparound stop, the probe tries this often whether it gets a transaction id again. */
const ID_RETRY_MS = 5_000;

/**
 * Writes an empty message, and gives its position. Before version 17 only a message with a transaction id is flushed at once.
 * The WAL writer flushes any other within three times `wal_writer_delay`.
 * @param takesId in SQL
 */
export function flushingMessage(major: number, takesId: string): string {
  return major >= 17
    ? "pg_logical_emit_message(false, '', '', true)"
    : `pg_logical_emit_message(${takesId}, '', '')`;
}

/**
 * A change is in the WAL before a session can see it. A commit becomes visible by changing the snapshot. A sequence's
 * numbers are visible while the transaction that has logged them is still open, and has an id. In both cases the probe
 * flushes all WAL, by an empty message behind it. Other WAL, such as that of pruning, holds up no answer.
 */
function probeSql(major: number): string {
  return `prepare probe(text, bool) as select pg_current_snapshot()::text,
    case when pg_current_wal_insert_lsn() > pg_current_wal_flush_lsn()
      and (pg_current_snapshot()::text <> $1 or age(pg_snapshot_xmin(pg_current_snapshot())::xid) > 0)
    then ${flushingMessage(major, '$2')} else pg_current_wal_flush_lsn() end,
    exists (select from pg_get_replication_slots() where ${IS_KEPT}); prepare slots as ${SLOTS}`;
}

export class CommitProbe {
  private readonly server: ServerProcess;
  private connection: SqlConnection | undefined;
  /** Of the last probe that succeeded. It has only digits, colons and commas. */
  private snapshot = '';
  private lsn = 0;
  private withoutIdUntilMs = 0;
  /** Probes run in turn. */
  private last: Promise<unknown> = Promise.resolve();

  constructor(server: ServerProcess) {
    this.server = server;
  }

  /** After a failure the next call connects again. */
  measure(): Promise<Sighting> {
    const sighting = this.last.then(() => this.ask());
    // The caller gets the error.
    this.last = sighting.catch(() => {});
    return sighting;
  }

  private async ask(): Promise<Sighting> {
    const takesId = performance.now() > this.withoutIdUntilMs;
    try {
      if (this.connection === undefined) {
        this.connection = await this.server.connect({
          ...BEYOND_MAX_CONNECTIONS,
          plan_cache_mode: 'force_generic_plan',
          commit_delay: '0',
        });
        await this.connection.query(probeSql(this.server.directory.programs.major));
      }
      const [snapshot = '', lsn = '', hasSlots] = await this.connection.row(
        `execute probe('${this.snapshot}', ${takesId})`,
      );
      this.snapshot = snapshot;
      // The last message may not be flushed yet.
      this.lsn = Math.max(this.lsn, parseLsn(lsn));
      const seen = hasSlots === 't' ? JSON.parse(await this.connection.value('execute slots')) : NO_SLOTS;
      return { ...seen, slots: seen.slots ?? [], lsn: this.lsn };
    } catch (error) {
      this.connection?.close();
      this.connection = undefined;
      if (!takesId || !isWraparoundStop(error)) throw error;
      this.withoutIdUntilMs = performance.now() + ID_RETRY_MS;
      return this.ask();
    }
  }
}
