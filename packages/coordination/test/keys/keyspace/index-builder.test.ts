/** An index that is built from rows equals one that got the same changes one by one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { IndexBuilder } from '../../../src/keyspace/index-builder.ts';
import { KeyIndex } from '../../../src/keyspace/key-index.ts';
import { PackedKey } from '../../../src/keyspace/packed-key.ts';
import { tombstone } from '../../../src/keyspace/row.ts';
import { atOnce } from '../../../src/state/load-steps.ts';
import { ALL_AFTER, key, revision } from '../../../src/state/values.ts';

const ALL = { from: key(''), to: ALL_AFTER };

/** Every third change deletes. */
function assertSameIndex(names: readonly string[]): void {
  const builder = new IndexBuilder();
  const expected = new KeyIndex();
  for (const [at, name] of names.entries()) {
    const version = at % 3;
    builder.add({ ...tombstone(key(name), revision(2 + at)), version, createRevision: revision(version) }, 7);
    atOnce(builder.makeRoom());
    expected.change(key(name), 2 + at, 7, version, version);
  }
  const built = atOnce(builder.finish());
  const middle = 2 + (names.length >>> 1);
  assert.deepEqual(factsOf(built, middle), factsOf(expected, middle));
  for (const index of [built, expected]) {
    for (const [at, name] of names.entries()) index.change(key(`${name}+`), 2 + names.length + at, 0, 1, 1);
    for (let left = index.withHistoryCount; left > 0; left--)
      index.compactNext(index.nextToCompact().unreachableCount(middle));
  }
  assert.deepEqual(factsOf(built, middle), factsOf(expected, middle));
}

function factsOf(index: KeyIndex, atRevision: number) {
  const entries = Array.from(index.entries(ALL), (entry) => ({
    key: entry.key,
    isFound: index.get(entry.key)?.address === entry.address,
    created: entry.createRevision,
    changes: Array.from({ length: entry.changeCount }, (_, at) => entry.changeNumbered(at)),
  }));
  const counts = [index.size, index.liveCount, index.withHistoryCount, index.lastChange(ALL, atRevision)];
  return { entries, counts, before: index.countAt(ALL, atRevision, Number.POSITIVE_INFINITY).count };
}

test('keys of any bytes and length, with long common prefixes', () => {
  const anyKey = fc
    .tuple(
      fc.constantFrom(0, 1, 3, 4, 41),
      fc.string({ unit: fc.constantFrom('\0', '\x01', '\x80', '\xff'), maxLength: 6 }),
    )
    .map(([length, end]) => '\xf0'.repeat(length) + end);
  fc.assert(fc.property(fc.array(anyKey, { maxLength: 3_000, size: 'max' }), assertSameIndex), {
    seed: 1,
    numRuns: 20,
  });
});

test('no key, one key, and keys that differ only in their number of zero bytes', () => {
  assertSameIndex([]);
  assertSameIndex(['a']);
  assertSameIndex(Array.from({ length: 600 }, (_, at) => `a${'\0'.repeat((at * 7) % 300)}`));
});

test('more keys than one step sorts', () => {
  assertSameIndex(Array.from({ length: 24_000 }, (_, at) => `k${(at * 7_919) % 20_000}`));
});

test('keys that were chosen for one slot of the hash table', () => {
  const packed = new PackedKey();
  const names: string[] = [];
  for (let at = 0; names.length < 600; at++) {
    packed.set(key(`k${at}`));
    if (packed.hash % 4_096 === 0) names.push(`k${at}`);
  }
  assertSameIndex([...names, ...names]);
});
