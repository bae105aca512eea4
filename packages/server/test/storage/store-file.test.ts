/**
 * A store whose file is truncated or has invalid first pages. This is noticed before LMDB maps the file, which would
 * kill this process. A file that can be opened holds one whole commit.
 */
import assert from 'node:assert/strict';
import fs, { copyFileSync, mkdtempSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import os, { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { TABLE } from '@synod/coordination';
import { LmdbBackend } from '../../src/engine/storage/lmdb-backend.ts';
import { describeStoreError } from '../../src/engine/storage/store-error.ts';
import { prepareStoreFile } from '../../src/engine/storage/store-file.ts';
import { DamagedStore } from '../../src/engine/storage/store-pages.ts';

const COMMITS = 12;
const ROWS = 60;
const META_BYTES = 168;

const key = (row: number): Uint8Array => Uint8Array.of(row);

/** Each commit writes all rows anew. Every third one has values that need their own pages. */
async function writeStore(directory: string): Promise<void> {
  const backend = new LmdbBackend({ directory });
  for (let commit = 1; commit <= COMMITS; commit++) {
    for (let row = 0; row < ROWS; row++)
      backend.put(TABLE.revisions, key(row), new Uint8Array(row % 3 === 0 ? 9_000 : 50).fill(commit));
    await new Promise<void>((resolve, reject) =>
      backend.commit((error) => (error === undefined ? resolve() : reject(error))),
    );
  }
  await backend.close();
}

/** The commit that a store holds, after reading all of it. */
async function commitIn(directory: string): Promise<number> {
  const backend = new LmdbBackend({ directory });
  const rows = [...backend.scan(TABLE.revisions, {})];
  await backend.close();
  const commits = new Set(rows.flatMap(({ value }) => [value[0], value.at(-1)]));
  assert.deepEqual([rows.length, commits.size], [ROWS, 1]);
  return [...commits][0]!;
}

describe('before LMDB opens a store', () => {
  const root = mkdtempSync(join(tmpdir(), 'synod-store-'));
  const whole = join(root, 'state.lmdb');
  const damaged = join(root, 'damaged');
  const path = join(damaged, 'state.lmdb');
  let pageBytes: number;
  before(async () => {
    await writeStore(root);
    fs.mkdirSync(damaged);
    pageBytes = fs.readFileSync(whole).readUInt32LE(48);
  });
  after(() => rmSync(root, { recursive: true }));

  /** @returns what was repaired, or the damage */
  const prepared = (damage: () => void): string | undefined => {
    copyFileSync(whole, path);
    damage();
    try {
      return prepareStoreFile(path);
    } catch (error) {
      assert.ok(error instanceof DamagedStore);
      return `damaged: ${error.message}`;
    }
  };

  const overwrite = (offset: number, bytes: Uint8Array): void => {
    const descriptor = fs.openSync(path, 'r+');
    fs.writeSync(descriptor, bytes, 0, bytes.length, offset);
    fs.closeSync(descriptor);
  };

  test('an intact store is not changed', async () => {
    assert.equal(
      prepared(() => {}),
      undefined,
    );
    assert.deepEqual(fs.readFileSync(path), fs.readFileSync(whole));
    assert.equal(await commitIn(damaged), COMMITS);
  });

  test('a truncated store is refused unless it still holds all pages in use', async () => {
    const { size } = statSync(whole);
    let refused = 0;
    for (let length = pageBytes; length < size; length += pageBytes) {
      const told = prepared(() => truncateSync(path, length - (length % 3)));
      if (told === undefined) assert.equal(await commitIn(damaged), COMMITS);
      else assert.match(told, /^damaged: it was cut short: \d+ bytes of \d+$/);
      if (told !== undefined) refused++;
    }
    assert.ok(refused > size / pageBytes / 2, `${refused} of ${size / pageBytes}`);
  });

  test('if one of the first two pages is invalid the other one counts, with the last commit or the one before', async () => {
    for (const bytes of [new Uint8Array(META_BYTES), new Uint8Array(META_BYTES).fill(0xee)]) {
      const found: number[] = [];
      for (const slot of [0, 1]) {
        assert.match(prepared(() => overwrite(slot * pageBytes, bytes)) ?? '', /^one of its first two pages/);
        found.push(await commitIn(damaged));
        assert.equal(prepareStoreFile(path), undefined, 'the repair is permanent');
      }
      assert.deepEqual(found.sort(), [COMMITS - 1, COMMITS]);
    }
  });

  test('without a valid first page or root the store is refused, and the message names "synod rebuild"', () => {
    const both = new Uint8Array(pageBytes + META_BYTES);
    assert.match(
      prepared(() => overwrite(0, both)) ?? '',
      /^damaged: neither of its first two pages is sound/,
    );
    const metas = fs.readFileSync(whole);
    for (const slot of [0, 1]) {
      const root = Number(metas.readBigUInt64LE(slot * pageBytes + 136));
      const told = prepared(() => overwrite(root * pageBytes, new Uint8Array(pageBytes)));
      // The other page belongs to the previous commit.
      if (told !== undefined) assert.equal(told, 'damaged: a page of it is not sound');
    }
    assert.match(
      describeStoreError(new DamagedStore('it was cut short'), '/data/state.lmdb'),
      /^the state in \/data\/state\.lmdb is damaged: it was cut short\. .*"synod rebuild --data-dir \/data"/,
    );
  });

  test('a new store of which a power cut left only one page is not taken for damaged', async () => {
    rmSync(path, { force: true });
    for (const slot of [0, 1]) {
      await new LmdbBackend({ directory: damaged }).close();
      overwrite(slot * pageBytes, new Uint8Array(pageBytes));
      assert.equal(prepareStoreFile(path), undefined);
    }
  });

  test('a store that a power cut left without any bytes is started anew', () => {
    writeFileSync(path, new Uint8Array(2 * pageBytes));
    assert.equal(prepareStoreFile(path), undefined);
    assert.equal(statSync(path).size, 0);
    rmSync(path);
    assert.equal(prepareStoreFile(path), undefined);
  });
});

test("LMDB's errors about locks, mapping, full disks and damage are explained", () => {
  const told = (code: number, message: string): string =>
    describeStoreError(Object.assign(new Error(message), { code }), '/data/state.lmdb');
  const { ENOLCK, ENODEV, ENOSPC, EACCES } = os.constants.errno;
  for (const code of [ENOLCK, ENODEV])
    assert.match(
      told(code, 'No such'),
      /^the file system of \/data will not do \(No such\).*Use a local disk/,
    );
  assert.match(told(ENOSPC, 'No space left on device'), /^no space is left for \/data\/state\.lmdb/);
  assert.match(told(EACCES, 'Permission denied'), /may not be read or written/);
  assert.match(told(-30_796, 'MDB_CORRUPTED'), /is damaged: MDB_CORRUPTED\. .*synod rebuild/);
});
