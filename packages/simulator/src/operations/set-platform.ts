/** Does to a set what Kubernetes does: it ends several machines at once, lowers the size, and starts a machine whose volume is lost. */
import { majoritySize } from '@synod/consensus';
import { type MemberFacts, placementsModule } from '@synod/coordination';
import {
  ALL_STOP_MS,
  removeSurplus,
  type SetShape,
  SetStop,
} from '@synod/coordination/control/managed/set-departure.ts';
import { type Greeting, SetEntry } from '@synod/coordination/control/managed/set-entry.ts';
import { require } from '../model/rule-broken.ts';
import type { ManagedMachine } from './managed-machine.ts';
import type { OperatedCluster } from './operated-cluster.ts';

const LOOK_MS = 500;
/** Then the platform kills a machine that was asked to stop. */
export const GRACE_MS = 60_000;
const NO_SURPLUS: SetShape = { size: 1, numberOf: () => 0 };

export class SetPlatform {
  private readonly cluster: OperatedCluster;

  constructor(cluster: OperatedCluster) {
    this.cluster = cluster;
  }

  /** MS3. As a rolling update and the drain of a node at the same time. */
  async restartSeveral(): Promise<void> {
    const { cluster } = this;
    const { random, time } = cluster;
    const away = new Set<ManagedMachine>();
    const restart = async (machine: ManagedMachine): Promise<void> => {
      const askedMs = cluster.nowMs;
      const hasTurn = (await this.untilMayStop(machine)) && machine.isServing;
      // A later stop may be right without a majority, because a fault may have cut the machine off.
      if (hasTurn && cluster.nowMs - askedMs < ALL_STOP_MS) away.add(machine);
      const voters = cluster.votersOf(undefined);
      const left = voters.filter((voter) => !away.has(voter));
      require(!away.has(machine) ||
        voters.length < 3 ||
        left.length >= majoritySize(voters.length), 'MS3', () =>
        `${voters.length - left.length} of ${voters.length} voters stop at once`);
      if (machine.isOff) return;
      machine.switchOff();
      cluster.count('setStops');
      await time.sleep(random.skewed(100, 10_000));
      away.delete(machine);
      machine.switchOn();
    };
    const machines = random.shuffled(cluster.serving).slice(0, random.whole(2, 3));
    cluster.note(`asks ${machines.map(({ place }) => `m${place}`)} to stop`);
    await Promise.all(machines.map(restart));
  }

  /** MS4. The surplus machines host this group, and may be down from the start. Each loses its disk as soon as the cluster has let it go. */
  async shrink(group: string | undefined): Promise<void> {
    const { cluster } = this;
    const { random, time } = cluster;
    const count = Math.min(random.pick([1, 2, 2]), cluster.serving.length - 2, cluster.listed.length - 3);
    if (count <= 0) return;
    const hosts = cluster.votersOf(group);
    const surplus = random.shuffled(cluster.serving.filter((host) => hosts.includes(host))).slice(0, count);
    const numberOf = ({ id }: MemberFacts): number => 1 + surplus.findIndex((machine) => machine.id === id);
    const shape = { size: 1, numberOf };
    const down = random.chance(0.5) ? surplus : [];
    cluster.note(
      `shrinks the set by ${surplus.map(({ place }) => `m${place}`)}${down.length > 0 ? ', which are down' : ''}`,
    );
    for (const machine of down) machine.switchOff();
    const { directory } = cluster.lineage.machine;
    const placement = group && cluster.lineage.machine.state(placementsModule).of(group);
    const isStalled = placement && placement.stage === 'settled' && 2 * down.length > placement.hosts.length;
    const mayGo = (machine: ManagedMachine): boolean =>
      directory.standing(machine.id) === 'gone' || (down.includes(machine) && !directory.member(machine.id));
    const stop = async (machine: ManagedMachine): Promise<void> => {
      require(!(await this.untilMayStop(machine, shape)) || mayGo(machine), 'MS4', () =>
        `m${machine.place} stops before it has handed over its data`);
    };
    const stops = Promise.all(surplus.map(stop));
    time.watch(stops);
    for (const endMs = cluster.nowMs + GRACE_MS; cluster.nowMs < endMs && !surplus.every(mayGo); ) {
      const leader = cluster.serving.find(({ life, id }) => life?.knownLeader === id);
      await cluster.ask(leader, ({ control }) =>
        removeSurplus(cluster.mutant?.shrinking?.(control!) ?? control!, shape),
      );
      await time.sleep(LOOK_MS);
    }
    await stops;
    require(!isStalled || !down.some(mayGo), 'MS4', () =>
      `a member is removed, although ${group} has no majority without it`);
    for (const machine of surplus) {
      machine.switchOff();
      if (!mayGo(machine)) machine.switchOn();
      else {
        machine.destroy();
        cluster.count('setRemovals');
      }
    }
  }

  /** MS1. The new machine has the number 0, and may reach nobody at first. */
  async replaceVolume(lost: ManagedMachine, join: () => Promise<void>): Promise<void> {
    const { cluster } = this;
    const machines = [lost, ...cluster.listed.filter((machine) => machine !== lost)];
    const cutOffUntilMs = cluster.nowMs + cluster.random.pick([0, 5_000]);
    const greet = async (number: number): Promise<Greeting> => {
      const { state, isPaused, isServing } = machines[number]!;
      const answers = state === 'up' && !isPaused && cluster.nowMs >= cutOffUntilMs;
      const greeting = { number, state: answers ? (isServing ? 'serving' : 'used') : 'silent' } as const;
      return cluster.mutant?.greeting?.(greeting) ?? greeting;
    };
    const entry = new SetEntry({
      ...{ number: 0, wasRemoved: false, restores: false, greet, join },
      size: async () => machines.length,
      hasHadCluster: async () => false,
      found: async () => require(machines.length === 1, 'MS1', () => `${lost.name} founds a second cluster`),
    });
    await cluster.insist('MS1', async () => {
      const wait = await entry.step();
      return wait && `${lost.name} waits: ${JSON.stringify(wait)}`;
    });
    cluster.count('setEntries');
  }

  /** Resolves to false if the process ends first, or the grace period does. */
  async untilMayStop(machine: ManagedMachine, shape = NO_SURPLUS): Promise<boolean> {
    const { cluster } = this;
    const { settings } = machine;
    if (settings === undefined) return false;
    const stop = new SetStop(settings);
    const endMs = cluster.nowMs + GRACE_MS;
    while (machine.settings === settings && cluster.nowMs < endMs) {
      const { control, life, isServing } = machine;
      if (life !== undefined && !machine.isPaused) {
        const look = stop.look(control!, shape, isServing);
        cluster.time.watch(look);
        const wait = await Promise.race([look, cluster.time.sleep(endMs - cluster.nowMs).then(() => 'late')]);
        if (wait === undefined) return machine.settings === settings;
      }
      await cluster.time.sleep(LOOK_MS * cluster.random.between(1, 2));
    }
    return false;
  }
}
