/** How much history a cluster keeps, and what an undo does without it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { historyBytesMaxOf } from '../../src/services/undo/serve-undo.ts';
import { keysPage, undoActions } from '../../src/services/undo/undo-calls.ts';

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

test('a page of keys whose history is gone fails, and does not count as empty', () => {
  const compacted = { page: () => ({ kind: 'failure' }) };
  assert.throws(
    () => keysPage(compacted as never, { path: '/a', revision: 5, from: '' }),
    /the history was compacted while it was read/,
  );
});

test('a page of znodes whose history is gone fails, and does not count as empty', async () => {
  const tree = { history: { lastNumberAt: () => undefined } };
  const service = {
    ask: (_module: object, _isLinearizable: boolean, look: (state: object) => void) => look({ tree }),
  };
  await assert.rejects(
    undoActions({ service } as never).readTree({ path: '/a', zxid: 5 }),
    /the history was compacted while it was read/,
  );
});
