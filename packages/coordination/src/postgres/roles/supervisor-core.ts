/**
 * Leads a member's PostgreSQL through its roles. Every run of the server begins as a standby. A primary whose server
 * crashes recovers in place. Once its reign is over, its files are rewound or rebuilt, unless the log has all of its WAL
 * up to a clean stop.
 */

import { assert, type MemberId } from '@synod/consensus';
import { rethrowBug } from '../../waiting/tasks.ts';
import { type Backoff, type Waits, waitsOn } from '../../waiting/waits.ts';
import {
  FIRST_PRIMARY_WAIT_MS,
  HAND_OVER_MS,
  POLL_MS,
  PRIMARY_WAIT_MS,
  QUESTION_MS,
  RETRY_FIRST_MS,
  RETRY_LAST_MS,
  SIGN_OF_LIFE_MS,
  STALL_MS,
  STOPPING_CHECKPOINT_MS,
  TAKEOVER_LAG_BYTES_MAX,
  WATCH_MS,
} from '../limits.ts';
import { type DatabaseFacts, databaseOf, foundedDatabase, lastTimeline } from '../log/log-state.ts';
import type { WalTimeline } from '../log/positions.ts';
import { catchUp, Reign, stretched } from '../reign/reign.ts';
import { FailedTerms } from './failed-terms.ts';
import { reuseFiles } from './former-primary.ts';
import { LinkWatch } from './link-watch.ts';
import { type PrimaryTerm, promote, recoverPrimary } from './promotion.ts';
import { findMember, isAlone, otherVoters, type RolePorts, type SupervisorReport } from './role-ports.ts';
import type { PrimarySteps, ServerSteps, StandbySteps } from './server-steps.ts';
import { StallWatch } from './stall-watch.ts';
import { reigns, steer } from './steering.ts';
import type { UpgradeAttempt } from './upgrade-attempt.ts';

/** After this many failures in a row, the server's files are suspect. */
const FAILURES_BEFORE_REBUILD = 3;

class DatabaseUpgraded extends Error {}

const INTERRUPTIONS = {
  crashed: 'a process of PostgreSQL has crashed or was killed. Its log says which',
  cutOff: 'no quorum confirms this primary. Start or reconnect the other members',
};
const STAYS_CLOSED =
  'it takes no connections until a transaction with more than 64 subtransactions has ended at the primary';

export class SupervisorCore<
  Ports extends RolePorts,
  Standby extends StandbySteps,
  Primary extends PrimarySteps,
