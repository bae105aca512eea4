/** One run of `simulateMachine()`: a calm start, every kind of fault in an order that the seed decides, and a calm end. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { InvalidError } from '@synod/sdk/errors.ts';
import type { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import { CALM_NETWORK, type NetworkConditions } from '@synod/simulator/world/network.ts';
import { type AnyMachine, checkMachine } from '../machine/application.ts';
import type { MachineMember } from '../machine-member.ts';
import { CommandLedger } from './command-ledger.ts';
import { messageOf } from './kept-values.ts';
import { CAUSES } from './likely-causes.ts';
import { MachineClients } from './machine-clients.ts';
import { ELECTION_MS, factsAt, type HostParts, MachineHost } from './machine-host.ts';
import type { MachineSimulationReport } from './machine-simulation.ts';
import { LIBRARY_FAULT, type MachinePlan, MachineWorld } from './machine-world.ts';
import { divertGlobals } from './own-globals.ts';
import { MemberGlobals } from './watched-machine.ts';

/** A cluster without faults must do anything within this simulated time. */
const PATIENCE_MS = 120 * ELECTION_MS;
const POLL_MS = 50;

const BAD_NETWORK: NetworkConditions = {
  ...CALM_NETWORK,
  delayMaxMs: 30,
  lateProbability: 0.03,
  lateMaxMs: 2 * ELECTION_MS,
  lossProbability: 0.1,
  duplicateProbability: 0.1,
  reorderProbability: 0.3,
};

export class MachineRun implements HostParts {
  readonly world: MachineWorld;
  readonly ledger: CommandLedger;
  readonly hosts: MachineHost[] = [];
  private readonly clients: MachineClients;
  private readonly random: SeededRandom;
  private readonly made = new WeakSet<AnyMachine>();
  /** Undefined until a machine on disk needs it. */
  private directory: string | undefined;

  /** @throws InvalidError if a factory makes no machine, or the releases are out of order */
  constructor(plan: MachinePlan) {
    this.world = new MachineWorld(plan);
    this.ledger = new CommandLedger(this.world);
    this.random = this.world.randomFor('faults');
    const samples = plan.factories.map((_, release) =>
      this.makeMachine(release, new MemberGlobals(this.world, 'samples')),
    );
    const versions = samples.map(({ machineVersion = 1 }) => machineVersion);
    if (versions.some((version, at) => version < (versions[at - 1] ?? 1)))
      throw new InvalidError(
        `The machines have the versions ${versions.join(', ')}`,
        'List the oldest first.',
      );
    this.clients = new MachineClients(this, samples.at(-1)!);
    for (let place = 0; place < plan.members; place++) this.hosts.push(new MachineHost(this, place));
  }

  /** @throws MachineSimulationError */
  async run(faults = () => this.injectFaults()): Promise<MachineSimulationReport> {
    const { world, ledger } = this;
    const putGlobalsBack = divertGlobals();
    try {
      await world.play(async () => {
        await this.begin();
        await faults();
        await this.recover();
      });
    } catch (error) {
      world.fail({ what: `A member threw: ${messageOf(error)}`, causes: [LIBRARY_FAULT], error });
    }
    for (const host of this.hosts) host.end();
    await world.settle();
    putGlobalsBack();
    if (this.directory !== undefined) rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
    if (world.failure !== undefined) throw world.failure;
    const { seed, protocol } = world.plan;
    const failedCommands = ledger.lines.filter(({ result }) => result.kind === 'error').length;
    return {
      seed,
      protocol,
      commands: ledger.lines.length,
      failedCommands,
      ...world.counts,
      history: world.history,
    };
  }

  makeMachine(release: number, globals: MemberGlobals): AnyMachine {
    const machine = globals.call('The factory', this.world.plan.factories[release]!);
    checkMachine(machine);
    if (this.made.has(machine))
      this.world.fail({ what: 'The factory returned the same machine twice.', causes: [CAUSES.shared] });
    this.made.add(machine);
    return machine;
  }

