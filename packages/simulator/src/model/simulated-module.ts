/** A state module that a world runs in addition to the shipped ones, with its workload and the right answers. */
import {
  type LeaseId,
  MODULES,
  type StateCommand,
  type StateModule,
  StateModules,
} from '@synod/coordination';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { ReferenceKeyspace } from './reference-keyspace.ts';
import type { ReferenceLeases } from './reference-leases.ts';

export interface SimulatedModule {
  readonly module: StateModule;
  /** The commands of a client that sends them to random members. Undefined: the module has clients of its own. */
  drawCommand?(random: SeededRandom): StateCommand;
  createReference(state: ReferenceState): ModuleReference;
}

/** The parts of the reference machine that another module may change. */
export interface ReferenceState {
  readonly keyspace: ReferenceKeyspace;
  readonly leases: ReferenceLeases;
}

/** Applies the committed commands of one module once, in the order of the log. */
export interface ModuleReference {
  /** @returns the right result without its revision */
  apply(command: StateCommand): { readonly kind: string };
  /** Called in the entry that ended a lease. `expired`: by the leader's clock. */
  leaseEnded?(id: LeaseId, expired: boolean): void;
}

/** The modules of the first release, for worlds that upgrade from it. */
const FIRST_MODULES: readonly StateModule[] = (MODULES as readonly unknown[] as readonly StateModule[])
  .filter(({ since }) => since === undefined)
  // Newer commands would raise the cluster version.
  .map((module) => ({ ...module, newerCommands: {} }));

/** The modules of the first release followed by these. */
export function withModules(others: readonly SimulatedModule[]): StateModules {
  return new StateModules([...FIRST_MODULES, ...others.map(({ module }) => module)]);
}

/** The modules of this release. Each of `others` replaces its namesake, or follows the rest. */
export function withCurrentModules(others: readonly SimulatedModule[]): StateModules {
  const modules = [
    ...(MODULES as readonly unknown[] as readonly StateModule[]),
    ...others.map(({ module }) => module),
  ];
  return new StateModules([...new Map(modules.map((module) => [module.name, module])).values()]);
}
