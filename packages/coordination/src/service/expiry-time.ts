/**
 * The time by which a leader ends leases, sessions, checks and the hiding of messages. It is the current time, unless the cluster
 * was busy lately. Then renewals may still be waiting, and it stays behind until they have had their turn (V11).
 *
 * It catches up in three stages: a quorum round, which ends behind the work that has piled up; a pause as long as that delay, in which
 * the other members catch up and pass their renewals on; and a second round, which ends behind those. So it lags by a few times the
 * delay, also if the cluster stays busy.
 */
import type { ReadBarrierFailure, ReplicaApi } from '@synod/consensus';
import type { Machine } from '../machine/machine-api.ts';
import { confirmLeadership } from './leader-calls.ts';

export interface ExpiryTimeParts {
  readonly replica: Pick<ReplicaApi, 'read' | 'status'>;
  readonly machine: Pick<Machine, 'atRest' | 'appliedIndex'>;
  readonly nowMs: () => number;
  /** A longer time between two ticks is a stall. */
  readonly stallMs: number;
}

interface Lag {
  /** The last tick before the cluster became busy. */
  readonly sinceMs: number;
  stage: 'firstRound' | 'pause' | 'secondRound' | 'over';
  isAsking: boolean;
  /** When the first round ended. */
  caughtUpMs: number;
  /** The longest stall since then. It needs a lag of its own. */
  stalledMs: number;
}

export class ExpiryTime {
  /** Monotonic. */
  untilMs: number;
  private readonly parts: ExpiryTimeParts;
  private lag: Lag | undefined;
  /** Quorum rounds of renewals. */
  private roundsBegun = 0;
  private roundsEnded = 0;
  private lastTick: { readonly atMs: number; readonly commitIndex: number; readonly roundsBegun: number };

  constructor(parts: ExpiryTimeParts) {
    this.parts = parts;
    this.untilMs = parts.nowMs();
    this.lastTick = { atMs: this.untilMs, commitIndex: 0, roundsBegun: 0 };
  }

  /** The replica's `read`, for renewals. */
  readonly read = (done: (failure: ReadBarrierFailure | undefined) => void): void => {
    this.roundsBegun++;
    this.parts.replica.read((failure) => {
      this.roundsEnded++;
      done(failure);
    });
  };

  tick(): void {
    const { replica, machine, stallMs } = this.parts;
    const { role, commitIndex } = replica.status();
    const { lastTick } = this;
    const nowMs = this.parts.nowMs();
    this.lastTick = { atMs: nowMs, commitIndex, roundsBegun: this.roundsBegun };
    const tickMs = nowMs - lastTick.atMs;
    const stalledMs = Math.max(tickMs > stallMs ? tickMs : 0, this.lag?.stalledMs ?? 0);
    if (this.lag !== undefined && this.lag.stage !== 'firstRound') this.lag.stalledMs = stalledMs;
    const isBusy =
      stalledMs > 0 || machine.appliedIndex < lastTick.commitIndex || this.roundsEnded < lastTick.roundsBegun;
    if (role !== 'leader') this.lag = undefined;
    else if (this.lag?.stage === 'over') {
      this.untilMs = this.lag.caughtUpMs;
      this.lag = undefined;
    }
    if (role === 'leader' && isBusy)
      this.lag ??= {
        sinceMs: Math.min(lastTick.atMs, nowMs - stalledMs),
        stage: 'firstRound',
        isAsking: false,
        caughtUpMs: 0,
        stalledMs: 0,
      };
    if (this.lag === undefined) this.untilMs = nowMs;
    else this.advance(this.lag, nowMs);
  }

  private advance(lag: Lag, nowMs: number): void {
    if (lag.stage === 'pause' && nowMs - lag.caughtUpMs >= lag.caughtUpMs - lag.sinceMs)
      lag.stage = 'secondRound';
    if (lag.stage === 'pause' || lag.isAsking) return;
    lag.isAsking = true;
    confirmLeadership(
      this.parts,
      () => true,
      (isConfirmed) => {
        lag.isAsking = false;
        if (!isConfirmed) return;
        if (lag.stage === 'firstRound') lag.caughtUpMs = this.parts.nowMs();
        lag.stage = lag.stage === 'firstRound' ? 'pause' : 'over';
      },
    );
  }
}
