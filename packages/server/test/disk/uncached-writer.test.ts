/** Writes past the page cache give the same files as others. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { UncachedWriter } from '@synod/runtime/volume/uncached-writer.ts';

for (const [offset, where] of [
  [0, 'from their start'],
  [8192, 'at a later block'],
  [7, 'at an offset that the file system refuses'],
] as const)
  test(`files of any size that are written at once ${where} have their own bytes`, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'synod-uncached-'));
    t.after(() => rmSync(directory, { recursive: true }));
    const writer = new UncachedWriter();
    const check = async (size: number): Promise<void> => {
      const [path, bytes] = [join(directory, `${size}`), randomBytes(size)];
      const file = await open(path, 'w');
      await writer.write(file, path, bytes, offset).finally(() => file.close());
      assert.ok(readFileSync(path).subarray(offset).equals(bytes));
    };
    await Promise.all([1, 2 ** 18, 2 ** 20, 2 ** 20 + 4, 3_333_333].map(check));
  });
