/** What a run of a check gives, and what it may use. */
import type { CheckStatus } from '@synod/coordination';
import type { GuardedDialer } from './guarded-dialer.ts';

export interface CheckResult {
  readonly status: CheckStatus;
  readonly output: string;
}

export interface RunTools {
  readonly dialer: GuardedDialer;
  /** Aborted when the time of the run is over. */
  readonly signal: AbortSignal;
  readonly outputBytesMax: number;
}