  directoryOf(name: string): string {
    this.directory ??= mkdtempSync(join(tmpdir(), 'synod-machine-'));
    const path = join(this.directory, name);
    mkdirSync(path, { recursive: true });
    return path;
  }

  /** Ends every fault. Resolves when all clients have their results, and each member has taken a command and answered the queries. */
  async recover(): Promise<void> {
    const { clients, hosts, world } = this;
    world.note('the faults end');
    clients.isPaused = true;
    for (const host of hosts) {
      host.start();
      world.spawn(clients.submit(clients.nextCommand(), 1, [host]));
    }
    await this.until('answer all commands after the faults', () => clients.pendingCount === 0);
    // The members' own comparison may still be under way.
    await world.sleep(ELECTION_MS);
    for (const host of hosts) await this.until(`answer a query at ${host.name}`, () => clients.ask(host));
    clients.isPaused = false;
  }

  /** Fails the run if that takes too long. It resolves in an event of its own, so no member is in the middle of a step. */
  async until(goal: string, isReached: () => boolean | Promise<boolean>): Promise<void> {
    const { world } = this;
    let isOver = false;
    world.queue.after(PATIENCE_MS, () => {
      if (isOver) return;
      world.fail({
        what: `The cluster did not ${goal} within ${PATIENCE_MS / 1000} simulated seconds.`,
        details: [
          ...this.hosts.map(describeHost),
          `the last error of a client: ${this.clients.lastObstacle}`,
        ],
        causes: [LIBRARY_FAULT],
      });
    });
    while (!isOver) {
      isOver = await isReached();
      await world.sleep(POLL_MS);
    }
  }

  /** A difference that shows here, before any fault, has fewer possible causes. */
  private async begin(): Promise<void> {
    const { world, clients, hosts } = this;
    for (const host of hosts) host.start();
    for (const host of hosts) await this.until('start', () => clients.ask(host));
    for (const command of world.plan.setup)
      await this.until('apply `setup`', () => clients.setUp(command).then(() => true));
    world.spawn(clients.work());
    await this.pass(3, 4);
  }

  private async injectFaults(): Promise<void> {
    const { random, hosts, world } = this;
    const steps = random.shuffled([
      () => this.crash([this.leader]),
      () => this.crash(hosts),
      () => this.crash(random.shuffled(hosts).slice(0, random.whole(1, hosts.length - 1))),
      () => this.crashDuringCatchUp(random.pick(hosts)),
      () => this.partition(this.leader, () => this.pass(2, 5)),
      () => this.partition(random.pick(hosts), () => this.crash([random.pick(hosts)])),
      () => this.spoilNetwork(),
      () => this.reopen(random.pick(hosts)),
      () => this.replace(random.pick(hosts)),
    ]);
    for (let left = (world.plan.factories.length - 1) * hosts.length; left > 0; left--)
      // Some faults come last, so that the newest commands meet them.
      steps.splice(random.below(steps.length - 2), 0, () => this.upgrade());
    for (const step of steps) {
      await step();
      await this.pass(0, 2);
    }
  }

  /** Any member, while none leads. */
  private get leader(): MachineHost {
    return (
      this.random.shuffled(this.hosts).find(({ member }) => member?.replica?.status().role === 'leader') ??
      this.random.pick(this.hosts)
    );
  }

  /** In election timeouts. */
  private pass(least: number, most: number): Promise<void> {
    return this.world.sleep(this.random.between(least, most) * ELECTION_MS);
  }

  private async crash(victims: readonly MachineHost[]): Promise<void> {
    for (const host of victims) host.crash();
    for (const host of this.random.shuffled(victims)) {
      await this.pass(0, 3 / victims.length);
      host.start();
    }
  }

