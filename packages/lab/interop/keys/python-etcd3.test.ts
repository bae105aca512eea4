/** Debian’s python3-etcd3: one test for each step of a Python program. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { sharedCluster } from '../../harness/shared-cluster.ts';

/** The one that Debian's packages are for, whatever else is called python3 here. */
const PYTHON = '/usr/bin/python3';
const SCRIPT = fileURLToPath(new URL('./python_etcd3.py', import.meta.url));
const STEP_TIMEOUT_MS = 60_000;

const cluster = sharedCluster();

for (const step of ['keys', 'transactions', 'watches', 'leases', 'locks', 'members', 'maintenance'])
  test(`python3-etcd3: ${step}`, async () => {
    const port = String((await cluster().follower()).endpointPort);
    const stderr = await new Promise<string>((resolve) =>
      execFile(PYTHON, [SCRIPT, port, step], { timeout: STEP_TIMEOUT_MS }, (error, _stdout, text) =>
        resolve(error === null ? '' : `${error.message}\n${text}`),
      ),
    );
    assert.equal(stderr, '');
  });
