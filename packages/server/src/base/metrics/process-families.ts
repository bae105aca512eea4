/**
 * A page that begins with the metrics of Node processes from Prometheus's library. The library is loaded in parts, because its entry point also
 * loads a tracing library, which adds a tenth of a second to each start of a member.
 */
import { createRequire } from 'node:module';
import { type ListedFamily, MetricFamilies } from '@synod/runtime/metrics/families.ts';
import type { Metric, Registry } from 'prom-client';
// @ts-expect-error The part has no types.
import RegistryOfPrometheus from 'prom-client/lib/registry.js';

/** All but the processor time, which needs the tracing library, and the lag of the event loop. `process-metrics.ts` adds those. */
const PROCESS_METRICS = [
  'processStartTime',
  'osMemoryHeap',
  'processOpenFileDescriptors',
  'processMaxFileDescriptors',
  'processResources',
  'processHandles',
  'processRequests',
  'heapSizeAndUsed',
  'heapSpacesSizeAndUsed',
  'version',
  'gc',
] as const;

type AddMetric = (registry: Registry) => void;

/** The library never ends its observer of collections. So a member's own registry would keep that member alive after its stop. */
let ofProcess: Registry | undefined;

export class ProcessFamilies extends MetricFamilies {
  constructor() {
    super();
    ofProcess ??= processRegistry();
    for (const family of ofProcess.getMetricsAsArray() as unknown as ListedFamily[])
      this.listed.set(family.name, family);
  }

  /** The present families in a registry of Prometheus's library. Tests compare the page with the one that it writes. */
  get registry(): Registry {
    const registry: Registry = new RegistryOfPrometheus();
    // The registry needs no more than these fields. Its type also has the methods of Prometheus's own classes.
    for (const family of this.listed.values()) registry.registerMetric(family as unknown as Metric);
    return registry;
  }
}

function processRegistry(): Registry {
  const require = createRequire(import.meta.url);
  const registry: Registry = new RegistryOfPrometheus();
  for (const name of PROCESS_METRICS) {
    const addMetric = require(`prom-client/lib/metrics/${name}`) as AddMetric;
    addMetric(registry);
  }
  return registry;
}
