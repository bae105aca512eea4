/** kazoo in a namespace of a cluster that has no ZooKeeper of its own. One of the four members passes its connections on. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { Cluster } from '../../harness/cluster.ts';
import { pythonEnvironment, skip } from './cluster.ts';

test('H8 a lock and an election survive a move and the death of a member, and no session is lost', {
  skip,
}, async (t) => {
  const cluster = await Cluster.start({ memberCount: 4, hasNamespaces: true });
  t.after(() => cluster.destroy());
  const port = await cluster.createNamespace('tree', ['--protocol=zookeeper']);
  const hosts = cluster.members.map((member) => member.endpointOf(port));
  const child = spawn('python3', ['-B', 'failover.py', hosts.join()], {
    ...pythonEnvironment(),
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  t.after(() => child.kill('SIGKILL'));
  const lines = createInterface(child.stdout);
  assert.deepEqual(await Promise.race([once(lines, 'line'), once(child, 'exit')]), ['ready']);
  await cluster.synod('member', 'drain', 'm2');
  await cluster.members[2]!.kill();
  child.stdin.write('go on\n');
  assert.deepEqual(await Promise.race([once(lines, 'line'), once(child, 'exit')]), ['done']);
});
