/** An operator runs a managed cluster under faults, with the production code that operates it. Its parts are in ../operations. */

import type { ReplicaStatus } from '@synod/consensus';
import { groupsModule, isPlainLearner, placementsModule } from '@synod/coordination';
import { needsRestart } from '@synod/coordination/control/managed/rolling-settings.ts';
import { type ClusterSettings, setupModule } from '@synod/coordination/setup/setup-module.ts';
import { PARTIAL_LINK_KINDS } from '../faults/fault.ts';
import { require } from '../model/rule-broken.ts';
import { tryClocks } from '../operations/clock-trial.ts';
import { tryHealth, watchHealth } from '../operations/health-trials.ts';
import { firstSetup } from '../operations/managed-machine.ts';
import { OperatedCluster } from '../operations/operated-cluster.ts';
import { OPERATION_MUTANTS } from '../operations/operation-mutants.ts';
import { Operator } from '../operations/operator.ts';
import { whoLags } from '../run/convergence.ts';
import { PASSING_FAULTS, sumOf, type WorldKind } from '../run/world-kind.ts';

export const operationsWorld: WorldKind = {
  mutants: OPERATION_MUTANTS,
  faults: [...PASSING_FAULTS, ...PARTIAL_LINK_KINDS, 'crashAll', 'slow', 'slowDisk'],
  membersMin: 3,
  open(options, settle) {
    const cluster = new OperatedCluster(options, settle);
    return {
      world: cluster.world,
      run: () => cluster.time.until(run(cluster)),
      tally: () => ({ ...cluster.tally, operations: sumOf(cluster.writers, ({ answers }) => answers) }),
    };
  },
};

async function run(cluster: OperatedCluster): Promise<void> {
  const { world, time } = cluster;
  const operator = new Operator(cluster);
  await found(cluster, operator);
  time.watch(watchHealth(cluster));
  const { faultsMs } = world.shape;
  world.injector.plan(world.faults);
  const healed = time.sleep(faultsMs).then(() => {
    world.trace.note('everything heals');
    cluster.healedMs = cluster.nowMs;
    world.injector.heal();
    for (const server of world.servers) server.start();
  });
  await Promise.all([operator.operate(cluster.nowMs + faultsMs), healed]);
  await cluster.insist('HE2', () => whichHasNoLeader(cluster));
  await cluster.insist('R21', async () => (await operator.tidyUp()) ?? (await whatIsUnderWay(cluster)));
  await cluster.insist('MC9', () => whoLacksSettings(cluster));
  await cluster.insist('R21', async () => (await whatIsUnderWay(cluster)) ?? whoDiffers(cluster));
  await tryHealth(cluster);
  await tryClocks(cluster);
}

/** Without faults. */
async function found(cluster: OperatedCluster, operator: Operator): Promise<void> {
  const { world, random, hosts } = cluster;
  const spares = random.pick([0, 0, 1, 2, 3]);
  const settings: ClusterSettings = {
    ...(spares > 0 && { voters: `${hosts.length}` }),
    'autopilot-dead-after': `${random.pick([5_000, 20_000, 300_000])}`,
  };
  for (const machine of hosts) Object.assign(machine, { setup: firstSetup(settings) }).start();
  cluster.addGroup(cluster.everywhere);
  cluster.healedMs = 0;
  await operator.command({ module: 'setup', kind: 'replaceSetup', setup: firstSetup(settings) });
  if (world.observers.length > 0)
    await operator.command({ module: 'observers', kind: 'begin', generation: 1 });
  for (const observer of world.observers) Object.assign(observer, { around: world.parts }).start();
  for (let left = spares; left > 0; left--) await operator.grow();
  for (let left = random.whole(1, 3); left > 0; left--) cluster.addGroup();
  cluster.healedMs = Number.POSITIVE_INFINITY;
}

