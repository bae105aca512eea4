/** py-consul's own tests of KV, sessions and transactions. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { CACHE, pythonPackages } from '../../harness/paths.ts';
import { consulCluster, describeConsul } from './cluster.ts';

const FIXTURES = fileURLToPath(new URL('./conftest.py', import.meta.url));

describeConsul('py-consul', () => {
  const { port } = consulCluster();

  for (const name of ['kv', 'session', 'txn'])
    test(name, async () => {
      const directory = join(CACHE, 'py-consul');
      copyFileSync(FIXTURES, join(directory, 'conftest.py'));
      const env = {
        ...process.env,
        CONSUL_PORT: String(port(1)),
        PYTHONPATH: `${pythonPackages('consul')}:${directory}`,
      };
      // Without the options of its developers, which need more packages.
      const options = ['--quiet', '-p', 'no:cacheprovider', '--override-ini=addopts='];
      const args = ['-m', 'pytest', ...options, `tests/api/test_${name}.py`];
      const { error, stdout } = await new Promise<{ error: Error | null; stdout: string }>((resolve) =>
        execFile('python3', args, { cwd: directory, env }, (failure, output) =>
          resolve({ error: failure, stdout: output }),
        ),
      );
      assert.equal(error, null, stdout);
      assert.match(stdout, /\d+ passed/);
    });
});
