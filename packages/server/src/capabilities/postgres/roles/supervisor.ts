/**
 * Leads a member's PostgreSQL through its roles. Every run of the server begins as a standby. A primary whose server
 * crashes recovers in place. Once its reign is over, its files are rewound or rebuilt, unless the log has all of its WAL
 * up to a clean stop.
 */

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { MemberId } from '@synod/consensus';
import {
  FIRST_PRIMARY_WAIT_MS,
  HAND_OVER_MS,
  POLL_MS,
  PRIMARY_WAIT_MS,
  QUESTION_MS,
  REBASE_REPLAY_MS,
  RETRY_FIRST_MS,
  RETRY_LAST_MS,
  SIGN_OF_LIFE_MS,
  STALL_MS,
  STANDBY_LOGIN_MS,
  STOPPING_CHECKPOINT_MS,
  TAKEOVER_LAG_BYTES_MAX,
  WATCH_MS,
} from '@synod/coordination/postgres/limits.ts';
import {
  type DatabaseFacts,
  databaseOf,
  foundedDatabase,
  lastTimeline,
} from '@synod/coordination/postgres/log/log-state.ts';
import { SEGMENT_BYTES, type WalTimeline } from '@synod/coordination/postgres/log/positions.ts';
import { catchUp, Reign, stretched } from '@synod/coordination/postgres/reign/reign.ts';
import { backoff, withTimeout } from '@synod/runtime/time/waiting.ts';
import { StacklessError } from '../../../base/runtime/stackless-error.ts';
import { DatabaseChecks } from '../checks/database-checks.ts';
import type { CopyPurpose } from '../log/archive-trimming.ts';
import { StandbyFeed } from '../replication/feed.ts';
import { unpackBaseCopy } from '../server/base-copy.ts';
import type { ServerProcess } from '../server/server-process.ts';
import { UPGRADE_DIRECTORY } from '../settings/settings.ts';
import { promoteAndSettle } from './after-restore.ts';
import { ArchiveFetcher } from './archive-fetcher.ts';
import { DiskKeeper } from './disk-keeper.ts';
import { waitForPrograms } from './equipment.ts';
import { finishFounding, found, hasRestored } from './founding.ts';
import { LinkWatch } from './link-watch.ts';
import { LoginWatch } from './login-watch.ts';
import type { PostgresReport } from './peers.ts';
import { Primary } from './primary.ts';
import { recoverPrimary, skipTransactionIds } from './recovery.ts';
import { isAlone, otherVoters, type RoleParts } from './role-parts.ts';
import { StallWatch } from './stall-watch.ts';
import { Standby } from './standby.ts';
import { reigns, steer } from './steering.ts';
import type { RunningUpgrade } from './upgrade-terms.ts';

/** After this many failures in a row, the server's files are suspect. */
const FAILURES_BEFORE_REBUILD = 3;

/** WAL in the archive still has to reach a standby's own WAL, and its tables. */
const REPLAY_AMPLIFICATION = 2;

const UPGRADED = new StacklessError('the database was upgraded');

const INTERRUPTIONS = {
  crashed: 'a process of PostgreSQL has crashed or was killed. Its log says which',
  cutOff: 'no quorum confirms this primary. Start or reconnect the other members',
};

export class Supervisor {
  readonly parts: RoleParts;
  readonly disk: DiskKeeper;
  readonly fetcher: ArchiveFetcher;
  readonly checks: DatabaseChecks;
  /** Resolves after `parts.stopped`, when the server has ended. */
  readonly ended: Promise<unknown>;
  role: PostgresReport['role'] = 'waiting';
  /** The current run of the server once it has caught up. It stays through a promotion. */
  standby: Standby | undefined;
  primary: Primary | undefined;
  /** This member's last attempt, also after its end. */
  upgrade: RunningUpgrade | undefined;
  /** Since the member started. */
  rebuilds = 0;
  /** Since the server last caught up. */
  private readonly backoff = backoff(RETRY_FIRST_MS, RETRY_LAST_MS);
  private problem: string | undefined;
  /** The reign that this member should end, as steering last decided. */
  private takeoverAfter: number | undefined;
  /** The member that the primary should hand over to. */
  private successor: MemberId | undefined;
  private isStopping = false;
  private readonly stall = new StallWatch();
  private readonly linkWatch: LinkWatch;