  /** Chance alone would seldom hit these moments. */
  private async crashDuringCatchUp(host: MachineHost): Promise<void> {
    await this.partition(host, () => this.pass(3, 4));
    const points =
      this.directory === undefined ? ['trimmed'] : ['restore', 'restore', 'commit', 'applyBatch'];
    host.crashesAfter = this.random.pick(['snapshotReceived', ...points]);
    await this.pass(2, 2);
    host.crashesAfter = undefined;
    await this.crash([host]);
  }

  private async partition(host: MachineHost, meanwhile: () => Promise<void>): Promise<void> {
    const others = this.random.shuffled(this.hosts.filter((other) => other !== host));
    const side = [host, ...others.slice(0, this.random.below(Math.floor(this.hosts.length / 2)))];
    this.world.note(`a partition cuts off ${side.map(({ name }) => name).join(', ')}`);
    const mend = this.world.network.separate(side.map(({ place }) => place));
    await meanwhile();
    mend();
    this.world.note('the partition ends');
  }

  private async spoilNetwork(): Promise<void> {
    const { world } = this;
    world.note('the network loses, repeats and delays messages');
    world.network.conditions = BAD_NETWORK;
    await this.crash([this.random.pick(this.hosts)]);
    await this.pass(1, 3);
    world.network.conditions = CALM_NETWORK;
    world.note('the network works again');
  }

  private async reopen(host: MachineHost): Promise<void> {
    await this.until(`open ${host.name}`, () => host.member !== undefined);
    this.world.spawn(host.close());
    await this.until(`close ${host.name}`, () => host.life === undefined);
    await this.pass(0, 1);
    host.start();
  }

  private async upgrade(): Promise<void> {
    const host = this.random.shuffled(this.hosts).sort((one, other) => one.release - other.release)[0]!;
    if (this.hosts.every((other) => other === host || other.release > host.release)) {
      // The last old member falls behind, and gets a snapshot of the new release.
      await this.partition(host, () => this.pass(5, 6));
      await this.pass(2, 2);
    }
    host.release = Math.min(host.release + 1, this.world.plan.factories.length - 1);
    await this.reopen(host);
    await this.pass(1, 3);
  }

  private async replace(lost: MachineHost): Promise<void> {
    const { hosts, world } = this;
    const place = world.plan.members;
    const {
      name,
      peerUrls: [address],
    } = factsAt(place);
    lost.crash();
    hosts.splice(hosts.indexOf(lost), 1);
    world.note(`${lost.name} is lost, and ${name} will replace it`);
    await this.administer(`remove ${lost.name}`, async ({ state, membership }) => {
      if (state.directory.standing(lost.id) !== 'gone')
        await membership!.remove(factsAt(lost.place).peerUrls[0]);
    });
    let id: string | undefined;
    await this.administer(`add ${name}`, async ({ state, membership }) => {
      const listed = () => state.directory.list().find(({ peerUrls }) => peerUrls.includes(address));
      if (listed() === undefined) await membership!.add(address);
      id = listed()!.id;
    });
    const host = new MachineHost(this, place, id);
    // If the lost member was the last of its release, the cluster has left that version.
    host.release = Math.max(lost.release, Math.min(...hosts.map(({ release }) => release)));
    hosts.push(host);
    host.start();
    await this.until(
      `let ${name} vote`,
      () => host.member?.replica?.status().membership.voters.includes(host.id) === true,
    );
  }

  /** Repeats a change of members until it succeeds. */
  private administer(goal: string, change: (member: MachineMember) => Promise<void>): Promise<void> {
    return this.until(goal, async () => {
      try {
        await this.leader.call(change);
        return true;
      } catch (error) {
        this.world.note(`an attempt to ${goal} fails: ${messageOf(error)}`);
        return false;
      }
    });
  }
}

function describeHost({ name, member }: MachineHost): string {
  if (member === undefined) return `${name}: not open`;
  const { role, commitIndex } = member.replica!.status();
  return `${name}: ${role}, has applied ${member.state.appliedIndex} of ${commitIndex}${member.doubt === undefined ? '' : `; ${member.doubt}`}`;
}
