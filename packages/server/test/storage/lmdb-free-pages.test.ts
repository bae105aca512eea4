/** The first commit that frees pages of a store may free many. LMDB by itself would end this process. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { TABLE } from '@synod/coordination';
import { LmdbBackend } from '../../src/engine/storage/lmdb-backend.ts';

const KEYS = Array.from({ length: 2_000 }, (_, row) => Uint8Array.of(row >> 8, row));

for (const history of [['commit'], ['commit', 'commit', 'commit', 'defragment']] as const)
  test(`a commit changes every page of a store after ${history.join(', ')}`, async (t) => {
    const directory = mkdtempSync(join(tmpdir(), 'synod-free-'));
    t.after(() => rmSync(directory, { recursive: true }));
    const backend = new LmdbBackend({ directory });
    for (const [round, step] of [...history, 'commit' as const].entries()) {
      for (const key of KEYS) backend.put(TABLE.leases, key, new Uint8Array(1_000).fill(round));
      assert.ifError(await new Promise((done) => backend[step](done)));
    }
    assert.equal(backend.get(TABLE.leases, KEYS[0]!)?.[0], history.length);
    await backend.close();
  });
