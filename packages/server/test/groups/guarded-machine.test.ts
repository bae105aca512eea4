/** What a snapshot may do to the state of a group that fails or closes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logIndex } from '@synod/consensus';
import { guardedMachine } from '../../src/engine/groups/guarded-machine.ts';

test('a snapshot replaces the state only while the guard allows it, and can always be aborted', () => {
  const calls: string[] = [];
  const machine = {
    beginRestore: (index: number) => ({
      write: (piece: Uint8Array) => calls.push(`write ${piece} at ${index}`),
      prepare: () => calls.push('prepare') > 0,
      finish: () => calls.push('finish'),
      abort: () => calls.push('abort'),
    }),
  };
  for (const isOpen of [true, false]) {
    const restore = guardedMachine(machine as never, (work) => isOpen && work()).beginRestore(logIndex(9));
    restore.write(Uint8Array.of(7));
    assert.equal(restore.prepare?.(), isOpen);
    restore.finish(() => {});
    restore.abort();
    assert.deepEqual(calls.splice(0), ['write 7 at 9', ...(isOpen ? ['prepare', 'finish'] : []), 'abort']);
  }
});
