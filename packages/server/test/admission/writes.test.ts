/** How the log is shared among clients. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { kindsOf } from '../../src/base/admission/admission.ts';
import {
  LONG_WAIT_MS,
  OPERATION_WEIGHT,
  WAIT_MS_MAX,
  WINDOW_IDLE_MS,
  WINDOW_WEIGHT_MAX,
  WINDOW_WEIGHT_USUAL,
  WRITE_DELAY_MS,
} from '../../src/base/admission/limits.ts';
import type { Work } from '../../src/base/admission/work.ts';
import { ModelledLog } from './modelled-log.ts';
import { KINDS, SteppedAdmission } from './stepped-admission.ts';

/** Adds the request to `underWay` when its write may enter the log. */
function write(work: Work, bytes: number, underWay: Work[]): Work {
  if (work.mayWrite(bytes, 1, () => underWay.push(work))) underWay.push(work);
  return work;
}

for (const [usualMs, slowMs, roundTripMs] of [
  [1, 40, 0],
  [10, 60, 0],
  [60, 300, 0],
  [400, 2_000, 0],
  [1, 40, 2_000],
] as const)
  test(`AD4 no write waits for syncs of ${usualMs} and ${slowMs} ms with a round trip of ${roundTripMs} ms`, () => {
    const log = new ModelledLog({ syncMs: (nth) => (nth % 20 === 0 ? slowMs : usualMs), roundTripMs });
    log.quiet();
    const busy = log.busy(300);
    log.run(40 * (usualMs + roundTripMs));
    assert.ok(busy.writes >= 300 * 15, `${busy.writes} writes`);
    assert.ok(busy.slowestMs <= usualMs + slowMs + roundTripMs, `${busy.slowestMs} ms`);
  });

for (const [writesAMs, roundTripMs] of [
  [0.5, 2],
  [5, 2],
  [20, 80],
  [1, 1_000],
] as const)
  test(`AD4 a link for ${writesAMs} writes a millisecond with a round trip of ${roundTripMs} ms stays busy, and its queue short`, () => {
    const log = new ModelledLog({ syncMs: () => 1, writesAMs, roundTripMs });
    const [quiet, busy] = [log.quiet(), log.busy(20_000)];
    log.run(2_000 / writesAMs + 20 * roundTripMs + 1_000);
    log.run(3_000);
    assert.ok(busy.writes + quiet.writes > 0.9 * 3_000 * writesAMs, `${busy.writes} writes`);
    assert.ok(quiet.slowestMs <= 3 * (roundTripMs + WRITE_DELAY_MS), `${quiet.slowestMs} ms`);
  });

test('AD4 a long calm does not let a later burst fill a thin link', () => {
  const log = new ModelledLog({ syncMs: () => 1, writesAMs: 1 });
  const quiet = log.quiet();
  for (let clients = 0; clients < 50; clients++) log.quiet();
  log.run(10_000);
  log.busy(20_000);
  log.run(5_000);
  assert.ok(quiet.slowestMs <= WINDOW_WEIGHT_USUAL / OPERATION_WEIGHT, `${quiet.slowestMs} ms`);
});

test('AD4 a window keeps its size between bursts, and not through a pause', () => {
  const world = new SteppedAdmission();
  const burstAfter = (pauseMs: number): number => {
    world.nowMs += pauseMs;
    const underWay: Work[] = [];
    for (let left = 4_000; left > 0; left--) write(world.begin('a'), 0, underWay);
    const atOnce = underWay.length;
    while (underWay.length > 0) {
      world.nowMs += 10;
      for (const work of underWay.splice(0)) work.end();
      world.turns(3);
    }
    return atOnce;
  };
  const first = burstAfter(0);
  assert.ok(burstAfter(WINDOW_IDLE_MS / 2) > 2 * first);
  assert.equal(burstAfter(WINDOW_IDLE_MS), first);
});

test("AD4 the wait of a quiet client behind a large write does not count as the log's own time", () => {
  const world = new SteppedAdmission();
  const alone = write(world.begin('quiet'), 0, []);
  world.nowMs += 5;
  alone.end();
  const large: Work[] = [];
  for (let left = 40; left > 0; left--) write(world.begin('busy'), WINDOW_WEIGHT_USUAL, large);
  const quiets: Work[] = [];
  let most = 0;
  // The log takes 100 ms for a large write. A quiet write of ZooKeeper also waits for its session's last entry.
  for (let left = 30; left > 0; left--) {
    quiets.push(write(world.begin('quiet'), 0, []));
    world.nowMs += 100;
    large.shift()!.end();
    world.turns(2);
    most = Math.max(most, large.length);
    if (quiets.length > 2) quiets.shift()!.end();
  }
  assert.ok(most <= 2, `${most} large writes were under way`);
});

