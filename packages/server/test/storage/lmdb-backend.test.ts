/**
 * The LMDB backend fulfils the Backend contract. A power cut is simulated by opening a copy of the file as it is on
 * disk.
 */
import assert from 'node:assert/strict';
import fs, { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { type ScanOptions, TABLE } from '@synod/coordination';
import { rowKey } from '@synod/coordination/keyspace/row.ts';
import { encodeMeta, META_KEY } from '@synod/coordination/state/meta-row.ts';
import { scratchDirectory } from '@synod/runtime/test/scratch-directory.ts';
import { type BackendUnderTest, backendContract } from '../../../coordination/test/backend/contract-suite.ts';
import { LmdbBackend } from '../../src/engine/storage/lmdb-backend.ts';
import { LmdbEnvironment } from '../../src/engine/storage/lmdb-environment.ts';
import { prepareStoreFile } from '../../src/engine/storage/store-file.ts';

function subjectIn(directory: string): BackendUnderTest {
  const backend = new LmdbBackend({ directory });
  return {
    backend,
    async powerCut() {
      const survived = mkdtempSync(join(tmpdir(), 'synod-lmdb-'));
      cpSync(directory, survived, { recursive: true });
      await backend.close();
      rmSync(directory, { recursive: true });
      return subjectIn(survived);
    },
    async dispose() {
      await backend.close();
      rmSync(directory, { recursive: true });
    },
  };
}

backendContract('LMDB', async () => subjectIn(mkdtempSync(join(tmpdir(), 'synod-lmdb-'))));

test('defragmentation frees disk space, and a failed one leaves the store unchanged', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-lmdb-'));
  const backend = new LmdbBackend({ directory });
  const commit = (): Promise<Error | undefined> => new Promise((resolve) => backend.commit(resolve));
  const key = (i: number): Uint8Array => Uint8Array.of(i >> 8, i & 255);
  for (let i = 0; i < 1000; i++) backend.put(TABLE.revisions, key(i), new Uint8Array(2000));
  await commit();
  for (let i = 1; i < 1000; i++) backend.remove(TABLE.revisions, key(i));
  await commit();
  const before = backend.sizes();
  assert.ok(before.usedBytes < before.totalBytes / 10);

  const obstacle = join(directory, 'state.copy.lmdb');
  const defragment = (): Promise<Error | undefined> => new Promise((resolve) => backend.defragment(resolve));
  const defragmented = defragment();
  // Something that cannot be a store has the name of the copy.
  mkdirSync(obstacle);
  assert.ok((await defragmented) instanceof Error);
  rmSync(obstacle, { recursive: true, force: true });
  assert.equal(backend.sizes().totalBytes, before.totalBytes);
  assert.equal(backend.get(TABLE.revisions, key(0))?.length, 2000);

  assert.equal(await defragment(), undefined);
  const after = backend.sizes();
  assert.ok(after.totalBytes < before.totalBytes / 10, `${before.totalBytes} → ${after.totalBytes}`);
  const { size, mode } = statSync(join(directory, 'state.lmdb'));
  assert.deepEqual([size, mode & 0o777], [after.totalBytes, 0o600]);
  assert.equal(backend.get(TABLE.revisions, key(0))?.length, 2000);
  await backend.close();
  assert.equal(
    prepareStoreFile(join(directory, 'state.lmdb')),
    undefined,
    'the next start finds the store intact',
  );
  rmSync(directory, { recursive: true });
});

test('a view that opens during a commit has the rows of that commit', async (t) => {
  const { backend, dispose } = subjectIn(mkdtempSync(join(tmpdir(), 'synod-lmdb-')));
  t.after(dispose);
  const commits = [1, 2].map((number) => {
    backend.put(TABLE.revisions, Uint8Array.of(number), Uint8Array.of(number));
    return new Promise((resolve) => backend.commit(resolve));
  });
  const view = backend.view();
  await Promise.all(commits);
  const values = [1, 2].map((number) => view.get(TABLE.revisions, Uint8Array.of(number))?.[0]);
  view.close();
  assert.deepEqual(values, [1, 2]);
});

