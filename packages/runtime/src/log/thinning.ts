/** Limits similar log lines: one of each kind in an interval. It returns how many were left out before it. */

interface Written {
  readonly atMs: number;
  /** Similar lines left out since then. */
  leftOut: number;
}

export class Thinning {
  private readonly intervalMs: number;
  private readonly nowMs: () => number;
  private readonly kindsMax: number;
  /** By kind, oldest line first. */
  private readonly written = new Map<string, Written>();

  /** `kindsMax`: how many kinds are remembered. New kinds are left out until an old one is forgotten. */
  constructor(options: {
    readonly intervalMs: number;
    readonly nowMs: () => number;
    readonly kindsMax: number;
  }) {
    this.intervalMs = options.intervalMs;
    this.nowMs = options.nowMs;
    this.kindsMax = options.kindsMax;
  }

  /** @returns undefined: leave the line out; otherwise the number of similar lines left out since the last one */
  admit(kind: string): number | undefined {
    const now = this.nowMs();
    const last = this.written.get(kind);
    if (last !== undefined && now - last.atMs < this.intervalMs) {
      last.leftOut++;
      return undefined;
    }
    this.written.delete(kind);
    this.forgetOld(now);
    if (this.written.size >= this.kindsMax) return undefined;
    this.written.set(kind, { atMs: now, leftOut: 0 });
    return last?.leftOut ?? 0;
  }

  private forgetOld(now: number): void {
    for (const [kind, { atMs }] of this.written) {
      // A kind is remembered for one more interval, so that its next line can tell how many were left out.
      if (now - atMs < 2 * this.intervalMs) return;
      this.written.delete(kind);
    }
  }
}
