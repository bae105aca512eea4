/** A snapshot for one group must not fill the disk that group 0 needs too. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { GroupDisk } from '../../src/engine/groups/group-disk.ts';

test('a received snapshot that could not be restored is refused and removed, and other files are written', async (t) => {
  const directory = scratchDirectory(t);
  const disk = new GroupDisk(directory, scratchDirectory(t), () => ({
    directory,
    freeBytes: 150,
    floorBytes: 0,
  }));
  const [received, own] = ['1.snap.received.part', '1.snap.part'];
  const write = (path: string, offset: number) =>
    new Promise((done) => disk.write(path, offset, [Uint8Array.of(1)], done));
  for (const path of [received, own]) assert.ifError(await new Promise((done) => disk.create(path, 0, done)));
  assert.ifError(await write(received, 100));
  assert.ifError(await write(own, 101));
  assert.partialDeepStrictEqual(await write(received, 101), { kind: 'full', path: received });
  assert.deepEqual([disk.size(received), disk.size(own)], [undefined, 102]);
  disk.close();
});