test('a scan during a commit gives the newest of the file, that commit and the later writes', async (t) => {
  const { backend, dispose } = subjectIn(mkdtempSync(join(tmpdir(), 'synod-lmdb-')));
  t.after(dispose);
  const newest = new Map<number, number>();
  const commits: Promise<unknown>[] = [];
  for (const layer of [0, 1, 2]) {
    // The digits of a key in base 3 say whether each layer leaves, puts or removes its row.
    for (let key = 0; key < 27; key++) {
      const action = Math.floor(key / 3 ** layer) % 3;
      if (action === 1) {
        backend.put(TABLE.revisions, Uint8Array.of(key), Uint8Array.of(layer));
        newest.set(key, layer);
      } else if (action === 2) {
        backend.remove(TABLE.revisions, Uint8Array.of(key));
        newest.delete(key);
      }
    }
    if (layer < 2) commits.push(new Promise((resolve) => backend.commit(resolve)));
    if (layer === 0) await commits[0];
  }
  const scanned = (options: ScanOptions) =>
    Array.from(backend.scan(TABLE.revisions, options), ({ key, value }) => [key[0], value[0]]);
  const rows = [...newest].sort(([one], [other]) => one - other);
  assert.deepEqual(scanned({}), rows);
  assert.deepEqual(scanned({ reverse: true }), rows.toReversed());
  assert.deepEqual(scanned({ limit: 5 }), rows.slice(0, 5));
  await Promise.all(commits);
});

test('a running commit is counted once: as pending until it ends, then as used', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-lmdb-'));
  const backend = new LmdbBackend({ directory });
  const stored = (): number => backend.sizes().usedBytes + backend.pendingBytes;
  const value = new Uint8Array(100_000);
  let counted = 0;
  for (let round = 0; round < 3; round++) {
    for (let i = 0; i < 20; i++) backend.put(TABLE.revisions, Uint8Array.of(round, i), value);
    const expected = stored();
    let isOver = false;
    const committed = new Promise<void>((resolve) =>
      backend.commit(() => {
        isOver = true;
        resolve();
      }),
    );
    // Checked in every turn that the write takes. Turns are so long that the file is often written before the next one.
    while (!isOver) {
      const turnEndsMs = performance.now() + 20;
      while (performance.now() < turnEndsMs);
      assert.equal(stored(), expected);
      counted++;
      await new Promise((resolve) => setImmediate(resolve));
    }
    await committed;
    assert.ok(Math.abs(stored() - expected) < expected / 10);
  }
  assert.ok(counted >= 3, `${counted} turns`);
  await backend.close();
  rmSync(directory, { recursive: true });
});

test('open views are counted, and each reports once how long it was open', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-lmdb-'));
  const held: number[] = [];
  const backend = new LmdbBackend({ directory, viewClosed: (milliseconds) => void held.push(milliseconds) });
  const first = backend.view();
  const second = backend.view();
  assert.equal(backend.openViewCount, 2);
  const openedMs = performance.now();
  while (performance.now() < openedMs + 3);
  first.close();
  first.close();
  assert.equal(backend.openViewCount, 1);
  assert.equal(held.length, 1);
  assert.ok(held[0]! >= 3);
  second.close();
  assert.equal(backend.openViewCount, 0);
  assert.equal(backend.isDefragmenting, false);
  const defragmented = new Promise((resolve) => backend.defragment(resolve));
  assert.equal(backend.isDefragmenting, true);
  await defragmented;
  assert.equal(backend.isDefragmenting, false);
  await backend.close();
  rmSync(directory, { recursive: true });
});

test('more stores than may write at once all commit, also those that are closed while they wait', async (context) => {
  const directories = Array.from({ length: 12 }, () => mkdtempSync(join(tmpdir(), 'synod-lmdb-')));
  context.after(() => directories.map((directory) => rmSync(directory, { recursive: true })));
  const backends = directories.map((directory) => new LmdbBackend({ directory }));
  const commits = backends.map((backend) => {
    backend.put(TABLE.revisions, Uint8Array.of(1), Uint8Array.of(2));
    return new Promise((resolve) => backend.commit(resolve));
  });
  await Promise.all(backends.map((backend) => backend.close()));
  assert.deepEqual(await Promise.all(commits), Array(12).fill(undefined));
});

test('a scan that borrows its rows may pause after each, while others read', async () => {
  const { backend, dispose } = subjectIn(mkdtempSync(join(tmpdir(), 'synod-lmdb-')));
  const put = (byte: number) => backend.put(TABLE.leases, Uint8Array.of(byte), Uint8Array.of(byte));
  for (const byte of [2, 4, 6]) put(byte);
  await new Promise((resolve) => backend.commit(resolve));
  for (const byte of [1, 3]) put(byte);
  const view = backend.view();
  const rows: string[] = [];
  for (const { key, value } of view.scan(TABLE.leases, { borrowed: true })) {
    rows.push(`${key}${value}`);
    backend.get(TABLE.leases, Uint8Array.of(6));
  }
  view.close();
  await dispose();
  assert.deepEqual(rows, ['11', '22', '33', '44', '66']);
});

