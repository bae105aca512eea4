/** Lets the tasks of a member wait for each other. */
import type { WaitClock } from '../../waiting/waits.ts';
import { POLL_MS } from '../limits.ts';

export type RoleClock = Pick<WaitClock, 'nowMs' | 'after'>;

export class Changes {
  private readonly clock: RoleClock;
  private readonly waiting = new Set<() => void>();

  constructor(clock: RoleClock) {
    this.clock = clock;
  }

  /** Wakes all that wait. */
  readonly notify = (): void => {
    for (const wake of this.waiting) wake();
  };

  /** Resolves at the next change, or after this time. */
  next(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        cancel();
        this.waiting.delete(wake);
        resolve();
      };
      const cancel = this.clock.after(timeoutMs, wake);
      this.waiting.add(wake);
    });
  }

  /** Resolves to false if the condition did not hold in time. */
  async until(holds: () => boolean, timeoutMs: number): Promise<boolean> {
    const deadline = this.clock.nowMs() + timeoutMs;
    while (!holds()) {
      if (this.clock.nowMs() >= deadline) return false;
      await this.next(POLL_MS);
    }
    return true;
  }
}
