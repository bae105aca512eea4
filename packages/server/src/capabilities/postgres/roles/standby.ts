/** A member's PostgreSQL while it replays the log, and its promotion. */

import { rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { Duplex } from 'node:stream';
import { POLL_MS, STALL_MS } from '@synod/coordination/postgres/limits.ts';
import { databaseOf, lastTimeline } from '@synod/coordination/postgres/log/log-state.ts';
import { lsnText, type WalTimeline } from '@synod/coordination/postgres/log/positions.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import { isUnfinishedRecord } from '../log/wal-tail.ts';
import type { StandbyFeed } from '../replication/feed.ts';
import { CREATE_SLOT, DROP_SLOTS } from '../replication/tap.ts';
import { identify } from '../server/base-copy.ts';
import { quoted } from '../server/server-directory.ts';
import { BEYOND_MAX_CONNECTIONS, ServerProcess } from '../server/server-process.ts';
import { MEMBER_NAME, type ServerParameters } from '../settings/settings.ts';
import { installSlots } from '../slots/slot-files.ts';
import type { StartupRequest } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { printTo, type RoleParts } from './role-parts.ts';

const PROMOTION_FILE = 'promote';
const END_READERS = `select pg_terminate_backend(pid) from pg_stat_activity
  where backend_type in ('client backend', 'walsender') and pid <> pg_backend_pid()`;
/** Otherwise it would not start with them. From version 19 on, a slot raises the level of the WAL by itself. */
const TAKES_SLOTS = `select (current_setting('wal_level') = 'logical' or current_setting('server_version_num')::int >= 190000)
  and current_setting('max_replication_slots')::int - (select count(*) from pg_replication_slots)`;
const HAS_REPLAYED_ALL = `select wait_event = 'RecoveryWalStream' or pg_last_wal_replay_lsn() >= $1
  from pg_stat_activity where backend_type = 'startup'`;

export class Standby {
  /** Replaced when the server starts again on the same files. */
  server: ServerProcess;
  readonly feed: StandbyFeed;
  private readonly parts: RoleParts;
  private readonly readers = new Set<Duplex>();
  /** When the replay last moved, or had nothing to do. */
  private replaySeen = { lsn: 0, atMs: performance.now() };
  /** From here on the server may hold what the log lacks. */
  isPromoted = false;

  constructor(parts: RoleParts, feed: StandbyFeed) {
    const { directory } = parts;
    this.parts = parts;
    this.feed = feed;
    directory.writeFile('data/standby.signal', '');
    // Until it has caught up. It would write and sync 16 MiB of zeros for each segment and timeline.
    this.server = this.start({ wal_init_zero: 'off' });
  }

  private start(more: ServerParameters): ServerProcess {
    const { directory, settings, archive, log, changes } = this.parts;
    const server = new ServerProcess(directory, {
      parameters: {
        ...settings.parameters,
        ...more,
        primary_conninfo: `host=${quoted(directory.inside)} port=5432 user=${MEMBER_NAME}`,
      },
      capacitiesMin: databaseOf(archive.state).capacities,
      printed: printTo(log),
    });
    void server.ended.then(changes.notify);
    return server;
  }

  /** After the promotion. @throws Error (as a rejection) if the files cannot be relied on */
  async restartAsPrimary(more: ServerParameters): Promise<ServerProcess> {
    await this.server.vacate();
    this.server = this.start({ ...more, fsync: 'off' });
    return this.server;
  }

  /** @throws Error if this run of the server cannot go on */
  readonly check = (): void => {
    this.parts.stopped.throwIfAborted();
    if (this.feed.failure !== undefined) throw this.feed.failure;
    this.server.checkRunning();
    for (const [name, value] of Object.entries(databaseOf(this.parts.archive.state).capacities))
      if (value > (this.server.capacities[name] ?? value))
        throw new Error(`the primary has raised ${name} to ${value}`);
  };

  /** Call it regularly. A standby that has stopped replaying must not look healthy. */
  replayProblem(): string | undefined {
    const lsn = this.feed.replayedLsn;
    const nowMs = performance.now();
    if (lsn !== this.replaySeen.lsn || lsn >= this.parts.archive.state.endLsn)
      this.replaySeen = { lsn, atMs: nowMs };
    return nowMs - this.replaySeen.atMs > STALL_MS ? `the replay stands at ${lsnText(lsn)}` : undefined;
  }

  /** Waits until the server has replayed what the log has now, so that reads here do not go back in time. */
  async catchUp(): Promise<void> {
    const { endLsn } = this.parts.archive.state;
    await this.server.untilStarted(this.check);
    // A link to itself cannot be written, so a client's pg_promote fails. PostgreSQL removes it at each start.
    await symlink(PROMOTION_FILE, join(this.parts.directory.data, PROMOTION_FILE));
    await this.server.withConnection(async (connection) => {
      await connection.query(DROP_SLOTS);
      await this.whileReplaying(
        connection,
        async () =>
          this.feed.hasDelivered(endLsn) &&
          (await connection.value(HAS_REPLAYED_ALL, lsnText(endLsn))) === 't',
      );
    });
    this.server.reload({ wal_init_zero: this.parts.settings.parameters['wal_init_zero'] ?? 'on' });
  }

  /** A client's session for reads. It needs no gate, and so must end before a promotion. */
  async openReader(startup: StartupRequest): Promise<Duplex> {
    const socket = await this.server.openSession(startup);
    // The promotion may have begun during the wait. A reader must not reach a primary, because it passes no gate.
    if (this.isPromoted) {
      socket.destroy();
      throw new Error('this member is becoming the primary');
    }
    this.readers.add(socket);
    return socket.once('close', () => this.readers.delete(socket));
  }

  /**
   * Makes the server a primary that has all of the log. The reign's takeover has fixed the log's end.
   * @param held parameters that the server needs a restart for
   */
  async promote(reign: Reign, held?: ServerParameters): Promise<WalTimeline> {
    const { archive, directory } = this.parts;
    const { endLsn } = archive.state;
    const database = databaseOf(archive.state);
    this.isPromoted = true;
    for (const reader of this.readers) reader.destroy();
    await this.takeSlots();
    if (held !== undefined) await this.restart(held);
    await this.server.withConnection(async (connection) => {
      const ask = (sql: string): Promise<string> =>
        withTimeout(connection.value(sql), STALL_MS, 'the promotion');
      await ask(`${END_READERS}; select pg_wal_replay_resume(); ${CREATE_SLOT}`);
      await this.whileReplaying(connection, async () => !reign.isCurrent || this.feed.hasDelivered(endLsn));
      reign.check();
      await directory.distrust();
      // A crash discards these files from here on, so syncing them would only delay commits.
      this.server.reload({ fsync: 'off' });
      await rm(join(directory.data, PROMOTION_FILE), { force: true });
      // A session that waits inside pg_promote can hold up the replay that it waits for.
      await ask('select pg_promote(false)');
      await this.whileReplaying(
        connection,
        async () => (await connection.value('select pg_is_in_recovery()')) === 'f',
      );
    }, BEYOND_MAX_CONNECTIONS);
    const { timelines } = await identify(this.server);
    const timeline = lastTimeline({ timelines });
    const read = (lsn: number): Buffer => archive.files.readWal(database, lsn, lsn + 4).bytes;
    if (
      timelines.at(-2)?.id !== lastTimeline(database).id ||
      !isUnfinishedRecord(read, { fromLsn: timeline.startLsn, endLsn })
    )
      throw new Error(
        `PostgreSQL has replayed the WAL only to ${lsnText(timeline.startLsn)} of ${lsnText(endLsn)}. If this happens again, this member's copy is damaged: replace the member`,
      );
    return timeline;
  }

  /** PostgreSQL reads slots only when it starts. They must be there before the promotion lets a vacuum run. */
  private async takeSlots(): Promise<void> {
    const { archive, directory, log } = this.parts;
    const count = archive.state.slots?.list.length ?? 0;
    if (count === 0) return;
    const fits = await this.server.withConnection(
      (connection) => connection.value(`${TAKES_SLOTS} > ${count}`),
      BEYOND_MAX_CONNECTIONS,
    );
    if (fits !== 't')
      return log.error(
        `drops ${count} logical slots, because this member's wal_level or max_replication_slots is too low. Give all members the same --postgres-settings`,
      );
    await this.restart({}, () => installSlots(directory, archive).finally(archive.pin()));
  }

  /** On the way to a promotion, so the files need no sync. */
  private async restart(more: ServerParameters, meanwhile?: () => Promise<void>): Promise<void> {
    await this.parts.directory.distrust();
    this.server.reload({ fsync: 'off' });
    await this.server.vacate();
    await meanwhile?.();
    this.server = this.start({ ...more, fsync: 'off' });
    await this.server.untilStarted(this.check);
  }

  /** Waits for a condition as long as the replay makes progress. */
  private async whileReplaying(connection: SqlConnection, isDone: () => Promise<boolean>): Promise<void> {
    let last = { position: '', atMs: 0 };
    while (!(await withTimeout(isDone(), STALL_MS, 'a question to the standby'))) {
      this.check();
      const position = await withTimeout(
        connection.value('select pg_last_wal_replay_lsn()'),
        STALL_MS,
        'a question to the standby',
      );
      if (position !== last.position) last = { position, atMs: performance.now() };
      if (performance.now() - last.atMs > STALL_MS)
        throw new Error(`the replay does not get beyond ${position}`);
      await this.parts.changes.next(POLL_MS);
    }
  }
}
