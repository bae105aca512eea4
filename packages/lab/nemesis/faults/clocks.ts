/** Wrong clocks, by libfaketime. Each fault takes effect if the member itself reads a wrong time. */
import { renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { findLibfaketime } from '../cluster/abilities.ts';
import type { ClockReading } from '../cluster/preload.ts';
import type { Fault, Scene } from './fault.ts';

/** libfaketime reads its file again after at most this time. */
const REREAD_MS = 2_000;
const ERROR_MS_MIN = 500;

export const CLOCK_FAULTS: readonly Fault[] = [
  {
    name: 'clock-jump',
    needs: 'faketime',
    run(scene) {
      const offset = scene.random.pick(['+', '-']) + scene.random.pick(['30', '2h', '400d']);
      scene.say(`the time of day of ${scene.victim} jumps by ${offset}`);
      return falsify(scene, 'wallMs', { first: '+0', later: offset });
    },
  },
  monotonic('clock-leap', ({ random }) => ({ first: '+0', later: `+${random.pick([3, 20, 600])}` })),
  monotonic('clock-rate', ({ random }) => {
    const speed = `+0 x${random.pick([0.3, 0.7, 1.5, 3])}`;
    return { first: speed, later: speed };
  }),
];

/** In the syntax of libfaketime: the clock at the member's start, and once it serves. */
interface FakeTimes {
  readonly first: string;
  readonly later: string;
}

function monotonic(name: string, choose: (scene: Scene) => FakeTimes): Fault {
  return {
    name,
    needs: 'faketime',
    async run(scene) {
      const times = choose(scene);
      scene.say(`all clocks of ${scene.victim} run at ${times.later}`, { clocksWrong: true });
      const tookEffect = await falsify(scene, 'monotonicMs', times);
      // The next leader may still commit an expiry that the victim proposed.
      await scene.cluster.untilHealthy();
      scene.say('the clocks are right again', { clocksWrong: false });
      return tookEffect;
    },
  };
}

async function falsify(scene: Scene, clock: keyof ClockReading, times: FakeTimes): Promise<boolean> {
  const { cluster, victim, random } = scene;
  const file = join(cluster.directory, 'faketime');
  writeFileSync(file, times.first);
  await victim.life.stop();
  const life = victim.start({
    LD_PRELOAD: findLibfaketime()!,
    FAKETIME_TIMESTAMP_FILE: file,
    FAKETIME_CACHE_DURATION: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: clock === 'wallMs' ? '1' : '0',
  });
  await life.untilReadyOrEnded();
  // The leader's clock is the one that ends leases.
  if (random.chance(0.7)) await cluster.moveLeaderTo(victim);
  const offsetMs = async (): Promise<number> => (await life.blockLoop(0))[clock] - performance.now();
  const beforeMs = await offsetMs();
  writeFileSync(`${file}.next`, times.later);
  renameSync(`${file}.next`, file);
  await sleep(REREAD_MS + scene.durationMs);
  const errorMs = (await offsetMs()) - beforeMs;
  await life.kill();
  victim.start();
  return Math.abs(errorMs) > ERROR_MS_MIN;
}
