/** A client's session at the member that it has connected to. Passes bytes on, and moves to the next primary in a hand-over. */

import type { Duplex } from 'node:stream';
import { DRAIN_MS, STALL_MS } from '@synod/coordination/postgres/limits.ts';
import { present } from '@synod/coordination/state/present.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import { cannotMove, captureSession, type MovedSession } from '../moving/session-state.ts';
import { SessionTracker } from '../moving/session-tracker.ts';
import { ANSWER, fatal, report, SQL_STATE, SqlFailure, type StartupRequest } from '../wire/messages.ts';
import { SqlConnection } from '../wire/sql-connection.ts';
import { type LoginPace, roleOf } from './login-pace.ts';
import { hangUp, type PrimaryRouter, type SessionUpstream } from './router.ts';

const LOST = 'the database server has changed, or no quorum of members confirms its answers';
const TOO_LONG = `the primary moves to another member, and this transaction has not ended within ${DRAIN_MS / 1000} s`;
const IN_DOUBT = 'A commit in progress may or may not take effect';
const MEMBER_STOPS = new SqlFailure(SQL_STATE.shutdown, 'this member is stopping. Connect to another one');
const REVOKED = new SqlFailure(
  SQL_STATE.shutdown,
  'the password of this session was revoked. Connect with new credentials',
);
const COMMIT_NOTICE = report(
  'NOTICE',
  SQL_STATE.success,
  'Synod answers a commit only when a quorum has it, whatever synchronous_commit says',
);

export class ProxiedSession {
  private readonly client: Duplex;
  private readonly startup: StartupRequest;
  private readonly router: PrimaryRouter;
  private readonly pace: LoginPace;
  private readonly tracker: SessionTracker;
  /** Undefined while the session moves or its login is held back, and after its end. */
  private upstream: SessionUpstream | undefined;
  private isMemberStopping = false;
  private hasCommitNotice = false;
  /** Set while a hand-over waits for this session's transaction. */
  private drainTimer: NodeJS.Timeout | undefined;

  constructor(
    client: Duplex,
    startup: StartupRequest,
    router: PrimaryRouter,
    upstream: SessionUpstream,
    pace: LoginPace,
    tracker = new SessionTracker(),
  ) {
    this.tracker = tracker;
    this.pace = pace;
    this.client = client;
    this.startup = startup;
    this.router = router;
    client.on('drain', () => this.upstream?.stream.resume());
    client.on('data', (chunk: Buffer) => this.requested(chunk));
    client.once('close', () => this.end());
    this.attach(upstream);
  }

  /** Ends the session after its transaction. */
  endWhenIdle(): void {
    this.isMemberStopping = true;
    this.review();
  }

  /** Ends the session now: this member no longer learns which primary counts. */
  abandon(): void {
    this.lost();
  }

  /** @param salts by role, of the only passwords that still count */
  endIfRevoked(salts: ReadonlyMap<string, string>, isGraceOver: boolean): void {
    const current = salts.get(roleOf(this.startup));
    const { salt = current, hasOldPassword } = this.tracker;
    if ((hasOldPassword && isGraceOver) || (current !== undefined && salt !== current)) this.end(REVOKED);
  }

  endForRotation(): void {
    this.end(new SqlFailure(SQL_STATE.shutdown, 'the secrets of the cluster were rotated. Connect again'));
  }

  /** This member has no leader. The primary may soon give this session up, and grant its lock to another. */
  abandonIfLocking(): void {
    if (this.tracker.mayHoldLock && this.upstream?.reign !== undefined) this.lost();
  }

  /** Called when the log's state or the session's has changed. */
  review(): void {
    if (this.upstream === undefined) return;
    const { reign, phase } = this.router.supervisor.parts.archive.state;
    const isAtPrimary = this.upstream.reign !== undefined;
    const mustMove = isAtPrimary && phase === 'draining';
    const { isIdle, isStreaming } = this.tracker;
    if (isAtPrimary && this.upstream.reign !== reign) this.lost();
    else if (this.isMemberStopping && (isIdle || isStreaming)) this.end(MEMBER_STOPS);
    else if (mustMove && isStreaming) this.end(cannotMove('it streams WAL'));
    else if (mustMove && isIdle) this.move().catch((error) => this.end(error));
    else if (mustMove) this.drainTimer ??= setTimeout(() => this.endFor(TOO_LONG), DRAIN_MS).unref();
  }

