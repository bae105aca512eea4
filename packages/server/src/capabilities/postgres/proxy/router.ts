/** Leads sessions and requests to the primary, in this member or over a stream, and answers those of other members. */
import type { Duplex } from 'node:stream';
import { type MemberId, unreachable } from '@synod/consensus';
import {
  PRIMARY_WAIT_MS,
  PROGRESS_CHECK_MS,
  QUESTION_MS,
  RETRY_FIRST_MS,
  STARTUP_TIMEOUT_MS,
} from '@synod/coordination/postgres/limits.ts';
import { withTimeout } from '@synod/runtime/time/waiting.ts';
import { StacklessError } from '../../../base/runtime/stackless-error.ts';
import { TraitReadings } from '../moving/database-traits.ts';
import { MoveTurns } from '../moving/move-turns.ts';
import type { MovedSession } from '../moving/session-state.ts';
import { sendRound } from '../roles/archive-source.ts';
import type { PeerAnswer, PostgresPeerRequest, SqlSessionRequest } from '../roles/peers.ts';
import type { Supervisor } from '../roles/supervisor.ts';
import { sendBaseCopy } from '../roles/witness.ts';
import { MessageStream } from '../wire/message-stream.ts';
import { fatal, SQL_STATE, SqlFailure, type StartupRequest } from '../wire/messages.ts';

export interface SessionUpstream {
  readonly stream: Duplex;
  /** Undefined: the stream leads to this member's standby. */
  readonly reign: number | undefined;
}

type ForSession = Extract<PostgresPeerRequest, { kind: 'session' | 'rewind' }>;
type Question = Exclude<PostgresPeerRequest, ForSession | { kind: 'base' | 'archive' }>;

const UPGRADING = 'the database is being upgraded to a new major version of PostgreSQL. Connect again later';
const NOT_SERVING = new StacklessError('a primary is being prepared');

export class PrimaryRouter {
  readonly traits = new TraitReadings();
  readonly moves = new MoveTurns();
  readonly supervisor: Supervisor;
  /** When a hand-over last made progress, and when this member last asked the primary about it. */
  private readonly handOver = { movedAtMs: 0, askedAtMs: 0 };

  constructor(supervisor: Supervisor) {
    this.supervisor = supervisor;
  }

  /** Waits for a primary. @throws SqlFailure (as a rejection) */
  toPrimary(client: Duplex, startup: StartupRequest, moved?: MovedSession): Promise<SessionUpstream> {
    const major = this.supervisor.parts.archive.state.database?.major;
    return this.retry(client, async () => {
      const { archive, self } = this.supervisor.parts;
      const { reign, primary = self, phase } = archive.state;
      // A client has learnt the server's version at its login.
      if (moved !== undefined && (phase === 'upgrading' || archive.state.database?.major !== major))
        throw new SqlFailure(SQL_STATE.shutdown, UPGRADING);
      if (phase !== 'serving') throw NOT_SERVING;
      const request: SqlSessionRequest = { kind: 'session', reign, startup, moved };
      if (moved === undefined) return { stream: await this.openAt(primary, request, QUESTION_MS), reign };
      const stream = await this.moves.run(() => this.openAt(primary, request, PRIMARY_WAIT_MS));
      this.handOver.movedAtMs = performance.now();
      if (archive.state.reign === reign) return { stream, reign };
      // That primary was replaced meanwhile. The session has sent it no request yet, so it can go on to the next.
      hangUp(stream);
      throw NOT_SERVING;
    });
  }

  /** Waits until this member's own server is up. @throws SqlFailure (as a rejection) */
  toOwnCopy(client: Duplex, startup: StartupRequest): Promise<SessionUpstream> {
    return this.retry(client, async () => {
      const { standby, primary, role } = this.supervisor;
      if (primary !== undefined) return this.toPrimary(client, startup);
      if (standby === undefined) throw new Error(`this member's PostgreSQL is ${role}`);
      return { stream: await standby.openReader(startup), reign: undefined };
    });
  }

  askPrimary<Asked extends Question>(question: Asked): Promise<PeerAnswer<Asked>> {
    const { archive, self } = this.supervisor.parts;
    return this.ask(archive.state.primary ?? self, question, 2 * QUESTION_MS);
  }

  ask<Asked extends Question>(
    member: MemberId,
    question: Asked,
    timeoutMs: number,
  ): Promise<PeerAnswer<Asked>> {
    const { peers, self } = this.supervisor.parts;
    return member === self
      ? (this.answer(question) as Promise<PeerAnswer<Asked>>)
      : peers.ask(member, question, timeoutMs);
  }