  constructor(parts: RoleParts) {
    this.parts = parts;
    this.disk = new DiskKeeper(parts);
    this.fetcher = new ArchiveFetcher(parts);
    this.checks = new DatabaseChecks(parts);
    this.linkWatch = new LinkWatch(parts.links);
    const release = parts.disk.expect(() => this.unreplayedBytes * REPLAY_AMPLIFICATION);
    this.ended = Promise.all([this.keepRunning(), this.keepSteering()])
      .then(() => this.fetcher.ended())
      .finally(release);
  }

  /** How long a client that connects now may wait for a server. */
  get patienceMs(): number {
    const { database } = this.parts.archive.state;
    const hasServed = database !== undefined && lastTimeline(database).startLsn >= database.foundedLsn;
    return hasServed ? PRIMARY_WAIT_MS : FIRST_PRIMARY_WAIT_MS;
  }

  get unreplayedBytes(): number {
    if (this.role !== 'standby' || this.standby === undefined) return 0;
    return Math.max(0, this.parts.archive.state.endLsn - this.standby.feed.replayedLsn);
  }

  report(): PostgresReport {
    const { role, isStopping, disk, parts } = this;
    const stall = reigns(role) ? this.stall.problem : undefined;
    const lsn = this.primary?.reign.acceptedLsn ?? this.standby?.feed.replayedLsn ?? 0;
    const loginProblem = this.successor === undefined && !isStopping ? this.primary?.loginProblem : undefined;
    const problem =
      stall ??
      this.fetcher.progress ??
      this.problem ??
      loginProblem ??
      disk.ownShortage ??
      this.primary?.pacer.problem;
    const { version, features, extras } = parts.directory.programs;
    const isClose = parts.archive.state.endLsn - lsn < TAKEOVER_LAG_BYTES_MAX;
    const isWilling = !isStopping && !parts.isDrained() && this.checks.misfit === undefined;
    return {
      role: stall === undefined ? role : 'waiting',
      version,
      build: version === '' ? undefined : { features, extras },
      isFit: role === 'standby' && isClose && isWilling && problem === undefined && !parts.links.isCutOff,
      isStopping,
      isHandingOver: role === 'primary' && this.successor !== undefined,
      hasRestored: role === 'waiting' && hasRestored(parts),
      lsn,
      base: parts.archive.content.base,
      freeBytes: disk.freeBytes,
      problem,
      failsLogins: loginProblem !== undefined,
      haltedSubscriptions: this.primary?.haltedSubscriptions,
      ...this.checks.report(),
    };
  }

  /** Begins to hand over to this member, or to any. Resolves to false if none is ready. */
  async handOver(to?: MemberId): Promise<boolean> {
    const { primary, parts } = this;
    const candidates = otherVoters(parts).filter((id) => id === (to ?? id));
    const [successor] = await parts.peers.select(candidates, ({ isFit }) => isFit, QUESTION_MS);
    if (successor === undefined || primary === undefined || primary !== this.primary) return false;
    this.successor = successor;
    parts.changes.notify();
    return true;
  }

  /** Before the member stops: a primary steps down. Another member waits for a primary that is stopping too and needs its vote. */
  async leave(): Promise<void> {
    const { changes, archive, peers, self, replica } = this.parts;
    this.isStopping = true;
    changes.notify();
    const deadline = performance.now() + HAND_OVER_MS;
    await changes.until(() => this.role === 'founding' || !reigns(this.role), HAND_OVER_MS);
    await changes.next(POLL_MS);
    const { primary = self } = archive.state;
    while (primary !== self && performance.now() < deadline) {
      const report = await peers.report(primary, SIGN_OF_LIFE_MS);
      if (report?.role !== 'primary' || !report.isStopping) break;
      await changes.next(RETRY_FIRST_MS);
    }
    await changes.until(() => !replica.status().transferring, stretched(this.parts, QUESTION_MS));
  }

