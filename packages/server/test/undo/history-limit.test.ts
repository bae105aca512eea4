/** How much history of znodes a cluster keeps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { historyBytesMaxOf } from '../../src/services/undo/serve-undo.ts';

const MIB = 2 ** 20;

function mebibytesWith({ quota = 0, used = 1, floor = 80, isDiskFull = false }): number {
  const service = { status: () => ({ storeBytesMax: quota * MIB, storeBytesUsed: used * MIB }) };
  const disk = {
    shortage: () => (isDiskFull ? 'full' : undefined),
    figures: () => ({ floorBytes: floor * MIB }),
  };
  return historyBytesMaxOf({ service, disk } as never) / MIB;
}

test('the history of znodes gives way to the quota and to a full disk', () => {
  assert.equal(mebibytesWith({}), 64);
  assert.equal(mebibytesWith({ quota: 80 }), 10);
  assert.equal(mebibytesWith({ quota: 80, used: 64 }), 0);
  assert.equal(mebibytesWith({ isDiskFull: true }), 5);
  assert.equal(mebibytesWith({ isDiskFull: true, floor: 4096 }), 64);
});
