/** Notices that this member's clients have lately waited in vain for their writes. Reads need only heartbeats, so they do not show that. */

/** Writes have waited this much longer than two election timeouts, and no entry was applied. */
const STALL_MS = 3_000;
/** A stall is forgotten this long after the last write has given up. */
const MEMORY_MS = 10_000;

export class WriteWatch {
  private appliedIndex = 0;
  /** When writes were first and last seen to wait since the last applied entry. */
  private waiting: { readonly sinceMs: number; lastMs: number } | undefined;

  tick(appliedIndex: number, hasPending: boolean, nowMs: number): void {
    if (appliedIndex !== this.appliedIndex || nowMs - (this.waiting?.lastMs ?? nowMs) > MEMORY_MS)
      this.waiting = undefined;
    this.appliedIndex = appliedIndex;
    if (!hasPending) return;
    this.waiting ??= { sinceMs: nowMs, lastMs: nowMs };
    this.waiting.lastMs = nowMs;
  }

  /** @param electionTimeoutMs the one in force, which follows slow networks and disks */
  isStalled(electionTimeoutMs: number): boolean {
    const { waiting } = this;
    return waiting !== undefined && waiting.lastMs - waiting.sinceMs >= STALL_MS + 2 * electionTimeoutMs;
  }
}