/** The operator has recovered from each disaster, and has destroyed other machines only when health or a guard allowed that. */
function whichHasNoLeader(cluster: OperatedCluster): string | undefined {
  for (const host of cluster.listed) host.switchOn();
  const leaderless = [undefined, ...cluster.living].filter((name) => leaderOf(cluster, name) === undefined);
  return leaderless.length === 0 ? undefined : `group ${leaderless[0] ?? 0} has no leader`;
}

function leaderOf({ hosts }: OperatedCluster, name: string | undefined): ReplicaStatus | undefined {
  return hosts
    .flatMap((host) => (host.isLost ? [] : (host.memberOf(name)?.replica.status() ?? [])))
    .find(({ role }) => role === 'leader');
}

async function whatIsUnderWay(cluster: OperatedCluster): Promise<string | undefined> {
  const { directory } = cluster.lineage.machine;
  const [leaving] = directory.leaving();
  if (leaving !== undefined) return `${leaving.name} is not gone`;
  const idle = cluster.listed.find((host) => !host.isServing || isPlainLearner(cluster.factsOf(host)!));
  if (idle !== undefined) return `m${idle.place} does not serve`;
  const leader = cluster.listed.find(({ life, id }) => life?.knownLeader === id);
  const view = await cluster.ask(leader, ({ control }) => control!.placer.look());
  if (view === undefined || !('step' in view)) return 'group 0 has no leader';
  if (view.step !== undefined) return `the planner says ${JSON.stringify(view.step)}`;
  for (const name of [undefined, ...cluster.living]) {
    const voters = cluster.votersOf(name);
    const status = leaderOf(cluster, name);
    if (status === undefined) return `group ${name ?? 0} has no leader`;
    const isAsWanted =
      voters.length === status.membership.voters.length &&
      voters.every(({ id }) => status.membership.voters.includes(id));
    if (!isAsWanted || status.changingMembership)
      return `group ${name ?? 0} has the voters ${status.membership.voters}`;
  }
  return undefined;
}

/** A setting may stay if it breaks only members that were away during the change, and no majority. */
function whoLacksSettings(cluster: OperatedCluster): string | undefined {
  const { settings } = cluster.lineage.machine.state(setupModule).setup!;
  if (settings['breaks'] === 'all') return 'the cluster has a setting that no member can start with';
  const behind = cluster.listed.find(
    (host) =>
      needsRestart(host.setup.settings, settings) &&
      (host.settings?.failure === undefined || host.settings.takesBack !== undefined),
  );
  return behind && `m${behind.place} does not run with the settings ${JSON.stringify(settings)}`;
}

/** Every host must have the state of its group's lineage, and no other member may have a store. */
function whoDiffers(cluster: OperatedCluster): string | undefined {
  const { machine } = cluster.lineage;
  const lagging = whoLags(cluster.world.observers, machine.appliedIndex);
  if (lagging !== undefined) return lagging;
  const compared: { title: string; own: typeof machine; truth: typeof machine }[] = [];
  for (const { name, lineage, title } of cluster.writers)
    for (const host of cluster.listed) {
      const isDropped = name !== undefined && machine.state(groupsModule).isDropped(name);
      const placement = name === undefined ? undefined : machine.state(placementsModule).of(name);
      const own = host.memberOf(name)?.machine;
      if (isDropped || placement?.hosts.includes(host.id) === false) {
        if (host.stores.get(name!)?.backend !== undefined)
          return `m${host.place} still has a store of ${title}`;
      } else if (own?.appliedIndex !== lineage.machine.appliedIndex || !own.isAtRest)
        return `m${host.place} lags in ${title}`;
      else compared.push({ title: `m${host.place} in ${title}`, own, truth: lineage.machine });
    }
  for (const { place, life } of cluster.world.observers)
    compared.push({ title: `m${place}`, own: life!.machine, truth: machine });
  for (const { title, own, truth } of compared)
    require(own.stateHash() === truth.stateHash(), 'S1', () =>
      `${title} has a state that the committed log does not give`);
  return undefined;
}
