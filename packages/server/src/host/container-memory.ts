/** What Linux tells about the memory of the control group that limits this process: a container, or a unit with `MemoryMax`. */
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';

export interface ContainerMemory {
  readonly limitBytes: number;
  /** Of all its processes, without the files that the system can drop. Undefined: the system does not tell. */
  usedBytes(): number | undefined;
}

/**
 * Undefined: only the machine limits this process.
 * @param givenBytes `--memory-limit`. Node also reports a soft limit, and an operator who gives more knows better.
 */
export function containerMemory(givenBytes = 0): ContainerMemory | undefined {
  const limitBytes = process.constrainedMemory();
  if (!(limitBytes > 0 && limitBytes >= givenBytes && limitBytes < totalmem())) return undefined;
  const paths = statisticsPaths(read('/proc/self/cgroup'));
  return { limitBytes, usedBytes: () => usedBytesIn(paths.map(read).find(Boolean) ?? '') };
}

/** With version 1 of control groups, a container may have its own group mounted as the root. */
export function statisticsPaths(ownGroups: string): string[] {
  const old = /^\d+:memory:(.*)$/m.exec(ownGroups)?.[1];
  const groups = old === undefined ? [/^0::(.*)$/m.exec(ownGroups)?.[1] ?? ''] : [`/memory${old}`, '/memory'];
  return groups.map((group) => `/sys/fs/cgroup${group}/memory.stat`);
}

/** PostgreSQL's buffers are shared memory. @param statistics the text of memory.stat, in either version */
export function usedBytesIn(statistics: string): number | undefined {
  const counts = statistics.match(/(?<=^(?:anon|rss|shmem) )\d+$/gm);
  return counts?.reduce((sum, bytes) => sum + Number(bytes), 0);
}

function read(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    // The system has no such file, or hides it.
    return '';
  }
}
