/** The mark of the journal's end never names a frame that a power cut can take away. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { EndRecordingDisk, JOURNAL_END_FILE } from '../../src/storage/journal-end.ts';
import { scratchDirectory } from '../scratch-directory.ts';

test('the first frame of a segment is not marked, because the name may not be durable yet', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-end-'));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, '1.log'), '');
  const disk = new EndRecordingDisk(directory);
  for (const offset of [0, 64]) {
    assert.ifError(
      await new Promise((done) => disk.writeDurably('1.log', offset, [new Uint8Array(64)], done)),
    );
    assert.equal(disk.size(JOURNAL_END_FILE) !== undefined, offset > 0);
  }
  disk.close();
});

test('a frame whose mark cannot be written is not reported as durable', async (t) => {
  const directory = scratchDirectory(t);
  writeFileSync(join(directory, '1.log'), '');
  mkdirSync(join(directory, JOURNAL_END_FILE));
  const disk = new EndRecordingDisk(directory);
  const error = await new Promise((done) => disk.writeDurably('1.log', 64, [new Uint8Array(64)], done));
  disk.close();
  assert.partialDeepStrictEqual(error, { path: JOURNAL_END_FILE });
});
