/** A member's PostgreSQL while it replays the log, and the steps of its promotion. */

import { symlink } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Duplex } from 'node:stream';
import {
  POLL_MS,
  PROGRESS_CHECK_MS,
  STALL_MS,
  STANDBY_LOGIN_MS,
} from '@synod/coordination/postgres/limits.ts';
import { databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import { lsnText, type WalTimeline } from '@synod/coordination/postgres/log/positions.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { otherVoters } from '@synod/coordination/postgres/roles/role-ports.ts';
import type { RecoveredFiles, StandbySteps } from '@synod/coordination/postgres/roles/server-steps.ts';
import { pollUntil, withTimeout } from '@synod/runtime/time/waiting.ts';
import { StandbyFeed } from '../replication/feed.ts';
import { CREATE_SLOT, DROP_SLOTS } from '../replication/tap.ts';
import { identify } from '../server/base-copy.ts';
import { mebibytesWritten } from '../server/linux-facts.ts';
import { quoted } from '../server/server-directory.ts';
import { BEYOND_MAX_CONNECTIONS, PROMOTION_FILE, ServerProcess } from '../server/server-process.ts';
import { MEMBER_NAME, type ServerParameters, withoutWorkers } from '../settings/settings.ts';
import { installSlots } from '../slots/slot-files.ts';
import type { StartupRequest } from '../wire/messages.ts';
import type { SqlConnection } from '../wire/sql-connection.ts';
import { isSettled, settle } from './after-restore.ts';
import { LoginWatch } from './login-watch.ts';
import { skipTransactionIds, untilRecovered } from './recovery.ts';
import { printTo, type RoleParts } from './role-parts.ts';

/** Clients of the read address may have paused the replay, and taken the slots that a primary needs. */
const END_READERS = `select pg_terminate_backend(pid) from pg_stat_activity
  where backend_type in ('client backend', 'walsender') and pid <> pg_backend_pid();
  select pg_wal_replay_resume(); ${DROP_SLOTS} where not active`;
const RENEW_SLOT = `${DROP_SLOTS} where slot_name = '${MEMBER_NAME}'; ${CREATE_SLOT}`;
const HAS_REPLAYED_ALL = `select wait_event = 'RecoveryWalStream' or pg_last_wal_replay_lsn() >= $1
  from pg_stat_activity where backend_type = 'startup'`;
/** A consistent server usually opens within milliseconds. */
const OPENING_MS = 1_000;
const USUAL_SLOTS_MAX = 10;

export class Standby implements StandbySteps {
  /** Replaced when the server starts again on the same files. */
  server: ServerProcess;
  /** From here on the server may hold what the log lacks. */
  isPromoted = false;
  /** Why the primary of a restored database runs without its workers. */
  unsettledProblem: string | undefined;
  private readonly parts: RoleParts;
  private readonly feed: StandbyFeed;
  private readonly readers = new Set<Duplex>();
  private readonly logins = new LoginWatch();
  private loginDueMs = performance.now() + STANDBY_LOGIN_MS;
  /** When the replay last moved, or had nothing to do. */
  private replaySeen = { lsn: 0, atMs: performance.now() };
  /** The database may still have the subscriptions of its original (PG17). */
  private isUnsettled = false;

  static async start(parts: RoleParts): Promise<Standby> {
    const { archive, changes, directory, tell } = parts;
    const feed = new StandbyFeed(archive, changes, (feedback) => {
      // The next primary needs it from its first moment.
      for (const member of otherVoters(parts)) tell(member, feedback);
    });
    try {
      await feed.listen(directory);
      return new Standby(parts, feed);
    } catch (error) {
      feed.close();
      throw error;
    }
  }

  private constructor(parts: RoleParts, feed: StandbyFeed) {
    this.parts = parts;
    this.feed = feed;
    parts.directory.writeFile('data/standby.signal', '');
    // Until it has caught up. It would write and sync 16 MiB of zeros for each segment and timeline.
    this.server = this.startServer({ wal_init_zero: 'off' });
  }

  get replayedLsn(): number {
    return this.feed.replayedLsn;
  }

  get failure(): Error | undefined {
    return this.feed.failure;
  }

  abandon(failure: Error): void {
    this.feed.failure = failure;
    this.feed.close();
  }

  readonly check = (): void => {
    this.parts.stopped.throwIfAborted();
    if (this.feed.failure !== undefined) throw this.feed.failure;
    this.server.checkRunning();
    for (const [name, value] of Object.entries(databaseOf(this.parts.archive.state).capacities))
      if (value > (this.server.capacities[name] ?? value))
        throw new Error(`the primary has raised ${name} to ${value}`);
  };

  /** A standby that has stopped replaying, or that refuses logins, must not look healthy. */
  watch(): string | undefined {
    const { logins, replayedLsn: lsn } = this;
    const nowMs = performance.now();
    logins.check(nowMs);
    if (nowMs > this.loginDueMs) {
      this.loginDueMs = nowMs + STANDBY_LOGIN_MS;
      const saw = (error: unknown): void => logins.saw(error, performance.now());
      this.server.withConnection(async () => {}).then(saw, saw);
    }
    if (lsn !== this.replaySeen.lsn || lsn >= this.parts.archive.state.endLsn)
      this.replaySeen = { lsn, atMs: nowMs };
    return nowMs - this.replaySeen.atMs > STALL_MS ? `the replay stands at ${lsnText(lsn)}` : logins.problem;
  }

  /** Reads here then do not go back in time. */
  async catchUp(): Promise<boolean> {
    const { archive, directory, settings } = this.parts;
    const { endLsn } = archive.state;
    if (!(await this.untilOpen())) return false;
    // A link to itself cannot be written, so a client's pg_promote fails. PostgreSQL removes it at each start.
    await symlink(basename(PROMOTION_FILE), join(directory.path, PROMOTION_FILE));
    await this.server.withConnection(async (connection) => {
      await connection.query(DROP_SLOTS);
      const hasReplayed = async (): Promise<boolean> =>
        this.feed.hasDelivered(endLsn) && (await connection.value(HAS_REPLAYED_ALL, lsnText(endLsn))) === 't';
      await this.whileReplaying(connection, hasReplayed);
    });
    this.server.reload({ wal_init_zero: settings.parameters['wal_init_zero'] ?? 'on' });
    return true;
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

  async beginPromotion(): Promise<boolean> {
    const { archive, log } = this.parts;
    const { restoration } = databaseOf(archive.state);
    const slotCount = archive.state.slots?.list.length ?? 0;
    this.isPromoted = true;
    for (const reader of this.readers) reader.destroy();
    await this.ifOpen((connection) => withTimeout(connection.query(END_READERS), STALL_MS, 'the promotion'));
    this.isUnsettled =
      restoration !== undefined && !(await this.ifOpen((one) => isSettled(one, restoration)));
    if (slotCount > 0 && !this.takesSlots)
      log.error(
        `drops ${slotCount} logical slots, because this member's wal_level or max_replication_slots is too low. Give all members the same --postgres-settings`,
      );
    return this.isUnsettled || this.takesSlots;
  }

  /** PostgreSQL reads slots only when it starts. They must be there before the promotion lets a vacuum run. */
  async restartUnsynced(): Promise<void> {
    const { archive, directory } = this.parts;
    this.server.reload({ fsync: 'off' });
    await this.server.vacate();
    if (this.takesSlots) await installSlots(directory, archive).finally(archive.pin());
    this.server = this.startServer({ fsync: 'off' });
    await this.untilOpen();
  }

  async receive(endLsn: number, reign: Reign): Promise<void> {
    const isDone = (): boolean => !reign.isCurrent || this.feed.hasDelivered(endLsn);
    if (isDone()) return;
    await this.ifOpen((connection) => this.whileReplaying(connection, isDone));
    await this.whileReplaying(undefined, isDone);
  }

  async promote(): Promise<readonly WalTimeline[]> {
    const { server } = this;
    const renewSlot = (connection: SqlConnection) =>
      withTimeout(connection.query(RENEW_SLOT), STALL_MS, 'the promotion');
    const hasSlot = (await this.ifOpen(renewSlot)) !== undefined;
    // A crash discards these files from here on, so syncing them would only delay commits.
    server.reload({ fsync: 'off' });
    server.promote();
    await this.whileReplaying(undefined, () => server.takesConnections);
    await server.withConnection(async (connection) => {
      const hasEnded = async (): Promise<boolean> =>
        (await connection.value('select pg_is_in_recovery()')) === 'f';
      await this.whileReplaying(connection, hasEnded);
      if (!hasSlot) await renewSlot(connection);
    }, BEYOND_MAX_CONNECTIONS);
    return (await identify(server)).timelines;
  }

  async settleRestore(): Promise<boolean> {
    if (!this.isUnsettled) return false;
    this.unsettledProblem = await settle(this.parts, this.server);
    this.isUnsettled = this.unsettledProblem !== undefined;
    return !this.isUnsettled;
  }

  async restartAsPrimary(
    workers: 'withWorkers' | 'withoutWorkers',
    check: () => void,
  ): Promise<RecoveredFiles> {
    await this.server.vacate();
    this.server = this.startServer({ fsync: 'off' }, workers === 'withWorkers');
    return untilRecovered(this.server, check);
  }

  skipTransactionIds(): Promise<void> {
    return skipTransactionIds(this.server);
  }

  async stop(): Promise<void> {
    await this.server.stop();
  }

  async kill(): Promise<void> {
    await this.server.kill();
    this.feed.close();
  }

  private startServer(more: ServerParameters, hasWorkers = true): ServerProcess {
    const { directory, settings, archive, log, changes } = this.parts;
    const server = new ServerProcess(directory, {
      parameters: {
        ...(hasWorkers && !this.isUnsettled ? settings.parameters : withoutWorkers(settings.parameters)),
        ...more,
        primary_conninfo: `host=${quoted(directory.inside)} port=5432 user=${MEMBER_NAME}`,
      },
      capacitiesMin: databaseOf(archive.state).capacities,
      printed: printTo(log),
    });
    void server.ended.then(changes.notify);
    return server;
  }

  /** Whether the log has slots, and the server would start with them. From version 19 on, a slot raises the level of the WAL by itself. */
  private get takesSlots(): boolean {
    const { archive, directory, settings } = this.parts;
    const { wal_level = '', max_replication_slots = USUAL_SLOTS_MAX } = settings.parameters;
    const count = archive.state.slots?.list.length ?? 0;
    const isLogical = wal_level.toLowerCase() === 'logical' || directory.programs.major >= 19;
    return count > 0 && isLogical && Number(max_replication_slots) > count;
  }

  /** Waits however long the recovery takes. Resolves to false if the server has the log's WAL, and stays closed. */
  private async untilOpen(): Promise<boolean> {
    const { server, feed } = this;
    const { endLsn } = this.parts.archive.state;
    const isUp = (): boolean => {
      this.check();
      const isLate = performance.now() - (server.consistentAtMs ?? Number.POSITIVE_INFINITY) > OPENING_MS;
      return server.takesConnections || (isLate && feed.hasDelivered(endLsn));
    };
    await pollUntil(isUp, { everyMs: POLL_MS });
    return server.takesConnections;
  }

  private async ifOpen<Result>(
    work: (connection: SqlConnection) => Promise<Result>,
  ): Promise<Result | undefined> {
    if (!this.server.takesConnections) return undefined;
    return this.server.withConnection(work, BEYOND_MAX_CONNECTIONS);
  }

  /** Waits for a condition as long as the replay makes progress. A single record can take long, as when it copies a database. */
  private async whileReplaying(
    connection: SqlConnection | undefined,
    isDone: () => boolean | Promise<boolean>,
  ): Promise<void> {
    const { server, parts } = this;
    const ask = async <Answer>(question: Answer) =>
      withTimeout(Promise.resolve(question), STALL_MS, 'a question to the standby');
    let last = { progress: '', atMs: 0 };
    let written = { mebibytes: 0, atMs: performance.now() };
    while (!(await ask(isDone()))) {
      this.check();
      const nowMs = performance.now();
      if (nowMs - written.atMs > PROGRESS_CHECK_MS) {
        const mebibytes = await mebibytesWritten(
          server.processId,
          /startup/,
          parts.directory.programs.account,
        );
        written = { mebibytes, atMs: nowMs };
      }
      const position = await ask(
        connection?.value('select pg_last_wal_replay_lsn()') ?? lsnText(this.replayedLsn),
      );
      const progress = `${position} ${written.mebibytes}`;
      if (progress !== last.progress) last = { progress, atMs: nowMs };
      if (nowMs - last.atMs > STALL_MS) throw new Error(`the replay does not get beyond ${position}`);
      await parts.changes.next(POLL_MS);
    }
  }
}
