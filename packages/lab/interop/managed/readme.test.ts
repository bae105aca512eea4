/** Installs the package as the README says, and runs `three-machines.ts` with it in namespaces of its own. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { emptyDirectory, run, tarball } from '../../../../scripts/installed-package.ts';
import { installBundle } from '../../../server/src/capabilities/postgres/commands/install.ts';
import { bundleCache } from '../../../server/src/capabilities/postgres/server/bundle.ts';
import { UNSHARE } from '../../harness/namespaces.ts';
import { target } from '../../harness/target.ts';

const skip = target.name === 'etcd' || (process.getuid?.() !== 0 && 'the README’s commands are for root');

test('three commands make a cluster that serves every client with credentials, and none without', {
  skip,
  timeout: 900_000,
}, async (t) => {
  const prefix = emptyDirectory(t);
  // PostgreSQL runs as another user.
  chmodSync(prefix, 0o755);
  run(prefix, 'npm', 'install', '--global', '--prefix', prefix, tarball(t));
  // A machine without PostgreSQL would download this, and the namespaces have no route out.
  await installBundle();
  cpSync(bundleCache(), join(prefix, 'lib/node_modules/synod/node_modules/.cache/synod-postgres'), {
    recursive: true,
    verbatimSymlinks: true,
  });
  const [command, ...words] = [...UNSHARE, process.execPath, join(import.meta.dirname, 'three-machines.ts')];
  const { status, stdout, stderr } = spawnSync(command!, words, {
    cwd: prefix,
    encoding: 'utf8',
    timeout: 600_000,
    killSignal: 'SIGKILL',
  });
  assert.equal(status, 0, stdout + stderr);
  t.diagnostic(stdout);
});
