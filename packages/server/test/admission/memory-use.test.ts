/** What counts as stored data, among the memory of a process. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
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

test('AD8 a gentle collection marks in steps, forgets dead buffers, and prints nothing', () => {
  const program = `
    const { collectGarbage, memoryUse } = await import('${import.meta.resolve('../../src/base/runtime/memory-use.ts')}');
    globalThis.buffer = new ArrayBuffer(${BYTES});
    await collectGarbage('gentle');
    globalThis.buffer = undefined;
    await collectGarbage('gentle');
    process.exitCode = Number((await memoryUse()).liveBytes > ${BYTES});`;
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    ['--trace-gc', '--input-type=module', '-e', program],
    { encoding: 'utf8' },
  );
  assert.deepEqual({ status, stderr }, { status: 0, stderr: '' });
  const collections = stdout.split('\n').filter((line) => line.includes('Mark-Compact'));
  assert.ok(collections.filter((line) => line.includes('since start of marking')).length >= 4, stdout);
});
