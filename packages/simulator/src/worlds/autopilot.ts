/** Autopilot under faults, while members are destroyed for good and new machines join as spares (O10). */
import { type Command, isPlainLearner, MEMBER_CALLER, type StateModule } from '@synod/coordination';
import { autopilotModule } from '@synod/coordination/autopilot/autopilot-module.ts';
import { type AutopilotGoal, lookIntervalMs } from '@synod/coordination/autopilot/planner.ts';
import { AUTOPILOT_MUTANTS } from '../autopilot/autopilot-mutants.ts';
import { PilotingMember } from '../autopilot/piloting-member.ts';
import { ReferenceRoles } from '../autopilot/reference-roles.ts';
import { require } from '../model/rule-broken.ts';
import type { SimulatedModule } from '../model/simulated-module.ts';
import type { HostedWorld } from '../placement/hosting-member.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import { AsyncRun } from '../run/async-run.ts';
import { World } from '../run/world.ts';
import { PASSING_FAULTS, type WorldKind } from '../run/world-kind.ts';

const SPARES = 2;
const ZONES = ['a', 'a', 'b', 'c'];
/** The checkers keep members in masks of 32 bits. */
const MACHINES_MAX = 30;
const DESTROY_EVERY_MS = 10_000;
const STEP_DELAY_MS_MAX = 5_000;
const REST_MS = 20_000;

export const autopilotWorld: WorldKind = {
  mutants: AUTOPILOT_MUTANTS,
  faults: [...PASSING_FAULTS, 'crashAll', 'slow', 'slowDisk'],
  membersMin: 3,
  open(options, settle) {
    const random = new SeededRandom(options.seed, 'autopilot');
    const members = options.members ?? random.pick([3, 3, 5]);
    const subject: SimulatedModule = {
      module: autopilotModule as unknown as StateModule,
      createReference: () => ({
        apply: (command) => ({ kind: 'rolesAssigned', isDone: roles.apply(command) }),
      }),
    };
    // Short, so that passing faults look like deaths too.
    const goal = { voters: members + random.pick([0, 0, 0, 2]), deadAfterMs: random.pick([2_000, 4_000]) };
    const hosts: PilotingMember[] = [];
    const world = new World({
      ...options,
      members,
      clients: 2,
      errands: false,
      modules: [subject],
      isListed: true,
      createMember: (...parts) => {
        const host = Object.assign(new PilotingMember(() => hosted, ...parts), {
          goal,
          drawStepDelayMs: () => random.skewed(10, STEP_DELAY_MS_MAX),
          zone: random.pick(ZONES),
        });
        hosts.push(host);
        return host;
      },
    });
    const roles = new ReferenceRoles(world);
    const time = new AsyncRun(world, settle);
    const hosted: HostedWorld = { hosts, time, names: [], watchOf: () => undefined, logged() {} };
    const parts = { world, time, goal, random };
    return { world, run: () => run(parts, roles), tally: () => roles.tally };
  },
};

interface PilotParts {
  readonly world: World;
  readonly time: AsyncRun;
  readonly goal: AutopilotGoal;
  readonly random: SeededRandom;
}

/** The world converges only if autopilot has removed every destroyed member. */
async function run(parts: PilotParts, roles: ReferenceRoles): Promise<void> {
  const { world, time, goal, random } = parts;
  const intervalMs = lookIntervalMs(goal);
  const round = (): void => {
    roles.check();
    supplySpares(world, roles);
    if (world.queue.nowMs < world.shape.faultsMs && random.chance(intervalMs / DESTROY_EVERY_MS))
      destroyOne(parts, roles);
    world.queue.after(intervalMs, round);
  };
  world.queue.after(intervalMs, round);
  await time.course();
  await time.advance(REST_MS);
  const { length } = world.settledLeader().replica.status().membership.voters;
  require(length === goal.voters, 'O10', () => `the cluster ends with ${length} of ${goal.voters} voters`);
}

/** Lets one machine at a time join. */
function supplySpares(world: World, roles: ReferenceRoles): void {
  const leader = world.leader();
  if (leader?.life === undefined || leader.isPaused) return;
  const { machine, service } = leader.life;
  const submit = (command: Command): void => service.submit(command, { complete() {} }, MEMBER_CALLER);
  const newest = world.members.at(-1)!;
  const { id } = newest;
  const listed = machine.directory.member(id);
  if (machine.directory.standing(id) === undefined)
    submit({ module: 'members', kind: 'add', id, peerUrls: [id], isLearner: true, learnersMax: 1 });
  else if (listed !== undefined && isPlainLearner(listed)) {
    if (listed.name !== '')
      submit({ module: 'autopilot', kind: 'enlist', id, votersWanted: world.shape.members });
  } else if (roles.spares.size < SPARES && world.members.length < MACHINES_MAX) world.recruit();
}

/** Only when no member still counts on one that was destroyed before. */
function destroyOne({ world, random }: PilotParts, { voters, spares }: ReferenceRoles): void {
  const listed = world.members.filter(({ id }) => voters.has(id) || spares.has(id));
  const isWhole = listed.every(({ core }) => {
    const membership = core?.status().membership;
    return membership?.outgoingVoters.length === 0 && membership.voters.every((id) => voters.has(id));
  });
  if (!isWhole || spares.size === 0) return;
  const victim = random.pick(listed);
  victim.note('is destroyed');
  victim.wipe();
}
