/** Does what the manual allows, in any order and one thing at a time. A command that is interrupted is run again. */
import { majoritySize } from '@synod/consensus';
import {
  type Command,
  isPlainLearner,
  MEMBER_CALLER,
  observersModule,
  placementsModule,
} from '@synod/coordination';
import { failuresIn } from '@synod/coordination/control/departure-rules.ts';
import { grantRepair } from '@synod/coordination/control/grant-repair.ts';
import { admit } from '@synod/coordination/control/managed/admission.ts';
import { trySettings } from '@synod/coordination/control/managed/rolling-settings.ts';
import { ControlRefusal, submit } from '@synod/coordination/control/ports.ts';
import { type ClusterSettings, setupModule } from '@synod/coordination/setup/setup-module.ts';
import { require } from '../model/rule-broken.ts';
import type { ManagedMachine } from './managed-machine.ts';
import { MACHINES_MAX, type OperatedCluster } from './operated-cluster.ts';
import { recoverWithout } from './recover-command.ts';
import { RollingUpdate } from './rolling-update.ts';
import { Rotations } from './rotations.ts';
import { SetPlatform } from './set-platform.ts';

const LISTED_MAX = 7;
const GROUPS_MAX = 4;
/** These machines are kept for the end, when the operator fills the cluster up. */
const MACHINES_KEPT = 8;
/** A command that is refused as unavailable is tried this often. */
const TRIES_MAX = 8;
/** A removal whose command was interrupted has taken effect or failed after this time. */
const REMOVAL_MS_MAX = 15_000;
const BURST_MAX = 100;

type Newcomer = Parameters<OperatedCluster['addMachine']>[1];

export class Operator {
  private readonly cluster: OperatedCluster;
  /** A swarm: each kind of operation is in a world or not. */
  private readonly operations: readonly (() => Promise<unknown>)[];
  private readonly rotations: Rotations | undefined;
  private joins = 0;

  constructor(cluster: OperatedCluster) {
    const { random } = cluster;
    this.cluster = cluster;
    const all = [
      this.grow,
      this.destroy,
      this.joinUnderTakenName,
      this.removeRunning,
      () => this.destroy(true),
      this.maintain,
      this.drain,
      this.changeGroups,
      this.changeSettings,
      this.loseMajority,
      this.loseCurrentHosts,
      this.loseCurrentHosts,
    ];
    const chosen = all.filter(() => random.chance(0.4));
    const platform = new SetPlatform(cluster);
    const ofSet = [
      () => platform.restartSeveral(),
      () => new RollingUpdate(cluster, platform).run(),
      () => this.resize(platform),
      () => this.loseVolume(platform),
    ];
    this.operations = [random.pick(all), ...chosen, ...(cluster.isSet ? [...ofSet, ...ofSet] : [])].map(
      (operation) => operation.bind(this),
    );
    this.rotations = cluster.sealing && new Rotations(cluster, this);
  }

  async operate(untilMs: number): Promise<void> {
    const { cluster, rotations } = this;
    const { random, time, hosts } = cluster;
    let hasRotated = false;
    do {
      if (rotations !== undefined && random.chance(hasRotated ? 0.2 : 0.7)) {
        await rotations.run();
        hasRotated = true;
      }
      await random.pick(this.operations)();
      await time.sleep(random.skewed(10, 5_000));
    } while (cluster.nowMs < untilMs && hosts.length < MACHINES_MAX - MACHINES_KEPT);
  }

  /** One step of what `synod health` advises. @returns what it has found */
  async tidyUp(): Promise<string | undefined> {
    const { cluster } = this;
    const { machine } = cluster.lineage;
    const runs = (id: string): boolean =>
      cluster.hosts.some((host) => host.id === id && host.state !== 'broken');
    const dead = machine.directory.list().find(({ id }) => !runs(id));
    if (dead !== undefined)
      return `the removal of ${dead.name || dead.id} gives ${await this.remove(dead.id)}`;
    // A recovery may lose the first generation. The question of a real observer without a parent makes the members draw another.
    if (cluster.world.observers.length > 0 && machine.state(observersModule).generation === 0)
      await this.command({ module: 'observers', kind: 'begin', generation: Math.ceil(cluster.nowMs) });
    const takers = machine.state(placementsModule).takers();
    if (takers.length >= 3 && takers.some(({ clientUrls }) => clientUrls.length > 0)) return undefined;
    await this.grow();
    return 'too few members take copies';
  }