test('AD4 an owner gets half of a window, and a newcomer finds room', () => {
  const world = new SteppedAdmission();
  const [first, second]: [Work[], Work[]] = [[], []];
  for (let count = 0; count < 20; count++) write(world.begin('a'), WINDOW_WEIGHT_USUAL / 16, first);
  for (let count = 0; count < 20; count++) write(world.begin('b'), WINDOW_WEIGHT_USUAL / 16, second);
  assert.deepEqual([first.length, second.length], [8, 4]);
});

test('AD4 a full window stops no small write of another owner, no renewal, and no other protocol or namespace', () => {
  const world = new SteppedAdmission();
  const underWay: Work[] = [];
  const goes = (work: Work, bytes: number): boolean => underWay.includes(write(work, bytes, underWay));
  assert.equal(goes(world.begin('a'), 2 * WINDOW_WEIGHT_MAX), true);
  assert.equal(goes(world.begin('a'), 1), false);
  assert.equal(goes(world.begin('b'), WINDOW_WEIGHT_MAX), false);
  assert.equal(goes(world.begin('c'), 1), true);
  assert.equal(goes(world.begin('a', 'renew'), 1), true);
  assert.equal(
    goes(world.admission.begin(kindsOf('other')('write'), undefined, 'a'), WINDOW_WEIGHT_MAX),
    true,
  );
  assert.equal(
    goes(world.admission.within('team').begin(KINDS('write'), undefined), WINDOW_WEIGHT_MAX),
    true,
  );
});

test('AD4 owners whose writes each fill the window take turns', () => {
  const world = new SteppedAdmission();
  const underWay: Work[] = [];
  for (const user of 'aaabbc') write(world.begin(user), WINDOW_WEIGHT_MAX, underWay);
  let order = '';
  for (; underWay.length > 0; world.turns(2)) {
    assert.equal(underWay.length, 1);
    order += underWay[0]!.user;
    underWay.pop()!.end();
  }
  assert.equal(order, 'aabcab');
});

test('AD4 a write stays in the window after its client has left, until the log answers', () => {
  const world = new SteppedAdmission();
  const underWay: Work[] = [];
  const first = write(world.begin('a'), WINDOW_WEIGHT_MAX, underWay);
  const written = first.keepWrite();
  write(world.begin('a'), 1, underWay);
  first.end();
  world.turns(2);
  assert.equal(underWay.length, 1);
  written();
  world.turns(2);
  assert.equal(underWay.length, 2);
});

test('AD3 the newest waiting write goes first after another has timed out', () => {
  const world = new SteppedAdmission();
  const underWay: Work[] = [];
  const all = Array.from({ length: 4 }, () => write(world.begin('a'), WINDOW_WEIGHT_MAX, underWay));
  world.nowMs += LONG_WAIT_MS;
  all[1]!.end();
  all[0]!.end();
  world.turns(2);
  assert.deepEqual(
    underWay.map((work) => all.indexOf(work)),
    [0, 3],
  );
});

test('AD4 writes that have waited too long are refused together, and do not enter the log one by one', () => {
  const world = new SteppedAdmission();
  const stuck = write(world.begin('a'), WINDOW_WEIGHT_MAX, []);
  const waiting = Array.from({ length: 5 }, () => world.begin('a'));
  for (const work of waiting) work.mayWrite(1, 1, assert.fail, () => work.end());
  world.nowMs += WAIT_MS_MAX;
  stuck.end();
  world.turns(3);
  assert.ok(waiting.every(({ isOver }) => isOver));
  world.assertAllReturned();
});

test('AD16 whatever clients write and whenever they leave, no write is stuck, and the window empties', () => {
  const step = fc.record({
    user: fc.nat(3),
    bytes: fc.nat(WINDOW_WEIGHT_MAX),
    leaves: fc.nat(60),
    ms: fc.nat(1_500),
  });
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
      const world = new SteppedAdmission();
      const [all, underWay]: [Work[], Work[]] = [[], []];
      for (const { user, bytes, leaves, ms } of steps) {
        all.push(write(world.begin(`u${user}`), bytes, underWay));
        all[leaves]?.end();
        world.nowMs += ms;
        world.turns();
      }
      for (let left = 3 * steps.length; left > 0; left--, world.turns())
        for (const work of underWay) work.end();
      assert.ok(all.every(({ isOver }) => isOver));
      world.assertAllReturned();
    }),
    { numRuns: 300 },
  );
});
