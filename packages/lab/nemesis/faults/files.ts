/**
 * Damage to one member's files between two of its lives. The member must repair itself, and the fault takes effect if the member
 * reports damage. Only a wiped member needs an operator.
 */
import { execFile } from 'node:child_process';
import { globSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { SeededRandom } from '@synod/simulator/random/seeded-random.ts';
import { removeData } from '../../harness/remove-data.ts';
import { untilSpare, untilWhole } from '../cluster/health.ts';
import type { Fault, Scene } from './fault.ts';

const STORE = 'state.lmdb';
const JOURNAL = 'journal/*.log';
/** The directory `journal` has the segments of all groups. A group other than 0 goes down before the member repairs itself. */
const DAMAGE_REPORT = /found damage:|cannot repair itself|"reason":"it cannot be opened: .*journal/;
/** Peers recognize an old copy only if it is more than a second old. */
const COPY_AGE_MS_MIN = 2_000;

export const FILE_FAULTS: readonly Fault[] = [
  damaging('file-cut', (bytes, offset) => bytes.subarray(0, offset)),
  damaging('file-flip', (bytes, offset, random) => {
    bytes[offset]! ^= 1 << random.below(8);
    return bytes;
  }),
  damaging('file-zero', (bytes, offset, random) =>
    bytes.fill(0, offset, Math.min(bytes.length, offset + random.pick([512, 4_096, Infinity]))),
  ),
  copyingBack('old-store', STORE),
  copyingBack('old-journal', 'journal'),
  copyingBack('old-directory', '.'),
  {
    name: 'wipe',
    async run({ cluster, victim, say }) {
      await untilSpare(cluster, victim);
      say(`${victim} starts with an empty directory`);
      await victim.life.kill();
      await victim.deleteData();
      // With outdated flags it might reach nobody who can refuse it.
      const machines = cluster.members.map(({ machine }) => machine);
      if (!cluster.isAsFounded) victim.origin = { ...victim.origin, machines, joins: true };
      const life = victim.start();
      life.excuse(/has already been bootstrapped/);
      await life.untilEnded();
      await cluster.replace(victim);
      return true;
    },
  },
];

function damaging(
  name: string,
  damage: (bytes: Buffer, offset: number, random: SeededRandom) => Buffer,
): Fault {
  return {
    name,
    async run(scene) {
      const { cluster, victim, random } = scene;
      await untilSpare(cluster, victim);
      await victim.life.kill();
      const file = random.pick(globSync(random.pick([JOURNAL, STORE]), { cwd: victim.dataDirectory }).sort());
      const path = join(victim.dataDirectory, file);
      const bytes = await readFile(path);
      // A segment ends in unused zeros. Damage just before them is the hardest to tell from an unfinished write.
      let used = bytes.length;
      while (bytes[used - 1] === 0) used--;
      const offset = used - 1 - random.below(random.chance(0.25) ? Math.min(used, 200) : used);
      scene.say(`${file} of ${victim} at byte ${offset} of ${used}`);
      await writeFile(path, damage(bytes, offset, random));
      return startDamaged(scene);
    },
  };
}

function copyingBack(name: string, part: string): Fault {
  return {
    name,
    async run(scene) {
      const { cluster, victim } = scene;
      const path = join(victim.dataDirectory, part);
      const copy = join(cluster.directory, 'old-copy');
      await victim.life.kill();
      await copyTree(path, copy);
      scene.say(`${victim} restarts after a copy was taken`);
      victim.start();
      await cluster.untilHealthy();
      await sleep(Math.max(COPY_AGE_MS_MIN, scene.durationMs));
      await cluster.untilHealthy();
      await untilSpare(cluster, victim);
      scene.say(`${victim} restarts with the copy`);
      await victim.life.kill();
      await removeData(path);
      await copyTree(copy, path);
      await rm(copy, { recursive: true });
      return startDamaged(scene);
    },
  };
}

/** Keeps the owners, which PostgreSQL needs. Tries again if PostgreSQL, which ends after its member, has removed a file meanwhile. */
async function copyTree(from: string, to: string): Promise<void> {
  const copy = () => promisify(execFile)('cp', ['-a', from, to]);
  await copy().catch(() => rm(to, { recursive: true, force: true }).then(copy));
}

async function startDamaged({ cluster, victim }: Scene): Promise<boolean> {
  const { id } = victim;
  let isNoticed = false;
  // A member gives up if network faults keep the quorum away for long. It is then started again, as systemd would do.
  await cluster.watchdog.until(`${victim} to repair itself`, async () => {
    if (!victim.life.isRunning) victim.start().excuse(DAMAGE_REPORT);
    const isRepaired = victim.life.isReady && (await victim.metric('synod_repair_in_progress')) === 0;
    isNoticed ||= victim.life.hasLogged(/found damage:/);
    return isRepaired;
  });
  // Other groups open after the member is ready.
  await untilWhole(cluster);
  await cluster.untilHealthy();
  if (victim.id !== id) await cluster.untilAllVote();
  return isNoticed || victim.life.hasLogged(/found damage:/);
}
