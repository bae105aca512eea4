/** This member's load during the last hour, sampled from its metrics. Kept in memory only. */
import { HISTORY_MS, type LoadSample, SAMPLE_INTERVAL_MS } from '@synod/dashboard/api/calls.ts';
import {
  GLANCE_METRICS,
  loadBetween,
  type MetricReading,
  type MetricRow,
} from '@synod/dashboard/glance/member-load.ts';
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';

export class LoadHistory {
  private readonly metrics: MetricFamilies;
  /** Oldest first. */
  private readonly samples: LoadSample[] = [];
  private reading: MetricReading | undefined;
  private sampledUnixMs = 0;

  constructor(metrics: MetricFamilies) {
    this.metrics = metrics;
  }

  get latest(): LoadSample | undefined {
    return this.samples.at(-1);
  }

  ofLast(milliseconds: number): LoadSample[] {
    const sinceMs = Date.now() - milliseconds;
    return this.samples.filter(({ unixMs }) => unixMs > sinceMs);
  }

  /** Takes a sample if one is due. They are due by the wall clock, so that those of all members line up in a chart. */
  async tick(): Promise<void> {
    const unixMs = Math.floor(Date.now() / SAMPLE_INTERVAL_MS) * SAMPLE_INTERVAL_MS;
    if (unixMs === this.sampledUnixMs) return;
    this.sampledUnixMs = unixMs;
    const families = await Promise.all(
      Object.values(GLANCE_METRICS).map((name) => metricRows(this.metrics, name)),
    );
    const reading = { atMs: performance.now(), rows: families.flat() };
    const load = this.reading && loadBetween(this.reading, reading);
    this.reading = reading;
    if (load !== undefined) this.samples.push({ ...load, unixMs });
    if (this.samples.length > HISTORY_MS / SAMPLE_INTERVAL_MS) this.samples.shift();
  }
}

export async function metricRows(metrics: MetricFamilies, family: string): Promise<MetricRow[]> {
  const [metric] = await metrics.collect(family);
  return (metric?.values ?? []).map((row) => ({
    name: 'metricName' in row ? String(row.metricName) : family,
    labels: row.labels,
    value: row.value,
  }));
}
