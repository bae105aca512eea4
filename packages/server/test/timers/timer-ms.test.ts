/** Durations that are too long for a timer. Node would run such a timer at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TIMER_MS_MAX, timerMs } from '@synod/network/timers/timer-clock.ts';
import { WatchProgress } from '../../src/capabilities/keys/services/watch.ts';

const MONTH_MS = 30 * 24 * 3_600_000;

test('durations are limited to the longest that a timer supports', () => {
  assert.equal(timerMs(5), 5);
  assert.equal(timerMs(MONTH_MS), TIMER_MS_MAX);
  assert.equal(timerMs(Number.POSITIVE_INFINITY), TIMER_MS_MAX);
});

test('--watch-progress-notify-interval 720h uses the longest interval of a timer', (context) => {
  const given = context.mock.method(globalThis, 'setInterval');
  const progress = new WatchProgress(MONTH_MS);
  progress.opened({ progressRound: () => undefined });
  progress.stop();
  assert.equal(given.mock.calls[0]!.arguments[1], TIMER_MS_MAX);
});
