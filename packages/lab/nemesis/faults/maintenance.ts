/** An operator's routine work, in the middle of other faults. It may fail, and takes effect if it succeeds. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { RPC } from '@synod/client/rpc.ts';
import { clientVariables } from '../../harness/everything-on.ts';
import { SYNOD_JS } from '../../harness/paths.ts';
import { THIS_RELEASE } from '../cluster/member.ts';
import { Problem } from '../cluster/watchdog.ts';
import type { Fault } from './fault.ts';

const BACKUP_TIMEOUT_MS = 10_000;

export const MAINTENANCE_FAULTS: readonly Fault[] = [
  {
    name: 'move-leader',
    async run({ cluster, random, say }) {
      const leader = await cluster.leader();
      const successor = random.pick(cluster.members.filter((member) => member !== leader));
      say(`to ${successor}`);
      return cluster.moveLeaderTo(successor);
    },
  },
  {
    name: 'compact',
    run({ victim, random, say }) {
      const kept = random.pick([0, 500, 2_000, 2_000]);
      const physical = random.chance(0.5);
      say(`all but ${kept} revisions, through ${victim}`);
      const compact = async (): Promise<void> => {
        const { revision } = (await victim.call(RPC.status)).header!;
        await victim.call(RPC.compact, { revision: Math.max(revision - kept, revision >> 1), physical });
      };
      return succeeded(compact());
    },
  },
  {
    name: 'defragment',
    async run({ victim, say }) {
      // The previous release can crash in the first commit after a defragmentation.
      if (victim.release !== THIS_RELEASE) return false;
      say(`${victim}`);
      return succeeded(victim.call(RPC.defragment));
    },
  },
  {
    name: 'backup',
    async run({ cluster, victim, say }) {
      say(`of ${victim}`);
      const file = join(cluster.directory, 'backup.db');
      const save = ['save', file, `--endpoints=${victim.clientUrl}`];
      if (!(await succeeded(snapshotCommand(save, BACKUP_TIMEOUT_MS, clientVariables(cluster.access)))))
        return false;
      await snapshotCommand(['status', file]).catch((error: Error) => {
        throw new Problem(`a backup of ${victim} was saved but cannot be read: ${error.message}`);
      });
      return true;
    },
  },
];

function snapshotCommand(words: readonly string[], timeout = 0, variables = {}): Promise<unknown> {
  return promisify(execFile)(process.execPath, [SYNOD_JS, 'snapshot', ...words], {
    timeout,
    env: { ...process.env, ...variables },
    killSignal: 'SIGKILL',
  });
}

function succeeded(work: Promise<unknown>): Promise<boolean> {
  return work.then(
    () => true,
    () => false,
  );
}
