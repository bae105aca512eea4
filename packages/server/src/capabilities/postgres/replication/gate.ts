/**
 * The rule that carries the promise: bytes from the primary go to a client only after
 *
 * 1. the log has accepted every change that was visible when they arrived, and
 * 2. a quorum has shown since then that no other member has taken over.
 *
 * The rule does not look at SQL. So it holds for cancelled commits, for any `synchronous_commit`, for notifications and
 * for errors that betray a row. All bytes that arrive during one round share the next.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { atTurnEnd } from '@synod/network/timers/turn-end.ts';
import { GATHER_MS, QUORUM_WAIT_MS, RETRY_FIRST_MS } from '../settings/limits.ts';
import type { Reign } from './reign.ts';

/** False: the bytes must never leave. */
type Verdict = (mayPass: boolean) => void;

export type GateReign = Pick<Reign, 'acceptedLsn' | 'proposedLsn' | 'onAccepted' | 'confirm'>;

export interface Probed {
  readonly lsn: number;
  /** Resolves when the log has what PostgreSQL keeps outside its WAL. Undefined: it has. */
  readonly recorded?: Promise<void> | undefined;
}

interface Round {
  readonly verdicts: Verdict[];
  /** What the log must have accepted. Infinite until the probe has answered. */
  lsn: number;
  isConfirmed: boolean;
  isRecorded: boolean;
}

export class AnswerGate {
  private readonly reign: GateReign;
  private readonly probe: () => Promise<Probed>;
  /** Those that wait for the next probe. */
  private gathered: Verdict[] = [];
  /** In the order in which they began, and in which they pass. */
  private readonly rounds: Round[] = [];
  /** Whether one of the gathered answers looks like that of a commit. */
  private expectsWal = false;
  private isProbing = false;
  /** Set while the next round waits for an earlier one. */
  private gatherTimer: NodeJS.Timeout | undefined;
  private isClosed = false;
  /** When the oldest round last came closer to passing. */
  private progressAtMs = 0;
  /** When PostgreSQL last answered a probe, and with which position. */
  lastProbe = { atMs: performance.now(), lsn: 0 };

  constructor(reign: GateReign, probe: () => Promise<Probed>) {
    this.reign = reign;
    this.probe = probe;
    reign.onAccepted.add(() => {
      if (Number.isFinite(this.rounds[0]?.lsn)) this.progressAtMs = performance.now();
      this.release();
    });
  }

  /**
   * Verdicts come in the order of the calls.
   * @param expectsWal a guess that affects only speed. If no WAL is expected, the quorum is asked during the probe.
   */
  hold(verdict: Verdict, expectsWal = true): void {
    if (this.isClosed) {
      verdict(false);
      return;
    }
    if (this.isEmpty) this.progressAtMs = performance.now();
    this.gathered.push(verdict);
    this.expectsWal ||= expectsWal;
    this.planRound();
  }

  /** Refuses all that wait if nothing has moved for too long. Returns whether it did. */
  expire(nowMs: number): boolean {
    if (this.isEmpty || nowMs - this.progressAtMs < QUORUM_WAIT_MS) return false;
    this.refuseAll();
    return true;
  }

  close(): void {
    this.isClosed = true;
    this.refuseAll();
  }

  private get isEmpty(): boolean {
    return this.rounds.length === 0 && this.gathered.length === 0;
  }

  private planRound(): void {
    if (this.isProbing || this.gathered.length === 0) return;
    if (this.rounds.length === 0) this.beginRound();
    else this.gatherTimer ??= setTimeout(() => this.beginRound(), GATHER_MS);
  }

  private beginRound(): void {
    clearTimeout(this.gatherTimer);
    this.gatherTimer = undefined;
    this.isProbing = true;
    atTurnEnd(() => void this.runRound());
  }

  private async runRound(): Promise<void> {
    if (this.isClosed) return;
    const round: Round = {
      verdicts: this.gathered,
      lsn: Number.POSITIVE_INFINITY,
      isConfirmed: false,
      isRecorded: false,
    };
    const { expectsWal } = this;
    this.gathered = [];
    this.expectsWal = false;
    this.rounds.push(round);
    const proposedBefore = this.reign.proposedLsn;
    if (!expectsWal) this.confirm(round);
    const { lsn, recorded } = await this.measure();
    round.lsn = lsn;
    round.isRecorded = recorded === undefined;
    void recorded?.then(() => {
      round.isRecorded = true;
      this.release();
    });
    this.isProbing = false;
    // An entry that is proposed after the round began, and accepted, proves the reign as well as a question does.
    if (round.lsn > proposedBefore) round.isConfirmed = true;
    else if (expectsWal) this.confirm(round);
    this.release();
  }

  private async measure(): Promise<Probed> {
    while (!this.isClosed) {
      try {
        const probed = await this.probe();
        this.lastProbe = { atMs: performance.now(), lsn: probed.lsn };
        return probed;
      } catch {
        // The primary gives up if `lastProbe` gets too old.
        await delay(RETRY_FIRST_MS);
      }
    }
    return { lsn: Number.POSITIVE_INFINITY };
  }

  private confirm(round: Round): void {
    if (!this.rounds.includes(round)) return;
    this.reign.confirm((isConfirmed) => {
      round.isConfirmed ||= isConfirmed;
      if (round.isConfirmed) this.release();
      else setTimeout(() => this.confirm(round), RETRY_FIRST_MS);
    });
  }

  /** A round that may pass takes the earlier ones with it, because it began after them. */
  private release(): void {
    const count =
      this.rounds.findLastIndex(
        ({ isConfirmed, isRecorded, lsn }) => isConfirmed && isRecorded && lsn <= this.reign.acceptedLsn,
      ) + 1;
    if (count > 0) this.progressAtMs = performance.now();
    for (const { verdicts } of this.rounds.splice(0, count)) for (const verdict of verdicts) verdict(true);
    this.planRound();
  }

  private refuseAll(): void {
    const verdicts = [
      ...this.rounds.splice(0).flatMap((round) => round.verdicts),
      ...this.gathered.splice(0),
    ];
    for (const verdict of verdicts) verdict(false);
  }
}
