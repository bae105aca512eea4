/** A Go program with etcd’s own client library, run against Synod and a real etcd. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { sharedCluster } from '../../harness/shared-cluster.ts';

const CALLS = 5_000;

const cluster = sharedCluster({ memberCount: 1 });

interface Report {
  readonly connections: number;
  readonly cancelled: number;
  readonly delivered: number;
}

test(`${CALLS} calls cancelled at once, twice, do not affect the connection and its watch`, async () => {
  const { endpoint } = cluster().members[0]!;
  const { stdout } = await promisify(execFile)('go-client', ['cancel-calls', endpoint, String(CALLS)]);
  const report = JSON.parse(stdout) as Report;
  assert.deepEqual(report, { connections: 1, cancelled: 2 * CALLS, delivered: 2 });
});
