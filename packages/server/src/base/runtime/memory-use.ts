/** What this process takes of the memory, with all its threads. Mapped files do not count, because the system can drop their pages. */
import { readFileSync } from 'node:fs';
import { getHeapStatistics, type HeapInfo, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Worker } from 'node:worker_threads';
import type { Replica } from '@synod/consensus';

export interface MemoryUse {
  /** As the system counts it. It falls little when data is deleted, because the allocator keeps the pages. */
  readonly privateBytes: number;
  /** Objects and buffers, with the garbage that is not collected yet. */
  readonly liveBytes: number;
  /** Of the fullest heap, from 0 to 1. At 1 the process ends, however much memory the machine has. */
  readonly heapShare: number;
  /** Whether a group loads a snapshot, so that the figures will change much. */
  readonly isRestoring?: boolean;
}

/** The buffers of these threads are transfers, and never stored data. They do not count in `liveBytes`. */
export const streamingThreads = new WeakSet<Worker>();

const threads = new Set<Worker>();
process.on('worker', (thread) => {
  threads.add(thread.once('exit', () => threads.delete(thread)));
});

export async function memoryUse(replicas: readonly Replica[] = []): Promise<MemoryUse> {
  // A thread may end meanwhile, and Node before 22.16 cannot ask one.
  const asked = await Promise.allSettled(Array.from(threads, heapOf));
  const heaps = [
    getHeapStatistics(),
    ...asked.flatMap((one) => (one.status === 'fulfilled' ? one.value : [])),
  ];
  return {
    privateBytes: privateBytes(),
    liveBytes: heaps.reduce((sum, heap) => sum + heap.used_heap_size + heap.external_memory, 0),
    heapShare: Math.max(...heaps.map((heap) => heap.used_heap_size / heap.heap_size_limit)),
    isRestoring: replicas.some(({ activity }) => activity.isRestoring),
  };
}

/**
 * The larger of two shares: what the member takes of the limit, and how full this process's main heap is.
 * @param sampledBytes of the member with its workers. This process may have grown since
 */
export function memoryShare(limitBytes: number, sampledBytes = 0): number {
  const heap = getHeapStatistics();
  return Math.max(
    Math.max(privateBytes(), sampledBytes) / limitBytes,
    heap.used_heap_size / heap.heap_size_limit,
  );
}

async function heapOf(thread: Worker): Promise<HeapInfo> {
  const heap = await thread.getHeapStatistics();
  return streamingThreads.has(thread) ? { ...heap, external_memory: 0 } : heap;
}

/**
 * All hold the thread. A quick collection is one full collection. An early collection is the same, but skips a large heap. A thorough
 * collection is two or three, and shrinks the heap. A collection in steps would leave the garbage that is made meanwhile, which can
 * be hundreds of megabytes.
 */
export type Collection = 'early' | 'quick' | 'thorough';

/** A full collection takes almost a millisecond for each MiB of the heap. */
const EARLY_HEAP_BYTES_MAX = 128 * 2 ** 20;

let collect: NodeJS.GCFunction | undefined;

export async function collectGarbage(collection: Collection): Promise<void> {
  if (collection === 'thorough') {
    const session = new (await import('node:inspector/promises')).Session();
    session.connect();
    await session.post('HeapProfiler.collectGarbage').finally(() => session.disconnect());
  } else if (collection === 'quick' || getHeapStatistics().used_heap_size <= EARLY_HEAP_BYTES_MAX) {
    collect ??= globalThis.gc ?? exposedCollector();
    collect();
    // V8 counts dead buffers until the collection after the one that freed them.
    collect({ type: 'minor' });
  }
}

function exposedCollector(): NodeJS.GCFunction {
  setFlagsFromString('--expose-gc');
  const collector = runInNewContext('gc');
  setFlagsFromString('--no-expose-gc');
  return collector;
}

function privateBytes(): number {
  try {
    return 1024 * Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync('/proc/self/status', 'latin1'))![1]);
  } catch {
    return process.memoryUsage.rss();
  }
}
