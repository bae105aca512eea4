/** What counts as stored data, among the memory of a process. */
import assert from 'node:assert/strict';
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
