/** Many groups beside group 0, which move between the members under faults (H2 to H5). */
import {
  type GroupCommand,
  groupsModule,
  type PlacementCommand,
  placementsModule,
  type StateModule,
} from '@synod/coordination';
import { checkHistory } from '../linearizability/checker.ts';
import { require } from '../model/rule-broken.ts';
import type { SimulatedModule } from '../model/simulated-module.ts';
import { ClusterLedger } from '../placement/cluster-ledger.ts';
import { GroupClient } from '../placement/group-client.ts';
import type { GroupLedger } from '../placement/group-ledger.ts';
import { GroupOperator } from '../placement/group-operator.ts';
import { type HostedWorld, HostingMember } from '../placement/hosting-member.ts';
import { MOVE_MUTANTS } from '../placement/move-mutants.ts';
import { RETURNS, TAKEN_DOWN } from '../placement/running-group.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import { AsyncRun } from '../run/async-run.ts';
import { REGISTER_STATES_MAX, World, type WorldOptions } from '../run/world.ts';
import {
  PASSING_FAULTS,
  type Scenario,
  type Settle,
  sumOf,
  type Tally,
  type WorldKind,
} from '../run/world-kind.ts';

const CLIENTS_A_GROUP = 2;
const FOUNDING_MS = 5_000;
const SETTLING_MS = 120_000;
const LOOK_MS = 500;

export const placementWorld: WorldKind = {
  mutants: MOVE_MUTANTS,
  faults: [...PASSING_FAULTS, 'crashAll', 'slow', 'slowDisk', 'failSync', 'fullDisk', 'membership'],
  open: (options, settle) => new PlacementScenario(options, settle),
};

class PlacementScenario implements Scenario, HostedWorld {
  readonly world: World;
  readonly ledger: ClusterLedger;
  readonly names: string[] = [];
  readonly hosts: HostingMember[] = [];
  readonly time: AsyncRun;
  private readonly seed: number;
  private readonly random: SeededRandom;
  private readonly counted = { returns: 0, takenDown: 0, handOver: 0, excuse: 0 };
  private readonly operator: GroupOperator;
  /** By group. */
  private readonly clients = new Map<string, GroupClient[]>();

  constructor(options: WorldOptions, settle: Settle) {
    const { hosts } = this;
    const random = new SeededRandom(options.seed, 'placement');
    this.seed = options.seed;
    this.random = random;
    const world = new World({
      ...options,
      members: options.members ?? random.pick([3, 4, 5, 6, 7]),
      zones: random.pick([0, 2, 3]),
      clients: 1,
      errands: false,
      isListed: true,
      modules: [this.watched(groupsModule), this.watched(placementsModule)],
      createMember: (...parts) => {
        hosts.push(new HostingMember(() => this, ...parts));
        return hosts.at(-1)!;
      },
    });
    this.world = world;
    this.ledger = new ClusterLedger(world);
    this.time = new AsyncRun(world, settle);
    this.operator = new GroupOperator({
      world,
      hosts,
      ledger: this.ledger,
      random,
      addGroup: () => this.addGroup(),
    });
  }

  watchOf(name: string): GroupLedger | undefined {
    return this.ledger.groups.get(name);
  }

  logged(_host: HostingMember, message: string): void {
    if (message === RETURNS) this.counted.returns++;
    else if (message === TAKEN_DOWN) this.counted.takenDown++;
    else if (message === 'moves the leader of a group') this.counted.handOver++;
    else if (message === 'goes on with a move without a member that is down') this.counted.excuse++;
  }

  async run(): Promise<void> {
    const { world } = this;
    // Those that come before the cluster version has risen are founded on every member.
    for (let left = this.random.whole(2, 4); left > 0; left--)
      world.queue.after(this.random.skewed(0, FOUNDING_MS), () => this.addGroup());
    this.operator.start();
    await this.time.course();
    await this.demand(() => this.whatMoves());
    // The last reads would miss a write that a move has lost.
    const clients = this.ledger.living.flatMap(({ name }) => this.clients.get(name)!);
    const answers = clients.map((client) => client.answers);
    await this.demand(() =>
      clients.some((client, at) => client.answers < answers[at]! + 5) ? 'a client gets no answer' : undefined,
    );
    const all = [...this.clients.values()].flat();
    for (const client of all) client.isStopped = true;
    await this.demand(
      async () =>
        (await this.whatMoves()) ??
        (all.some(({ isWaiting }) => isWaiting) ? 'a client waits' : this.whoLags()),
    );
    for (const group of this.ledger.groups.values()) this.checkAtRest(group);
  }

