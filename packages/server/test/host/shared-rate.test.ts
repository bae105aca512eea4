/** The rate that all connections of a namespace share. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SharedRate } from '../../src/host/shared-rate.ts';

test('NS5 a burst has the requests of one second, and refused ones cost nothing', () => {
  let nowMs = 5_000;
  const rate = new SharedRate(() => nowMs);
  const takenOf = (count: number): number =>
    Array.from({ length: count }, () => rate.take()).filter(Boolean).length;
  assert.equal(takenOf(1_000), 1_000);
  rate.set(10);
  assert.equal(takenOf(100), 10);
  nowMs += 300;
  assert.equal(takenOf(100), 3);
  nowMs += 60_000;
  assert.equal(takenOf(100), 10);
  assert.deepEqual([rate.borrow(), rate.borrow()], [100, 200]);
});

test('NS5 a rate of many requests in a millisecond holds', () => {
  const rate = new SharedRate(() => 0);
  rate.set(50_000);
  const taken = Array.from({ length: 60_000 }, () => rate.take()).filter(Boolean).length;
  assert.ok(taken >= 50_000 && taken < 50_100, `${taken}`);
});