  /** Otherwise a later backup would send the changes in the WAL a second time, as the pages of the next base copy. */
  async renewBaseCopy(): Promise<void> {
    // The backup must capture the old version before the decision.
    if (this.parts.archive.state.phase === 'upgrading') return;
    await this.parts.changes.until(() => this.unreplayedBytes < SEGMENT_BYTES, REBASE_REPLAY_MS);
    await this.disk.copying;
    this.copyIfDue('backup');
    await this.disk.copying;
  }

  private copyIfDue(purpose: CopyPurpose): void {
    const { role, standby, primary, disk } = this;
    if (standby === undefined) return;
    if (role === 'standby') disk.copyIfDue(purpose, standby.server, async () => !standby.isPromoted);
    else if (primary !== undefined)
      disk.copyIfDue(purpose, standby.server, async () => (await primary.syncFiles()) && primary.isInLog());
  }

  private become(role: PostgresReport['role']): void {
    if (role === this.role) return;
    this.role = role;
    this.takeoverAfter = undefined;
    this.parts.changes.notify();
  }

  private async keepSteering(): Promise<void> {
    const { stopped, changes, archive } = this.parts;
    while (!stopped.aborted) {
      const { role } = this;
      this.watchForStall();
      const decision = await steer(this.parts, this.report(), this.linkWatch);
      if (role !== this.role) continue;
      this.takeoverAfter = decision;
      if (decision !== undefined) changes.notify();
      await changes.next(archive.state.phase === 'serving' ? WATCH_MS : RETRY_FIRST_MS);
    }
  }

  private async givesWayToBetterLinks(): Promise<boolean> {
    const advice = this.linkWatch.advice(performance.now());
    const { log } = this.parts;
    if (advice === 'cutOff') {
      log.warn(
        'lets another member become the primary, because this one does not hear the leader of group 0',
      );
      return true;
    }
    for (const member of advice) {
      if (!(await this.handOver(member))) continue;
      log.warn('hands PostgreSQL over to a member that reaches more voters', { to: member });
      return true;
    }
    return false;
  }

  private watchForStall(): void {
    const { parts, stall, role } = this;
    const before = stall.problem;
    const facts = { ...parts.replica.status(), isRecovering: role === 'recovering', isAlone: isAlone(parts) };
    stall.see(facts, performance.now());
    if (before === undefined && stall.problem !== undefined && reigns(role))
      parts.log.warn(`lets another member become the primary, because ${stall.problem}`);
  }

  private async keepRunning(): Promise<void> {
    const { stopped, log, directory } = this.parts;
    const equip = (): Promise<void> => waitForPrograms(this.parts, (problem) => (this.problem = problem));
    await equip();
    while (!stopped.aborted && !this.isStopping) {
      try {
        if (this.backoff.failures >= FAILURES_BEFORE_REBUILD) await directory.distrust();
        await this.parts.tasks.track('run PostgreSQL', () => this.runOnce());
      } catch (error) {
        if (stopped.aborted) break;
        if (error === UPGRADED) continue;
        this.problem = (error as Error).message;
        this.become('waiting');
        log.warn(`starts PostgreSQL again: ${this.problem}`);
        await this.backoff.wait(stopped);
        await equip();
      }
    }
    await this.disk.copying;
    await this.upgrade?.ended;
  }

  private async runOnce(): Promise<void> {
    const { parts } = this;
    await this.disk.measure();
    // After a power cut the server's files may be ahead of the archive, until the journal is applied again.
    const isCurrent = await catchUp(parts.replica);
    const database = foundedDatabase(parts.archive.state);
    if (isCurrent && database !== undefined) {
      await parts.directory.fit(database, parts.settings);
      await finishFounding(parts, database);
      await this.prepareFiles(database);
      return this.runServer(database);
    }
    const reign = database === undefined ? await this.claim('founding') : undefined;
    if (reign === undefined) return parts.changes.next(WATCH_MS);
    try {
      if (parts.archive.state.database === undefined) await found(parts, reign);
    } finally {
      reign.end();
      this.become('waiting');
    }
  }

