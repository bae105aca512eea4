/** py-consul's own tests of KV, sessions and transactions. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { consulCluster, describeConsul } from './consul-cluster.ts';

const CACHE = fileURLToPath(new URL('../../../node_modules/.cache/interop', import.meta.url));
const FIXTURES = fileURLToPath(new URL('./python/consul_conftest.py', import.meta.url));

describeConsul('py-consul', () => {
  const { port } = consulCluster();

  for (const name of ['kv', 'session', 'txn'])
    test(name, async () => {
      const directory = join(CACHE, 'py-consul');
      copyFileSync(FIXTURES, join(directory, 'conftest.py'));
      const env = {
        ...process.env,
        CONSUL_PORT: String(port(1)),
        PYTHONPATH: `${join(CACHE, 'python')}:${directory}`,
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
