/** Loaded into a member. At each SIGUSR2 it prints how many bytes its heap has allocated. */
import { writeSync } from 'node:fs';
import { GCProfiler, getHeapStatistics } from 'node:v8';
import { editSources, limit } from '../../crash-images/source-edits.ts';

// On a busy machine the member would take its disk for slow, and make more system calls for some seconds.
editSources([limit('storage/node-disk.ts', 'DIRECT_WRITE_MS_MAX', Number.POSITIVE_INFINITY)]);

const profiler = new GCProfiler();
let collectedBytes = 0;
profiler.start();

process.on('SIGUSR2', () => {
  const usedBytes = getHeapStatistics().used_heap_size;
  for (const { beforeGC, afterGC } of profiler.stop().statistics)
    collectedBytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  profiler.start();
  writeSync(2, `allocated ${collectedBytes + usedBytes}\n`);
});
