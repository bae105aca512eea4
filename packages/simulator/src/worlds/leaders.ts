/** A cluster in one of the trials of leadership's placement, which the seeds take in turn. */

import { CalmCluster, calmWorld } from '../compare/calm-cluster.ts';
import { LEADER_TRIALS, LeaderTrial } from '../compare/leader-trials.ts';
import { PLACEMENT_MUTANTS } from '../mutants/placement-mutants.ts';
import type { WorldKind } from '../run/world-kind.ts';

export const leadersWorld: WorldKind = {
  mutants: PLACEMENT_MUTANTS,
  faults: [],
  membersMin: 3,
  open({ seed, protocol, members = 3, mutant, listener }) {
    const trials = Object.entries(LEADER_TRIALS);
    const [title, play] = trials.at((seed - 1) % trials.length)!;
    const options = { seed, protocol, members, mutant, listener, delayMs: 0.5 };
    const world = calmWorld(options);
    let trial: LeaderTrial | undefined;
    const run = (): void => {
      world.trace.note(title);
      trial = new LeaderTrial(new CalmCluster(options, world));
      play(trial);
    };
    return { world, run, tally: () => ({ operations: trial?.judged ?? 0 }) };
  },
};
