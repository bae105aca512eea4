/** The machines of the world `operations`, and the truth about them, which only the checks and the operator's choices may use. */

import { type Entry, majoritySize, memberId } from '@synod/consensus';
import {
  groupsModule,
  isPlainLearner,
  type MemberFacts,
  observersModule,
  placementsModule,
} from '@synod/coordination';
import { ControlRefusal } from '@synod/coordination/control/ports.ts';
import type { RecoveryPlan } from '@synod/coordination/control/recovery/recovery-plan.ts';
import type { RecoveryFacts } from '@synod/coordination/control/recovery/recovery-record.ts';
import { type Survey, takeSurvey } from '@synod/coordination/control/survey.ts';
import type { CommandLog } from '../model/command-log.ts';
import { require } from '../model/rule-broken.ts';
import { GROUP_MODULES } from '../placement/running-group.ts';
import { SeededRandom } from '../random/seeded-random.ts';
import { AsyncRun } from '../run/async-run.ts';
import { World, type WorldOptions } from '../run/world.ts';
import type { Settle } from '../run/world-kind.ts';
import { Lineage, UNCOMPARED } from './lineage.ts';
import { NamedSealing } from './machine-secrets.ts';
import { ManagedMachine, type ManagedWorld } from './managed-machine.ts';
import type { OperationMutant } from './operation-mutants.ts';
import { GroupWriter } from './writer.ts';

/** The zones that new machines take in turn. `-` is a witness in a third place. */
const LAYOUTS = [
  [''],
  ['a', 'b', 'c'],
  ['a', 'b', 'c'],
  ['a', 'b', '-', 'a', 'b', 'a', 'b', 'a', 'b'],
  ['a', 'b', 'c', 'a'],
];
export const MACHINES_MAX = 24;
/** In a world that has healed, every operation must end within this time. */
const OPERATION_MS = 180_000;
/** How long a command waits for its answer. */
const COMMAND_MS = 20_000;
const RETRY_MS = 500;
const DAY_MS = 24 * 3_600_000;

export class OperatedCluster implements ManagedWorld {
  readonly world: World;
  readonly time: AsyncRun;
  readonly random: SeededRandom;
  readonly hosts: ManagedMachine[] = [];
  readonly names: string[] = [];
  readonly everywhere = 'files';
  readonly lineage: Lineage;
  readonly writers: GroupWriter[] = [];
  readonly tally: Record<string, number> = {};
  /** A platform such as Kubernetes runs the machines. */
  readonly isSet: boolean;
  readonly sealing: NamedSealing | undefined;
  /** When the faults ended. */
  healedMs = Number.POSITIVE_INFINITY;
  /** The plan that the operator last agreed to. Undefined: no recovery is under way. */
  agreed: RecoveryPlan | undefined;
  /** Called when a recovery has given its first order. */
  onOrdered: (() => void) | undefined;
  /** Called after entries of group 0 have reached the lineage. */
  onApplied: (() => void) | undefined;
  private readonly seed: number;
  private readonly lineages = new Map<string, Lineage>();
  private readonly layout: readonly string[];
  /** The chance of a crash after each step of a member, and that of an interruption of each command. */
  private readonly mishapChance: number;

  constructor(options: WorldOptions, settle: Settle) {
    const random = new SeededRandom(options.seed, 'operations');
    this.seed = options.seed;
    this.random = random;
    this.isSet = new SeededRandom(options.seed, 'set').chance(0.3);
    this.sealing = new SeededRandom(options.seed, 'change of new disks').chance(0.5)
      ? new NamedSealing()
      : undefined;
    this.layout = random.pick(LAYOUTS);
    this.mishapChance = options.faults?.includes('crash') === false ? 0 : random.pick([0, 0.03, 0.15]);
    const members = random.pick([3, 3, 4, 5, 5]);
    const observers = random.pick([0, 0, 1, 2]);
    this.world = new World({
      ...options,
      members: options.members ?? members,
      observers: options.observers ?? observers,
      membersMax: MACHINES_MAX,
      clients: 0,
      errands: false,
      isListed: true,
      createMember: (...parts) => this.equip(new ManagedMachine(() => this, ...parts)),
    });
    this.time = new AsyncRun(this.world, settle);
    const { modules, listedFounders: founders } = this.world.parts;
    this.lineage = this.newLineage('group 0', { modules, founders });
    this.surround(0);
    for (const machine of this.hosts) machine.around = this.world.parts;
    this.writers.push(new GroupWriter(this, undefined, new SeededRandom(this.seed, 'writer')));
  }

