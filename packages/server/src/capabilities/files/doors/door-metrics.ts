/** The doors count in their thread, and send their totals to the member's metrics page. */
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';

type RequestLabels = Readonly<Record<'door' | 'operation' | 'status', string>>;

/** All numbers only rise. */
export interface DoorCounts {
  readonly requests: Map<string, { readonly labels: RequestLabels; count: number; seconds: number }>;
  hiddenNames: number;
}

export function emptyCounts(): DoorCounts {
  return { requests: new Map(), hiddenNames: 0 };
}

export function countRequest({ requests }: DoorCounts, labels: RequestLabels, seconds: number): void {
  const name = `${labels.door} ${labels.operation} ${labels.status}`;
  const row = requests.get(name) ?? { labels, count: 0, seconds: 0 };
  row.count++;
  row.seconds += seconds;
  requests.set(name, row);
}

/** Returns the function that takes new totals. */
export function describeDoors(metrics: MetricFamilies): (counts: DoorCounts) => void {
  let latest = emptyCounts();
  const column = (name: 'count' | 'seconds') => () =>
    [...latest.requests.values()].map((row) => [row.labels, row[name]] as const);
  metrics.counters('synod_files_requests_total', 'Requests over S3 and WebDAV.', column('count'));
  metrics.counters(
    'synod_files_request_seconds_total',
    'The time that requests over S3 and WebDAV took.',
    column('seconds'),
  );
  metrics.counter(
    'synod_files_hidden_names_total',
    'Names that listings over WebDAV left out, because no mount can show them.',
    () => latest.hiddenNames,
  );
  return (counts) => {
    latest = counts;
  };
}
