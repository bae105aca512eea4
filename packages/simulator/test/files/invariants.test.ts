/** The invariants of the file store fail when a row is wrong, and name what is wrong. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FileTables } from '@synod/coordination/files/state/file-tables.ts';
import { assertFileInvariants } from '@synod/coordination/files/state/invariants.ts';
import { bucket, LoneState } from './lone-state.ts';

function empty(table: FileTables['blobs' | 'placed' | 'history' | 'trash']): void {
  for (const [key] of [...table.scan()]) table.remove(key);
}

const DAMAGES: Record<string, (tables: FileTables) => void> = {
  'F6: a disk has a blob or joins it, and only once': ({ blobs }) => {
    for (const [key, row] of [...blobs.scan()]) blobs.put(key, { ...row, join: [{ disk: 0, plan: 1 }] });
  },
  'F14: the blob of an extent is in the ledger': ({ blobs, placed }) => [blobs, placed].forEach(empty),
  'a placed blob is in the ledger': ({ blobs }) => empty(blobs),
  'a name in the trash has its row in the history': ({ history }) => empty(history),
  'a whole folder has its row in the trash': ({ trash }) => empty(trash),
};

for (const [fact, damage] of Object.entries(DAMAGES))
  test(`${fact}, or the audit fails`, () => {
    const files = new LoneState();
    files.put('folder/file');
    files.change('removeFolder', { bucket, key: 'folder/' });
    const { tables } = files.state.store;
    assertFileInvariants(tables);
    damage(tables);
    assert.throws(() => assertFileInvariants(tables), { message: `it must hold that ${fact}` });
  });