> {
  readonly parts: Ports;
  role: SupervisorReport['role'] = 'waiting';
  /** The current run of the server once it has caught up. It stays through a promotion. */
  standby: Standby | undefined;
  primary: Primary | undefined;
  /** This member's last attempt, also after its end. */
  upgrade: UpgradeAttempt | undefined;
  /** Since the member started. */
  rebuilds = 0;
  isStopping = false;
  private readonly steps: ServerSteps<Standby, Primary>;
  private readonly waits: Waits;
  /** Since the server last caught up. */
  private readonly backoff: Backoff;
  private readonly failedTerms = new FailedTerms();
  private problem: string | undefined;
  /** The reign that this member should end, as steering last decided. */
  private takeoverAfter: number | undefined;
  /** The member that the primary should hand over to. */
  private successor: MemberId | undefined;
  private readonly stall = new StallWatch();
  private readonly linkWatch: LinkWatch;

  constructor(parts: Ports, steps: ServerSteps<Standby, Primary>) {
    this.parts = parts;
    this.steps = steps;
    this.waits = waitsOn(parts.clock);
    this.backoff = this.waits.backoff(RETRY_FIRST_MS, RETRY_LAST_MS);
    this.linkWatch = new LinkWatch(parts.links);
  }

  /** Resolves after `parts.stopped`, when the server has ended. */
  async run(): Promise<void> {
    await Promise.all([this.keepRunning(), this.keepSteering()]);
  }

  /** How long a client that connects now may wait for a server. */
  get patienceMs(): number {
    const { database } = this.parts.archive.state;
    const hasServed = database !== undefined && lastTimeline(database).startLsn >= database.foundedLsn;
    return hasServed ? PRIMARY_WAIT_MS : FIRST_PRIMARY_WAIT_MS;
  }

  report(): SupervisorReport {
    const { role, isStopping, primary, parts, steps } = this;
    const { transfer, shortage, isBetterElsewhere } = steps.troubles();
    const stall = reigns(role) ? this.stall.problem : undefined;
    const rest = this.failedTerms.problem(parts.clock.nowMs());
    const lsn = primary?.reign.acceptedLsn ?? this.standby?.replayedLsn ?? 0;
    const loginProblem = this.successor === undefined && !isStopping ? primary?.loginProblem : undefined;
    const problem = stall ?? transfer ?? rest ?? this.problem ?? loginProblem ?? shortage ?? primary?.problem;
    const isClose = parts.archive.state.endLsn - lsn < TAKEOVER_LAG_BYTES_MAX;
    const isWilling = !isStopping && !parts.isDrained() && !isBetterElsewhere;
    return {
      role: stall === undefined ? role : 'waiting',
      isFit: role === 'standby' && isClose && isWilling && problem === undefined && !parts.links.isCutOff,
      isStopping,
      isHandingOver: role === 'primary' && this.successor !== undefined,
      isResting: rest !== undefined,
      hasRestored: role === 'waiting' && steps.hasRestored(),
      lsn,
      problem,
      failsLogins: loginProblem !== undefined,
    };
  }

  /** Begins to hand over to this member, or to any. Resolves to false if none is ready. */
  async handOver(to?: MemberId): Promise<boolean> {
    const { primary, parts } = this;
    const candidates = otherVoters(parts).filter((id) => id === (to ?? id));
    const successor = await findMember(parts, candidates, ({ isFit }) => isFit, QUESTION_MS);
    if (successor === undefined || primary === undefined || primary !== this.primary) return false;
    this.successor = successor;
    parts.changes.notify();
    return true;
  }

  /** Before the member stops: a primary steps down. Another member waits for a primary that is stopping too and needs its vote. */
  async leave(): Promise<void> {
    const { changes, clock, archive, peers, self, replica } = this.parts;
    this.isStopping = true;
    changes.notify();
    const deadline = clock.nowMs() + HAND_OVER_MS;
    await changes.until(() => this.role === 'founding' || !reigns(this.role), HAND_OVER_MS);
    await changes.next(POLL_MS);
    const { primary = self } = archive.state;
    while (primary !== self && clock.nowMs() < deadline) {
      const report = await peers.report(primary, SIGN_OF_LIFE_MS);
      if (report?.role !== 'primary' || !report.isStopping) break;
      await changes.next(RETRY_FIRST_MS);
    }
    await changes.until(() => !replica.status().transferring, stretched(this.parts, QUESTION_MS));
  }

  private become(role: SupervisorReport['role']): void {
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
    const { clock, log } = this.parts;
    const advice = this.linkWatch.advice(clock.nowMs());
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
    stall.see(facts, parts.clock.nowMs());
    if (before === undefined && stall.problem !== undefined && reigns(role))
      parts.log.warn(`lets another member become the primary, because ${stall.problem}`);
  }

  /** A failed assertion ends only this run of the server, because the member must go on serving the rest (PG16). */
  private async keepRunning(): Promise<void> {
    const { stopped, log, directory, tasks } = this.parts;
    const equip = (): Promise<void> => this.steps.waitForPrograms((problem) => (this.problem = problem));
    await equip();
    while (!stopped.aborted && !this.isStopping) {
      try {
        if (this.backoff.failures >= FAILURES_BEFORE_REBUILD) await directory.distrust();
        await tasks.track('run PostgreSQL', () => this.runOnce());
      } catch (error) {
        if (stopped.aborted) break;
        if (error instanceof DatabaseUpgraded) continue;
        this.problem = (error as Error).message;
        this.become('waiting');
        log.warn(`starts PostgreSQL again: ${this.problem}`);
        await this.backoff.wait(stopped);
        await equip();
      }
    }
    await this.upgrade?.ended;
  }

  private async runOnce(): Promise<void> {
    const { parts, steps } = this;
    await steps.measureDisk();
    // After a power cut the server's files may be ahead of the archive, until the journal is applied again.
    const isCurrent = await catchUp(parts.replica);
    const database = foundedDatabase(parts.archive.state);
    if (isCurrent && database !== undefined) {
      await steps.prepare(database);
      await this.prepareFiles(database);
      return this.runServer(database);
    }
    const reign = database === undefined ? await this.claim('founding') : undefined;
    if (reign === undefined) return parts.changes.next(WATCH_MS);
    try {
      if (parts.archive.state.database === undefined) await steps.found(reign);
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
    const { directory, archive, log } = this.parts;
    if (directory.isTrusted(systemId) && (await this.steps.hasWholeSegments())) return;
    if (await this.rewinds()) return;
    this.become('rebuilding');
    this.rebuilds++;
    log.info("builds PostgreSQL's files from the base copy and the log");
    await directory.distrust();
    await this.steps.rebuild().finally(archive.pin());
  }

  /** Resolves to false if the files are not those of a former primary, or cannot be used again. */
  private async rewinds(): Promise<boolean> {
    const { directory, archive, log, stopped } = this.parts;
    const mark = await directory.primaryMark();
    if (mark === undefined) return false;
    this.become('rewinding');
    log.info('rewinds the files that PostgreSQL had as the primary');
    try {
      await reuseFiles(this.parts, this.steps, mark).finally(archive.pin());
      assert(mark.pageCache === directory.pageCache, 'PG13: files that serve again have lost no write');
      await directory.trust(mark.systemId);
      return true;
    } catch (error) {
      rethrowBug(error);
      stopped.throwIfAborted();
      log.warn(`cannot use the files that PostgreSQL had as the primary: ${(error as Error).message}`);
      return false;
    }
  }

  private async runServer({ systemId }: DatabaseFacts): Promise<void> {
    const { directory, archive, listeners } = this.parts;
    this.become('starting');
    const standby = await this.steps.startStandby();
    // PG15: a server of the old version gets no WAL of the new one, and is not promoted.
    const endIfUpgraded = (): void => {
      if (archive.state.database?.systemId !== systemId) standby.abandon(new DatabaseUpgraded());
    };
    listeners.add(endIfUpgraded);
    try {
      endIfUpgraded();
      const reign = (await this.catchUp(standby, systemId)) ?? (await this.follow(standby));
      if (reign === undefined) await standby.stop();
      else if (await this.lead(standby, reign, systemId).finally(() => reign.end()))
        await directory.trust(systemId);
    } finally {
      listeners.delete(endIfUpgraded);
      this.standby = undefined;
      this.become('waiting');
      await standby.kill();
      if (standby.failure !== undefined) await directory.distrust();
    }
  }

  /**
   * A server stays closed while its WAL has an open transaction whose subtransactions it cannot know. If the primary is gone,
   * only a promotion ends that transaction. Resolves to a reign if this member has taken over for that.
   */
  private async catchUp(standby: Standby, systemId: string): Promise<Reign | undefined> {
    for (; !(await standby.catchUp()); await this.parts.changes.next(WATCH_MS)) {
      this.problem = STAYS_CLOSED;
      const reign = await this.claim('promoting');
      if (reign !== undefined) return reign;
    }
    await this.parts.directory.trust(systemId);
    return undefined;
  }

  /** Resolves when this member has taken over, or to undefined when it stops. */
  private async follow(standby: Standby): Promise<Reign | undefined> {
    const { stopped, changes, log } = this.parts;
    this.standby = standby;
    this.backoff.reset();
    this.problem = undefined;
    this.become('standby');
    log.info('PostgreSQL is a standby');
    while (!stopped.aborted) {
      standby.check();
      this.problem = standby.watch();
      await this.steps.measureDisk();
      const reign = await this.claim('promoting');
      if (reign !== undefined) return reign;
      this.steps.tend(standby, undefined);
      await changes.next(WATCH_MS);
    }
    return undefined;
  }

  /** Resolves to whether the server has stopped with all of its WAL in the log, and its files are durable. */
  private async lead(standby: Standby, reign: Reign, systemId: string): Promise<boolean> {
    const { parts: ports } = this;
    const { clock, directory, stopped } = ports;
    standby.check();
    assert(
      databaseOf(ports.archive.state).systemId === systemId,
      'PG15: no server of an old version is promoted',
    );
    const check = (): void => {
      stopped.throwIfAborted();
      reign.check();
      if (this.isStopping) throw new Error('the member stops');
    };
    const isToBlame = (): boolean => reign.isCurrent && !this.isStopping && !stopped.aborted;
    const term: PrimaryTerm = { ports, wal: this.steps, standby, reign, check };
    let servedSinceMs = Number.POSITIVE_INFINITY;
    try {
      const timeline = await promote(term);
      this.standby = standby;
      this.successor = undefined;
      for (;;) {
        await standby.skipTransactionIds();
        assert(!directory.isTrusted(systemId), "PG4: a primary's files are not trusted");
        servedSinceMs = Math.min(servedSinceMs, clock.nowMs());
        const ending = await this.serve(standby, reign, timeline);
        if (typeof ending === 'boolean') {
          this.failedTerms.forget();
          return ending;
        }
        this.problem = INTERRUPTIONS[ending];
        this.become('recovering');
        ports.log.warn(`ended all sessions, because ${this.problem}`);
        await recoverPrimary(term, timeline, ending === 'cutOff').catch(async (error) => {
          if (isToBlame()) await directory.distrust();
          throw error;
        });
      }
    } catch (error) {
      const nowMs = clock.nowMs();
      if (isToBlame()) this.failedTerms.add((error as Error).message, nowMs - servedSinceMs, nowMs);
      throw error;
    }
  }

  /** Resolves as `lead` does, or to the reason why the server must recover. */
  private async serve(
    promoted: Standby,
    reign: Reign,
    timeline: WalTimeline,
  ): Promise<boolean | keyof typeof INTERRUPTIONS> {
    const { parts, steps } = this;
    parts.log.info('PostgreSQL is the primary', { timeline: timeline.id });
    const primary = steps.openPrimary(promoted, reign, timeline);
    this.primary = primary;
    this.problem = undefined;
    this.become('primary');
    try {
      let isMarked = false;
      while (this.successor === undefined && !this.isStopping && !this.upgrade?.awaitsStopOf(primary)) {
        // Before the log has the timeline, the next primary would take the same number for other WAL.
        if (!isMarked && reign.acceptedLsn > 0) {
          parts.directory.markPrimary(databaseOf(parts.archive.state).systemId, timeline);
          isMarked = true;
        }
        parts.stopped.throwIfAborted();
        reign.check();
        if (!primary.isRunning) return 'crashed';
        primary.watch();
        if (primary.isCutOff) return 'cutOff';
        steps.tend(promoted, primary);
        if ((steps.troubles().isBetterElsewhere || parts.isDrained()) && (await this.handOver())) break;
        if (await this.givesWayToBetterLinks()) break;
        await Promise.all([
          this.waits.withTimeout(steps.measureDisk(), STALL_MS, 'a question to the disk'),
          parts.changes.next(WATCH_MS),
        ]);
      }
      parts.log.info('PostgreSQL steps down as the primary');
      await this.writePages(primary);
      if (!(await this.drain(reign)) || !(await primary.stepDown())) return false;
      assert(reign.acceptedLsn >= reign.proposedLsn, 'PG4: the log has all WAL of a clean stop');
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
    const { changes, clock, stopped } = this.parts;
    const written = primary.writePages().then(() => true);
    const startMs = clock.nowMs();
    while (!(await Promise.race([written, changes.next(WATCH_MS)]))) {
      stopped.throwIfAborted();
      primary.reign.check();
      primary.watch();
      if (primary.isCutOff) return;
      if (this.isStopping && clock.nowMs() - startMs > STOPPING_CHECKPOINT_MS) return;
    }
  }

  /** Announces the hand-over, so that the proxies move their sessions. Resolves to whether the log has accepted that. */
  private drain(reign: Reign): Promise<boolean> {
    const { archive, changes } = this.parts;
    reign.propose({ kind: 'drain', successor: this.successor }, ({ phase }) => phase === 'draining');
    return changes.until(() => archive.state.phase === 'draining', stretched(this.parts, QUESTION_MS));
  }
}
