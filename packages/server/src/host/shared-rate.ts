/** Limits the requests of many connections together. A burst may have as many as a second. */

const BURST_MS = 1_000;

export class SharedRate {
  /** Requests that were refused or held back. Only rises. */
  limitedCount = 0;
  /** What one request costs. 0: there is no limit. */
  private intervalMs = 0;
  /** When the requests so far are paid for. */
  private paidAtMs = 0;
  private readonly nowMs: () => number;

  constructor(nowMs = (): number => performance.now()) {
    this.nowMs = nowMs;
  }

  /** 0: no limit. */
  set(perSecond: number): void {
    this.intervalMs = perSecond === 0 ? 0 : 1_000 / perSecond;
  }

  /** False: refuse the request. It then costs nothing. */
  take(): boolean {
    if (this.borrow() === 0) return true;
    this.paidAtMs -= this.intervalMs;
    return false;
  }

  /** For a request that is served in any case. @returns how long its client's next one should wait, in milliseconds */
  borrow(): number {
    if (this.intervalMs === 0) return 0;
    const nowMs = this.nowMs();
    this.paidAtMs = Math.max(this.paidAtMs, nowMs) + this.intervalMs;
    const waitMs = Math.max(0, Math.round(this.paidAtMs - nowMs - BURST_MS));
    if (waitMs > 0) this.limitedCount++;
    return waitMs;
  }
}
