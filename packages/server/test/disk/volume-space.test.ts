/** What follows from the figures of a file system. */
import assert from 'node:assert/strict';
import { statfsSync } from 'node:fs';
import { test } from 'node:test';
import { floorOf, spaceIn } from '@synod/runtime/volume/volume-space.ts';

test('a file system that reports no size has room', () => {
  const space = spaceIn({ ...statfsSync('.'), blocks: 0, bavail: 0, files: 0, ffree: 0 });
  assert.ok(space.freeBytes > floorOf(space, undefined));
});

test('blocks are counted in their own size, not in that of a transfer, which virtiofs sets to 1 MiB', () => {
  const figures = { blocks: 10, bavail: 2, files: 0, ffree: 0 };
  const space = { totalBytes: 40_960, freeBytes: 8_192 };
  assert.deepEqual(spaceIn({ ...figures, bsize: 2 ** 20, frsize: 4_096 }), space);
  assert.deepEqual(spaceIn({ ...figures, bsize: 4_096 }), space);
});
