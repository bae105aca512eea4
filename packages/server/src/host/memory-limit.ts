/** How much memory a member may use, and how its processes and threads divide it. */
import { totalmem } from 'node:os';
import type { MemberConfig } from './member-config.ts';

type MemoryConfig = Pick<MemberConfig, 'memoryBytesMax' | 'workers' | 'capabilityThreads'>;

/** `--memory-limit`, or else the limit of the container or the machine. It includes the workers. */
export function memoryLimitOf({ memoryBytesMax }: MemoryConfig): number {
  return memoryBytesMax ?? Math.min(process.constrainedMemory() || Number.POSITIVE_INFINITY, totalmem());
}

/** The part that each process, and each thread of a capability, bases its budget of requests and answers on. */
export function memoryOfThread(config: MemoryConfig): number {
  return memoryLimitOf(config) / (1 + (config.workers ?? 0) + (config.capabilityThreads ?? 0));
}
