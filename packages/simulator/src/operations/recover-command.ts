/** A disaster, and then `synod recover` as the manual tells it: start all survivors, and run the command until it succeeds. */
import { isPlainLearner, placementsModule } from '@synod/coordination';
import { ControlRefusal } from '@synod/coordination/control/ports.ts';
import {
  isForced,
  type RecoveryPlan,
  summaryOf,
} from '@synod/coordination/control/recovery/recovery-plan.ts';
import type { ManagedMachine } from './managed-machine.ts';
import type { OperatedCluster } from './operated-cluster.ts';

/** Machines that were only switched off come back at most this long after the first order (RC3). */
const RETURN_MS_MAX = 3_000;
/** A leader takes a member for alive at most this long after its loss. */
const NOTICED_MS = 4_000;

export async function recoverWithout(
  cluster: OperatedCluster,
  victims: readonly ManagedMachine[],
): Promise<void> {
  const recovery = new Recovery(cluster);
  if (!recovery.canLose(victims)) return;
  cluster.note(`loses ${victims.map(({ place }) => `m${place}`)}`);
  for (const machine of victims) recovery.lose(machine);
  await recovery.run();
}

class Recovery {
  private readonly cluster: OperatedCluster;
  private readonly victims: ManagedMachine[] = [];
  private readonly givenUp = new Set<string>();
  /** How often a second operator still runs the command at the same time (RC5). */
  private rivalRuns: number;

  constructor(cluster: OperatedCluster) {
    this.cluster = cluster;
    this.rivalRuns = cluster.random.pick([0, 0, 5]);
  }

  /** A survivor must serve clients, and know that it does. Otherwise only a backup helps. */
  canLose(victims: readonly ManagedMachine[]): boolean {
    return this.survivors.some((host) => {
      const own = host.life?.machine.directory.member(host.id);
      return !victims.includes(host) && !host.isWitness && own?.name && !isPlainLearner(own);
    });
  }

  lose(machine: ManagedMachine): void {
    this.victims.push(machine);
    if (this.cluster.random.chance(0.5)) machine.destroy();
    else machine.switchOff();
  }

  async run(): Promise<void> {
    const { cluster } = this;
    const { random, time } = cluster;
    for (const machine of this.survivors) machine.switchOn();
    cluster.onOrdered = () => {
      cluster.onOrdered = undefined;
      const lost = cluster.hosts.filter(({ id }) => !cluster.agreed!.survivors.some((one) => one.id === id));
      for (const machine of lost) machine.isLost = true;
      void time.sleep(random.between(0, RETURN_MS_MAX)).then(() => this.letVictimsReturn());
    };
    await time.sleep(random.skewed(10, 5_000));
    await cluster.insist('RC5', async () => {
      const [missing, ofRival] = await Promise.all([
        this.attempt(),
        this.rivalRuns-- > 0 ? time.sleep(random.skewed(0, 300)).then(() => this.attempt()) : undefined,
      ]);
      return missing ?? ofRival;
    });
    // A move may just now hand a group to the lost machines. Then health asks for another run.
    const placements = cluster.lineage.machine.state(placementsModule);
    if (cluster.living.some((name) => (placements.of(name)?.stage ?? 'settled') !== 'settled')) {
      await time.sleep(NOTICED_MS);
      await cluster.insist('RC5', () => this.attempt());
    }
    if (cluster.onOrdered === undefined) cluster.count('recoveries');
    cluster.onOrdered = undefined;
    cluster.agreed = undefined;
    this.letVictimsReturn();
  }

  private get survivors(): ManagedMachine[] {
    return this.cluster.listed.filter(
      (host) => host.state !== 'broken' && !host.isLost && !this.victims.includes(host),
    );
  }

  private letVictimsReturn(): void {
    for (const machine of this.victims) machine.switchOn();
  }

  /** One run of the command. Resolves to why it has not succeeded. */
  private async attempt(): Promise<string | undefined> {
    const { cluster } = this;
    const at = cluster.random.pick(this.survivors.filter(({ isWitness }) => !isWitness));
    const givenUp = [...this.givenUp];
    const plan = await cluster.ask(at, ({ coordinator }) => coordinator!.plan(givenUp));
    if (plan === undefined || plan instanceof ControlRefusal)
      return `recover makes no plan: ${plan?.message}`;
    const absent = this.survivors.find(({ id }) => !plan.survivors.some((one) => one.id === id));
    if (absent !== undefined) return `recover does not reach m${absent.place}`;
    if (plan.obstacles.length > 0) return this.follow(plan);
    if (plan.groups.some(isForced)) {
      cluster.agreed = plan;
      cluster.note(`agrees to ${summaryOf(plan)}`);
      const done = await cluster.ask(at, ({ coordinator }) =>
        coordinator!.carryOut(givenUp, summaryOf(plan)),
      );
      return `recover still has work: ${done instanceof ControlRefusal ? done.message : summaryOf(plan)}`;
    }
    const progress = await cluster.ask(at, ({ coordinator }) => coordinator!.progress(plan.survivors));
    const isDone =
      progress !== undefined && 'busy' in progress && progress.busy.length + progress.down.length === 0;
    return isDone ? undefined : `recover waits for ${JSON.stringify(progress)}`;
  }

  /** Does what the obstacles advise, as far as that needs no lost machine. */
  private follow({ obstacles, groups }: RecoveryPlan): string {
    const advice = obstacles.join(' ');
    for (const [, name] of advice.matchAll(/--give-up-groups=(\w+)/g)) this.givenUp.add(name!);
    for (const name of this.givenUp)
      if (!groups.some(({ group }) => group.name === name)) this.givenUp.delete(name);
    const stopped = this.survivors.find(({ name }) => advice.includes(`Stop ${name} or the others`));
    if (stopped !== undefined && this.canLose([stopped])) this.lose(stopped);
    return `recover refuses: ${advice}`;
  }
}