  get mutant(): OperationMutant | undefined {
    return this.world.parts.mutant;
  }

  get nowMs(): number {
    return this.world.queue.nowMs;
  }

  /** The machines of the members in the committed list, also those that are off or destroyed. */
  get listed(): ManagedMachine[] {
    return this.hosts.filter((host) => this.factsOf(host) !== undefined);
  }

  /** Those to which a client or a command can talk. */
  get serving(): ManagedMachine[] {
    return this.listed.filter(
      (host) => host.isServing && !host.isWitness && !isPlainLearner(this.factsOf(host)!),
    );
  }

  /** The names of the groups other than 0 that are founded and not dropped. */
  get living(): string[] {
    return this.lineage.machine
      .state(groupsModule)
      .list()
      .map(({ name }) => name);
  }

  factsOf({ id }: ManagedMachine): MemberFacts | undefined {
    return this.lineage.machine.directory.member(id);
  }

  /** The machines that should vote in a group. Undefined stands for group 0. */
  votersOf(name: string | undefined): ManagedMachine[] {
    const placement = name === undefined ? undefined : this.lineage.machine.state(placementsModule).of(name);
    return this.hosts.filter(
      (host) => placement?.hosts.includes(host.id) ?? this.factsOf(host)?.isLearner === false,
    );
  }

  count(what: string): void {
    this.tally[what] = (this.tally[what] ?? 0) + 1;
  }

  note(text: string): void {
    this.world.trace.note(`the operator ${text}`);
  }

  addGroup(name = `g${this.names.length}`): void {
    this.names.push(name);
    this.writers.push(new GroupWriter(this, name, new SeededRandom(this.seed, `writer of ${name}`)));
  }

  /** A new machine, which is still off. */
  addMachine(
    id: string,
    like: Pick<ManagedMachine, 'name'> & Partial<Pick<ManagedMachine, 'zone' | 'isWitness'>>,
  ): ManagedMachine {
    const machine = this.world.addMember(memberId(id)) as ManagedMachine;
    const { name, zone = machine.zone, isWitness = machine.isWitness } = like;
    return Object.assign(machine, { name, zone, isWitness, isOff: true });
  }

  watchOf(name: string): Lineage {
    if (!this.lineages.has(name))
      this.lineages.set(name, this.newLineage(name, { modules: GROUP_MODULES, founders: [] }));
    return this.lineages.get(name)!;
  }

  /**
   * Runs a command at a member. Resolves to undefined if it gets no answer or is interrupted. The member then goes on with the work.
   */
  async ask<Output>(
    at: ManagedMachine | undefined,
    work: (at: ManagedMachine) => Promise<Output>,
  ): Promise<Output | ControlRefusal | undefined> {
    if (at?.life === undefined || at.isPaused) return undefined;
    const { random, time } = this;
    const answer = work(at).catch((error) =>
      error instanceof ControlRefusal ? error : Promise.reject(error),
    );
    time.watch(answer);
    const isInterrupted = this.mayGoWrong && random.chance(2 * this.mishapChance);
    if (isInterrupted) this.count('interrupted');
    const { starts } = at;
    const endMs = this.nowMs + (isInterrupted ? random.skewed(1, 500) : COMMAND_MS);
    while (this.nowMs < endMs && at.starts === starts && at.state === 'up') {
      const answered = await Promise.race([
        answer.then((output) => ({ output })),
        time.sleep(Math.min(RETRY_MS, endMs - this.nowMs)),
      ]);
      if (answered) return answered.output;
    }
    return undefined;
  }

  /** As `synod health` takes it. */
  async survey({ control }: ManagedMachine): Promise<Survey> {
    const survey = await takeSurvey(control!.ports, true);
    this.mutant?.survey?.(survey);
    return survey;
  }

