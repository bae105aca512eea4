/**
 * Limits how much of the log is applied in one turn of the event loop. One entry may delete every key, so the limit
 * counts keys and bytes, not entries. An entry that exceeds it continues in the next turn.
 */

export interface ApplyLimits {
  /** Keys written, deleted, read or compared. At least 1. */
  readonly keysATurn: number;
  /** Bytes of values written or read. At least 1. */
  readonly bytesATurn: number;
}

/** A key costs 10 to 20 µs, a megabyte a few milliseconds. */
export const APPLY_LIMITS: ApplyLimits = { keysATurn: 512, bytesATurn: 1024 * 1024 };

export class ApplyMeter {
  readonly limits: ApplyLimits;
  /** Used in this turn. */
  private keys = 0;
  private bytes = 0;

  constructor(limits: ApplyLimits) {
    this.limits = limits;
  }

  /** Whether this turn's limit is reached. */
  get isSpent(): boolean {
    return this.keys >= this.limits.keysATurn || this.bytes >= this.limits.bytesATurn;
  }

  /** Begins a turn. */
  refill(): void {
    this.keys = 0;
    this.bytes = 0;
  }

  /** Counts work that was done. @returns whether the limit is reached, so that the rest waits for the next turn */
  spend(keys: number, bytes = 0): boolean {
    this.keys += keys;
    this.bytes += bytes;
    return this.isSpent;
  }
}

/** No limit: for small work, and where nothing else waits. */
export const UNMETERED = new ApplyMeter({
  keysATurn: Number.POSITIVE_INFINITY,
  bytesATurn: Number.POSITIVE_INFINITY,
});
