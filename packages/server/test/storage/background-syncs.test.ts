/** Some systems report a failed write to only one sync. If that sync ran in the background, the file must still not count as durable. */
import assert from 'node:assert/strict';
import { open } from 'node:fs/promises';
import { type TestContext, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { TABLE } from '@synod/coordination';
import { NodeDisk } from '@synod/runtime/storage/node-disk.ts';
import { LmdbBackend } from '../../src/engine/storage/lmdb-backend.ts';
import { temporaryDirectory } from '../backup/test-backups.ts';

/** Only the syncs in the background use a FileHandle. */
async function failBackgroundSyncs(t: TestContext): Promise<void> {
  await using file = await open(import.meta.filename);
  t.mock.method(Object.getPrototypeOf(file), 'sync', async () => {
    throw Object.assign(new Error('EIO: lost pages'), { code: 'EIO', syscall: 'fsync' });
  });
}

test('a sync fails after a failed begun sync, until the file is made again', async (t) => {
  await failBackgroundSyncs(t);
  const disk = new NodeDisk(temporaryDirectory(t));
  t.after(() => disk.close());
  const sync = promisify(disk.sync.bind(disk));
  disk.create('a', 0, assert.ifError);
  disk.beginSync('a', assert.ifError);
  await assert.rejects(sync('a'), { detail: /lost pages/ });
  disk.remove('a', assert.ifError);
  disk.create('a', 0, assert.ifError);
  await sync('a');
});

for (const moment of ['before', 'after'])
  test(`a store's replacement fails if a background sync fails ${moment} its last row`, async (t) => {
    await failBackgroundSyncs(t);
    const backend = new LmdbBackend({ directory: temporaryDirectory(t) });
    const replacement = backend.beginReplace();
    for (const key of [1, 2]) replacement.put(TABLE.revisions, Uint8Array.of(key), new Uint8Array(3 << 20));
    if (moment === 'before') await delay(50);
    await assert.rejects(promisify(replacement.finish)(), /lost pages/);
    await backend.close();
  });
