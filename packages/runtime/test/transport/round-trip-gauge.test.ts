/** The estimate of a round trip tells a far peer from one that stalled. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RoundTripGauge } from '../../src/transport/round-trip-gauge.ts';

/** Each list has the answers of one ping interval. Returns the estimate after each. */
function estimates(...intervals: number[][]) {
  const gauge = new RoundTripGauge();
  return intervals.map((answers) => {
    for (const milliseconds of answers) gauge.answered(milliseconds);
    gauge.pulse();
    return gauge.estimate!;
  });
}

test('a far peer lengthens time-outs with its first answer, and counts as far after three', () => {
  const [first, , third] = estimates([2_000], [2_000], [2_000]);
  assert.deepEqual(first, { smoothedMs: 0, variationMs: 2_000 });
  assert.deepEqual(third, { smoothedMs: 2_000, variationMs: 0 });
});

test('a stall never makes a peer look farther than a fifth of the default election timeout', () => {
  const atStart = estimates([1_800, 800], [1], [1]);
  const later = estimates([1], [1], [1], [], [], [2_900, 1_900, 900], [1], [60_000], [1]);
  for (const { smoothedMs } of [...atStart, ...later]) assert.ok(smoothedMs < 200, `${smoothedMs} ms`);
});
