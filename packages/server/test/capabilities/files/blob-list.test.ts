/** The list of the blobs that a backup must read. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { BlobList } from '../../../src/capabilities/files/backup/blob-list.ts';

test('B1 each blob comes back once and in order, wherever a batch ends', (t) => {
  const ended = new AbortController();
  t.after(() => ended.abort());
  for (const length of [0, 1023, 1024, 1025, 2049]) {
    const list = new BlobList(scratchDirectory(t), ended.signal);
    const blobs = Array.from({ length }, (_, number) => ({ life: 2 ** 40, number, size: number + 1 }));
    for (const blob of blobs) list.add(blob);
    assert.deepEqual([...list.blobs()], blobs);
  }
});
