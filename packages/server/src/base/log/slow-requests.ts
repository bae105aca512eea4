/** Logs slow requests with their duration, as etcd does, but limits similar lines on a busy member. */
import type { RangeQuery, StateCommand } from '@synod/coordination';
import type { Log } from '@synod/runtime/log/log.ts';
import { Thinning } from '@synod/runtime/log/thinning.ts';
import { commandText, rangeText } from './request-text.ts';

export interface SlowRequestBounds {
  /** The time to apply an entry or to answer a range; `--warning-apply-duration`. */
  readonly applyMs: number;
  /**
   * The time from the arrival of a write until its answer, including replication; `--warning-unary-request-duration`.
   */
  readonly requestMs: number;
}

const LINE_INTERVAL_MS = 1_000;
/** More than the number of kinds of requests, which is a few dozen. */
const KINDS_MAX = 100;

/** etcd uses this text for entries and for ranges. */
const SLOW_APPLY = 'apply request took too long';
const SLOW_REQUEST = 'request took too long';

export class SlowRequests {
  private readonly bounds: SlowRequestBounds;
  private readonly log: Pick<Log, 'warn'>;
  private readonly thinning: Thinning;

  constructor(bounds: SlowRequestBounds, log: Pick<Log, 'warn'>, nowMs: () => number) {
    this.bounds = bounds;
    this.log = log;
    this.thinning = new Thinning({ intervalMs: LINE_INTERVAL_MS, nowMs, kindsMax: KINDS_MAX });
  }

  /** An entry was applied. @returns whether it was slow */
  applied(command: StateCommand, milliseconds: number): boolean {
    const { applyMs } = this.bounds;
    if (milliseconds <= applyMs) return false;
    const kind = `apply ${command.module} ${command.kind}`;
    this.write(kind, SLOW_APPLY, [milliseconds, applyMs], () => commandText(command));
    return true;
  }

  /** A range was answered this long after it arrived. @returns whether it was slow */
  rangeAnswered(query: RangeQuery, milliseconds: number): boolean {
    const { applyMs } = this.bounds;
    if (milliseconds <= applyMs) return false;
    this.write('range', SLOW_APPLY, [milliseconds, applyMs], () => `read-only ${rangeText(query)}`);
    return true;
  }

  /** A command was answered this long after it was submitted. */
  answered(command: StateCommand, milliseconds: number): void {
    const { requestMs } = this.bounds;
    if (milliseconds <= requestMs) return;
    const kind = `request ${command.module} ${command.kind}`;
    this.write(kind, SLOW_REQUEST, [milliseconds, requestMs], () => commandText(command));
  }

  private write(
    kind: string,
    message: string,
    [tookMs, expectedMs]: readonly [number, number],
    request: () => string,
  ): void {
    const leftOut = this.thinning.admit(kind);
    if (leftOut === undefined) return;
    this.log.warn(message, {
      took: `${Math.round(tookMs)}ms`,
      'expected-duration': `${expectedMs}ms`,
      request: request(),
      ...(leftOut === 0 ? {} : { 'more-since-the-last-line': leftOut }),
    });
  }
}
