/** A member's PostgreSQL while it takes writes: its tap, its gate and its sessions. */

import type { Duplex } from 'node:stream';
import {
  ADMISSION_CHECK_MS,
  DRAIN_MS,
  PRIMARY_SYNC_MS,
  PROGRESS_CHECK_MS,
  QUESTION_MS,
  SHORT_CHECKPOINT_MS,
  STALL_MS,
  STOPPING_CHECKPOINT_MS,
} from '@synod/coordination/postgres/limits.ts';
import { databaseOf } from '@synod/coordination/postgres/log/log-state.ts';
import type { WalTimeline } from '@synod/coordination/postgres/log/positions.ts';
import type { Reign } from '@synod/coordination/postgres/reign/reign.ts';
import { stretched } from '@synod/coordination/postgres/reign/reign.ts';
import type { PrimarySteps } from '@synod/coordination/postgres/roles/server-steps.ts';
import { bestEffort } from '@synod/coordination/waiting/tasks.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import { cannotMove, type MovedSession, restoreSession } from '../moving/session-state.ts';
import { CommitProbe } from '../replication/commit-probe.ts';
import { AnswerGate } from '../replication/gate.ts';
import { GatedStream } from '../replication/gated-stream.ts';
import { openWalMemory } from '../replication/server-memory.ts';
import { runTap } from '../replication/tap.ts';
import { WalLookout } from '../replication/wal-lookout.ts';
import { WalPacer } from '../replication/wal-pacer.ts';
import { BEYOND_MAX_CONNECTIONS, refuseMemberRole, type ServerProcess } from '../server/server-process.ts';
import { applySlotLimit } from '../slots/slot-limit.ts';
import { SqlFailure, type StartupRequest, startupMessage } from '../wire/messages.ts';
import { provenSecret } from '../wire/scram.ts';
import { SqlConnection } from '../wire/sql-connection.ts';
import type { DiskKeeper } from './disk-keeper.ts';
import { haltedSubscriptions } from './halted-subscriptions.ts';
import { LoginWatch } from './login-watch.ts';
import type { SqlSessionRequest } from './peers.ts';
import { QuorumWatch } from './quorum-watch.ts';
import type { RoleParts } from './role-parts.ts';
import { SlotRecorder } from './slot-recorder.ts';
import { SubscriptionWatch } from './subscriptions.ts';
import { WriteBrake } from './write-brake.ts';

export class Primary implements PrimarySteps {
  readonly reign: Reign;
  readonly quorum: QuorumWatch;
  readonly pacer: WalPacer;
  /** Undefined: the server was not asked yet. */
  haltedSubscriptions: readonly string[] | undefined;
  private readonly logins = new LoginWatch();
  private readonly parts: RoleParts;
  private readonly server: ServerProcess;
  private readonly gate: AnswerGate;
  private readonly slots: SlotRecorder;
  private readonly tap: Promise<boolean>;
  private readonly sessions = new Set<Duplex>();
  /** For moved sessions: the key that the client has, and the one that this server knows. */
  private readonly cancelKeys = new Map<string, string>();
  /** The stored passwords by role, read once for all sessions that move here. */
  private verifiers: Promise<Map<string, string>> | undefined;
  /** When the tap last had nothing to read, or a reason not to read. */
  private tapSeen = { lsn: 0, atMs: performance.now() };
  /** When the member last tried a new connection, and when the server last answered one. */
  private readonly admission = { triedAtMs: Number.NEGATIVE_INFINITY, answeredAtMs: performance.now() };
  /** When the server's files are next synced. */
  private syncAtMs = performance.now() + PRIMARY_SYNC_MS;
  /** When `writePages` was called. */
  private leavingSinceMs = performance.now();
  private syncFailure: Error | undefined;
  private readonly brake: WriteBrake;
  private readonly subscriptions: SubscriptionWatch;

  constructor(
    parts: RoleParts,
    server: ServerProcess,
    reign: Reign,
    timeline: WalTimeline,
    keeper: DiskKeeper,
  ) {
    this.parts = parts;
    this.server = server;
    this.reign = reign;
    this.quorum = new QuorumWatch(parts, server, reign);
    this.subscriptions = new SubscriptionWatch(server, parts.log);
    const probe = new CommitProbe(server);
    this.slots = new SlotRecorder(parts, { server, reign, probe });
    this.gate = new AnswerGate(reign, async () => {
      const sighting = await probe.measure();
      return { lsn: sighting.lsn, recorded: this.slots.cover(sighting) };
    });
    if (parts.settings.readsMemory)
      openWalMemory(server).then(
        (memory) => {
          this.gate.lookout = new WalLookout(memory);
        },
        ({ message }: Error) =>
          parts.log.info(`PostgreSQL's answers take longer, because its memory cannot be read: ${message}`),
      );
    void applySlotLimit(parts.settings.parameters, { server, reign, probe });
    const broke = ({ message }: Error): void =>
      parts.log.warn(`reads PostgreSQL's WAL again after an error: ${message}`);
    this.pacer = new WalPacer(server, reign, () => this.quorum.isInDoubt);
    this.tap = runTap({
      server,
      reign,
      timeline,
      fromLsn: timeline.startLsn,
      broke,
      holds: parts.holds,
      ...(parts.settings.pausesWriters && { sawFlushed: this.pacer.sawFlushed }),
      // A session that waits has not answered yet, so its commit usually lies beyond the gate's position.
      isAwaited: (lsn) => this.subscriptions.areRunning || lsn > this.gate.awaitedLsn,
    });
    this.gate.hold(() => {});
    this.brake = new WriteBrake(parts, { server, reign, keeper, gate: this.gate });
  }

