/** Lets the tasks of a member wait for each other. */
import { POLL_MS } from '../settings/limits.ts';

export class Changes {
  private readonly waiting = new Set<() => void>();

  /** Wakes all that wait. */
  readonly notify = (): void => {
    for (const wake of this.waiting) wake();
  };

  /** Resolves at the next change, or after this time. */
  next(timeoutMs: number): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        this.waiting.delete(wake);
        resolve();
      };
      const timer = setTimeout(wake, timeoutMs);
      this.waiting.add(wake);
    });
  }

  /** Resolves to false if the condition did not hold in time. */
  async until(holds: () => boolean, timeoutMs: number): Promise<boolean> {
    const deadline = performance.now() + timeoutMs;
    while (!holds()) {
      if (performance.now() >= deadline) return false;
      await this.next(POLL_MS);
    }
    return true;
  }
}
