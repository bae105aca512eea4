/** Changes of the members, and restarts in the way that an operator does them. */
import { setTimeout as sleep } from 'node:timers/promises';
import { SHIPPED_MODULES } from '@synod/coordination';
import { untilSpare } from '../cluster/health.ts';
import { THIS_RELEASE } from '../cluster/member.ts';
import type { Fault, Scene } from './fault.ts';

const MEMBERS_MIN = 3;

/** Runs only once, because a cluster cannot return to the earlier release. */
export const UPGRADE: Fault = {
  name: 'upgrade',
  needs: 'release',
  async run(scene) {
    await restartInTurn(scene);
    await scene.cluster.fromEach(
      'reach the new cluster version',
      async (member) => (await member.metric('synod_cluster_version')) === SHIPPED_MODULES.version,
    );
    return true;
  },
};

/** Begins each round. Each question but the first comes while a new member starts and gets its data. */
export const DESTROY: Fault = {
  name: 'destroy',
  async run({ cluster, victim, random, say }) {
    const others = random.shuffled(cluster.members.filter((member) => member !== victim));
    const victims = [victim, ...others.slice(0, random.pick([1, 1, 2]))];
    const slowness = random.chance(0.5)
      ? { delayMs: random.whole(5, 40), bytesPerMs: random.whole(1_000, 5_000) }
      : undefined;
    say(
      `${victims} in turn${slowness ? `, over links of ${slowness.delayMs} ms and ${slowness.bytesPerMs} kB/s` : ''}`,
    );
    cluster.proxy.slowness = slowness;
    for (const member of victims) {
      await untilSpare(cluster, member);
      say(`health says yes, and ${member} is destroyed`);
      await member.life.kill();
      await member.deleteData();
      await cluster.remove(member);
      const successor = await cluster.startNew(member.machine, { isLearner: false });
      cluster.members = [...cluster.members, successor];
      say(`a new ${successor} starts`);
    }
    await cluster.untilAllVote();
    cluster.proxy.slowness = undefined;
    return true;
  },
};

export const MEMBERSHIP_FAULTS: readonly Fault[] = [
  UPGRADE,
  DESTROY,
  { name: 'rolling-restart', run: restartInTurn },
  {
    name: 'replace',
    async run({ cluster, victim, say }) {
      await untilSpare(cluster, victim);
      say(`${victim} dies for good`);
      await victim.life.kill();
      await cluster.replace(victim);
      return true;
    },
  },
  {
    name: 'add-member',
    async run(scene) {
      if (scene.cluster.members.length === scene.cluster.machines.length) await remove(scene);
      await add(scene);
      return true;
    },
  },
  {
    name: 'remove-member',
    async run(scene) {
      if (scene.cluster.members.length === MEMBERS_MIN) await add(scene);
      await remove(scene);
      return true;
    },
  },
];

async function restartInTurn({ cluster, random, durationMs, say }: Scene): Promise<boolean> {
  for (const member of random.shuffled(cluster.members)) {
    say(`${member}`);
    await member.life.stop();
    member.release = THIS_RELEASE;
    await member.start().untilReadyOrEnded();
    await sleep(durationMs / cluster.members.length);
  }
  return true;
}

async function add({ cluster, random, say }: Scene): Promise<void> {
  const free = cluster.machines.find((one) => !cluster.members.some(({ machine }) => machine === one))!;
  const isLearner = random.chance(0.5);
  say(`${free.name} joins as a ${isLearner ? 'learner' : 'voter'}`);
  await cluster.add(free, { isLearner });
}

/** Spares the member with the small disk, which `disk-full` needs. */
async function remove({ cluster, victim, say }: Scene): Promise<void> {
  const member = [victim, ...cluster.members].find(({ machine }) => !machine.hasSmallDisk)!;
  say(`${member} leaves`);
  await cluster.remove(member);
}