  /** Takes over in this role, if steering says so. */
  private async claim(role: 'founding' | 'promoting'): Promise<Reign | undefined> {
    const { takeoverAfter, role: before } = this;
    if (takeoverAfter === undefined || this.isStopping) return undefined;
    this.become(role);
    const reign = await Reign.claim(this.parts, takeoverAfter);
    if (reign === undefined) this.become(before);
    return reign;
  }

  private async prepareFiles({ systemId }: DatabaseFacts): Promise<void> {
    const { directory, archive, log, stopped } = this.parts;
    await directory.endOrphans();
    if (existsSync(join(directory.path, UPGRADE_DIRECTORY)))
      await (await import('../server/workbench-files.ts')).removeWorkbenches(directory);
    if (directory.isTrusted(systemId) && (await directory.hasWholeSegments())) return;
    if (await this.rewinds()) return;
    this.become('rebuilding');
    this.rebuilds++;
    log.info("builds PostgreSQL's files from the base copy and the log");
    const unpin = archive.pin();
    await unpackBaseCopy(directory, archive.files, archive.content, () => stopped.throwIfAborted()).finally(
      unpin,
    );
  }

  /** Resolves to false if the files are not those of a former primary, or cannot be used again. */
  private async rewinds(): Promise<boolean> {
    const { directory, archive, log, stopped } = this.parts;
    const mark = await directory.primaryMark();
    if (mark === undefined) return false;
    this.become('rewinding');
    log.info('rewinds the files that PostgreSQL had as the primary');
    try {
      const { reuseFiles } = await import('./rewind.ts');
      await reuseFiles(this.parts, mark).finally(archive.pin());
      await directory.trust(mark.systemId);
      return true;
    } catch (error) {
      stopped.throwIfAborted();
      log.warn(`cannot use the files that PostgreSQL had as the primary: ${(error as Error).message}`);
      return false;
    }
  }

  private async runServer({ systemId }: DatabaseFacts): Promise<void> {
    const { directory, archive, changes, tell } = this.parts;
    this.become('starting');
    const feed = new StandbyFeed(archive, changes, (feedback) => {
      // The next primary needs it from its first moment.
      for (const member of otherVoters(this.parts)) tell(member, feedback);
    });
    // PG15: a server of the old version gets no WAL of the new one, and is not promoted.
    const endIfUpgraded = (): void => {
      if (archive.state.database?.systemId === systemId) return;
      feed.failure = UPGRADED;
      feed.close();
    };
    this.parts.listeners.add(endIfUpgraded);
    let standby: Standby | undefined;
    try {
      await feed.listen(directory);
      if (archive.state.database?.systemId !== systemId) throw UPGRADED;
      standby = new Standby(this.parts, feed);
      await standby.catchUp();
      await directory.trust(systemId);
      const reign = await this.follow(standby);
      if (reign === undefined) await standby.server.stop();
      else if (await this.lead(standby, reign).finally(() => reign.end())) await directory.trust(systemId);
    } finally {
      this.parts.listeners.delete(endIfUpgraded);
      this.standby = undefined;
      this.become('waiting');
      await standby?.server.kill();
      feed.close();
      if (feed.failure !== undefined) await directory.distrust();
    }
  }

  /** Resolves when this member has taken over, or to undefined when it stops. */
  private async follow(standby: Standby): Promise<Reign | undefined> {
    const { stopped, changes, log } = this.parts;
    this.standby = standby;
    this.backoff.reset();
    this.problem = undefined;
    this.become('standby');
    log.info('PostgreSQL is a standby');
    const logins = new LoginWatch();
    let loginDueMs = performance.now() + STANDBY_LOGIN_MS;
    while (!stopped.aborted) {
      standby.check();
      this.checks.watch(standby.server, 'standby');
      logins.check(performance.now());
      if (performance.now() > loginDueMs) {
        loginDueMs = performance.now() + STANDBY_LOGIN_MS;
        const saw = (error: unknown): void => logins.saw(error, performance.now());
        standby.server.withConnection(async () => {}).then(saw, saw);
      }
      this.problem = standby.replayProblem() ?? logins.problem;
      await this.disk.measure();
      const reign = await this.claim('promoting');
      if (reign !== undefined) return reign;
      this.copyIfDue('archive');
      await changes.next(WATCH_MS);
    }
    return undefined;
  }

