/** What follows from the figures of a file system. */
import assert from 'node:assert/strict';
import { statfsSync } from 'node:fs';
import { test } from 'node:test';
import { floorOf, spaceIn } from '../../src/base/disk/volume-space.ts';

test('a file system that reports no size has room', () => {
  const space = spaceIn({ ...statfsSync('.'), blocks: 0, bavail: 0, files: 0, ffree: 0 });
  assert.ok(space.freeBytes > floorOf(space, undefined));
});
