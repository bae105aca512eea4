/** Takes the planner's steps at every member that believes it leads group 0, as the server's `GroupPlacer` does. */
import type { MemberId } from '@synod/consensus';
import { groupsModule, MEMBER_CALLER, type PlacementCommand } from '@synod/coordination';
import type { GroupStep } from '@synod/coordination/groups/planner.ts';
import { type GroupsView, viewGroups } from '@synod/coordination/service/groups-view.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { World } from '../run/world.ts';
import type { HostingMember } from './hosting-member.ts';

const ROUND_MS = 300;
/** Stands for the wait for a member that does not answer. The step is taken afterwards, even by a deposed leader. */
const DELAY_MS_MAX = 2_000;

export class SimulatedPlacer {
  readonly tally = { excuse: 0, handOver: 0 };
  private readonly world: World;
  private readonly hosts: readonly HostingMember[];
  private readonly names: readonly string[];
  private readonly random: SeededRandom;

  constructor(world: World, hosts: readonly HostingMember[], names: readonly string[], random: SeededRandom) {
    this.world = world;
    this.hosts = hosts;
    this.names = names;
    this.random = random;
  }

  start(): void {
    const { queue } = this.world;
    let pauseMs = ROUND_MS;
    for (const host of this.hosts) {
      if (host.life?.knownLeader !== host.id || host.isPaused) continue;
      const { step, hosts } = this.look(host);
      if (step === undefined || step.kind === 'wait') continue;
      const delayMs = hosts.every(({ isUp }) => isUp) ? 1 : this.random.skewed(1, DELAY_MS_MAX);
      queue.after(delayMs, () => host.run(() => this.take(step, host)));
      pauseMs = Math.max(pauseMs, delayMs);
    }
    queue.after(pauseMs, () => this.start());
  }

  /** `asker` must be up. */
  look(asker: HostingMember): GroupsView {
    const { machine } = asker.life!;
    const reports = this.hosts
      .filter((host) => this.answers(host, asker))
      .map((host) => [host.id, host.report()] as const);
    const placeable = this.names.filter((name) => !machine.state(groupsModule).isDropped(name));
    return viewGroups(machine, placeable, new Map(reports));
  }

  private answers({ state, isPaused, place }: HostingMember, asker: HostingMember): boolean {
    const { network } = this.world;
    return (
      state === 'up' && !isPaused && !network.isCut(place, asker.place) && !network.isCut(asker.place, place)
    );
  }

  private take(step: Exclude<GroupStep, { kind: 'wait' }>, placer: HostingMember): void {
    this.world.trace.note(`m${placer.place} plans ${JSON.stringify(step)}`);
    if (step.kind !== 'move') this.tally[step.kind]++;
    if (step.kind === 'handOver') {
      const from = this.hosts.find(({ id }) => id === step.from)!;
      const to = step.to as MemberId;
      from.run(() => {
        const member = from.copies.get(step.name)?.member;
        if (member?.placement.successors().includes(to)) member.replica.transferLeadership(to);
      });
      return;
    }
    const module = 'placements';
    const command: PlacementCommand =
      step.kind === 'move' ? { ...step, module } : { ...step, module, kind: 'confirm' };
    placer.life?.service.submit(command, { complete() {} }, MEMBER_CALLER);
  }
}
