/** Disks that are slow, failing or full. strace changes the system calls of a running member, and its trace shows the effect. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { statfsSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { RPC } from '@synod/client/rpc.ts';
import { succeeds } from '../../harness/install.ts';
import { SMALL_DISK_BYTES } from '../cluster/machines.ts';
import type { Member } from '../cluster/member.ts';
import type { Fault } from './fault.ts';

const SYNCS = 'fsync,fdatasync';
const WRITES = 'pwrite64,pwritev';
const DISK_ERROR = /no space|disk is too full|ENOSPC|the disk failed|EIO|Input\/output error/i;

export const DISK_FAULTS: readonly Fault[] = [
  {
    name: 'slow-disk',
    needs: 'strace',
    async run({ victims, random, durationMs, say }) {
      const injection = `${random.pick([SYNCS, WRITES])}:delay_enter=${random.pick([30, 300, 2_000])}ms`;
      say(`${victims} for ${durationMs} ms, ${injection}`);
      const traces = await Promise.all(victims.map((member) => inject(member, injection, durationMs)));
      return traces.join().includes('(DELAYED)');
    },
  },
  {
    name: 'disk-error',
    needs: 'strace',
    async run({ victim, random, durationMs, say }) {
      const error = random.pick(['EIO', 'ENOSPC']);
      const injection = `${random.pick([SYNCS, WRITES])}:error=${error}:when=${random.whole(1, 20)}`;
      say(`${victim}, ${injection}`);
      victim.life.excuse(DISK_ERROR);
      // A call fails with ENOSYS if strace detaches in the middle of changing it.
      victim.life.excuse(/function not implemented/i);
      const trace = await inject(victim, injection, durationMs);
      // A member must not continue after an error in the journal of group 0 (D6). Other groups go down alone.
      if (/journal\/\w+\.log>.*\(INJECTED\)/.test(trace)) await victim.life.untilEnded();
      await victim.life.kill();
      victim.start();
      return trace.includes('(INJECTED)');
    },
  },
  {
    name: 'kill-at-write',
    needs: 'strace',
    async run({ victim, random, durationMs, say }) {
      const injection = `${random.pick([SYNCS, WRITES])}:signal=KILL:when=${random.whole(1, 20)}`;
      say(`${victim}, ${injection}`);
      victim.life.excuse(/^ended with SIGKILL$/);
      const trace = await inject(victim, injection, durationMs);
      await victim.life.kill();
      victim.start();
      return trace.includes('killed by SIGKILL');
    },
  },
  {
    name: 'disk-full',
    needs: 'namespaces',
    async run({ cluster, random, durationMs, say }) {
      const member = cluster.members.find(({ machine }) => machine.hasSmallDisk)!;
      const { life, machine } = member;
      say(`${member} for ${durationMs} ms`);
      life.excuse(DISK_ERROR);
      await cluster.watchdog.until(`the disk of ${member} to shrink`, () => {
        const { blocks, bfree, bsize } = statfsSync(machine.disk);
        return resize(machine.disk, (blocks - bfree + random.below(8)) * bsize);
      });
      await sleep(durationMs);
      // Journal and store may have room in their files for a long time. A defragmentation needs new space.
      const refusal = life.isRunning && (await member.call(RPC.defragment).catch(String));
      await life.kill();
      await cluster.watchdog.until(`the disk of ${member} to grow`, () =>
        resize(machine.disk, SMALL_DISK_BYTES),
      );
      member.start();
      return life.hasLogged(DISK_ERROR) || DISK_ERROR.test(String(refusal));
    },
  },
];

/** Returns the trace. Ends early if the member exits. */
async function inject({ life }: Member, injection: string, durationMs: number): Promise<string> {
  const calls = injection.split(':')[0];
  const words = ['-f', '-y', '-s0', `-p${life.processId}`, `-etrace=${calls}`, `-einject=${injection}`];
  const strace = spawn('strace', words, { stdio: ['ignore', 'ignore', 'pipe'], timeout: durationMs });
  const [trace] = await Promise.all([text(strace.stderr), once(strace, 'exit')]);
  return trace;
}

/** Fails if the files have grown beyond this size in the meantime. */
function resize(disk: string, bytes: number): boolean {
  return succeeds(['mount', '--options-mode=ignore', '-o', `remount,size=${bytes}`, disk]);
}