test('a received store has full pages and a checksum, and counts as missing once it is damaged', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-lmdb-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const first = new LmdbBackend({ directory });
  const store = first.received.begin(5);
  store.put(
    TABLE.meta,
    META_KEY,
    encodeMeta({ appliedIndex: 5, revision: 1, compactedTo: -1, clusterVersion: 13 }),
  );
  for (let row = 0; row < 25_000; row++) store.put(TABLE.revisions, rowKey(row, 0), Buffer.alloc(178, 'v'));
  assert.ifError(await new Promise((resolve) => store.keep(resolve)));
  await first.close();
  const path = join(directory, 'state.received-5.lmdb');
  const bytes = readFileSync(path);
  assert.ok(bytes.length < 1.1 * 25_000 * 202, `${bytes.length}`);
  assert.equal(prepareStoreFile(path), undefined);
  const inRow = bytes.indexOf('vvvv', bytes.length >>> 1);
  for (const [from, to] of [
    [inRow, inRow + 1],
    [0, 4096],
    [4096, 8192],
  ]) {
    writeFileSync(path, Buffer.from(bytes).fill('w', from, to));
    const second = new LmdbBackend({ directory });
    assert.deepEqual(
      [second.received.open(5), second.received.open(5)],
      [undefined, undefined],
      `at ${from}`,
    );
    await second.close();
  }
});

test('a store closes while commits wait for their turn', async () => {
  const { backend, dispose } = subjectIn(mkdtempSync(join(tmpdir(), 'synod-lmdb-')));
  const ended: number[] = [];
  for (const number of [1, 2]) {
    backend.put(TABLE.revisions, Uint8Array.of(number), Uint8Array.of(number));
    backend.commit(() => ended.push(number));
  }
  await dispose();
  assert.deepEqual(ended, [1]);
});

for (const [call, fake, message] of [
  ['statfsSync', () => ({ bsize: 4096, blocks: 1000, bavail: 1 }), /a copy of the store needs/],
  ['renameSync', () => assert.fail('EIO'), /EIO/],
] as const)
  test(`after a defragmentation that ends at ${call}, writes go to the store that the next start opens`, async (t) => {
    const directory = scratchDirectory(t);
    const backend = new LmdbBackend({ directory });
    const write = async (key: number) => {
      backend.put(TABLE.revisions, Uint8Array.of(key), new Uint8Array(2000));
      assert.ifError(await new Promise((resolve) => backend.commit(resolve)));
    };
    await write(1);
    const mocked = t.mock.method(fs, call, fake as never);
    syncBuiltinESMExports();
    const error = await new Promise((resolve) => backend.defragment(resolve));
    mocked.mock.restore();
    syncBuiltinESMExports();
    await write(2);
    await backend.close();
    const again = new LmdbBackend({ directory });
    const lengths = [1, 2].map((key) => again.get(TABLE.revisions, Uint8Array.of(key))?.length);
    await again.close();
    assert.match(String(error), message);
    assert.deepEqual(lengths, [2000, 2000]);
  });

test('a store whose first sync fails does not open, and is closed again', async (t) => {
  const path = join(scratchDirectory(t), 'store');
  const close = t.mock.method(LmdbEnvironment.prototype, 'close');
  const sync = t.mock.method(fs, 'fsyncSync', () => assert.fail('EIO'));
  syncBuiltinESMExports();
  try {
    assert.throws(() => new LmdbEnvironment(path), /EIO/);
  } finally {
    sync.mock.restore();
    syncBuiltinESMExports();
  }
  assert.equal(close.mock.callCount(), 1);
  await close.mock.calls[0]!.result;
});

test('a copy of the store that fails gives its error, and names a full disk as the cause', async (t) => {
  const directory = scratchDirectory(t);
  const environment = new LmdbEnvironment(join(directory, 'store'));
  const copy = () => environment.copyTo(join(directory, 'store', 'copy'));
  const withRoom = await copy();
  const space = t.mock.method(fs, 'statfsSync', (() => ({ bsize: 4096, blocks: 1000, bavail: 0 })) as never);
  syncBuiltinESMExports();
  const withoutRoom = await copy();
  space.mock.restore();
  syncBuiltinESMExports();
  await environment.close();
  assert.ok(withRoom instanceof Error);
  assert.doesNotMatch(withRoom.message, /no space/);
  assert.match(String(withoutRoom), /no space left on the device: 0 bytes free/);
});
