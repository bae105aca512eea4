/** What a member reports about each namespace, beside the metrics of its protocol. */
import type { MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { KeptNamespace } from './kept-namespace.ts';

export function addNamespaceMetrics(families: MetricFamilies, all: ReadonlyMap<string, KeptNamespace>): void {
  const each = (read: (kept: KeptNamespace) => number | undefined) => () =>
    [...all.values()].flatMap((kept) => {
      const value = read(kept);
      return value === undefined ? [] : [[{ namespace: kept.namespace.name }, value] as const];
    });
  families.gauges(
    'synod_namespace_port_is_open',
    'Whether this member has opened the port of a namespace.',
    each(({ isPortOpen }) => Number(isPortOpen)),
  );
  families.gauges(
    'synod_namespace_passed_connections',
    'Connections that this member pipes to a host of a namespace, or that wait for one.',
    each(({ passed }) => passed.size),
  );
  families.gauges(
    'synod_namespace_revision',
    'The revision of the keys of a namespace; only at its hosts.',
    each(({ served }) => served?.state.service.revision),
  );
  families.gauges(
    'synod_namespace_used_bytes',
    'Bytes in use in the store of a namespace; only at its hosts.',
    each(({ served }) => served?.state.service.status().storeBytesUsed),
  );
  families.gauges(
    'synod_namespace_quota_bytes',
    'The quota of a namespace, or 0; only at its hosts.',
    each(({ served }) => served?.state.service.status().storeBytesMax),
  );
  families.counters(
    'synod_namespace_limited_requests_total',
    'Requests that the rate of a namespace has refused or held back.',
    each(({ rate }) => rate.limitedCount),
  );
}
