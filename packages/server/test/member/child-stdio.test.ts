/** A program that a member starts gets no descriptor of its stores. */

import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { needsLinux } from '@synod/network/test/system-needs.ts';
import { spawnWithoutFiles } from '../../src/host/child-stdio.ts';
import { TestCluster } from './test-cluster.ts';

test('a child does not inherit the store', needsLinux('the descriptors in /proc'), async (t) => {
  await TestCluster.started(t, { size: 1 });
  const filesOf = (start: typeof spawnWithoutFiles) =>
    text(start('ls', ['-l', '/proc/self/fd'], { stdio: ['ignore', 'pipe', 'ignore'] }).stdout!);
  assert.match(await filesOf(spawn), /state\.lmdb/, 'LMDB still needs this');
  assert.doesNotMatch(await filesOf(spawnWithoutFiles), /lmdb/);
});