  private attach(upstream: SessionUpstream): void {
    const { stream } = upstream;
    this.upstream = upstream;
    this.client.pipe(stream, { end: false });
    // The `close` event follows an error.
    stream
      .on('error', () => {})
      .on('data', this.answered)
      .on('close', this.lost)
      .resume();
    if (this.client.destroyed || stream.destroyed) this.lost();
    // The streams begin to flow in the next tick, and a move must find them flowing to pause them.
    else setImmediate(() => this.review());
  }

  /** The client's further requests wait in its socket. */
  private detach(): Duplex {
    const { stream } = present(this.upstream, 'only an attached session is detached');
    this.upstream = undefined;
    clearTimeout(this.drainTimer);
    this.drainTimer = undefined;
    this.client.unpipe(stream).pause();
    return stream.pause().off('data', this.answered).off('close', this.lost);
  }

  private requested(chunk: Buffer): void {
    const { tracker } = this;
    tracker.requests.scan(chunk);
    if (!tracker.hasWeakenedCommit || this.hasCommitNotice || !tracker.answers.isBetweenMessages) return;
    this.hasCommitNotice = true;
    this.client.write(COMMIT_NOTICE);
  }

  private readonly answered = (chunk: Buffer): void => {
    const isVerdict = this.tracker.awaitsVerdict && this.tracker.answers.isBetweenMessages;
    const waitMs = isVerdict ? this.pace(chunk.toString('latin1', 0, 1) !== ANSWER.error) : 0;
    if (waitMs > 0) this.holdBack(chunk, waitMs);
    else this.pass(chunk);
  };

  /** The session is detached meanwhile, because the end of the server's connection would give the outcome away. */
  private holdBack(verdict: Buffer, waitMs: number): void {
    const upstream = present(this.upstream, 'only an attached session gets answers');
    this.detach();
    setTimeout(() => {
      if (this.client.writable) this.pass(verdict);
      this.attach(upstream);
    }, waitMs).unref();
  }

  private pass(chunk: Buffer): void {
    if (!this.client.write(chunk)) this.upstream?.stream.pause();
    this.tracker.answers.scan(chunk);
    this.review();
  }

  private readonly lost = (): void => this.endFor(LOST);

  private endFor(cause: string): void {
    const { isEndExplained, awaitsAnswer } = this.tracker;
    if (isEndExplained) this.end();
    else if (awaitsAnswer)
      this.end(new SqlFailure(SQL_STATE.outcomeUnknown, `${cause}. ${IN_DOUBT}. Connect again`));
    else this.end(new SqlFailure(SQL_STATE.shutdown, `${cause}. Connect again`));
  }

  private end(reason?: Error): void {
    if (this.upstream !== undefined) hangUp(this.detach());
    hangUp(
      this.client,
      reason !== undefined && this.tracker.answers.isBetweenMessages ? fatal(reason) : undefined,
    );
  }

  private async move(): Promise<void> {
    const old = new SqlConnection(this.detach());
    const idleSinceMs = performance.now();
    const { router, tracker } = this;
    const { database, user = '' } = this.startup.parameters;
    const capture = () =>
      captureSession(old, tracker.trail, () => router.traits.of(database || user, old, idleSinceMs));
    let moved: MovedSession;
    try {
      moved = {
        ...tracker.belongings(),
        state: await router.moves.run(() => withTimeout(capture(), STALL_MS, 'reading its state')),
      };
    } catch (error) {
      throw cannotMove((error as Error).message);
    } finally {
      old.close();
    }
    this.attach(await router.toPrimary(this.client, this.startup, moved));
  }
}
