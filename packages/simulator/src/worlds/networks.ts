/** A cluster on one of the bad networks, which the seeds take in turn. Unlike the other worlds, it must be available meanwhile. */

import { judgeAvailability, measureAvailability } from '../compare/availability.ts';
import { BAD_NETWORKS } from '../compare/bad-networks.ts';
import { CalmCluster, calmWorld } from '../compare/calm-cluster.ts';
import { NETWORK_MUTANTS } from '../mutants/network-mutants.ts';
import type { WorldKind } from '../run/world-kind.ts';

export const networksWorld: WorldKind = {
  mutants: NETWORK_MUTANTS,
  faults: [],
  membersMin: 3,
  open({ seed, protocol, members = 3, mutant, listener }) {
    const network = BAD_NETWORKS.at((seed - 1) % BAD_NETWORKS.length)!;
    const options = { seed, protocol, members, mutant, listener, delayMs: network.delayMs };
    const world = calmWorld(options);
    let operations = 0;
    const run = (): void => {
      const measured = measureAvailability(new CalmCluster(options, world), network);
      operations = measured.puts;
      judgeAvailability(network, measured);
    };
    return { world, run, tally: () => ({ operations }) };
  },
};
