/** A member's process gives itself its settings, on this version of Node. */

import assert from 'node:assert/strict';
import { execFileSync, type SpawnOptions, spawn } from 'node:child_process';
import { json, text } from 'node:stream/consumers';
import { test } from 'node:test';
import { needsLinux } from '@synod/network/test/system-needs.ts';
import { MEMBER_RUNTIME } from '../../src/terminal/process/runtime-settings.ts';

const PROGRAM = `
  import { pbkdf2 } from 'node:crypto';
  import { stat } from 'node:fs/promises';
  import { getHeapSpaceStatistics } from 'node:v8';
  import { MEMBER_RUNTIME, restartWith } from '${new URL('../../src/terminal/process/runtime-settings.ts', import.meta.url)}';
  restartWith(MEMBER_RUNTIME);
  const kept = [];
  let youngMib = 0;
  while (kept.push(Array.from({ length: 100 }, () => new Array(100).fill(1))) < 1000)
    youngMib = Math.max(youngMib, getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space').space_size >> 20);
  const words = process.argv.slice(1);
  if (words.includes('busy')) for (let job = 0; job < 6; job++) pbkdf2('', '', 2 ** 31 - 1, 8, 'sha1', () => {});
  await stat('.');
  const facts = { pid: process.pid, youngMib, words, pool: process.env.UV_THREADPOOL_SIZE };
  process.stdout.write(JSON.stringify(facts), () => process.kill(process.pid, 'SIGKILL'));
`;

async function run(words: string[], options: SpawnOptions = {}, before = ':') {
  const child = spawn(
    'bash',
    [
      '--norc',
      '-c',
      `${before}; exec "$0" "$@"`,
      process.execPath,
      '--input-type=module',
      '-e',
      PROGRAM,
      ...words,
    ],
    {
      env: {},
      timeout: 60_000,
      ...options,
    },
  );
  const [output, complaints] = await Promise.all([json(child.stdout!), text(child.stderr!)]);
  const facts = output as { pid: number; youngMib: number; words: string[]; pool?: string };
  assert.deepEqual([complaints, facts.pid, facts.words], ['', child.pid, words]);
  return facts;
}

test('the heap stays small, and a file does not wait for other work of the pool', async () => {
  const { youngMib } = await run(['busy', 'two words', '']);
  // Two halves of 8 MiB; V8 has been seen to report more. Without the setting it reaches 128.
  assert.ok(youngMib < 32, `${youngMib} MiB`);
});

test('dead young buffers are collected at 16 MiB', {
  skip: !process.versions.v8.startsWith('13.') && 'the setting is for V8 13',
}, () => {
  // Marking postpones these collections, and sweeping on another thread postpones their effect.
  const exact = [
    '--no-incremental-marking',
    '--no-concurrent-array-buffer-sweeping',
    '--initial-old-space-size=1000',
  ];
  const peak = `Math.max(...Array.from({ length: 200 }, () => Buffer.allocUnsafeSlow(2 ** 20) && process.memoryUsage().arrayBuffers >> 20))`;
  assert.equal(
    Number(execFileSync(process.execPath, [...MEMBER_RUNTIME.flags, ...exact, '-p', peak], { env: {} })),
    16,
  );
});

test('the operator’s settings stay', async () => {
  const { youngMib, pool } = await run([], {
    env: { NODE_OPTIONS: '--max_semi_space_size=64', UV_THREADPOOL_SIZE: '7' },
  });
  assert.ok(youngMib > 32);
  assert.equal(pool, '7');
});

test('a process that would lose a descriptor or a profile does not start again', async () => {
  assert.equal((await run([], { stdio: ['pipe', 'pipe', 'pipe', 'ipc'] })).pool, undefined);
  assert.equal((await run(['/dev/fd/3'])).pool, undefined);
  assert.equal((await run([], { env: { NODE_OPTIONS: '--cpu-prof' } })).pool, undefined);
});

test(
  'a process with few threads or little address space keeps the small pool',
  needsLinux('the limits in /proc'),
  async () => {
    // The limit counts all threads of a user other than root.
    if (process.getuid!() === 0) assert.equal((await run([], {}, 'ulimit -u 50')).pool, undefined);
    assert.equal(
      (await run([], { env: { NODE_OPTIONS: '--disable-wasm-trap-handler' } }, 'ulimit -v 8000000')).pool,
      undefined,
    );
  },
);
