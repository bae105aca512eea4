/** Loads the code of what a member serves. The code of a capability that is off is not loaded. */

import { ConfigurationFault } from '@synod/runtime/start/start-failure.ts';
import type { Capability, RunningCapability } from '../host/contract/capability.ts';
import type { Host, Protocol } from '../host/host.ts';
import type { MemberConfig } from '../host/member-config.ts';
import { type NamespaceProtocols, protocolsOf } from '../services/namespaces/protocols.ts';
import type { remindOfCertificates } from './certificate-reminder.ts';
import type { ObserverLife } from './observer-life.ts';
import type { WorkerPool } from './workers/worker-pool.ts';

export interface LoadedProtocols {
  readonly capabilities: readonly (readonly [name: string, open: (host: Host) => RunningCapability])[];
  /** The names of the capabilities that are on, and run in workers. */
  readonly inWorkers: readonly string[];
  /** The names of the capabilities whose data can be removed, also if they are off here. */
  readonly removable: readonly string[];
  readonly ofNamespaces: NamespaceProtocols;
  readonly WorkerPool: typeof WorkerPool | undefined;
  readonly ObserverLife: typeof ObserverLife | undefined;
  readonly remindOfCertificates: typeof remindOfCertificates | undefined;
  readonly dashboard: ((host: Host) => Protocol) | undefined;
}

/** @throws ConfigurationFault (as a rejection) if the data directory is another server's */
export async function loadProtocols(
  offered: readonly Capability[],
  config: MemberConfig,
): Promise<LoadedProtocols> {
  for (const capability of offered) {
    const refusal = capability.refuseDirectory?.(config.dataDirectory);
    if (refusal !== undefined) throw new ConfigurationFault(refusal);
  }
  const served = offered.filter(({ isServedByObservers }) => isServedByObservers || !config.observe);
  const inWorkers = served.flatMap(({ name, inWorker }) =>
    inWorker && config.workers && config.capabilities[name] !== undefined ? name : [],
  );
  const loading = served
    .filter(({ name, inWorker }) => inWorker === 'too' || !inWorkers.includes(name))
    .map(async ({ name, load, loadForWitness }) => {
      const settings = config.capabilities[name];
      const open = await (settings !== undefined ? load(settings) : config.isWitness && loadForWitness?.());
      return open ? [[name, open] as const] : [];
    });
  return {
    capabilities: (await Promise.all(loading)).flat(),
    inWorkers,
    removable: offered.flatMap(({ name, lostByRemoval }) => (lostByRemoval ? name : [])),
    ofNamespaces: protocolsOf(offered),
    WorkerPool: config.workers ? (await import('./workers/worker-pool.ts')).WorkerPool : undefined,
    ObserverLife: config.observe && (await import('./observer-life.ts')).ObserverLife,
    remindOfCertificates:
      (config.clientTls ?? config.peerTls) &&
      (await import('./certificate-reminder.ts')).remindOfCertificates,
    dashboard:
      config.dashboard &&
      (await import('../services/dashboard/dashboard.ts')).dashboard(config.dashboard, offered),
  };
}
