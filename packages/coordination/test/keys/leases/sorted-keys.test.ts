/** The keys of a lease, and the check of rights to all of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { MergedSpans } from '../../../src/auth/merged-spans.ts';
import { SortedKeys } from '../../../src/order/sorting.ts';
import { type Key, key } from '../../../src/state/values.ts';

const keyAt = (place: number) => key(`${place}`.padStart(5, '0'));
const spanOf = ([from, count]: [number, number]) => ({ from: keyAt(from), to: keyAt(from + count) });

test('they stay sorted through any changes, and their rights are those of each key', () => {
  const run = fc.tuple(fc.nat(2_000), fc.nat(2_000));
  const change = fc.tuple(fc.constantFrom('add', 'delete'), run);
  fc.assert(
    fc.property(fc.array(change), fc.array(run), (changes, permitted) => {
      const [keys, model, spans] = [new SortedKeys(), new Set<Key>(), new MergedSpans(permitted.map(spanOf))];
      for (const [method, [from, count]] of changes) {
        for (let at = from; at < from + count; at++) for (const set of [keys, model]) set[method](keyAt(at));
        assert.equal(
          spans.hasAll(keys),
          [...model].every((one) => spans.has(one)),
        );
      }
      const sorted = [...model].sort();
      assert.deepEqual([keys.size, keys.toArray(), [...keys]], [sorted.length, sorted, sorted]);
    }),
  );
});

test('A10 the check looks at one key for each permission', (t) => {
  const keys = new SortedKeys();
  for (let at = 0; at < 2_000; at++) if (at !== 1_000) keys.add(keyAt(at));
  const spans = new MergedSpans([spanOf([0, 1_000]), spanOf([1_001, 1_000])]);
  const looks = t.mock.method(spans, 'has');
  assert.deepEqual([spans.hasAll(keys), looks.mock.callCount()], [true, 2]);
  keys.add(keyAt(1_000));
  assert.equal(spans.hasAll(keys), false);
});
