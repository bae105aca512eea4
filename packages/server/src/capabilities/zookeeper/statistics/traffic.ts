/** Counts the frames and the answer times of one connection, or of all. */
import { Distribution, doubling } from '@synod/runtime/metrics/distribution.ts';

/** In milliseconds: from an eighth to eight seconds. */
const LATENCY_BOUNDS_MS = doubling(0.125, 17);

/** Answer times of all requests since the start, for the metrics. */
export class AnswerTimes {
  readonly reads = new Distribution(LATENCY_BOUNDS_MS);
  readonly updates = new Distribution(LATENCY_BOUNDS_MS);
}

export class FrameTraffic {
  received = 0;
  sent = 0;
  /** Requests with an answer, whose times the next fields sum up. */
  private answered = 0;
  private totalMs = 0;
  minMs = 0;
  maxMs = 0;
  lastMs = 0;
  /** When the last answer was given, by `performance.now()`. */
  private answeredAtMs = 0;

  answeredAfter(milliseconds: number, nowMs: number): void {
    this.minMs = this.answered === 0 ? milliseconds : Math.min(this.minMs, milliseconds);
    this.maxMs = Math.max(this.maxMs, milliseconds);
    this.lastMs = milliseconds;
    this.answeredAtMs = nowMs;
    this.totalMs += milliseconds;
    this.answered++;
  }

  /** In milliseconds since 1970. 0: there was none. */
  get lastAnswerMs(): number {
    return this.answered === 0 ? 0 : Math.round(performance.timeOrigin + this.answeredAtMs);
  }

  get averageMs(): number {
    return this.answered === 0 ? 0 : this.totalMs / this.answered;
  }

  reset(): void {
    this.received = 0;
    this.sent = 0;
    this.answered = 0;
    this.totalMs = 0;
    this.minMs = 0;
    this.maxMs = 0;
    this.lastMs = 0;
  }
}
