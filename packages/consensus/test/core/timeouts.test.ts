/** When a leader gives way, because its disk hangs or because it commits nothing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PATIENCE_FACTOR_MAX, Timeouts } from '../../src/core/timeouts.ts';

const TIMING = { electionTimeoutTicks: 10, heartbeatTicks: 1, diskTimeoutTicks: 10 };
const USUAL_TICKS = TIMING.electionTimeoutTicks + TIMING.diskTimeoutTicks;

const tickAt = (timeouts: Timeouts, progress: number): boolean => timeouts.tickCommit(progress, () => true);

/** In multiples of the usual time. */
function timeToGiveWay(timeouts: Timeouts, progress = 0): number {
  let ticks = 1;
  while (!tickAt(timeouts, progress)) ticks++;
  return Math.round(ticks / USUAL_TICKS);
}

test('W8 a leader that has given way waits twice as long the next time, up to a limit', () => {
  const timeouts = new Timeouts(TIMING);
  const times = Array.from({ length: 6 }, () => timeToGiveWay(timeouts));
  assert.deepEqual(times, [1, 2, 4, 8, PATIENCE_FACTOR_MAX, PATIENCE_FACTOR_MAX]);
});

test('W8 a quick commit restores the usual wait, and a slow one does not', () => {
  const afterCommitIn = (ticks: number): number => {
    const timeouts = new Timeouts(TIMING);
    timeToGiveWay(timeouts);
    for (let tick = 0; tick < ticks; tick++) tickAt(timeouts, 0);
    return timeToGiveWay(timeouts, 1);
  };
  assert.deepEqual([afterCommitIn(2), afterCommitIn(1.5 * USUAL_TICKS)], [1, 2]);
});

test('W2 a leader whose disk hangs stays while all disks are slow, but not forever', () => {
  const timeouts = new Timeouts(TIMING);
  const isUnfitAfter = (ticks: number): boolean => {
    for (let tick = 0; tick < ticks; tick++) timeouts.tick(true, false);
    return timeouts.diskIsUnfitToLead;
  };
  assert.deepEqual([isUnfitAfter(50), isUnfitAfter(60)], [false, true]);
});
