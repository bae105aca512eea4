/** Faults that kill, pause or slow down the members' processes. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../cluster/member.ts';
import type { Fault, Scene } from './fault.ts';

export const PROCESS_FAULTS: readonly Fault[] = [
  onVictims('kill', killAndStart),
  {
    name: 'kill-all',
    async run(scene) {
      const { members } = scene.cluster;
      scene.say(`${members}`);
      await Promise.all(members.map((member) => killAndStart(member, { ...scene, durationMs: 0 })));
      return true;
    },
  },
  onVictims('pause', (member, { durationMs }) => pause(member, durationMs)),
  onVictims('pause-kill', async (member, scene) => {
    member.life.signal('SIGSTOP');
    await sleep(scene.durationMs);
    await killAndStart(member, { ...scene, durationMs: 0 });
  }),
  // Throttles like a small CPU quota. Busy loops would also starve the clients and everything else on the machine.
  onVictims('starve', async (member, { random, durationMs }) => {
    const endMs = performance.now() + durationMs;
    while (performance.now() < endMs) {
      await pause(member, random.skewed(50, 700));
      await sleep(random.whole(2, 15));
    }
  }),
  onVictims('block-loop', ({ life }, { durationMs }) => life.blockLoop(durationMs)),
  {
    name: 'small-heap',
    async run({ cluster, victim, random, durationMs, say }) {
      const mebibytes = random.whole(20, 48);
      say(`${victim} gets ${mebibytes} MiB`);
      await victim.life.kill();
      const life = victim.start({
        NODE_OPTIONS: `--max-old-space-size=${mebibytes} --max-semi-space-size=1`,
      });
      life.excuse(/out of memory/);
      // The member may be too busy collecting garbage to ever serve.
      await cluster.watchdog.until(`${victim} to start`, () => !life.isRunning || life.hasLogged(/./));
      await sleep(durationMs);
      await life.kill();
      victim.start();
      return true;
    },
  },
];

export const OBSERVER_FAULTS: readonly Fault[] = [
  onObserver('observer-kill', killAndStart),
  onObserver('observer-pause', (observer, { durationMs }) => pause(observer, durationMs)),
  onObserver('observer-lose-disk', async (observer) => {
    await observer.life.kill();
    await observer.deleteData();
    await observer.start().untilReadyOrEnded();
  }),
];

function onObserver(name: string, hit: (observer: Member, scene: Scene) => Promise<unknown>): Fault {
  const { run } = onVictims(name, hit);
  return { name, run: (scene) => run({ ...scene, victims: [scene.random.pick(scene.cluster.observers)] }) };
}

function onVictims(name: string, hit: (member: Member, scene: Scene) => Promise<unknown>): Fault {
  return {
    name,
    async run(scene) {
      scene.say(`${scene.victims} for ${scene.durationMs} ms`);
      await Promise.all(scene.victims.map((member) => hit(member, scene)));
      return true;
    },
  };
}

async function pause({ life }: Member, durationMs: number): Promise<void> {
  life.signal('SIGSTOP');
  await sleep(durationMs);
  life.signal('SIGCONT');
}

/** Sometimes kills the member a second time, while it catches up. */
async function killAndStart(member: Member, { cluster, random, durationMs }: Scene): Promise<void> {
  const secondKillMs = random.chance(0.25) ? random.below(300) : undefined;
  await member.life.kill();
  await sleep(durationMs);
  const life = member.start();
  if (secondKillMs === undefined) return;
  await cluster.watchdog.until(`${member} to read its journal`, () =>
    life.hasLogged(/recovered the journal/),
  );
  await sleep(secondKillMs);
  await life.kill();
  member.start();
}