  /** Serves a stream that another member has opened. */
  async accept(stream: Duplex): Promise<void> {
    const peer = new MessageStream(stream);
    try {
      const request = await withTimeout(
        peer.nextJson<PostgresPeerRequest>(),
        STARTUP_TIMEOUT_MS,
        'the request',
      );
      if (request.kind !== 'session' && request.kind !== 'rewind') {
        if (request.kind === 'base') await sendBaseCopy(this.supervisor.parts, peer);
        else if (request.kind === 'archive') await sendRound(this.supervisor.parts, request, peer);
        else peer.sendJson(await this.answer(request));
        hangUp(stream);
        return;
      }
      const session = await this.openHere(request);
      peer.sendJson(null);
      joinStreams(peer.release(), session);
    } catch (error) {
      hangUp(stream, fatal(error as Error));
    }
  }

  private async answer(question: Question): Promise<PeerAnswer<Question>> {
    switch (question.kind) {
      case 'report':
        return this.supervisor.report();
      case 'position':
        return this.supervisor.fetcher.position(question.source);
      case 'upgrade':
        return (await import('../upgrade/questions.ts')).answerAboutUpgrade(this, question);
      case 'cancel':
        await this.supervisor.primary?.cancel(question.key);
        return null;
      case 'handOver':
        return this.supervisor.handOver(question.to);
      default:
        return unreachable(question);
    }
  }

  private async openAt(member: MemberId, request: SqlSessionRequest, timeoutMs: number): Promise<Duplex> {
    const { peers, self } = this.supervisor.parts;
    if (member === self) return this.openHere(request);
    const [, peer] = await peers.open(member, request, timeoutMs);
    return peer.release();
  }

  private async openHere(request: ForSession): Promise<Duplex> {
    const { primary } = this.supervisor;
    if (primary === undefined) throw new Error('the last primary has ended');
    return request.kind === 'rewind' ? primary.openForRewind(request.reign) : primary.openSession(request);
  }

  private async retry(client: Duplex, attempt: () => Promise<SessionUpstream>): Promise<SessionUpstream> {
    const { archive, changes, replica } = this.supervisor.parts;
    const { patienceMs } = this.supervisor;
    const startMs = performance.now();
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        if (error instanceof SqlFailure && error.code !== SQL_STATE.cannotConnectNow) throw error;
        if (archive.state.phase === 'upgrading') throw new SqlFailure(SQL_STATE.cannotConnectNow, UPGRADING);
        if (archive.state.phase === 'draining') this.watchDrain();
        if (client.destroyed || performance.now() > Math.max(startMs, this.handOver.movedAtMs) + patienceMs) {
          const reason =
            replica.status().leader === undefined
              ? 'this member reaches no quorum'
              : (error as Error).message;
          throw new SqlFailure(
            SQL_STATE.cannotConnectNow,
            `the database is not available: ${reason}. Try again, or try another member`,
          );
        }
      }
      await changes.next(RETRY_FIRST_MS);
    }
  }

  /** Only the primary sees the sessions of all members leave. It keeps its role only as long as they do. */
  private watchDrain(): void {
    const { handOver } = this;
    if (performance.now() - handOver.askedAtMs < PROGRESS_CHECK_MS) return;
    handOver.askedAtMs = performance.now();
    this.askPrimary({ kind: 'report' }).then(
      ({ role }) => {
        if (role === 'primary') handOver.movedAtMs = performance.now();
      },
      // Silence is no progress.
      () => {},
    );
  }
}

/** Closes a stream after what was written to it has left. A reader that does not take it loses it. */
export function hangUp(stream: Duplex, lastBytes?: Buffer): void {
  if (stream.destroyed) return;
  const timer = setTimeout(() => stream.destroy(), STARTUP_TIMEOUT_MS).unref();
  stream.once('close', () => clearTimeout(timer));
  if (lastBytes !== undefined && stream.writable) stream.write(lastBytes);
  stream.end(() => stream.destroy());
}

export function joinStreams(peer: Duplex, session: Duplex): void {
  // The `close` event follows.
  session.on('error', () => {});
  peer.pipe(session).pipe(peer);
  peer.once('close', () => hangUp(session));
  session.once('close', () => hangUp(peer));
  if (peer.destroyed) session.destroy();
}
