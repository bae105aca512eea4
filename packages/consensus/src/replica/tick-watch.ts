/** Detects a process that stalled: it sent no heartbeats, and must not blame the silence on other members. */
import type { ElectionTimeout } from './patience-gauge.ts';

/** Intervals between two ticks above which the heartbeats sent with the second count as late, as in etcd. */
const LATE_INTERVALS = 2;

export class TickWatch {
  /** Milliseconds between two ticks, as intended by the owner. */
  private readonly tickMs: number;
  private readonly patience: ElectionTimeout;
  private lastMs: number | undefined;
  /** Heartbeats that a leader sent late, counted once for each follower. Rises. */
  lateHeartbeats = 0;

  constructor(tickMs: number, patience: ElectionTimeout) {
    this.tickMs = tickMs;
    this.patience = patience;
  }

  /**
   * Registers a tick.
   * @param followers returns how many members wait for this replica's heartbeats; 0 if it does not lead
   * @returns whether the process stalled for longer than an election timeout
   */
  ticked(nowMs: number, followers: () => number): boolean {
    const sinceMs = this.lastMs === undefined ? 0 : nowMs - this.lastMs;
    this.lastMs = nowMs;
    if (sinceMs > LATE_INTERVALS * this.tickMs) this.lateHeartbeats += followers();
    return sinceMs > this.patience.electionTimeoutTicks * this.tickMs;
  }
}