  /** Resolves to the result's kind once the command has one. */
  async command(command: Command): Promise<void> {
    const { cluster } = this;
    cluster.note(`submits ${JSON.stringify(command)}`);
    await cluster.insist('R21', async () => {
      const result = await cluster.ask(this.someMember(), ({ life }) => submit(life!, command));
      const isAnswered = result !== undefined && 'kind' in result && result.kind !== 'serviceFailure';
      const isTooEarly =
        isAnswered && result.kind === 'failure' && result.reason.code === 'clusterVersionTooLow';
      return isAnswered && !isTooEarly ? undefined : `${command.kind} gets no answer`;
    });
  }

  async grow(): Promise<void> {
    if (this.cluster.listed.length < LISTED_MAX) await this.join({ name: `n${++this.joins}` });
  }

  private someMember(): ManagedMachine | undefined {
    return this.cluster.random.pick(this.cluster.serving);
  }

  private get running(): ManagedMachine[] {
    return this.cluster.listed.filter(({ isOff }) => !isOff);
  }

  /** `synod join`. `former` has the same name, and its machine is thrown away if the cluster lets the new one in. */
  private async join(newcomer: Newcomer, former?: ManagedMachine): Promise<void> {
    const { cluster } = this;
    const { name } = newcomer;
    const seed = [...name].reduce((sum, letter) => 36 * sum + Number.parseInt(letter, 36), 0);
    const idAt = (count: number): string => `c${(256 * seed + count).toString(16).padStart(15, '0')}`;
    cluster.note(`lets ${name} join`);
    for (let tries = 0; tries < TRIES_MAX; tries++, await cluster.time.sleep(1_000)) {
      const at = this.someMember();
      const wasHeard = this.watchLink(at, former);
      const id = await cluster.ask(at, ({ control }) =>
        admit(cluster.mutant?.admitting?.(control!) ?? control!, {
          name,
          peerUrls: [`url of ${name}`],
          idAt,
        }),
      );
      const isHeard = wasHeard();
      if (id instanceof ControlRefusal && id.status !== 'unavailable') return cluster.count('joinsRefused');
      if (typeof id !== 'string') continue;
      require(!isHeard, 'MC6', () => `${name} is replaced although it runs`);
      // A recovery has forgotten an earlier machine with this id.
      if (cluster.hosts.some((host) => host.id === id)) return;
      former?.destroy();
      return await this.begin(
        cluster.addMachine(id, newcomer),
        former === undefined ? 'joins' : 'replacements',
      );
    }
  }

  private async begin(machine: ManagedMachine, what: string): Promise<void> {
    const { cluster } = this;
    const takeKey = (): boolean => {
      machine.setup = cluster.lineage.machine.state(setupModule).setup!;
      const { sealedKey } = machine.setup.members;
      const holder = cluster.hosts.find(
        ({ setup, secrets }) => secrets !== machine.secrets && setup.members.sealedKey === sealedKey,
      );
      machine.secrets.keepPassphrases(holder?.secrets.passphrases ?? []);
      return holder !== undefined;
    };
    // A member welcomes nobody until it has the key of a rotation that has just begun.
    if (!takeKey()) await cluster.insist('MC10', () => (takeKey() ? undefined : 'no member has the new key'));
    // The machine tries the settings before it enters.
    if (machine.cannotStartWith(machine.setup.settings)) return machine.destroy();
    machine.switchOn();
    cluster.count(what);
    await cluster.insist('R21', () => {
      const facts = cluster.factsOf(machine);
      return facts === undefined || (machine.isServing && !isPlainLearner(facts))
        ? undefined
        : `${machine.name} does not finish joining`;
    });
  }

  /**
   * @param meanwhile is called often until `other` is removed
   * @returns a function that tells whether `other` has been a member with a link to `one` all the time since
   */
  private watchLink(
    one: ManagedMachine | undefined,
    other: ManagedMachine | undefined,
    meanwhile = () => {},
  ): () => boolean {
    const { cluster } = this;
    if (one === undefined || other === undefined || cluster.factsOf(other) === undefined) return () => false;
    const { starts } = other;
    const surveys = cluster.tally['autopilot takes a step'];
    let isLinked = true;
    let isOver = false;
    const look = (): void => {
      const isRemoved = cluster.factsOf(other) === undefined;
      isLinked &&= isRemoved || (other.starts === starts && (one === other || one.isLinkedTo(other)));
      if (!isLinked || isOver || isRemoved) return;
      meanwhile();
      cluster.world.queue.after(10, look);
    };
    look();
    return () => {
      isOver = true;
      return isLinked && other.starts === starts && surveys === cluster.tally['autopilot takes a step'];
    };
  }

