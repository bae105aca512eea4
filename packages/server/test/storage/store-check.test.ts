/** The check of a store at the start: it accepts whatever LMDB writes, and no damage that changes a row. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { promisify } from 'node:util';
import { TABLE } from '@synod/coordination';
import { encodeMeta, META_KEY } from '@synod/coordination/state/meta-row.ts';
import { LmdbBackend } from '../../src/engine/storage/lmdb-backend.ts';
import { LmdbEnvironment } from '../../src/engine/storage/lmdb-environment.ts';
import { prepareStoreFile } from '../../src/engine/storage/store-file.ts';
import { DamagedStore } from '../../src/engine/storage/store-pages.ts';

/** Multiplies the number of cases. */
const SCALE = Number(process.env['SYNOD_STORE_CHECK_SCALE'] ?? 1);
const TABLES = [TABLE.meta, TABLE.revisions, TABLE.leases];

function world(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), 'synod-store-check-'));
  t.after(() => rmSync(directory, { recursive: true }));
  let seed = 7;
  const below = (limit: number): number => {
    seed = (seed * 48_271) % 0x7fff_ffff;
    return seed % limit;
  };
  const change = (backend: LmdbBackend, rows: number, clusterVersion = 3): Promise<void> => {
    const removals = below(10);
    for (let row = 0; row < rows; row++) {
      const key = Uint8Array.from({ length: 1 + below(6) }, () => below(4) * 85);
      const table = TABLES[1 + below(2)]!;
      if (below(10) < removals) backend.remove(table, key);
      else backend.put(table, key, new Uint8Array(below(below(30) === 0 ? 20_000 : 200)).fill(row));
    }
    backend.put(
      TABLE.meta,
      META_KEY,
      encodeMeta({ appliedIndex: 1, revision: 1, compactedTo: 0, clusterVersion }),
    );
    return promisify(backend.commit.bind(backend))();
  };
  return { below, change, path: join(directory, 'state.lmdb'), open: () => new LmdbBackend({ directory }) };
}

/** Finds each row by a scan and by its key. */
function rowsOf(backend: LmdbBackend) {
  return TABLES.flatMap((table) =>
    [...backend.scan(table, {})].map(({ key }) => ({ table, key, value: backend.get(table, key)! })),
  );
}

test('a store passes after commits, open views, an upgrade, defragmentations and replacements', async (t) => {
  const { below, change, path, open } = world(t);
  for (let round = 0; round < 15 * SCALE; round++) {
    const backend = open();
    const version = round < 6 ? 2 : 3;
    const view = backend.view();
    for (let commits = below(8); commits >= 0; commits--) {
      await change(backend, below(600), version);
      if (below(3) === 0) view.close();
    }
    view.close();
    if (below(4 * SCALE) === 0)
      await Promise.all([
        change(backend, 50, version),
        promisify(backend.defragment.bind(backend))(),
        change(backend, 50, version),
      ]);
    if (below(4 * SCALE) === 0) {
      const replacement = backend.beginReplace();
      for (const { table, key, value } of rowsOf(backend)) replacement.put(table, key, value);
      await promisify(replacement.finish)();
    }
    if (below(2) === 0) await change(backend, 5, version);
    await backend.close();
    assert.equal(prepareStoreFile(path), undefined, `round ${round}`);
  }
});

test('a large commit reads its old rows in several turns, and ends whole if the store is closed meanwhile', async (t) => {
  const { change, path, open } = world(t);
  const keys = Array.from({ length: 20_000 }, (_, at) => Uint8Array.of(at >> 8, at));
  const backend = open();
  for (const key of keys) backend.put(TABLE.leases, key, key);
  await change(backend, 0);
  await nextTurn();
  for (const key of keys) {
    backend.remove(TABLE.leases, key);
    backend.put(TABLE.revisions, key, key);
  }
  const { write } = LmdbEnvironment.prototype;
  let removals = 0;
  function* counted(rows: Parameters<typeof write>[0]) {
    for (const row of rows) {
      removals += Number(row.table === TABLE.leases);
      yield row;
    }
  }
  t.mock.method(LmdbEnvironment.prototype, 'write', function (this: LmdbEnvironment, rows: never) {
    return write.call(this, counted(rows));
  });
  const ended = Promise.all([change(backend, 0), backend.close()]);
  while (removals === 0) await nextTurn();
  assert.ok(removals < keys.length / 2, `${removals} rows in one turn`);
  await ended;
  assert.equal(prepareStoreFile(path), undefined);
  const reopened = open();
  const counts = TABLES.map((table) => [...reopened.scan(table, {})].length);
  await reopened.close();
  assert.deepEqual(counts, [1, keys.length, 0]);
});

test('RP6 a flipped bit is found, or changes no row and no later commit', async (t) => {
  const { below, change, path, open } = world(t);
  const original = open();
  for (let commits = 0; commits < 3; commits++) await change(original, 200);
  // Damage in a meta page may bring the commit before back, so both have the same rows.
  await change(original, 0);
  const rows = rowsOf(original);
  await original.close();
  const whole = readFileSync(path);
  const pageBytes = whole.readUInt32LE(48);
  let found = 0;
  for (let flip = 0; flip < 100 * SCALE; flip++) {
    // A third of the flips each: the meta pages, the heads of pages, and anywhere.
    const page = below(flip % 3 === 0 ? 2 : whole.length / pageBytes);
    const offset = page * pageBytes + below([168, 40, pageBytes][flip % 3]!);
    const bytes = Buffer.from(whole);
    bytes[offset]! ^= 1 << below(8);
    writeFileSync(path, bytes);
    try {
      prepareStoreFile(path);
    } catch (error) {
      assert.ok(error instanceof DamagedStore, `at ${offset}: ${error}`);
      found++;
      continue;
    }
    const backend = open();
    assert.deepEqual(rowsOf(backend), rows, `at ${offset}`);
    await change(backend, 30);
    await backend.close();
    assert.doesNotThrow(() => prepareStoreFile(path), `at ${offset}`);
  }
  t.diagnostic(`${found} of ${100 * SCALE} found`);
});
