/** What remains in memory after a sweep, and how much work a step does. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TABLE } from '../../../src/backend/backend.ts';
import { MemoryBackend } from '../../../src/backend/memory-backend.ts';
import { CompactionSweep } from '../../../src/keyspace/compaction-sweep.ts';
import { placeOfRowKey } from '../../../src/keyspace/row.ts';
import { KeyspaceStore } from '../../../src/keyspace/store.ts';
import { key, NO_LEASE, revision } from '../../../src/state/values.ts';

const noLeases = { has: () => false, attach: () => {}, attachAll: () => {}, detach: () => {} };
const noSessions = { locked: () => {}, unlocked: () => {} };

/** Puts every key, deletes it again, and compacts above. */
function compacted(keys: number): KeyspaceStore {
  const store = new KeyspaceStore(new MemoryBackend(), noLeases, noSessions);
  for (let at = 0; at < keys; at++) {
    const name = key(`k${at}`);
    const created = revision(2 + 2 * at);
    const record = { key: name, value: Uint8Array.of(1), createRevision: created, modRevision: created };
    store.put({ ...record, version: 1, lease: NO_LEASE }, 0);
    store.remove(name, revision(created + 1), 0);
  }
  store.revision = revision(2 + 2 * keys);
  store.compactedTo = store.revision;
  return store;
}

test('S4 a key deleted below the compact revision leaves the index', () => {
  const store = compacted(10);
  const sweep = new CompactionSweep(store);
  while (sweep.step(3));
  assert.equal(store.index.size, 0);
  assert.equal(store.index.withHistoryCount, 0);
});

test('a step does about as much as it may, and tells whether there is more', () => {
  const store = compacted(100);
  const sweep = new CompactionSweep(store);
  assert.equal(sweep.step(30), true);
  assert.equal(store.index.size, 85);
  assert.equal(sweep.step(1000), false);
  assert.equal(sweep.step(1000), false, 'and again nothing');
});

/** Puts the keys in turn, one a revision, and compacts all history. */
function rewritten(names: readonly string[]): KeyspaceStore {
  const store = new KeyspaceStore(new MemoryBackend(), noLeases, noSessions);
  for (const [at, name] of names.entries()) {
    const record = { key: key(name), value: Uint8Array.of(1), createRevision: revision(2), lease: NO_LEASE };
    store.put({ ...record, modRevision: revision(2 + at), version: 1 }, 0);
  }
  store.revision = revision(1 + names.length);
  store.compactedTo = store.revision;
  return store;
}

test('rows go in the order of the table, whatever the order of their keys', (t) => {
  const store = rewritten(Array.from({ length: 3_000 }, (_, at) => `k${(at * 7) % 100}`));
  const remove = t.mock.method(store.backend, 'remove');
  const sweep = new CompactionSweep(store);
  while (sweep.step(50));
  assert.deepEqual(
    remove.mock.calls.map(({ arguments: [, row] }) => placeOfRowKey(row).revision),
    Array.from({ length: 2_900 }, (_, at) => 2 + at),
  );
  assert.equal(store.tally.runsCompacted, 0);
});

test('a key with a long history takes many steps, and may change between them', () => {
  const store = rewritten(Array(1_000).fill('hot'));
  const sweep = new CompactionSweep(store);
  let steps = 0;
  for (let removed = 0; sweep.step(10); removed = store.tally.rowsCompacted) {
    assert.ok(store.tally.rowsCompacted - removed <= 10);
    store.remove(key('hot'), revision(2_000 + steps++), 0);
  }
  assert.equal(steps, 199);
  assert.equal([...store.backend.scan(TABLE.revisions, {})].length, 1 + steps);
  assert.equal(store.index.get(key('hot'))?.changeCount, 1 + steps);
});