  /** Repeats an attempt until it returns nothing. What it returns says what is still missing. */
  async insist(
    rule: string,
    attempt: () => string | undefined | Promise<string | undefined>,
    forMs = OPERATION_MS,
  ): Promise<void> {
    for (const startMs = this.nowMs; ; await this.time.sleep(RETRY_MS)) {
      const missing = await attempt();
      if (missing === undefined) return;
      require(this.nowMs < Math.max(startMs, this.healedMs) + forMs, rule, () =>
        `after everything healed, ${missing}`);
    }
  }

  logged(host: ManagedMachine, message: string): void {
    this.count(message);
    this.perhapsCrash(host);
  }

  recording(machine: ManagedMachine, facts: RecoveryFacts): void {
    const { agreed } = this;
    this.perhapsCrash(machine);
    if (machine.isLost || facts.orders.length === 0) return;
    require(agreed !== undefined, 'RC1', () =>
      `m${machine.place} takes an order that no operator has agreed to`);
    this.onOrdered?.();
    for (const { group } of facts.orders) {
      const plan = agreed!.groups.find((one) => one.group.number === group.number);
      require(plan?.outcome !== 'kept', 'RC1', () =>
        `group ${group.number} is forced although it has a quorum`);
      const journals = agreed!.survivors.flatMap(({ id }, at) =>
        plan!.copies[at]!.position === undefined
          ? []
          : (this.hosts.find((host) => host.id === id)!.journalOf(group) ?? []),
      );
      const lineage = group.number === 0 ? this.lineage : this.watchOf(group.name);
      if (plan!.outcome === 'givenUp' && machine.stores.get(group.name)?.isStateAwaited !== false)
        lineage.giveUp(machine.journalOf(group));
      else lineage.recover(journals);
      this.count(plan!.outcome);
    }
    // RC6: a group whose founding reached no survivor is founded anew.
    for (const [name, lineage] of this.lineages)
      if (this.lineage.machine.state(groupsModule).named(name) === undefined) lineage.recover([]);
  }

  restarting(): void {
    const voters = this.votersOf(undefined);
    const others = voters.filter(({ isRestarting }) => !isRestarting);
    require(voters.length < 3 || others.length >= majoritySize(voters.length), 'MC5', () =>
      `${voters.length - others.length} of ${voters.length} voters restart at once for new settings`);
  }

  applying({ place }: ManagedMachine, entries: readonly Entry[]): void {
    this.lineage.applies(place, entries);
    this.onApplied?.();
    if (this.world.observers.length === 0) return;
    // An observer that starts anew gets the generation of the cluster as it is then.
    const { generation } = this.lineage.machine.state(observersModule);
    if (generation !== this.world.parts.generation) this.surround(generation);
  }

  private get mayGoWrong(): boolean {
    return this.nowMs < this.healedMs;
  }

  private surround(generation: number): void {
    const commandLog = { has: (entry) => this.lineage.hasEverHad(entry) } as CommandLog;
    this.world.parts = { ...this.world.parts, generation, commandLog, stateHashes: UNCOMPARED };
  }

  private equip(machine: ManagedMachine): ManagedMachine {
    const { layout, random, hosts } = this;
    const zone = layout[hosts.length % layout.length]!;
    machine.isWitness = zone === '-';
    machine.zone = machine.isWitness ? '' : zone;
    if (random.chance(0.1)) machine.wallClockAheadMs = random.pick([-3, 3]) * DAY_MS;
    hosts.push(machine);
    return machine;
  }

  private newLineage(
    title: string,
    state: Pick<ConstructorParameters<typeof Lineage>[0], 'modules' | 'founders'>,
  ): Lineage {
    const hasReturned = ({ isLost, starts, state }: ManagedMachine): boolean =>
      isLost && starts > 0 && state === 'up';
    return new Lineage({
      ...state,
      title,
      isLost: (place) => this.hosts[place]!.isLost || this.hosts[place]!.hasOutdatedJournal(title),
      rule: () => (this.hosts.some(hasReturned) ? 'RC3' : 'RC2'),
    });
  }

  private perhapsCrash(machine: ManagedMachine): void {
    const { random, world } = this;
    if (!this.mayGoWrong || !random.chance(this.mishapChance)) return;
    this.count('crashes');
    world.queue.after(random.skewed(0.01, 1_000), () => machine.end({ survival: 0.5 }));
  }
}
