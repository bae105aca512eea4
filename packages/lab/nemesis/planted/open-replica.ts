/** Stands in for the module that opens replicas, and plants bugs in the parts of group 0 as the simulator does. */
import { openReplica as open } from '@synod/consensus/replica/open.ts';
import type { CoordinationMachine } from '@synod/coordination';
import type { Mutant } from '@synod/simulator/members/mutant.ts';

/** Filled by plant.ts. The mutants import this module, so it cannot import them. */
export const planted: Mutant[] = [];

export const openReplica: typeof open = (options, done) => {
  if (options.group !== 0) return open(options, done);
  for (const mutant of planted) mutant.machine?.(options.machine as CoordinationMachine);
  const makeCore: typeof options.makeCore = (found, incarnation) => {
    const recovered = planted.reduce((log, mutant) => mutant.recovered?.(log) ?? log, found);
    const core = options.makeCore(recovered, incarnation);
    for (const mutant of planted) mutant.core?.(core);
    return core;
  };
  open({ ...options, makeCore }, done);
};
