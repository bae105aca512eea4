/**
 * The volatile part of sessions: the leader's deadlines. The clock only creates commands. A session ends when such a command is
 * applied (S6). Every call passes the current time in milliseconds of a monotonic clock.
 *
 * No session ends before its timeout, counted from the client's last message that a member confirmed, also after a change of
 * leader, for the reasons in docs/internals/spec/leases.md (C19). Sessions are short, so a new leader begins with their full timeouts
 * and there are no checkpoints. The caller has the same duties as with the lease clock.
 */
import { assert } from '@synod/consensus';
import { type HeapItem, heapItem } from '../leases/deadline-heap.ts';
import { type Expiring, ExpiryQueue } from '../leases/expiry-queue.ts';
import { LEASE_EXPIRY_RETRY_MS } from '../limits.ts';
import type { TreeCommand } from './tree-commands.ts';
import type { ZkSessionFacts } from './tree-reading.ts';
import type { ZkSessionId } from './znode.ts';

export type ExpireSessionCommand = Extract<TreeCommand, { readonly kind: 'expireSession' }>;

class RunningSession implements Expiring<RunningSession> {
  readonly facts: ZkSessionFacts;
  /** The session ends no earlier than this. Monotonic within an attachment and leadership. */
  deadlineMs: number;
  isExpiring = false;
  readonly expiry: HeapItem<RunningSession> = heapItem(this);

  constructor(facts: ZkSessionFacts, deadlineMs: number) {
    this.facts = facts;
    this.deadlineMs = deadlineMs;
  }

  get lifetimeMs(): number {
    return this.facts.timeoutMs;
  }
}

export class SessionClock {
  /** The epoch in which this member leads. Undefined while the clock does not run. */
  private epoch: number | undefined;
  private readonly sessions = new Map<ZkSessionId, RunningSession>();
  private readonly expiries = new ExpiryQueue<RunningSession>();

  get isRunning(): boolean {
    return this.epoch !== undefined;
  }

  /** Starts the clock. `extensionMs`: added to every timeout, because without a leader no session could be renewed. */
  promote(epoch: number, nowMs: number, sessions: Iterable<ZkSessionFacts>, extensionMs: number): void {
    this.demote();
    this.epoch = epoch;
    for (const facts of sessions) this.begin(facts, nowMs + facts.timeoutMs + extensionMs);
  }

  /** Stops the clock and forgets every deadline. */
  demote(): void {
    this.epoch = undefined;
    this.sessions.clear();
    this.expiries.clear();
  }

  /** A session was created, or another connection has it now. */
  attached(facts: ZkSessionFacts, nowMs: number): void {
    if (this.epoch === undefined) return;
    this.ended(facts.id);
    this.begin(facts, nowMs + facts.timeoutMs);
  }

  ended(id: ZkSessionId): void {
    const session = this.sessions.get(id);
    if (session === undefined) return;
    this.sessions.delete(id);
    this.expiries.remove(session);
  }

  /** Restarts a session's timeout. @returns false if there is no such session any more, or it is about to end */
  renew(id: ZkSessionId, nowMs: number): boolean {
    const session = this.sessions.get(id);
    if (session === undefined || session.isExpiring) return false;
    session.deadlineMs = Math.max(session.deadlineMs, nowMs + session.facts.timeoutMs);
    return true;
  }

  /**
   * The expiries to submit now, at most `countMax`. Each is returned once. If the command gets no result,
   * call `expiryFailed`, and it is returned again.
   */
  dueExpiries(nowMs: number, countMax: number): ExpireSessionCommand[] {
    return this.expiries.takeDue(nowMs, countMax).map(({ facts }) => this.expiryOf(facts));
  }

  /** Tries an expiry again later. The command may still be applied, so the session cannot be renewed. */
  expiryFailed({ session: id, attachment }: ExpireSessionCommand, nowMs: number): void {
    const session = this.sessions.get(id);
    if (session?.facts.attachment === attachment) this.expiries.place(session, nowMs + LEASE_EXPIRY_RETRY_MS);
  }

  private begin(facts: ZkSessionFacts, deadlineMs: number): void {
    const session = new RunningSession(facts, deadlineMs);
    this.sessions.set(facts.id, session);
    this.expiries.place(session, deadlineMs);
  }

  private expiryOf({ id: session, attachment }: ZkSessionFacts): ExpireSessionCommand {
    const { epoch } = this;
    assert(epoch !== undefined, 'only a running clock creates expiries');
    return { module: 'tree', kind: 'expireSession', session, attachment, epoch };
  }
}
