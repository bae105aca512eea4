/** Python's `kazoo`: its own tests, and its recipes while a member dies. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { python, pythonEnvironment, skip, zookeeperCluster } from './cluster.ts';

const cluster = zookeeperCluster(3);

/** Of kazoo's files, those about the protocol and about recipes that need its promises. */
const FILES = ['client', 'lock', 'election', 'queue', 'counter', 'party', 'barrier', 'lease', 'watchers'];
/** `reconfig` is not served, two tests call addresses outside the cluster, and the others do little but wait for seconds. */
const LEFT_OUT = [
  'TestReconfig',
  'test_connection_timeout',
  'test_invalid_hostname',
  'test_child_watcher_remove_session_watcher',
  'test_child_stop_on_session_loss',
  'test_listener_only_called_on_real_state_change',
  'test_lock_timeout',
  'test_timeout',
];

test("kazoo's own tests pass", { skip }, async () => {
  const { succeeded, output } = await python(
    [
      ...['-m', 'pytest', '-q', '-p', 'external_zookeeper', '-p', 'no:cacheprovider', '--pyargs'],
      ...FILES.map((name) => `kazoo.tests.test_${name}`),
      ...['-k', LEFT_OUT.map((name) => `not ${name}`).join(' and ')],
    ],
    { timeoutMs: 280_000, environment: { ZK_HOSTS: cluster().hosts.join(','), ZOOKEEPER_VERSION: '3.9.5' } },
  );
  assert.ok(succeeded, output.slice(-10_000));
  assert.match(output, /\d{2,} passed/);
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
