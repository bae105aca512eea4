/** The model of the disk: from lines of strace to the exact set of images. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { DiskTracker } from '../../crash-images/disk-tracker.ts';
import { END, PowerCut } from '../../crash-images/power-cut.ts';
import { readCalls } from '../../crash-images/strace.ts';
import { SeededRandom } from '../../harness/seeded-random.ts';

const CREATED = ['1 openat(AT_FDCWD, "/d/f", O_RDWR|O_CREAT, 0600) = 3'];
const NAMED = [...CREATED, '1 openat(AT_FDCWD, "/d", O_RDONLY) = 4', '1 fsync(4) = 0 (DELAYED)'];

/** Each image as `name=contents`, with a dot for a run of zeros. */
async function imagesAfter(...lines: string[]): Promise<string[]> {
  const directory = mkdtempSync(join(tmpdir(), 'synod-trace-'));
  const inHex = (_: string, text: string) => `"${Buffer.from(text).toString('hex').replace(/../g, '\\x$&')}"`;
  writeFileSync(join(directory, 'trace'), lines.join('\n').replace(/"(.*?)"/g, inHex));
  const tracker = new DiskTracker('/d');
  for await (const call of readCalls(join(directory, 'trace'))) tracker.take(call);
  rmSync(directory, { recursive: true });
  const images = [...new PowerCut(tracker.history, END).images(Infinity, new SeededRandom(1))];
  const texts = images.map((image) => [...image].map((file) => file.join('=')).join(' '));
  return [...new Set(texts.map((text) => text.replace(/\0+/g, '.')))].sort();
}

test('a write may be torn between sectors, or leave only the size', async () => {
  const images = await imagesAfter(...NAMED, '1 pwrite64(3, "ab", 2, 511) = 2');
  assert.deepEqual(images, ['f=', 'f=.', 'f=.a.', 'f=.ab', 'f=.b']);
});

test('syncing a file does not sync its name', async () => {
  assert.deepEqual(await imagesAfter(...CREATED, '1 write(3, "a", 1) = 1', '1 fsync(3) = 0'), ['', 'f=a']);
});

test('a rename is atomic, and may overtake the contents', async () => {
  const images = await imagesAfter(...NAMED, '1 write(3, "a", 1) = 1', '1 rename("/d/f", "/d/g") = 0');
  assert.deepEqual(images, ['f=', 'f=.', 'f=a', 'g=', 'g=.', 'g=a']);
});

test('a removed file may come back', async () => {
  assert.deepEqual(await imagesAfter(...NAMED, '1 unlinkat(4, "f", 0) = 0'), ['', 'f=']);
});

test('a sync covers only the writes before it began', async () => {
  const images = await imagesAfter(
    ...NAMED,
    '1 pwrite64(3, "a", 1, 0) = 1',
    '2 fdatasync(3 <unfinished ...>',
    '1 pwrite64(3, "b", 1, 0) = 1',
    '2 <... fdatasync resumed>) = 0',
    '1 pwrite64(3, "c", 1, 0) = 1',
  );
  assert.deepEqual(images, ['f=a', 'f=b', 'f=c']);
});

test('a write with O_DSYNC syncs only itself', async () => {
  const images = await imagesAfter(
    ...NAMED,
    '1 openat(AT_FDCWD, "/d/f", O_WRONLY|O_DSYNC) = 5',
    '1 write(3, "a", 1) = 1',
    '1 pwrite64(5, "b", 1, 512) = 1',
  );
  assert.deepEqual(images, ['f=.b', 'f=a.b']);
});
