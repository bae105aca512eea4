/** Fails the run when something takes too long or goes wrong in the background, and counts the members' events. */
import { setTimeout as sleep } from 'node:timers/promises';
import { CallFailure } from '@synod/client/call-failure.ts';

/** Misbehaviour of the cluster. Any other error is a bug of the runner. */
export class Problem extends Error {}

const POLL_MS = 100;

export class Watchdog {
  readonly events: Record<string, number> = {};
  private readonly failure = Promise.withResolvers<never>();
  /** Rejects at the first call of `fail`. */
  readonly failed = this.failure.promise;
  private readonly patienceSeconds: number;

  constructor(patienceSeconds: number) {
    this.patienceSeconds = patienceSeconds;
  }

  fail(problem: string): void {
    this.failure.reject(new Problem(problem));
  }

  count(event: string): void {
    this.events[event] = (this.events[event] ?? 0) + 1;
  }

  /** Repeats an attempt until it gives a value. A failed call counts as "not yet". */
  async until<Value>(
    what: string,
    attempt: () => Value | false | undefined | Promise<Value | false | undefined>,
  ): Promise<Value> {
    const deadline = performance.now() + this.patienceSeconds * 1_000;
    let lastFailure = '';
    while (performance.now() < deadline) {
      try {
        const value = await attempt();
        if (value !== false && value !== undefined) return value;
      } catch (error) {
        if (!(error instanceof CallFailure)) throw error;
        lastFailure = ` (last error: ${error.message})`;
      }
      await sleep(POLL_MS);
    }
    throw new Problem(`gave up after waiting ${this.patienceSeconds} s for ${what}${lastFailure}`);
  }
}
