/**
 * Gives clients' jobs a budget of time in each turn of the event loop. Consensus has no budget, so it runs in every turn. Jobs
 * beyond the budget wait in their lanes, and take fair turns by the time that they have used.
 */

import type { TurnClock } from '@synod/runtime/time/spare-time.ts';
import { TURN_MS } from '@synod/runtime/time/spare-time.ts';
import type { LaneJob, Lanes, RequestLane } from './lanes.ts';
import { ACCEPTING_TURNS_MAX } from './limits.ts';

export class Turns {
  waitingCount = 0;
  /** The jobs that the last turn left waiting. */
  leftCount = 0;
  /** For metrics. They only rise. */
  busyMs = 0;
  /** The sum of all jobs' waits. */
  waitedMs = 0;
  private readonly clock: TurnClock;
  private readonly lanes: Lanes;
  private spentMs = 0;
  /** True while the end of a turn is planned or running. */
  private isPlanned = false;
  private jobBeganMs: number | undefined = undefined;
  /** The job that `goesOnNow` has begun. */
  private open: { readonly lane: RequestLane; readonly request: object } | undefined = undefined;
  private turnEndedMs: number;
  private accepted = 0;
  private acceptingTurns = 0;

  constructor(clock: TurnClock, lanes: Lanes) {
    this.clock = clock;
    this.lanes = lanes;
    this.turnEndedMs = clock.nowMs();
  }

  /** Runs the job now if the turn has time left, and no earlier job of its lane waits. @returns whether it did */
  runNow(lane: RequestLane, job: () => void): boolean {
    if (lane.hasJobs || this.isSpent) return false;
    // Inside another job it counts as a part of that one.
    if (this.jobBeganMs !== undefined) job();
    else {
      this.plan();
      this.jobBeganMs = this.clock.nowMs();
      try {
        job();
      } finally {
        this.endJob(lane);
      }
    }
    return true;
  }

  /**
   * As `runNow`, for a job that is the request's continuation through promises. Only one request at a time can have such a job, because
   * promises continue side by side, and their time is known only afterwards.
   */
  goesOnNow(lane: RequestLane, request: object): boolean {
    const { afterPromises } = this.clock;
    if (afterPromises === undefined || this.waitingCount > 0 || this.isSpent) return false;
    if (this.jobBeganMs === undefined) afterPromises(this.endOpenJob);
    else if (this.open?.request !== request) return false;
    else this.endOpenJob();
    this.plan();
    this.open = { lane, request };
    this.jobBeganMs = this.clock.nowMs();
    return true;
  }

  /** Runs the job at the end of this turn or a later one. What it continues through promises counts as its time. */
  later(lane: RequestLane, run: () => void, request?: LaneJob['request']): void {
    lane.add({ lane, run, request });
    this.waitingCount++;
    this.plan();
  }

  /** Inside a job: counts time that the job causes outside of itself. */
  spend(milliseconds: number): void {
    if (this.jobBeganMs !== undefined) this.jobBeganMs -= milliseconds;
  }

  private get isSpent(): boolean {
    const runningMs = this.jobBeganMs === undefined ? 0 : this.clock.nowMs() - this.jobBeganMs;
    return this.spentMs + runningMs >= TURN_MS;
  }

  private plan(): void {
    if (this.isPlanned) return;
    this.isPlanned = true;
    this.clock.defer(this.endTurn);
  }

  private readonly endTurn = (): void => {
    this.endOpenJob();
    const nowMs = this.clock.nowMs();
    this.waitedMs += this.leftCount * (nowMs - this.turnEndedMs);
    this.turnEndedMs = nowMs;
    this.lanes.age(nowMs);
    this.spentMs = 0;
    const accepted = this.clock.acceptedCount?.() ?? 0;
    const isAccepting = accepted !== this.accepted && this.acceptingTurns < ACCEPTING_TURNS_MAX;
    this.accepted = accepted;
    this.acceptingTurns = isAccepting ? this.acceptingTurns + 1 : 0;
    this.runWaiting(isAccepting ? 0 : this.waitingCount);
  };

  /** @param countMax keeps a job that adds itself again from running for ever, if the clock stands still within a turn */
  private runWaiting(countMax: number): void {
    const { afterPromises } = this.clock;
    for (let left = countMax; left > 0 && !this.isSpent; left--) {
      this.jobBeganMs = this.clock.nowMs();
      const { lane, run } = this.lanes.root.take(this.jobBeganMs)!;
      this.waitingCount--;
      // Before the job, so that the queue goes on if the job throws.
      afterPromises?.(() => {
        this.endJob(lane);
        this.runWaiting(left - 1);
      });
      run();
      if (afterPromises !== undefined) return;
      this.endJob(lane);
    }
    this.spentMs = 0;
    this.isPlanned = false;
    this.leftCount = this.waitingCount;
    if (this.waitingCount > 0) this.plan();
  }

  private readonly endOpenJob = (): void => {
    if (this.open !== undefined) this.endJob(this.open.lane);
    this.open = undefined;
  };

  private endJob(lane: RequestLane): void {
    const tookMs = this.clock.nowMs() - this.jobBeganMs!;
    this.jobBeganMs = undefined;
    this.spentMs += tookMs;
    this.busyMs += tookMs;
    lane.busyMs += tookMs;
    if (this.waitingCount > 0) lane.charge(tookMs);
  }
}