  /** `synod health --without`. */
  async canDoWithout(machines: readonly ManagedMachine[]): Promise<boolean> {
    const { cluster } = this;
    const without = machines.map(({ id }) => id);
    const failures = await cluster.ask(this.someMember(), async (at) =>
      failuresIn({ survey: await cluster.survey(at), without, ofCapabilities: [] }),
    );
    const isOk = Array.isArray(failures) && failures.length === 0;
    const leavesClients = cluster.listed.some(
      (host) =>
        !machines.includes(host) && !host.isOff && !host.isWitness && !isPlainLearner(cluster.factsOf(host)!),
    );
    cluster.note(`${isOk ? 'may' : 'may not'} do without ${machines.map(({ place }) => `m${place}`)}`);
    return isOk && leavesClients;
  }

  /** If health agrees, the loss of these machines costs nothing (HE2). */
  private async destroy(removesNeighbour = false): Promise<void> {
    const { cluster } = this;
    const { random } = cluster;
    const victims = random.shuffled(this.running).slice(0, random.pick([1, 1, 2]));
    if (!(await this.canDoWithout(victims))) return;
    for (const victim of victims) victim.destroy();
    cluster.count('destroyed');
    if (removesNeighbour) return await this.removeRunning(victims[0]);
    for (const victim of victims)
      await random.pick([
        () => this.join(victim, victim),
        () => this.remove(victim.id),
        () => this.repair(victim),
        async () => {},
      ])();
  }

  private async resize(platform: SetPlatform): Promise<void> {
    const { cluster } = this;
    const { random, time } = cluster;
    for (let missing = 5 - cluster.listed.length; missing > 0; missing--) await this.grow();
    // Two of five members are the majority of a group with three copies.
    const name = random.pick(cluster.living.filter((one) => one !== cluster.everywhere));
    if (name !== undefined) await this.command({ module: 'placements', kind: 'setCopies', name, copies: 3 });
    await time.sleep(random.between(0, 15_000));
    await platform.shrink(name);
  }

  private async loseVolume(platform: SetPlatform): Promise<void> {
    const victim = this.cluster.random.pick(this.running);
    if (!(await this.canDoWithout([victim]))) return;
    victim.destroy();
    await platform.replaceVolume(victim, () => this.join(victim, victim));
  }

  /** The machine has lost its journal, and asks for a new id. */
  private async repair(damaged: ManagedMachine): Promise<void> {
    const { cluster } = this;
    const role = cluster.factsOf(damaged);
    for (let tries = 0; tries < TRIES_MAX && role !== undefined; tries++, await cluster.time.sleep(1_000)) {
      const verdict = await cluster.ask(this.someMember(), ({ control, life }) =>
        grantRepair(control!, { clusterId: life!.service.clusterId, memberId: damaged.id, needsNewId: true }),
      );
      if (verdict === undefined || !('kind' in verdict) || verdict.kind === 'later') continue;
      if (verdict.kind === 'granted')
        await this.begin(cluster.addMachine(verdict.memberId, damaged), 'repairs');
      return;
    }
  }

  /** By mistake, or because the machine is switched off and taken for dead. */
  private async joinUnderTakenName(): Promise<void> {
    const former = this.cluster.random.pick(this.cluster.listed);
    await this.join(former, former);
  }

  /** `synod member remove`. */
  async remove(id: string, at = this.someMember()): Promise<string | undefined> {
    this.cluster.note(`removes ${id}`);
    const result = await this.cluster.ask(
      at,
      ({ life }) =>
        new Promise<{ readonly kind: string }>((complete) =>
          life!.service.removeMember(id, { complete }, MEMBER_CALLER),
        ),
    );
    // The answer of `--without` holds only while no other removal is under way.
    if (result === undefined) await this.cluster.time.sleep(REMOVAL_MS_MAX);
    return result && 'kind' in result ? result.kind : undefined;
  }

  /** Trusts the guard of the removal (GR5), and destroys the machine as soon as the answer allows it. */
  private async removeRunning(dead?: ManagedMachine): Promise<void> {
    const { cluster } = this;
    const groups = [undefined, ...cluster.living].map((name) => cluster.votersOf(name));
    const neighbours = groups.filter((voters) => dead !== undefined && voters.includes(dead)).at(-1);
    const victim = cluster.random.pick((neighbours ?? cluster.listed).filter(({ isOff }) => !isOff));
    const at = cluster.random.pick(cluster.serving.filter((host) => host !== victim));
    if (victim === undefined || at === undefined || cluster.listed.length <= 3) return;
    const harmed = this.groupHarmedWithout(victim);
    let staysHarmed = harmed !== undefined;
    const wasHeard = this.watchLink(at, victim, () => {
      staysHarmed &&= harmed === this.groupHarmedWithout(victim);
    });
    const result = await this.remove(victim.id, at);
    if (!wasHeard()) return;
    const isRemoved = cluster.factsOf(victim) === undefined;
    require(!isRemoved || !staysHarmed, 'GR5', () =>
      `m${victim.place} is removed, although ${harmed} has no majority without it`);
    if (harmed !== undefined) cluster.count('removalsRefused');
    if (result !== 'membersChanged') return;
    cluster.count('removed');
    victim.destroy();
  }

