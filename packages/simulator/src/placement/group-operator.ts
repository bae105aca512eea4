/** Gives the planner work while faults strike: founds and drops groups, drains, adds and destroys members, and moves groups at random. */
import { type Command, groupsModule, MEMBER_CALLER, placementsModule } from '@synod/coordination';
import { MEMBERS_MAX } from '../faults/administrator.ts';
import type { SeededRandom } from '../random/seeded-random.ts';
import type { World } from '../run/world.ts';
import type { ClusterLedger } from './cluster-ledger.ts';
import type { HostingMember } from './hosting-member.ts';

export interface GroupOperatorParts {
  readonly world: World;
  readonly hosts: readonly HostingMember[];
  readonly ledger: ClusterLedger;
  readonly random: SeededRandom;
  /** Tells all members to keep one more group. */
  readonly addGroup: () => void;
}

const LIVING_GROUPS_MAX = 6;
const DEAF_MS_MAX = 8_000;
/** About as long as a move takes without faults. */
const MOVE_MS = 500;
/** The operator adds a member whenever fewer take copies. */
const TAKERS_MIN = 3;

export class GroupOperator {
  readonly tally = { drains: 0, added: 0, destroyed: 0 };
  private readonly parts: GroupOperatorParts;
  private readonly meanPauseMs: number;
  /** A swarm: each kind of action is in a world or not. */
  private readonly actions: readonly (() => void)[];
  /** The chance that a member of a move's target turns deaf during the move. */
  private readonly deafChance: number;
  private newcomer: HostingMember | undefined;

  constructor(parts: GroupOperatorParts) {
    const { random } = parts;
    this.parts = parts;
    this.meanPauseMs = random.skewed(300, 2_500);
    this.deafChance = random.pick([0, 0.1, 0.3]);
    const optional = [
      this.found,
      this.drop,
      this.setCopies,
      this.drain,
      this.add,
      this.destroy,
      this.deafen,
      this.move,
    ];
    this.actions = [this.move, ...optional.filter(() => random.chance(0.6))].map((action) =>
      action.bind(this),
    );
  }

  start(): void {
    const { world, random, ledger } = this.parts;
    const pauseMs = random.between(0, 2 * this.meanPauseMs);
    if (world.queue.nowMs + pauseMs >= world.shape.faultsMs) return;
    world.queue.after(pauseMs, () => {
      if (this.newcomer !== undefined || ledger.machine.state(placementsModule).takers().length < TAKERS_MIN)
        this.add();
      random.pick(this.actions)();
      this.start();
    });
  }

  private found(): void {
    if (this.parts.ledger.living.length < LIVING_GROUPS_MAX) this.parts.addGroup();
  }

  private drop(): void {
    if (this.parts.ledger.living.length > 2)
      this.submit({ module: 'placements', kind: 'drop', name: this.someGroup() });
  }

  private setCopies(): void {
    const copies = this.parts.random.pick([0, 3, 5]);
    this.submit({ module: 'placements', kind: 'setCopies', name: this.someGroup(), copies });
  }

  private drain(): void {
    const { ledger, random } = this.parts;
    const { machine } = ledger;
    const member = random.pick(machine.directory.list()).id;
    const isDrained = !machine.state(placementsModule).isDrained(member);
    this.tally.drains++;
    this.submit({ module: 'placements', kind: 'drain', member, isDrained });
  }

  /** One at a time. */
  private add(): void {
    const { world, hosts, ledger } = this.parts;
    if (this.newcomer === undefined) {
      if (hosts.length >= MEMBERS_MAX) return;
      world.recruit();
      this.newcomer = hosts.at(-1)!;
      this.tally.added++;
    }
    const { id } = this.newcomer;
    if (ledger.machine.directory.standing(id) !== undefined) this.newcomer = undefined;
    else
      this.submit({ module: 'members', kind: 'add', id, peerUrls: [id], isLearner: false, learnersMax: 1 });
  }

  /** Only while every group can spare any member. The administrator looks after group 0, and replaces the member. */
  private destroy(): void {
    const { world, hosts, ledger, random } = this.parts;
    const canSpare = ledger.living.every(({ name, placement, membership }) => {
      const serves = (id: string): boolean =>
        hosts.find((host) => host.id === id)!.copies.get(name)?.phase === 'serving';
      return (
        placement?.stage === 'settled' && membership.voters.length >= 3 && membership.voters.every(serves)
      );
    });
    const victim = random.pick(hosts);
    if (!canSpare || victim.state !== 'up') return;
    world.administrator.lose(victim.place, 'wipe');
    if (!victim.isDamaged) return;
    victim.note('is destroyed');
    this.tally.destroyed++;
  }

  /** Groups use several connections, so one can lag at a member while the others go on. */
  private deafen(host = this.parts.random.pick(this.parts.hosts), group = 0): void {
    const { world, random } = this.parts;
    const untilMs = Math.min(world.queue.nowMs + random.skewed(100, DEAF_MS_MAX), world.shape.faultsMs);
    host.note(`hears nothing of group ${group} until ${untilMs.toFixed(0)}`);
    host.deafUntilMs.set(group, untilMs);
  }

  /** To any takers whose disks are whole, also in the middle of another move. */
  private move(): void {
    const { world, hosts, ledger, random } = this.parts;
    const name = this.someGroup();
    const placements = ledger.machine.state(placementsModule);
    const record = ledger.machine.state(groupsModule).named(name);
    if (record === undefined) return;
    const takers = placements
      .takers()
      .filter(({ id }) => hosts.some((host) => host.id === id && !host.isDamaged));
    const target = random.shuffled(takers.map(({ id }) => id)).slice(0, random.pick([3, 3, 3, 4, 5]));
    const edition = placements.of(name)?.edition ?? 0;
    this.submit({
      module: 'placements',
      kind: 'move',
      name,
      edition,
      target,
      awaited: target,
      reason: 'by chance',
    });
    for (const host of hosts.filter(({ id }) => target.includes(id) && random.chance(this.deafChance)))
      world.queue.after(random.between(0, MOVE_MS), () => this.deafen(host, random.pick([0, record.number])));
  }

  private someGroup(): string {
    const { ledger, random } = this.parts;
    return random.pick(ledger.living)?.name ?? 'none';
  }

  private submit(command: Command): void {
    const { world, hosts, random } = this.parts;
    const host = random.pick(hosts.filter(({ state }) => state !== 'broken'));
    world.trace.note(`the operator asks m${host.place}: ${JSON.stringify(command)}`);
    host.run(() => host.life?.service.submit(command, { complete() {} }, MEMBER_CALLER));
  }
}
