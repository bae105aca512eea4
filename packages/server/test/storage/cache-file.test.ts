/** S13: the saved index counts only while it is whole, and only for the rows from which it was made. */
import assert from 'node:assert/strict';
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { MalformedBytes } from '@synod/consensus';
import { TABLE } from '@synod/coordination';
import { rowKey } from '@synod/coordination/keyspace/row.ts';
import { encodeMeta, META_KEY } from '@synod/coordination/state/meta-row.ts';
import { CACHE_FILE } from '../../src/engine/storage/cache-file.ts';
import { LmdbBackend } from '../../src/engine/storage/lmdb-backend.ts';

const PIECES = ['first', '', 'third'];

async function stored(t: TestContext, value = 'v') {
  const directory = mkdtempSync(join(tmpdir(), 'synod-cache-'));
  const backend = new LmdbBackend({ directory });
  t.after(() => backend.close().then(() => rmSync(directory, { recursive: true })));
  const commit = async () => assert.ifError(await new Promise((resolve) => backend.commit(resolve)));
  backend.put(
    TABLE.meta,
    META_KEY,
    encodeMeta({ appliedIndex: 1, revision: 70, compactedTo: -1, clusterVersion: 13 }),
  );
  for (let row = 0; row < 70; row++) backend.put(TABLE.revisions, rowKey(row, 0), Buffer.from(value));
  await commit();
  const save = (isWanted = (_left: number) => true) => {
    const left = PIECES.map((piece) => Buffer.from(piece));
    const content = {
      end: rowKey(64, 0),
      rowCount: 64,
      isWanted: () => isWanted(left.length),
      next: () => left.shift(),
    };
    return new Promise((resolve) => backend.cache.save(content, resolve));
  };
  const isUsed = () => {
    try {
      const pieces = Array.from(backend.cache.read(), String);
      if (pieces.length > 0) assert.deepEqual(pieces, PIECES);
      return pieces.length > 0;
    } catch (error) {
      assert.ok(error instanceof MalformedBytes, `${error}`);
      return false;
    }
  };
  return { backend, directory, path: join(directory, CACHE_FILE), commit, save, isUsed };
}

test('later rows, other tables and a defragmentation leave it valid, and a change of its own rows does not', async (t) => {
  const { backend, path, commit, save, isUsed } = await stored(t);
  assert.deepEqual(
    [isUsed(), await save(), isUsed(), statSync(path).mode & 0o777],
    [false, true, true, 0o600],
  );
  backend.put(TABLE.revisions, rowKey(99, 0), Buffer.from('later'));
  backend.remove(TABLE.revisions, rowKey(64, 0));
  backend.put(TABLE.leases, Buffer.from('lease'), Buffer.from('other'));
  await commit();
  await new Promise((resolve) => backend.defragment(resolve));
  assert.ok(isUsed());
  backend.remove(TABLE.revisions, rowKey(5, 0));
  await commit();
  assert.ok(!isUsed());
});

test('the file of another store with rows at the same places does not count', async (t) => {
  const [one, other] = [await stored(t, 'a'), await stored(t, 'b')];
  await one.save();
  copyFileSync(one.path, other.path);
  assert.deepEqual([one.isUsed(), other.isUsed()], [true, false]);
});

test('a file that is cut anywhere, or has any byte changed, does not count', async (t) => {
  const { path, save, isUsed } = await stored(t);
  await save();
  const whole = readFileSync(path);
  for (let at = 0; at < whole.length; at++)
    for (const bytes of [
      whole.subarray(0, at),
      whole.with(at, whole[at]! ^ 1),
      Buffer.from(whole).fill(0, at),
    ]) {
      writeFileSync(path, bytes);
      assert.equal(isUsed(), whole.equals(bytes), `at ${at}`);
    }
});

test('a save that is given up, or that the disk refuses, leaves the last file and no other', async (t) => {
  const { directory, path, save, isUsed } = await stored(t);
  await save();
  assert.deepEqual([await save((left) => left > 1), isUsed()], [false, true]);
  assert.ok(!readdirSync(directory).some((name) => name.endsWith('.part')));
  mkdirSync(`${path}.part`);
  assert.deepEqual([await save(), isUsed()], [false, true]);
});

test('a store with too many other rows saves no file, and does not use an earlier one', async (t) => {
  const { backend, commit, save, isUsed } = await stored(t);
  await save();
  for (let row = 70; row < 5000; row++) backend.put(TABLE.revisions, rowKey(row, 0), Buffer.from('v'));
  await commit();
  assert.deepEqual([isUsed(), await save()], [false, false]);
});
