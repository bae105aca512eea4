/** Runs `chart-checks.ts` in namespaces of its own, so that Kubernetes' programs have no route out. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { emptyDirectory } from '../../../../scripts/installed-package.ts';
import { UNSHARE } from '../../harness/namespaces.ts';

test('helm and a real API server accept the chart, and wrong values are refused by name', (t) => {
  const checks = [process.execPath, '--test-reporter=spec', join(import.meta.dirname, 'chart-checks.ts')];
  const [command, ...words] = [...UNSHARE, ...checks];
  const { status, stdout, stderr } = spawnSync(command!, words, {
    cwd: emptyDirectory(t),
    env: { PATH: process.env['PATH'] },
    encoding: 'utf8',
    timeout: 280_000,
    killSignal: 'SIGKILL',
  });
  assert.equal(status, 0, stdout + stderr);
  t.diagnostic(stdout);
});
