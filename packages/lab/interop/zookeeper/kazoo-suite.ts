/** Runs the tests that come with Python's `kazoo`. */
import assert from 'node:assert/strict';
import { python } from './cluster.ts';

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

/** Resolves to pytest's summary. */
export async function passKazooSuite(hosts: readonly string[]): Promise<string> {
  const { succeeded, output } = await python(
    [
      ...['-m', 'pytest', '-q', '-p', 'external_zookeeper', '-p', 'no:cacheprovider', '--pyargs'],
      ...FILES.map((name) => `kazoo.tests.test_${name}`),
      ...['-k', LEFT_OUT.map((name) => `not ${name}`).join(' and ')],
    ],
    { timeoutMs: 280_000, environment: { ZK_HOSTS: hosts.join(','), ZOOKEEPER_VERSION: '3.9.5' } },
  );
  assert.ok(succeeded, output.slice(-10_000));
  assert.match(output, /\d{2,} passed/);
  return output.trim().split('\n').at(-1)!;
}
