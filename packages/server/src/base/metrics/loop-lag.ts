/**
 * How late the event loop runs a timer, under the names of Prometheus's library. That library counts the timer's interval as lag, so
 * it needs a short one, which would wake an idle member a hundred times a second.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';

const INTERVAL_MS = 100;

export function addLoopLag(families: MetricFamilies): void {
  const intervals = monitorEventLoopDelay({ resolution: INTERVAL_MS });
  intervals.enable();
  const lag = (name: string, what: string, nanoseconds: () => number): void =>
    families.gauge(
      `nodejs_eventloop_lag_${name}_seconds`,
      `Lag of the event loop since the last scrape: ${what}.`,
      () => (intervals.count === 0 ? 0 : Math.max(0, nanoseconds() / 1e9)),
    );
  const intervalNs = INTERVAL_MS * 1e6;
  lag('min', 'the least', () => intervals.min - intervalNs);
  lag('max', 'the greatest', () => intervals.max - intervalNs);
  lag('mean', 'the mean', () => intervals.mean - intervalNs);
  lag('stddev', 'the standard deviation', () => intervals.stddev);
  for (const percent of [50, 90, 99])
    lag(`p${percent}`, `the ${percent}th percentile`, () => intervals.percentile(percent) - intervalNs);

  let turnSeconds = 0;
  // A scrape reads families in the order in which they were added. This one is the last, so it begins the next period.
  families.gauge('nodejs_eventloop_lag_seconds', 'Lag of the event loop after the last scrape.', () => {
    intervals.reset();
    const startedMs = performance.now();
    setImmediate(() => {
      turnSeconds = (performance.now() - startedMs) / 1000;
    });
    return turnSeconds;
  });
}
