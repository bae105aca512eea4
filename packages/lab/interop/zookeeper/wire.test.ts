/** A hundred questions on the wire, with the answers of a real ZooKeeper 3.9 with the same settings. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { python, skip, zookeeperCluster } from './cluster.ts';

const cluster = zookeeperCluster(1);
const EXPECTED = new URL('./wire.expected', import.meta.url);

test('a new member answers as ZooKeeper 3.9, line for line', { skip }, async () => {
  const { output } = await python(['wire.py', cluster().hosts[0]!, 'test'], { timeoutMs: 120_000 });
  assert.deepEqual(output.split('\n'), readFileSync(EXPECTED, 'utf8').split('\n'));
});