  tally(): Tally {
    const operations = sumOf([...this.clients.values()].flat(), ({ answers }) => answers);
    const changes = sumOf([...this.ledger.groups.values()], (group) => group.changes);
    return { ...this.ledger.tally, ...this.counted, ...this.operator.tally, changes, operations };
  }

  /** Shows the ledger each command of a module when it is committed. No client judges their results. */
  private watched(module: typeof groupsModule | typeof placementsModule): SimulatedModule {
    const apply = (command: GroupCommand | PlacementCommand): { kind: string } => {
      if (command.kind !== 'drain')
        this.ledger.committed(command.name, command.kind === 'move' ? command : undefined);
      return { kind: 'unjudged' };
    };
    return {
      module: module as unknown as StateModule,
      createReference: () => ({ apply: (command) => apply(command as GroupCommand | PlacementCommand) }),
    };
  }

  private addGroup(): void {
    const { world, hosts, names } = this;
    const name = `g${names.length + 1}`;
    names.push(name);
    const clients = Array.from({ length: CLIENTS_A_GROUP }, (_, number) => {
      const random = new SeededRandom(this.seed, `client ${number} of ${name}`);
      return new GroupClient({ name, number, world, hosts, random });
    });
    this.clients.set(name, clients);
    for (const client of clients) client.start();
  }

  /** Lets time pass until nothing is missing. */
  private async demand(missing: () => string | undefined | Promise<string | undefined>): Promise<void> {
    const { world, time } = this;
    for (const untilMs = world.queue.nowMs + SETTLING_MS; ; await time.advance(LOOK_MS)) {
      const what = await missing();
      if (what === undefined) return;
      require(world.queue.nowMs < untilMs, 'R21', () => `after everything healed: ${what}`);
    }
  }

  private async whatMoves(): Promise<string | undefined> {
    const leader = this.hosts.find((host) => host === this.world.leader());
    if (leader === undefined) return 'group 0 has no leader';
    const { placer } = leader.control!;
    const view = await this.time.until(Promise.race([placer.look(), this.time.sleep(SETTLING_MS)]));
    if (!view) return 'the leader has stopped';
    const { step, hosts, groups } = view;
    if (step !== undefined) return `the planner says ${JSON.stringify(step)}`;
    const removed = hosts.find(({ role }) => role === 'removed');
    if (removed !== undefined) return `${removed.name} is not gone`;
    const leaderless = groups.find((group) => group.leader === undefined);
    return leaderless && `${leaderless.name} has no leader`;
  }

  /** Every host must serve the whole log, and no other member may have a store. */
  private whoLags(): string | undefined {
    for (const group of this.ledger.groups.values())
      for (const host of this.listedHosts()) {
        const { name, log, placement, isDropped } = group;
        const title = `m${host.place} in ${name}`;
        const copy = host.copies.get(name);
        if (isDropped || placement?.hosts.includes(host.id) === false) {
          if (host.stores.get(name)?.backend !== undefined) return `${title} still has a store`;
        } else if (copy?.phase !== 'serving') return `${title} does not serve`;
        else if (copy.member!.machine.appliedIndex < log.last) return `${title} lags`;
      }
    return undefined;
  }

  private listedHosts(): HostingMember[] {
    return this.hosts.filter(({ id }) => this.ledger.machine.directory.member(id) !== undefined);
  }

  private checkAtRest({ name, placement, membership, stateHashes, isDropped }: GroupLedger): void {
    const history = this.clients.get(name)!.flatMap(({ registers }) => registers.history);
    const { kind } = checkHistory(history, REGISTER_STATES_MAX);
    if (kind === 'undecided') this.world.undecided++;
    require(kind !== 'notLinearizable', 'C1', () => `the history of ${name} is not linearizable`);
    if (isDropped) return;
    const { voters } = membership;
    require(placement === undefined || placement.hosts.join() === voters.join(), 'H2', () =>
      `the voters of ${name} are ${voters.join(' ')}, and not its hosts`);
    for (const { place, copies } of this.listedHosts()) {
      const machine = copies.get(name)?.member?.machine;
      if (machine !== undefined) stateHashes.compare(place, machine);
    }
  }
}
