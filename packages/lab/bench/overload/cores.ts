/** Gives a flooder a core of its own. On shared cores it cannot offer more than the members leave it time for. */
import { execFileSync } from 'node:child_process';

/** Does nothing on one core. @returns the function that gives the members all cores again */
export function keepApart(flooder: number, members: readonly number[]): () => void {
  const all = BigInt(`0x${taskset('-p', process.pid).split(': ')[1]!.trim()}`);
  const first = all & -all;
  const allow = (pids: readonly number[], cores: bigint): void => {
    for (const pid of pids) taskset('-a', '-p', cores.toString(16), pid);
  };
  if (first === all) return () => {};
  allow([flooder], first);
  allow(members, all - first);
  return () => allow(members, all);
}

function taskset(...words: (string | number)[]): string {
  return execFileSync('taskset', words.map(String), { encoding: 'utf8' });
}
