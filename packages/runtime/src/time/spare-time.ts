/**
 * The lowest priority of a thread, for snapshots, backups, compaction and other bulk work. It gets all the time while no client is
 * there. Beside clients it gets a fixed share, so that it ends under any load.
 */
import { setTimeout } from 'node:timers';
import type { TimerClock } from '@synod/network/timers/timer-clock.ts';
import { afterPromises, atTurnEnd } from '@synod/network/timers/turn-end.ts';

/** Clients' jobs may take this long in a turn of the event loop, plus one job. The others wait for the next turn. */
export const TURN_MS = 5;
/** A thread is quiet if it has served no client for this long. */
export const QUIET_AFTER_MS = 20;
/** Bulk work then takes this much of every turn. */
export const BULK_TURN_MS = 2;
/** Otherwise bulk work gets this share of the thread's time. */
export const BULK_SHARE = 1 / 5;
/** Beside other bulk work, work that nobody waits for pauses this long before each step. */
export const GIVE_WAY_MS = 50;

export interface TurnClock {
  nowMs(): number;
  /** Runs the job at the end of this turn of the event loop. */
  defer(job: () => void): void;
  /** Runs the job once all resolved promises have continued. Undefined: their time is not counted. */
  readonly afterPromises?: (job: () => void) => void;
  /** The connections that this thread has accepted. */
  readonly acceptedCount?: () => number;
}

/** What clients get in a turn, with the jobs that waited. */
const CREDIT_MS_MAX = 2 * TURN_MS;

type SpareClock = Required<Pick<TurnClock, 'nowMs' | 'defer' | 'afterPromises'>> &
  Pick<TimerClock, 'setTimeout'>;

export class SpareTime {
  private readonly clock: SpareClock;
  private readonly steps: (() => void)[] = [];
  /** True while a turn is planned or running. */
  private isPlanned = false;
  /** The time that steps may still take. A step is never interrupted, so it can become negative. */
  private creditMs = 0;
  private creditedAtMs = 0;
  private hasNewDemand = false;
  private quietFromMs = 0;
  /** `later` was called since work last gave way. */
  private hasAwaitedWork = false;

  constructor(clock: SpareClock) {
    this.clock = clock;
  }

  /** A client was served, here or through the log. It is called for each request, so it reads no clock. */
  noteDemand(): void {
    this.hasNewDemand = true;
  }

  isQuiet(): boolean {
    const nowMs = this.clock.nowMs();
    if (this.hasNewDemand) this.quietFromMs = nowMs + QUIET_AFTER_MS;
    this.hasNewDemand = false;
    return nowMs >= this.quietFromMs;
  }

  /**
   * Runs a step of about a millisecond. What it continues through promises counts as its time.
   * @param spentMs what the work has taken outside its steps, such as the time of a commit
   */
  later(step: () => void, spentMs = 0): void {
    this.hasAwaitedWork = true;
    this.plan(step, spentMs);
  }

  /** As `later`, for work that nobody waits for. It gives way to a backup, a snapshot or a compaction. */
  last(step: () => void): void {
    if (this.hasAwaitedWork) this.clock.setTimeout(() => this.plan(step, 0), GIVE_WAY_MS);
    else this.plan(step, 0);
    this.hasAwaitedWork = false;
  }

  /** As `later`, for the code that follows an `await`. */
  turn(): Promise<void> {
    return new Promise((resolve) => this.later(resolve));
  }

  private plan(step: () => void, spentMs: number): void {
    this.steps.push(step);
    // Work that has waited for a disk or a client has paid its debts meanwhile, and has saved nothing.
    if (!this.isPlanned) this.earn(0);
    this.spend(spentMs);
    if (this.isPlanned) return;
    this.isPlanned = true;
    this.clock.defer(this.beginTurn);
  }

  private earn(creditMsMax: number): void {
    const nowMs = this.clock.nowMs();
    this.creditMs = Math.min(creditMsMax, this.creditMs + BULK_SHARE * (nowMs - this.creditedAtMs));
    this.creditedAtMs = nowMs;
  }

  /** The debt has a limit, so that one long wait for a disk does not stop all bulk work for several times as long. */
  private spend(milliseconds: number): void {
    this.creditMs = Math.max(-CREDIT_MS_MAX, this.creditMs - milliseconds);
  }

  private readonly beginTurn = (): void => {
    this.earn(CREDIT_MS_MAX);
    if (this.isQuiet()) this.creditMs = BULK_TURN_MS;
    if (this.creditMs >= 0) this.runSteps();
    else
      this.clock.setTimeout(this.beginTurn, Math.ceil(Math.min(QUIET_AFTER_MS, -this.creditMs / BULK_SHARE)));
  };

  private runSteps(): void {
    const { clock, steps } = this;
    const beganMs = clock.nowMs();
    // Before the step, so that the queue goes on if the step throws.
    clock.afterPromises(() => {
      this.spend(clock.nowMs() - beganMs);
      if (steps.length === 0) this.isPlanned = false;
      else if (this.creditMs > 0) this.runSteps();
      else clock.defer(this.beginTurn);
    });
    steps.shift()!();
  }
}

/** Of this thread. All its groups and capabilities share it. */
export const SPARE_TIME = new SpareTime({
  nowMs: () => performance.now(),
  defer: atTurnEnd,
  afterPromises,
  setTimeout,
});