  /** A placed group with its edition. */
  private groupHarmedWithout(victim: ManagedMachine): string | undefined {
    const { cluster } = this;
    const placements = cluster.living.flatMap(
      (name) => cluster.lineage.machine.state(placementsModule).of(name) ?? [],
    );
    const harmed = placements.find(({ name, stage, hosts }) => {
      const left = cluster.votersOf(name).filter((host) => host !== victim && host.state !== 'broken');
      return (
        stage === 'settled' &&
        hosts.includes(victim.id) &&
        hosts.length === 3 &&
        left.length < majoritySize(hosts.length)
      );
    });
    return harmed && `${harmed.name} in edition ${harmed.edition}`;
  }

  /** Switches a machine off for the time of another operation. */
  private async maintain(
    meanwhile = this.cluster.random.pick([
      this.drain,
      this.changeSettings,
      this.changeGroups,
      this.joinUnderTakenName,
    ]),
  ): Promise<void> {
    const { cluster } = this;
    const machine = cluster.random.pick(this.running);
    if (!(await this.canDoWithout([machine]))) return;
    machine.switchOff();
    await meanwhile.call(this);
    await cluster.time.sleep(cluster.random.skewed(100, 10_000));
    machine.switchOn();
  }

  private async drain(): Promise<void> {
    const { lineage, random, listed } = this.cluster;
    const member = random.pick(listed).id;
    const isDrained = !lineage.machine.state(placementsModule).isDrained(member);
    await this.command({ module: 'placements', kind: 'drain', member, isDrained });
  }

  private async changeGroups(): Promise<void> {
    const { cluster } = this;
    const { random } = cluster;
    const placeable = cluster.living.filter((name) => name !== cluster.everywhere);
    const name = random.pick(placeable);
    if (name === undefined || (placeable.length < GROUPS_MAX && random.chance(0.5))) cluster.addGroup();
    else if (placeable.length > 1 && random.chance(0.3))
      await this.command({ module: 'placements', kind: 'drop', name });
    else
      await this.command({ module: 'placements', kind: 'setCopies', name, copies: random.pick([0, 3, 5]) });
  }

  /** `synod config set`, which is interrupted as soon as the change is stored (MC9). */
  private async changeSettings(): Promise<void> {
    const { cluster } = this;
    const { random } = cluster;
    const change = random.pick<ClusterSettings>([
      { quota: `${cluster.nowMs}` },
      { quota: `${cluster.nowMs}` },
      { breaks: 'all' },
      { breaks: random.pick(cluster.listed).name },
      { voters: random.pick(['3', '5']) },
    ]);
    cluster.note(`sets ${JSON.stringify(change)}`);
    await cluster.ask(this.someMember(), async ({ control, life }) => {
      const { setup } = life!.machine.state(setupModule);
      if (setup === undefined) return undefined;
      const settings = { ...setup.settings, ...change };
      await trySettings(control!.ports, settings);
      return await submit(life!, {
        module: 'setup',
        kind: 'replaceSetup',
        setup: { ...setup, settings, version: setup.version + 1 },
      });
    });
  }

  private async loseMajority(): Promise<void> {
    const { cluster } = this;
    const { random } = cluster;
    const voters = cluster.votersOf(random.pick([undefined, ...cluster.living]));
    await recoverWithout(
      cluster,
      random.shuffled(voters).slice(0, random.whole(majoritySize(voters.length), voters.length)),
    );
  }

  /** A host of a group is off while another one hands its copy on. Then the hosts that are up to date are lost. */
  private async loseCurrentHosts(): Promise<void> {
    const { cluster } = this;
    const { random, time } = cluster;
    const name = random.pick(cluster.living.filter((one) => one !== cluster.everywhere));
    const [laggard, former] = random.shuffled(cluster.votersOf(name));
    if (former === undefined || !(await this.canDoWithout([laggard!]))) return;
    laggard!.switchOff();
    const writer = cluster.writers.find((one) => one.name === name)!;
    await time.sleep(random.between(0, 3_000));
    await Promise.all(Array.from({ length: random.below(BURST_MAX) }, () => writer.write(former)));
    await this.command({ module: 'placements', kind: 'drain', member: former.id, isDrained: true });
    await time.sleep(random.between(0, 10_000));
    await recoverWithout(
      cluster,
      cluster.votersOf(name).filter((host) => host !== laggard && host !== former),
    );
    await this.command({ module: 'placements', kind: 'drain', member: former.id, isDrained: false });
  }
}
