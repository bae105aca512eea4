/** What counts as stored data, among the memory of a process. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { memoryUse, streamingThreads } from '../../src/base/runtime/memory-use.ts';

const BYTES = 2 ** 28;

test("AD8 the buffers of the file store's transfers are no stored data", async (t) => {
  const thread = new Worker(
    `globalThis.kept = new ArrayBuffer(${BYTES}); require('node:worker_threads').parentPort.on('message', () => {}).postMessage('')`,
    { eval: true },
  );
  t.after(() => thread.terminate());
  await once(thread, 'message');
  assert.ok((await memoryUse()).liveBytes > BYTES);
  streamingThreads.add(thread);
  assert.ok((await memoryUse()).liveBytes < BYTES);
});

/** The full collections of a collection, in a process with a dead buffer and about so many MiB of objects. */
function collected(collection: string, heapMebibytes: number) {
  const program = `
    import { GCProfiler, getHeapStatistics } from 'node:v8';
    import { collectGarbage } from '${import.meta.resolve('../../src/base/runtime/memory-use.ts')}';
    globalThis.objects = Array.from({ length: ${heapMebibytes} }, () => Array(2 ** 17).fill(0.5));
    globalThis.buffer = new ArrayBuffer(${BYTES});
    await collectGarbage('thorough');
    globalThis.buffer = undefined;
    const profiler = new GCProfiler();
    profiler.start();
    await collectGarbage('${collection}');
    const fullCollections = profiler.stop().statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact').length;
    console.log(JSON.stringify({ fullCollections, countsBuffer: getHeapStatistics().external_memory > ${BYTES} }));`;
  return JSON.parse(`${execFileSync(process.execPath, ['--input-type=module', '-e', program])}`);
}

test('AD8 a quick collection is one full collection that forgets dead buffers, and an early one skips a large heap', () => {
  assert.deepEqual(collected('early', 1), { fullCollections: 1, countsBuffer: false });
  assert.deepEqual(collected('quick', 140), { fullCollections: 1, countsBuffer: false });
  assert.deepEqual(collected('early', 140), { fullCollections: 0, countsBuffer: true });
});