  get readsMemory(): boolean {
    return this.gate.lookout !== undefined;
  }

  get isRunning(): boolean {
    return this.server.isRunning;
  }

  get isCutOff(): boolean {
    return this.quorum.isCutOff;
  }

  get problem(): string | undefined {
    return this.pacer.problem;
  }

  get loginProblem(): string | undefined {
    const isSilent = performance.now() - this.admission.answeredAtMs > 2 * ADMISSION_CHECK_MS;
    return isSilent ? 'it does not answer new connections' : this.logins.problem;
  }

  /** Call it regularly. @throws Error if the server has failed */
  watch(): void {
    const { gate, reign } = this;
    const nowMs = performance.now();
    if (gate.expire(nowMs))
      this.parts.log.warn(
        "no quorum confirms PostgreSQL's answers: closed the connections that waited. Start or reconnect the other members",
      );
    if (nowMs - gate.lastProbe.atMs > QUESTION_MS) gate.hold(() => {});
    if (nowMs - gate.lastProbe.atMs > STALL_MS) throw new Error('PostgreSQL does not answer');
    const isTapDue = gate.lastProbe.lsn > reign.proposedLsn && reign.acceptedLsn === reign.proposedLsn;
    if (!isTapDue || reign.proposedLsn !== this.tapSeen.lsn)
      this.tapSeen = { lsn: reign.proposedLsn, atMs: nowMs };
    if (nowMs - this.tapSeen.atMs > STALL_MS) throw new Error('PostgreSQL does not send its WAL');
    this.slots.watch();
    this.parts.holds.review();
    this.watchAdmission(nowMs);
    this.watchDisk(nowMs);
  }

  /**
   * The probe's session goes on working when the server's main process hangs. A refusal counts as an answer.
   * The same connection looks for new subscriptions.
   */
  private watchAdmission(nowMs: number): void {
    const { admission, logins } = this;
    logins.check(nowMs);
    if (nowMs - admission.answeredAtMs > STALL_MS) throw new Error('PostgreSQL takes no connections');
    if (nowMs - admission.triedAtMs < ADMISSION_CHECK_MS) return;
    admission.triedAtMs = nowMs;
    const answered = (refusal?: SqlFailure): void => {
      admission.answeredAtMs = performance.now();
      logins.saw(refusal, admission.answeredAtMs);
    };
    this.server
      .withConnection((connection) => {
        answered();
        return this.subscriptions.review(connection);
      })
      .then(() => this.watchHalted())
      .catch((error) => (error instanceof SqlFailure ? answered(error) : undefined));
  }

  private async watchHalted(): Promise<void> {
    const { restoration } = databaseOf(this.parts.archive.state);
    if (restoration !== undefined && this.haltedSubscriptions?.length !== 0)
      this.haltedSubscriptions = await haltedSubscriptions(this.parts, this.server, restoration);
  }

  /** The server does not sync, so it would not notice a disk that loses writes. */
  private watchDisk(nowMs: number): void {
    if (this.syncFailure !== undefined) throw this.syncFailure;
    if (nowMs > this.syncAtMs) void this.syncFiles();
  }

  /** Resolves to whether all of the server's writes have reached the disk. */
  async syncFiles(): Promise<boolean> {
    this.syncAtMs = Number.POSITIVE_INFINITY;
    await this.server.directory.syncData().catch((error) => {
      this.syncFailure = error;
    });
    this.syncAtMs = performance.now() + PRIMARY_SYNC_MS;
    return this.syncFailure === undefined;
  }

  /** Resolves to whether the log has all that the server has flushed by now. */
  isInLog(): Promise<boolean> {
    return new Promise((resolve) => this.gate.hold(resolve));
  }

  async openSession({ reign, startup, moved }: SqlSessionRequest): Promise<Duplex> {
    const isChanging = (): boolean =>
      reign !== this.reign.number || !this.reign.isCurrent || this.parts.archive.state.phase !== 'serving';
    if (isChanging()) throw new Error('the primary is changing');
    const socket = await (moved === undefined
      ? this.server.openSession(startup)
      : this.resume(startup, moved));
    // A login may have waited for its turn.
    if (moved === undefined && isChanging()) {
      socket.destroy();
      throw new Error('the primary is changing');
    }
    const session = new GatedStream(socket, this.gate, {
      rewrites: this.brake.rewrites(),
      isInDoubt: () => this.quorum.isInDoubt,
      revealsWal: 'replication' in startup.parameters,
    });
    this.sessions.add(session);
    return session.once('close', () => this.sessions.delete(session));
  }

