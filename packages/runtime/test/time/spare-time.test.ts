/** What bulk work gets of a thread's time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BULK_SHARE, BULK_TURN_MS, GIVE_WAY_MS, SpareTime, TURN_MS } from '../../src/time/spare-time.ts';

const SPAN_MS = 10_000;
const STEP_MS = 0.5;

/** Two endless works, beside a client that comes at this interval, and takes this much of each turn. */
function run({ everyMs = Number.POSITIVE_INFINITY, takesMs = 0, spentMs = 0 }) {
  let nowMs = 0;
  let next = { atMs: 0, job() {} };
  const ticks: (() => void)[] = [];
  const plan = (job: () => void, delayMs = 0) => {
    next = { atMs: nowMs + delayMs, job };
    return { unref() {} };
  };
  const spare = new SpareTime({
    nowMs: () => nowMs,
    defer: plan,
    setTimeout: plan,
    afterPromises: (job) => ticks.push(job),
  });
  const works = [{ usedMs: 0 }, { usedMs: 0 }];
  for (const work of works)
    spare.later(function step() {
      nowMs += STEP_MS;
      work.usedMs += STEP_MS;
      spare.later(step, spentMs);
    });
  let longestMs = 0;
  for (let demandMs = everyMs; nowMs < SPAN_MS; ) {
    const beganMs = Math.max(nowMs + takesMs, next.atMs);
    for (nowMs = beganMs; demandMs <= nowMs; demandMs += everyMs) spare.noteDemand();
    next.job();
    while (ticks.length > 0) ticks.shift()!();
    if (beganMs > SPAN_MS / 2) longestMs = Math.max(longestMs, nowMs - beganMs);
  }
  assert.ok(Math.abs(works[0]!.usedMs - works[1]!.usedMs) <= STEP_MS, 'the works take turns');
  return { share: Number(((2 * works[0]!.usedMs) / nowMs).toFixed(1)), longestMs };
}

test('bulk work gets all the time of a quiet thread, in short turns', () => {
  assert.deepEqual(run({}), { share: 1, longestMs: BULK_TURN_MS });
  assert.deepEqual(run({ everyMs: 1_000 }), { share: 1, longestMs: BULK_TURN_MS });
});

test('beside steady clients it gets its share, one step at a time', () => {
  assert.deepEqual(run({ everyMs: 5 }), { share: BULK_SHARE, longestMs: STEP_MS });
});

test('clients that fill the thread do not starve it', () => {
  const { share, longestMs } = run({ everyMs: 1, takesMs: 30 });
  assert.ok(share === BULK_SHARE && longestMs <= 2 * TURN_MS, `${share} ${longestMs}`);
});

test('time that the work has spent outside its steps counts against its share', () => {
  assert.equal(run({ everyMs: 5, spentMs: STEP_MS }).share, BULK_SHARE / 2);
  assert.equal(run({ spentMs: STEP_MS }).share, 1);
});

test('work that nobody waits for gives way to other work, goes on slowly, and then gets all the time', () => {
  let nowMs = 0;
  const jobs: { atMs: number; job(): void }[] = [];
  const plan = (job: () => void, delayMs = 0) => {
    jobs.push({ atMs: nowMs + delayMs, job });
    return { unref() {} };
  };
  const spare = new SpareTime({ nowMs: () => nowMs, defer: plan, setTimeout: plan, afterPromises: plan });
  const steps = { beside: 0, alone: 0 };
  spare.later(function step() {
    nowMs += STEP_MS;
    if (nowMs < SPAN_MS) spare.later(step);
  });
  spare.last(function step() {
    steps[nowMs < SPAN_MS ? 'beside' : 'alone']++;
    nowMs += STEP_MS;
    spare.last(step);
  });
  while (nowMs < 2 * SPAN_MS) {
    const { atMs, job } = jobs.sort((a, b) => a.atMs - b.atMs).shift()!;
    nowMs = Math.max(nowMs, atMs);
    job();
  }
  assert.equal(Math.round(SPAN_MS / steps.beside / GIVE_WAY_MS), 1);
  assert.ok(steps.alone * STEP_MS >= SPAN_MS - 2 * GIVE_WAY_MS, `${steps.alone}`);
});
