/**
 * What only the leader does for the tree: it ends sessions whose clients are silent, and deletes containers and TTL znodes that
 * are no longer used. Without sessions it submits nothing, so a cluster that never uses the tree has no entries of it.
 */

import { ByteReader, ByteWriter, readHexId, writeHexId } from '@synod/consensus';
import { ZNODES_A_REAP_MAX } from '../limits.ts';
import type { ClusterTime } from '../state/cluster-time.ts';
import { type ExpireSessionCommand, SessionClock } from '../tree/session-clock.ts';
import type { Tree } from '../tree/tree.ts';
import type { TreeChange, TreeCommand, TreeResult } from '../tree/tree-commands.ts';
import { type ZkSessionId, zkSessionId } from '../tree/znode.ts';
import { ExpiryBatches } from './expiry-batches.ts';
import { confirmLeadership, type LeaderCalls, type LeadershipParts } from './leader-calls.ts';
import { METHOD } from './peer-calls.ts';

export interface LeaderSessionsParts extends LeadershipParts {
  readonly tree: Tree;
  readonly leaderCalls: Pick<LeaderCalls, 'serve'>;
  readonly nowMs: () => number;
  readonly time?: ClusterTime;
  /** Added to every session when leadership changes: an election timeout. */
  readonly extensionMs: number;
  readonly expiriesABatch: number;
  /** How often containers and TTL znodes are looked at. */
  readonly reapIntervalMs: number;
  /** `done` gets undefined if the outcome is unknown or the command was refused. */
  readonly submit: (command: TreeCommand, done: (result: TreeResult | undefined) => void) => void;
}

export class LeaderSessions {
  private readonly parts: LeaderSessionsParts;
  private readonly clock = new SessionClock();
  private readonly expiries = new ExpiryBatches<ExpireSessionCommand>(
    (untilMs) => this.clock.dueExpiries(untilMs, this.parts.expiriesABatch),
    (command, done) =>
      this.parts.submit(command, (result) => {
        if (result?.kind === 'sessionEnded') this.expiredCount++;
        if (result === undefined) this.clock.expiryFailed(command, this.parts.nowMs());
        done(result !== undefined);
      }),
  );
  /** The epoch in which this member leads. Undefined: it does not lead. Written by `roleChanged`. */
  private leadingEpoch: number | undefined;
  private isAnnouncing = false;
  private isReaping = false;
  private reapedMs = 0;
  /** The wall clock of the last write, and when this member first saw it, by its own clock. */
  private wall = { timeMs: 0, seenMs: 0 };
  /** Ends `heard`. Undefined while the clock does not run. */
  private stopListening: (() => void) | undefined;
  /** Sessions that expired while this member led, for metrics. */
  expiredCount = 0;

  constructor(parts: LeaderSessionsParts) {
    this.parts = parts;
    parts.leaderCalls.serve(METHOD.sessionRenew, {
      read: decodeSessions,
      answer: (sessions, answer) => this.renew(sessions, answer),
    });
  }

  /** This member's role changed. */
  roleChanged(leads: boolean, epoch: number): void {
    if (leads && this.leadingEpoch === epoch) return;
    this.stop();
    this.leadingEpoch = leads ? epoch : undefined;
  }

  stop(): void {
    this.leadingEpoch = undefined;
    this.isAnnouncing = false;
    this.clock.demote();
    this.stopListening?.();
    this.stopListening = undefined;
  }

  /** Submits the commands that are due. @param expiryMs see `ExpiryTime` */
  tick(expiryMs: number = this.parts.nowMs()): void {
    const { tree, nowMs } = this.parts;
    if (this.leadingEpoch === undefined) return;
    if (!this.clock.isRunning) {
      if (tree.sessionCount > 0 && !this.isAnnouncing) this.announce(this.leadingEpoch);
    } else this.expiries.tick(expiryMs);
    if (tree.hasReapable) this.reap(nowMs());
  }

  /**
   * Announces this leadership in the log, then starts the clock. From then on, expiries of earlier leaders have no effect.
   * Until then, no session is renewed here.
   */
  private announce(epoch: number): void {
    const { tree, nowMs, extensionMs } = this.parts;
    this.isAnnouncing = true;
    this.parts.submit({ module: 'tree', kind: 'announceClock', epoch }, (result) => {
      if (this.leadingEpoch !== epoch) return;
      this.isAnnouncing = false;
      if (result === undefined) return;
      this.clock.promote(epoch, nowMs(), tree.sessions(), extensionMs);
      this.stopListening = tree.listen((change) => this.heard(change));
    });
  }

  private heard(change: TreeChange): void {
    if (change.kind === 'sessionEnded') this.clock.ended(change.session);
    if (change.kind !== 'sessionAttached') return;
    const facts = this.parts.tree.session(change.session);
    if (facts !== undefined) this.clock.attached(facts, this.parts.nowMs());
  }

  /** Answers which of the sessions have ended. */
  private renew(sessions: readonly ZkSessionId[], answer: (payload: Uint8Array | undefined) => void): void {
    const epoch = this.leadingEpoch;
    if (!this.clock.isRunning) {
      answer(undefined);
      return;
    }
    const stillLeads = (): boolean => this.leadingEpoch === epoch && this.clock.isRunning;
    confirmLeadership(this.parts, stillLeads, (leads) => {
      const nowMs = this.parts.nowMs();
      answer(leads ? encodeSessions(sessions.filter((id) => !this.clock.renew(id, nowMs))) : undefined);
    });
  }

  private reap(nowMs: number): void {
    const { tree, reapIntervalMs, time } = this.parts;
    if (this.wall.timeMs !== tree.timeMs) this.wall = { timeMs: tree.timeMs, seenMs: nowMs };
    if (this.isReaping || nowMs - this.reapedMs < reapIntervalMs) return;
    this.reapedMs = nowMs;
    const writtenMs = this.wall.timeMs + nowMs - this.wall.seenMs;
    const wallMs = Math.min(writtenMs, time?.nowMs() ?? writtenMs);
    const passedMs = Math.min(wallMs, time?.passedMs() ?? wallMs);
    const znodes = [];
    for (const { path, mzxid, pzxid, mtimeMs, ttlMs } of tree.reapable()) {
      // A jump that is in doubt ages no znode. But one that was written after the jump need not wait for it.
      const ageMs = (mtimeMs > (passedMs + wallMs) / 2 ? wallMs : passedMs) - mtimeMs;
      if (ttlMs > 0 && ageMs <= ttlMs) continue;
      znodes.push({ path, mzxid, pzxid });
      if (znodes.length === ZNODES_A_REAP_MAX) break;
    }
    if (znodes.length === 0) return;
    this.isReaping = true;
    this.parts.submit({ module: 'tree', kind: 'reap', znodes }, (result) => {
      this.isReaping = false;
      // The rest must not wait for an interval, or clients could leave containers faster than they go.
      if (result !== undefined && znodes.length === ZNODES_A_REAP_MAX) this.reapedMs -= reapIntervalMs;
    });
  }
}

/** Questions and answers between members are lists of sessions. The version is that of the surrounding call. */
export function encodeSessions(sessions: readonly ZkSessionId[]): Uint8Array {
  const writer = new ByteWriter(8 * sessions.length);
  for (const id of sessions) writeHexId(writer, id);
  return writer.finish();
}

/** @throws MalformedBytes */
export function decodeSessions(bytes: Uint8Array): ZkSessionId[] {
  const reader = new ByteReader(bytes);
  const sessions: ZkSessionId[] = [];
  while (reader.remaining > 0) sessions.push(zkSessionId(readHexId(reader)));
  return sessions;
}
