/** Pauses, timeouts, polls and back-offs, on a fake clock. */
import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { Backoff, ignoreTimeout, TimedOut } from '../../src/waiting/waits.ts';
import { fakeClock } from './fake-clock.ts';

const NEVER = new Promise<never>(() => {});

test('a pause ends on time or at its signal, and leaves no timer and no listener', async () => {
  const { sleep, pass, nowMs, timers } = fakeClock();
  const stop = new AbortController();
  const ends = [10, 100].map((milliseconds) => sleep(milliseconds, stop.signal).then(nowMs));
  await pass(30);
  assert.equal(getEventListeners(stop.signal, 'abort').length, 1);
  stop.abort();
  assert.deepEqual(await Promise.all(ends), [10, 30]);
  await sleep(100, stop.signal);
  assert.equal(timers.size + getEventListeners(stop.signal, 'abort').length, 0);
});

test('a timeout names the work that is late', async () => {
  const { withTimeout, pass, nowMs } = fakeClock();
  const outcome = withTimeout(NEVER, 50, 'the answer').catch((error) => ({ error, atMs: nowMs() }));
  await pass(100);
  assert.deepEqual(await outcome, { error: new TimedOut('the answer took more than 50 ms'), atMs: 50 });
});

test('work that ends in time keeps its result or error, and its timer is cleared', async () => {
  const { withTimeout, pass, timers } = fakeClock();
  assert.equal(await withTimeout(Promise.resolve(7), 50, 'it'), 7);
  await assert.rejects(withTimeout(Promise.reject(new Error('own')), 50, 'it').catch(ignoreTimeout), /own/);
  await pass(0);
  assert.equal(timers.size, 0);
  assert.equal(ignoreTimeout(new TimedOut()), undefined);
});

test('a poll checks at once, pauses after each check, and takes 0 as a result', async () => {
  const { pollUntil, sleep, pass } = fakeClock();
  const results = [undefined, false, 0];
  const waited: number[] = [];
  const check = async (waitedMs: () => number) => {
    waited.push(waitedMs());
    await sleep(1);
    return results.shift();
  };
  await pass(500);
  const result = pollUntil(check, { everyMs: 10 });
  await pass(100);
  assert.deepEqual([await result, waited], [0, [0, 11, 22]]);
});

test('a poll checks a last time when its time is up', async () => {
  const { pollUntil, pass, nowMs, timers } = fakeClock();
  const options = { everyMs: () => 10, timeoutMs: 25 };
  const results = [30, 31].map((dueMs) => pollUntil(() => nowMs() >= dueMs, options));
  await pass(100);
  assert.deepEqual([await Promise.all(results), timers.size], [[true, undefined], 0]);
});

test('a poll ends at its signal without another check, and with the error of a check', async () => {
  const { pollUntil, pass, timers } = fakeClock();
  const stop = new AbortController();
  let checks = 0;
  const result = pollUntil(() => void checks++, { everyMs: 10, signal: stop.signal });
  await pass(15);
  stop.abort();
  assert.deepEqual([await result, checks, timers.size], [undefined, 2, 0]);
  await assert.rejects(
    pollUntil(() => assert.fail('broken'), { everyMs: 10 }),
    /broken/,
  );
});

test('a back-off doubles up to its limit, begins anew after a reset, and ends at its signal', async () => {
  const { backoff, pass, nowMs } = fakeClock();
  const pauses = backoff(10, 35);
  assert.deepEqual([pauses.next(), pauses.next(), pauses.next(), pauses.failures], [10, 20, 35, 3]);
  pauses.reset();
  const stop = new AbortController();
  const ends = [pauses.wait(), pauses.wait(), pauses.wait(stop.signal)].map((wait) => wait.then(nowMs));
  await pass(25);
  stop.abort();
  assert.deepEqual(await Promise.all(ends), [10, 20, 25]);
  assert.deepEqual([Backoff.pauseMs(10, 35, 5_000), Backoff.pauseMs(0, 35, 5_000)], [35, 0]);
});
