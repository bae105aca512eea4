/** Keys, leases and watches under every fault. Its checkers run in the other worlds too. */
import { FAULT_KINDS } from '../faults/fault.ts';
import { MUTANTS } from '../mutants/catalogue.ts';
import { World } from '../run/world.ts';
import type { WorldKind } from '../run/world-kind.ts';

export const keysWorld: WorldKind = {
  mutants: MUTANTS,
  faults: FAULT_KINDS,
  open(options) {
    const world = new World(options);
    return { world, run: () => world.run(), tally: () => ({ operations: 0 }) };
  },
};
