/** Python's `kazoo`: its own tests, and its recipes while a member dies. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { pythonEnvironment, skip, zookeeperCluster } from './cluster.ts';
import { passKazooSuite } from './kazoo-suite.ts';

const cluster = zookeeperCluster(3);

test("kazoo's own tests pass", { skip }, async () => {
  await passKazooSuite(cluster().hosts);
});

test('a lock and an election survive the death of a member, and no session is lost', { skip }, async (t) => {
  const { cluster: members, hosts } = cluster();
  const child = spawn('python3', ['-B', 'failover.py', hosts.join(',')], {
    ...pythonEnvironment(),
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  t.after(() => child.kill('SIGKILL'));
  const lines = createInterface(child.stdout);
  assert.deepEqual(await Promise.race([once(lines, 'line'), once(child, 'exit')]), ['ready']);
  const leader = await members.leader();
  await leader.kill();
  child.stdin.write('go on\n');
  assert.deepEqual(await Promise.race([once(lines, 'line'), once(child, 'exit')]), ['done']);
  leader.spawn();
  await leader.untilServing();
});