  /** A session as the member, for a former primary that rewinds. */
  openForRewind(reign: number): Duplex {
    if (reign !== this.reign.number) throw new Error('the primary has changed');
    const startup = this.server.memberStartup();
    const socket = this.server.connectFor(startup);
    socket.write(startupMessage(startup));
    return new GatedStream(socket, this.gate, { revealsWal: true });
  }

  cancel(key: string): Promise<void> {
    return this.server.cancel(this.cancelKeys.get(key) ?? key);
  }

  /** Writes the changed pages while clients are still served. That leaves little for the checkpoint of the stop. */
  async writePages(): Promise<void> {
    const { server } = this;
    this.leavingSinceMs = performance.now();
    for (let lastMs = Number.POSITIVE_INFINITY; ; ) {
      const startMs = performance.now();
      const checkpoint = server.withConnection(
        (connection) => connection.query('checkpoint'),
        BEYOND_MAX_CONNECTIONS,
      );
      const isDone = await server.whileWorking(checkpoint, /checkpointer/, STALL_MS).catch(() => false);
      const tookMs = performance.now() - startMs;
      if (!isDone || tookMs < SHORT_CHECKPOINT_MS || tookMs > lastMs / 2) return;
      lastMs = tookMs;
    }
  }

  /**
   * Lets the sessions move away, and stops the server. Call it when the log has announced the hand-over.
   * @returns whether the log has all of its WAL, so that its files may serve a standby
   */
  async stepDown(): Promise<boolean> {
    const { server } = this;
    const { successor } = this.parts.archive.state;
    // Without a successor the member may be stopping. Its sessions get the time that its checkpoints have left.
    const stopAtMs = Math.max(performance.now(), this.leavingSinceMs + STOPPING_CHECKPOINT_MS) + DRAIN_MS;
    await this.whileSessionsLeave(successor === undefined ? stopAtMs : Number.POSITIVE_INFINITY);
    const recorded = withTimeout(this.slots.record(), stretched(this.parts, QUESTION_MS), 'it');
    await bestEffort(this.parts.log, 'record the replication slots before the hand-over', recorded);
    this.close();
    return (
      (await server.stop()) &&
      withTimeout(this.tap, stretched(this.parts, QUESTION_MS), 'the last WAL').catch(() => false)
    );
  }

  /** The proxies end open transactions after `DRAIN_MS`. The sessions that are left then are waiting for their turn. */
  private async whileSessionsLeave(endAtMs: number): Promise<void> {
    const { sessions, reign, parts } = this;
    const mayGoOn = (): boolean => reign.isCurrent && !parts.stopped.aborted && performance.now() < endAtMs;
    while (sessions.size > 0 && mayGoOn()) {
      const count = sessions.size;
      const isOver = (): boolean => sessions.size < count || !mayGoOn();
      if (!(await parts.changes.until(isOver, DRAIN_MS + PROGRESS_CHECK_MS))) return;
    }
  }

  close(): void {
    this.quorum.close();
    this.slots.close();
    this.brake.close();
    this.pacer.close();
    this.gate.close();
    for (const session of this.sessions) session.destroy();
  }

  private async resume(startup: StartupRequest, moved: MovedSession): Promise<Duplex> {
    refuseMemberRole(startup);
    const verifier = await this.verifierOf(
      Buffer.from(startup.parameters['user'] ?? '', 'latin1').toString(),
    );
    const socket = this.server.connectFor(startup);
    try {
      const connection = await SqlConnection.open(socket, startup, provenSecret(moved.login, verifier));
      await restoreSession(connection, moved);
      this.cancelKeys.set(moved.cancelKey, connection.cancelKey);
      return connection.release().once('close', () => {
        if (this.cancelKeys.get(moved.cancelKey) === connection.cancelKey)
          this.cancelKeys.delete(moved.cancelKey);
      });
    } catch (error) {
      socket.destroy();
      // The error may reveal changes, so it waits for the log. Without a quorum the router tries again, also at the next primary.
      throw (await this.isInLog()) ? cannotMove((error as Error).message) : new Error('there is no quorum');
    }
  }

  private async verifierOf(role: string): Promise<string> {
    this.verifiers ??= this.server
      .withConnection((connection) => connection.query('select rolname, rolpassword from pg_authid'))
      .then((rows) => new Map(rows as [string, string][]));
    try {
      return (await this.verifiers).get(role) ?? '';
    } catch (error) {
      this.verifiers = undefined;
      throw error;
    }
  }
}
