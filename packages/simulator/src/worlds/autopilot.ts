/** Autopilot under faults, while members are destroyed for good and new machines join as spares (O10). */
import { type Command, isPlainLearner, MEMBER_CALLER, type StateModule } from '@synod/coordination';
import { autopilotModule } from '@synod/coordination/autopilot/autopilot-module.ts';
import { lookIntervalMs } from '@synod/coordination/autopilot/planner.ts';
import { AUTOPILOT_MUTANTS } from '../autopilot/autopilot-mutants.ts';
import { ReferenceRoles } from '../autopilot/reference-roles.ts';
import { type PilotParts, SimulatedPilot } from '../autopilot/simulated-pilot.ts';
import { require } from '../model/rule-broken.ts';
import type { SimulatedModule } from '../model/simulated-module.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import { World } from '../run/world.ts';
import { PASSING_FAULTS, type WorldKind } from '../run/world-kind.ts';

const SPARES = 2;
const ZONES = ['a', 'a', 'b', 'c'];
/** The checkers keep members in masks of 32 bits. */
const MACHINES_MAX = 30;
const DESTROY_EVERY_MS = 10_000;
const REST_MS = 20_000;

export const autopilotWorld: WorldKind = {
  mutants: AUTOPILOT_MUTANTS,
  faults: [...PASSING_FAULTS, 'crashAll', 'slow', 'slowDisk'],
  membersMin: 3,
  open(options) {
    const random = new SeededRandom(options.seed, 'autopilot');
    const members = options.members ?? random.pick([3, 3, 5]);
    const subject: SimulatedModule = {
      module: autopilotModule as unknown as StateModule,
      createReference: () => ({
        apply: (command) => ({ kind: 'rolesAssigned', isDone: roles.apply(command) }),
      }),
    };
    const world = new World({
      ...options,
      members,
      clients: 2,
      errands: false,
      modules: [subject],
      isListed: true,
    });
    const roles = new ReferenceRoles(world);
    const zones = Array.from({ length: MACHINES_MAX }, () => random.pick(ZONES));
    const parts: PilotParts = {
      world,
      random,
      mutant: options.mutant,
      // Short, so that passing faults look like deaths too.
      goal: { voters: members + random.pick([0, 0, 0, 2]), deadAfterMs: random.pick([2_000, 4_000]) },
      zoneOf: (id) => zones[world.members.findIndex((one) => one.id === id)]!,
    };
    return { world, run: () => run(parts, roles), tally: () => roles.tally };
  },
};

/** The world converges only if autopilot has removed every destroyed member. */
function run(parts: PilotParts, roles: ReferenceRoles): void {
  const { world, goal, random } = parts;
  const pilots: SimulatedPilot[] = [];
  const intervalMs = lookIntervalMs(goal);
  const round = (): void => {
    roles.check();
    supplySpares(world, roles);
    if (world.queue.nowMs < world.shape.faultsMs && random.chance(intervalMs / DESTROY_EVERY_MS))
      destroyOne(parts, roles);
    for (const member of world.members) {
      pilots[member.place] ??= new SimulatedPilot(member, parts);
      pilots[member.place]!.look();
    }
    world.queue.after(intervalMs, round);
  };
  world.queue.after(intervalMs, round);
  world.run();
  world.advance(REST_MS);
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
  world.trace.note(`m${victim.place} is destroyed`);
  victim.wipe();
}
