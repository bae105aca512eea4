/**
 * Prometheus's registry, with the library's metrics of Node processes. The library is loaded in parts, because its entry point also
 * loads a tracing library, which adds a tenth of a second to each start of a member.
 */
import { createRequire } from 'node:module';
import type { Registry } from 'prom-client';
// @ts-expect-error The part has no types. It is imported, so that a bundle with `synod/consensus` includes it.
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

export function emptyRegistry(): Registry {
  return new RegistryOfPrometheus();
}

/** The library never ends its observer of collections. So a member's own registry would keep that member alive after its stop. */
let ofProcess: Registry | undefined;

export function newRegistry(): Registry {
  ofProcess ??= processRegistry();
  return RegistryOfPrometheus.merge([ofProcess]);
}

function processRegistry(): Registry {
  const require = createRequire(import.meta.url);
  const registry = emptyRegistry();
  for (const name of PROCESS_METRICS) {
    const addMetric = require(`prom-client/lib/metrics/${name}`) as AddMetric;
    addMetric(registry);
  }
  return registry;
}
