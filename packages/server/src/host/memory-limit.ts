/** How much memory a member may use, and how its processes and threads divide it. */
import { totalmem } from 'node:os';
import type { MemberConfig } from './member-config.ts';

type MemoryConfig = Pick<MemberConfig, 'memoryBytesMax' | 'workers' | 'capabilityThreads'>;

/** The log of a group is trimmed when it takes this share of the limit. */
export const LOG_MEMORY_SHARE = 1 / 16;
/** The same while a member that lags needs the log. */
export const LAGGARD_MEMORY_SHARE = 1 / 4;

/** Above this share, a restore drops the old state before it loads the new one. The rest is for garbage that is collected late. */
export const TWO_STATES_MEMORY_SHARE = 3 / 5;

/** A group applies no entries while its unwritten rows have this share of the limit. With their copies they take three times as much. */
export const UNWRITTEN_MEMORY_SHARE = 1 / 16;

/** `--memory-limit`, or else the limit of the container or the machine. It includes the workers. */
export function memoryLimitOf({ memoryBytesMax }: MemoryConfig): number {
  return memoryBytesMax ?? systemMemoryBytes();
}

/** The limit of the container, or else the machine's memory. It includes PostgreSQL and backups. */
export function systemMemoryBytes(): number {
  return Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem());
}

/** The part that each process, and each thread of a capability, bases its budget of requests and answers on. */
export function memoryOfThread(config: MemoryConfig): number {
  return memoryLimitOf(config) / (1 + (config.workers ?? 0) + (config.capabilityThreads ?? 0));
}

/** The memory for the events of one large deletion. They are on Node's heap, which has a limit of its own. */
export function eventBytesOf(config: MemoryConfig): number {
  return Math.min(memoryLimitOf(config) / 16, 512 * 2 ** 20);
}
