/**
 * Logs why connections are refused without letting their senders fill the log: one line for each source and kind in an interval,
 * with a bounded memory of what was logged.
 */

import { Thinning } from './thinning.ts';

/** Kinds of refusals remembered, so that each is logged once in an interval. While that many are remembered, no new kind is logged. */
export const REFUSALS_REMEMBERED_MAX = 256;

export interface ConnectionRefusal {
  /** Lines are counted by it. Chosen here, never taken from the sender. */
  readonly kind: string;
  readonly reason: string;
}

export class RefusalLog {
  private readonly thinning: Thinning;
  private readonly write: (source: string, reason: string) => void;

  constructor(options: {
    readonly intervalMs: number;
    readonly nowMs: () => number;
    readonly write: (source: string, reason: string) => void;
  }) {
    this.thinning = new Thinning({ ...options, kindsMax: REFUSALS_REMEMBERED_MAX });
    this.write = options.write;
  }

  report(source: string, { kind, reason }: ConnectionRefusal): void {
    const unsaid = this.thinning.admit(`${kind} ${source}`);
    if (unsaid === undefined) return;
    this.write(source, unsaid === 0 ? reason : `${reason} (${unsaid} more of these since the last line)`);
  }
}
