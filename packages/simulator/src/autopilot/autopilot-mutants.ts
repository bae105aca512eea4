/** Bugs planted in autopilot. */
import { type AutopilotStep, autopilotModule } from '@synod/coordination/autopilot/autopilot-module.ts';
import type { AutopilotPlanner } from '@synod/coordination/autopilot/planner.ts';
import type { Mutant } from '../members/mutant.ts';

export interface AutopilotMutant extends Mutant {
  readonly planner?: (planner: AutopilotPlanner) => void;
}

export const AUTOPILOT_MUTANTS: readonly AutopilotMutant[] = [
  {
    name: 'swap-removes-first',
    of: 'O10',
    what: 'the outgoing voter leaves the consensus before the spare can vote',
    life: (life) => {
      const { steps } = (life as unknown as { membershipKeeper: { steps: object } }).membershipKeeper;
      Object.assign(steps, { votersMin: () => 0 });
    },
  },
  {
    name: 'outdated-swap-counts',
    of: 'O10',
    what: 'a step takes effect although the voters have changed since it was planned',
    machine: (machine) => {
      const roles = machine.state(autopilotModule) as unknown as {
        voters: string[];
        take(step: AutopilotStep): boolean;
      };
      const take = roles.take.bind(roles);
      roles.take = (step) => take({ ...step, voters: roles.voters });
    },
  },
  {
    name: 'swaps-during-outage',
    of: 'O10',
    what: 'autopilot acts while over a third of the members are silent',
    planner: (planner) => void Object.assign(planner, { isOutage: () => false }),
  },
  {
    name: 'swaps-for-laggard',
    of: 'O10',
    what: 'a spare gets a vote although it has not caught up',
    planner: (planner) => void Object.assign(planner, { isSteady: () => true }),
  },
];
