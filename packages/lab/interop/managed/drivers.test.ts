/** Runs `drivers.ts` in namespaces of its own. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { installBundle } from '../../../server/src/capabilities/postgres/commands/install.ts';
import { UNSHARE } from '../../harness/namespaces.ts';
import { target } from '../../harness/target.ts';

const TIMEOUT_MS = 900_000;

test('the usual drivers connect with each way to load a credentials file, and survive a member', {
  skip: target.name === 'etcd' || (process.getuid?.() !== 0 && 'PostgreSQL needs a second user'),
  timeout: TIMEOUT_MS,
}, async (t) => {
  await installBundle();
  const [command, ...words] = [...UNSHARE, process.execPath, join(import.meta.dirname, 'drivers.ts')];
  const { status, stdout, stderr } = spawnSync(command!, words, {
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  assert.equal(status, 0, stdout + stderr);
  t.diagnostic(stdout);
});
