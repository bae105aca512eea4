/**
 * The tree's sessions whose clients are connected to this member. It tells the leader in batches from whom it heard, so connections
 * answer pings by themselves, whatever the log does.
 *
 * A session may have ended at the leader once its timeout has passed since the last question that the leader answered. Therefore
 * this member gives its connection up at that time, and no client is served whose ephemeral znodes are gone elsewhere.
 * A member without a leader gives it up earlier, so that the client can take its session to another member.
 */

import type { Failure } from '../machine/commands.ts';
import type { ConnectedSession, ConnectSessionCommand, SessionOwner } from '../tree/session-connection.ts';
import type { Tree } from '../tree/tree.ts';
import type { TreeChange, TreeResult } from '../tree/tree-commands.ts';
import type { ZkSessionId } from '../tree/znode.ts';
import type { LeaderCalls } from './leader-calls.ts';
import { decodeSessions, encodeSessions } from './leader-sessions.ts';
import { METHOD } from './peer-calls.ts';
import type { Completion, ServiceFailure } from './service-api.ts';

/** A session is renewed so many times per timeout, if its client sends that often. */
const RENEWALS_A_TIMEOUT = 4;
/** The part of a timeout for which a member without a leader serves. Clients leave a silent server after the same time. */
const SERVED_WITHOUT_LEADER = 2 / 3;

export interface AttendedSessionsParts {
  readonly tree: Tree;
  readonly leaderCalls: Pick<LeaderCalls, 'ask'>;
  readonly nowMs: () => number;
  readonly hasLeader: () => boolean;
  readonly submit: (
    command: ConnectSessionCommand,
    completion: Completion<TreeResult | Failure | ServiceFailure>,
  ) => void;
}

class Attended implements ConnectedSession {
  readonly kind = 'sessionConnected';
  readonly session: ZkSessionId;
  readonly attachment: number;
  readonly timeoutMs: number;
  readonly owner: SessionOwner;
  /** When the last question was asked that the leader has answered. The session lasts at least a timeout longer. Monotonic. */
  confirmedMs: number;
  /** When this member last asked about the session. Monotonic. */
  askedMs: number;
  wasHeard = true;
  private readonly sessions: AttendedSessions;

  constructor(
    { session, timeoutMs }: ConnectSessionCommand,
    attachment: number,
    sinceMs: number,
    owner: SessionOwner,
    sessions: AttendedSessions,
  ) {
    this.session = session;
    this.timeoutMs = timeoutMs;
    this.attachment = attachment;
    this.confirmedMs = sinceMs;
    this.askedMs = sinceMs;
    this.owner = owner;
    this.sessions = sessions;
  }

  heard(): boolean {
    this.wasHeard = true;
    return this.sessions.isServed(this);
  }

  leave(): void {
    this.sessions.forget(this);
  }
}

export class AttendedSessions {
  private readonly parts: AttendedSessionsParts;
  private readonly attended = new Map<ZkSessionId, Attended>();
  /** Undefined while there are no sessions. */
  private stopListening: (() => void) | undefined;

  constructor(parts: AttendedSessionsParts) {
    this.parts = parts;
  }

  connect(
    command: ConnectSessionCommand,
    owner: SessionOwner,
    completion: Completion<ConnectedSession | TreeResult | Failure | ServiceFailure>,
  ): void {
    const sinceMs = this.parts.nowMs();
    const complete = (result: TreeResult | Failure | ServiceFailure): void => {
      if (result.kind !== 'sessionAttached') {
        completion.complete(result);
        return;
      }
      const { attachment } = result;
      const attended = new Attended(command, attachment, sinceMs, owner, this);
      this.attended.set(command.session, attended);
      this.stopListening ??= this.parts.tree.listen((change) => this.changed(change));
      completion.complete(attended);
    };
    this.parts.submit(command, { complete });
  }

  tick(): void {
    if (this.attended.size === 0) return;
    const nowMs = this.parts.nowMs();
    const due: Attended[] = [];
    for (const one of this.attended.values()) {
      if (this.isServed(one) && one.wasHeard && (nowMs - one.askedMs) * RENEWALS_A_TIMEOUT >= one.timeoutMs)
        due.push(one);
    }
    if (due.length > 0) this.renew(due, nowMs);
  }

  /** Gives a session up that may have ended. The ticks alone would be too late if this process was held up. */
  isServed(one: Attended): boolean {
    const spent = (this.parts.nowMs() - one.confirmedMs) / one.timeoutMs;
    if (spent >= 1 || (spent >= SERVED_WITHOUT_LEADER && !this.parts.hasLeader())) this.lose(one);
    return this.attended.get(one.session) === one;
  }

  private renew(due: readonly Attended[], nowMs: number): void {
    for (const one of due) {
      one.askedMs = nowMs;
      one.wasHeard = false;
    }
    const question = encodeSessions(due.map(({ session }) => session));
    this.parts.leaderCalls.ask(METHOD.sessionRenew, question, decodeSessions, (ended) => {
      if (typeof ended === 'string') {
        for (const one of due) one.wasHeard = true;
        return;
      }
      const gone = new Set(ended);
      for (const one of due) {
        if (gone.has(one.session)) this.lose(one);
        else one.confirmedMs = Math.max(one.confirmedMs, nowMs);
      }
    });
  }

  private changed(change: TreeChange): void {
    if (change.kind === 'replaced') this.checkAll();
    if (change.kind !== 'sessionAttached' && change.kind !== 'sessionEnded') return;
    const one = this.attended.get(change.session);
    if (one !== undefined) this.lose(one);
  }

  /** A snapshot may have skipped the end of a session, or another connection's attachment. */
  private checkAll(): void {
    for (const one of [...this.attended.values()])
      if (this.parts.tree.session(one.session)?.attachment !== one.attachment) this.lose(one);
  }

  private lose(one: Attended): void {
    if (this.forget(one)) one.owner.lost();
  }

  /** @returns whether this connection still had the session */
  forget(one: Attended): boolean {
    if (this.attended.get(one.session) !== one) return false;
    this.attended.delete(one.session);
    if (this.attended.size === 0) {
      this.stopListening?.();
      this.stopListening = undefined;
    }
    return true;
  }
}
