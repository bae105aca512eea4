/**
 * Makes a member rest that keeps failing as the primary (PG19). Each such failure costs a rebuild of its files. If the database
 * is the cause, the next attempt fails too. The member stays a standby meanwhile.
 */
import { Backoff } from '../../waiting/waits.ts';
import { FAILED_TERMS } from '../limits.ts';

export class FailedTerms {
  private inARow = 0;
  private last = { reason: '', restEndMs: Number.NEGATIVE_INFINITY };

  /** The first failure brings no rest, because most have a passing cause. */
  add(reason: string, termMs: number, nowMs: number): void {
    const { shortMs, restFirstMs, restLastMs } = FAILED_TERMS;
    this.inARow = termMs < shortMs ? this.inARow + 1 : 1;
    const restMs = this.inARow > 1 ? Backoff.pauseMs(restFirstMs, restLastMs, this.inARow - 1) : 0;
    this.last = { reason, restEndMs: nowMs + restMs };
  }

  /** Call it after a term that has ended well. */
  forget(): void {
    this.inARow = 0;
  }

  /** Undefined: the member may take over. */
  problem(nowMs: number): string | undefined {
    const { reason, restEndMs } = this.last;
    if (nowMs >= restEndMs) return undefined;
    return `it has failed as the primary ${this.inARow} times in a row: ${reason}. It may take over again in ${Math.ceil((restEndMs - nowMs) / 1000)} s, or when you restart this member`;
  }
}