  /** Resolves to whether the server has stopped with all of its WAL in the log, and its files are durable. */
  private async lead(standby: Standby, reign: Reign): Promise<boolean> {
    const { parts } = this;
    standby.check();
    const check = (): void => {
      parts.stopped.throwIfAborted();
      reign.check();
      if (this.isStopping) throw new Error('the member stops');
    };
    const timeline = await promoteAndSettle(parts, { standby, reign, check });
    this.successor = undefined;
    for (;;) {
      await skipTransactionIds(standby.server);
      const ending = await this.serve(standby.server, reign, timeline);
      if (typeof ending === 'boolean') return ending;
      this.problem = INTERRUPTIONS[ending];
      this.become('recovering');
      parts.log.warn(`ended all sessions, because ${this.problem}`);
      try {
        await recoverPrimary(parts, { standby, reign, timelineId: timeline.id, check }, ending === 'cutOff');
      } catch (error) {
        if (reign.isCurrent && !this.isStopping && !parts.stopped.aborted) await parts.directory.distrust();
        throw error;
      }
    }
  }

  /** Resolves as `lead` does, or to the reason why the server must recover. */
  private async serve(
    server: ServerProcess,
    reign: Reign,
    timeline: WalTimeline,
  ): Promise<boolean | keyof typeof INTERRUPTIONS> {
    const { parts, disk } = this;
    parts.log.info('PostgreSQL is the primary', { timeline: timeline.id });
    const primary = new Primary(parts, server, reign, timeline, disk);
    this.primary = primary;
    this.problem = undefined;
    this.become('primary');
    try {
      let isMarked = false;
      while (this.successor === undefined && !this.isStopping && !this.upgrade?.awaitsStopOf(primary)) {
        if (!isMarked && reign.acceptedLsn > 0) {
          parts.directory.markPrimary(databaseOf(parts.archive.state).systemId, timeline);
          isMarked = true;
        }
        parts.stopped.throwIfAborted();
        reign.check();
        if (!server.isRunning) return 'crashed';
        primary.watch();
        if (primary.quorum.isCutOff) return 'cutOff';
        this.copyIfDue('archive');
        this.checks.watch(server, 'primary');
        const isBetterElsewhere =
          disk.isBetterElsewhere || parts.isDrained() || this.checks.misfit !== undefined;
        if (isBetterElsewhere && (await this.handOver())) break;
        if (await this.givesWayToBetterLinks()) break;
        await Promise.all([
          withTimeout(disk.measure(), STALL_MS, 'a question to the disk'),
          parts.changes.next(WATCH_MS),
        ]);
      }
      parts.log.info('PostgreSQL steps down as the primary');
      await this.writePages(primary);
      if (!(await primary.stepDown(this.successor))) return false;
    } finally {
      this.primary = undefined;
      primary.close();
    }
    if (this.upgrade?.awaitsStopOf(primary)) {
      this.standby = undefined;
      this.become('upgrading');
      await this.upgrade.proceed();
      return false;
    }
    // The successor does not wait for the sync.
    this.become('waiting');
    return primary.syncFiles();
  }

  /** The primary serves meanwhile, so it is still watched. */
  private async writePages(primary: Primary): Promise<void> {
    const written = primary.writePages().then(() => true);
    const startMs = performance.now();
    while (!(await Promise.race([written, this.parts.changes.next(WATCH_MS)]))) {
      this.parts.stopped.throwIfAborted();
      primary.reign.check();
      primary.watch();
      if (primary.quorum.isCutOff) return;
      if (this.isStopping && performance.now() - startMs > STOPPING_CHECKPOINT_MS) return;
    }
  }
}
