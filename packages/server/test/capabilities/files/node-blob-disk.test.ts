/** A lack of file descriptors is no fault of the disk. */
import assert from 'node:assert/strict';
import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { NodeBlobDisk } from '../../../src/capabilities/files/core/node-blob-disk.ts';

test('reads and writes wait for a descriptor, and the log names the limit', async (t) => {
  const directory = await files.mkdtemp(join(tmpdir(), 'synod-blobs-'));
  const open = t.mock.method(files, 'open');
  syncBuiltinESMExports();
  t.after(() => {
    open.mock.restore();
    syncBuiltinESMExports();
    return files.rm(directory, { recursive: true });
  });
  const failOnce = (): void =>
    open.mock.mockImplementationOnce(() =>
      Promise.reject(Object.assign(new Error('EMFILE'), { code: 'EMFILE' })),
    );
  const logged: string[] = [];
  const disk = new NodeBlobDisk({
    directory,
    floorBytes: 0,
    reserveBytes: 0,
    failed: (problem) => logged.push(problem),
  });
  failOnce();
  await disk.writeSynced('./note', Buffer.from('text'));
  failOnce();
  assert.deepEqual(await disk.read('./note', 0, 9), Buffer.from('text'));
  assert.ok((await disk.freeBytes()) > 0);
  assert.match(logged.join(), /^blobs wait for a file descriptor.*ulimit -n/);
});
