/** SortedPairs against a plain sorted list. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { type RankedNumber, SortedPairs } from '../../src/order/sorted-pairs.ts';

test('pairs stay sorted while runs are split and emptied', () => {
  const pair = fc.record(
    { rank: fc.integer({ min: -20, max: 20 }), number: fc.integer({ min: 1, max: 40 }) },
    { noNullPrototype: true },
  );
  const holds = (changes: RankedNumber[]): void => {
    const pairs = new SortedPairs();
    const model: RankedNumber[] = [];
    // The second round undoes the first.
    for (const { rank, number } of [...changes, ...changes]) {
      const at = model.findIndex((one) => one.rank === rank && one.number === number);
      pairs.delete(rank, number);
      if (at >= 0) model.splice(at, 1);
      else {
        pairs.add(rank, number);
        model.push({ rank, number });
        model.sort((one, other) => one.rank - other.rank || one.number - other.number);
      }
      assert.equal(pairs.firstRank, model[0]?.rank ?? Number.POSITIVE_INFINITY);
      const within = model.filter((one) => one.rank >= rank && one.rank <= rank + 2).map((one) => one.number);
      assert.deepEqual(
        [pairs.size, pairs.first(rank), pairs.last(rank), pairs.numbers(30, { from: rank, to: rank + 2 })],
        [
          model.length,
          model.find((one) => one.rank >= rank),
          model.findLast((one) => one.rank <= rank),
          within.slice(0, 30),
        ],
      );
    }
  };
  fc.assert(fc.property(fc.array(pair, { minLength: 800, maxLength: 900 }), holds), { seed: 1, numRuns: 3 });
});
