/** The shell that is a container's init where there is no tini. The chart's drill runs a member as process 1. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { SHELL_INIT } from '../../src/terminal/process/process-one.ts';

const below = (script: string) => spawn('/bin/sh', ['-c', SHELL_INIT, 'init', '/bin/sh', '-c', script]);

test('the init passes on the input and the exit code', async () => {
  const init = below('read code; exit $code');
  init.stdin.end('7\n');
  assert.deepEqual(await once(init, 'exit'), [7, null]);
});

test('the init reports a child that has killed itself', async () => {
  assert.deepEqual(await once(below('kill -KILL $$'), 'exit'), [137, null]);
});
