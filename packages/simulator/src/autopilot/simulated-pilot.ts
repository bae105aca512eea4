/** Runs autopilot's planner at a simulated member that believes it leads, as the server does. */
import { type CoordinationMember, isPlainLearner, MEMBER_CALLER } from '@synod/coordination';
import type { AutopilotStep } from '@synod/coordination/autopilot/autopilot-module.ts';
import {
  type AutopilotGoal,
  AutopilotPlanner,
  type SeenMember,
} from '@synod/coordination/autopilot/planner.ts';
import type { Mutant } from '../members/mutant.ts';
import type { SimulatedMember } from '../members/simulated-member.ts';
import { require } from '../model/rule-broken.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { World } from '../run/world.ts';

export interface AutopilotMutant extends Mutant {
  readonly planner?: (planner: AutopilotPlanner) => void;
}

export interface PilotParts {
  readonly world: World;
  readonly goal: AutopilotGoal;
  readonly random: SeededRandom;
  readonly zoneOf: (id: string) => string;
  readonly mutant: AutopilotMutant | undefined;
}

/** Stands for the question to `health`. The member submits its step afterwards, even if it no longer leads. */
const DELAY_MS_MAX = 5_000;

export class SimulatedPilot {
  private readonly parts: PilotParts;
  private readonly member: SimulatedMember;
  private watch: { readonly epoch: number; readonly planner: AutopilotPlanner } | undefined;
  /** At the last look. A member that has the log up to there keeps up. */
  private commitIndex = 0;

  constructor(member: SimulatedMember, parts: PilotParts) {
    this.member = member;
    this.parts = parts;
  }

  look(): void {
    const { member } = this;
    const { world, goal, random, mutant } = this.parts;
    const { life } = member;
    if (life?.replica.status().role !== 'leader' || member.isPaused) return;
    const { epoch, commitIndex } = life.replica.status();
    if (this.watch?.epoch !== epoch) {
      this.watch = { epoch, planner: new AutopilotPlanner() };
      mutant?.planner?.(this.watch.planner);
    }
    const seen = this.see(life);
    this.commitIndex = commitIndex;
    const plan = this.watch.planner.plan(seen, goal, member.clock.nowMs());
    if (plan.kind !== 'step') return;
    world.trace.note(`m${member.place} plans ${JSON.stringify(plan.step)}`);
    checkStep(plan.step, seen);
    const submit = (): void =>
      member.life?.service.submit(
        { module: 'autopilot', kind: 'step', ...plan.step },
        { complete() {} },
        MEMBER_CALLER,
      );
    world.queue.after(random.skewed(10, DELAY_MS_MAX), () => member.run(submit));
  }

  private see({ machine, replica }: CoordinationMember): SeenMember[] {
    const { progress, membership } = replica.status();
    const { world, zoneOf } = this.parts;
    const links = world.network.peersOf(this.member.place);
    const voterSets: (readonly string[])[] = [membership.voters, membership.outgoingVoters];
    return machine.directory
      .list()
      .filter((one) => !isPlainLearner(one))
      .map(({ id, name, isLearner }) => {
        const other = world.members.find((one) => one.id === id)!;
        const isSelf = other === this.member;
        const isSilent =
          other.state !== 'up' ||
          other.isPaused ||
          links.some((link) => link.peer === id && link.connectedSinceMs === undefined);
        return {
          id,
          name,
          isSpare: isLearner,
          isWitness: false,
          zone: isSilent ? undefined : zoneOf(id),
          isSilent,
          isReady:
            isSelf ||
            (!isSilent && progress.some((one) => one.id === id && one.matchIndex >= this.commitIndex)),
          isVoting: voterSets.every((voters) => voters.length === 0 || voters.includes(id)),
          // Leaders give up their votes too, as those of other groups do.
          leadWeight: 0,
        };
      });
  }
}

function checkStep({ action, spare, voter }: AutopilotStep, seen: readonly SeenMember[]): void {
  const silent = seen.filter(({ isSilent }) => isSilent).map(({ id }) => id);
  require(silent.length <= seen.length / 3, 'O10', () =>
    `autopilot acts while ${silent.length} of ${seen.length} members are silent`);
  if (action === 'drop' || action === 'replace')
    require(silent.includes(voter || spare), 'O10', () => 'autopilot removes a member that answers');
  if (action === 'drop') return;
  require(seen.some(({ id, isReady }) => id === spare && isReady), 'O10', () =>
    'a spare that lags gets a vote');
  const awaited = seen.filter(({ isSpare, isVoting }) => !isSpare && !isVoting).map(({ id }) => id);
  require(awaited.length === 0 || awaited.includes(voter), 'O10', () =>
    'a swap begins before the last one has ended');
}
