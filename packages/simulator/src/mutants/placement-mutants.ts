/** Bugs planted in the placement of leadership. */
import type { CoordinationMember } from '@synod/coordination';
import type { Mutant } from '../members/mutant.ts';

interface PlacementInside {
  readonly rivals: { sinceMs: number }[];
  keepsUp: () => boolean;
  isHeldAgainst: () => boolean;
  holdMs: () => number;
  giveAway: () => void;
}

const inside = ({ placement }: CoordinationMember): PlacementInside =>
  placement as unknown as PlacementInside;

export const PLACEMENT_MUTANTS: readonly Mutant[] = [
  {
    name: 'leader-flaps',
    of: 'W5',
    what: 'a new leader does not learn of the last move, and moves on within the minute',
    life: ({ placement }) => {
      placement.moves.passOn = () => {};
    },
  },
  {
    name: 'moves-without-proof',
    of: 'W5',
    what: 'leadership moves as soon as another member looks better',
    life: (life) => {
      const tick = life.placement.tick.bind(life.placement);
      life.placement.tick = () => {
        for (const rival of inside(life).rivals) rival.sinceMs = Number.NEGATIVE_INFINITY;
        tick();
      };
    },
  },
  {
    name: 'hold-ignored',
    of: 'W5',
    what: 'a move by hand does not hold',
    life: (life) => {
      inside(life).holdMs = () => 0;
    },
  },
  {
    name: 'hold-outlasts-faults',
    of: 'W5',
    what: 'a move by hand keeps a leader that is cut off from a voter',
    life: (life) => {
      inside(life).isHeldAgainst = () => inside(life).holdMs() > 0;
    },
  },
  {
    name: 'moves-to-laggard',
    of: 'W5',
    what: 'leadership is offered to a member that has not caught up',
    life: (life) => {
      inside(life).keepsUp = () => true;
    },
  },
  {
    name: 'rank-zero-keeps-lead',
    of: 'W5',
    what: 'a member of rank 0 that was elected goes on leading',
    life: (life) => {
      inside(life).giveAway = () => {};
    },
  },
];
