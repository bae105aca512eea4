/** Runs a script of this folder as a test, in namespaces of its own. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { installBundle } from '../../../server/src/capabilities/postgres/commands/install.ts';
import { UNSHARE } from '../../harness/namespaces.ts';
import { target } from '../../harness/target.ts';

export const AS_SCRIPT = {
  skip: target.name === 'etcd' || (process.getuid?.() !== 0 && 'PostgreSQL needs a second user'),
  timeout: 900_000,
};

export async function runScript(t: TestContext, file: string): Promise<void> {
  await installBundle();
  const [command, ...words] = [...UNSHARE, process.execPath, join(import.meta.dirname, file)];
  const { status, stdout, stderr } = spawnSync(command!, words, {
    encoding: 'utf8',
    timeout: AS_SCRIPT.timeout,
    killSignal: 'SIGKILL',
  });
  assert.equal(status, 0, stdout + stderr);
  t.diagnostic(stdout);
}
