/** How memory is shared among clients, and how long answers are built and sent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import {
  BUILDS_A_LANE_MAX,
  LONG_WAIT_MS,
  STALL_MS_MAX,
  WAIT_MS_MAX,
} from '../../src/base/admission/limits.ts';
import { WorkRefusal } from '../../src/base/admission/work-refusal.ts';
import { type Asked, KINDS, MIB, SteppedAdmission } from './stepped-admission.ts';

/** The budget is a quarter of it, and so is the largest answer. */
const MEMORY = 256 * MIB;

const stateOf = ({ outcome }: Asked): string =>
  outcome === undefined ? 'waits' : outcome instanceof WorkRefusal ? outcome.kind : 'built';

test('AD5 whatever clients ask and whenever they leave, memory is bounded, nothing is stuck, and all is given back', () => {
  const request = fc.record({
    user: fc.nat(3),
    mebibytes: fc.nat(60),
    key: fc.nat(5),
    leaves: fc.boolean(),
    turns: fc.nat(9),
  });
  fc.assert(
    fc.property(fc.array(request, { maxLength: 30 }), (requests) => {
      const world = new SteppedAdmission(MEMORY);
      const all: Asked[] = [];
      const turn = (): void => {
        world.turns();
        // The budget, one answer beyond it, and a part for each build.
        assert.ok(world.admission.figures.heldBytes <= (64 + 60 + requests.length) * MIB);
        for (const asked of all) if (stateOf(asked) !== 'waits') asked.work.end();
      };
      for (const [at, { user, mebibytes, key, leaves, turns }] of requests.entries()) {
        all.push(world.ask(world.begin(`u${user}`), mebibytes, { key: `${key}`, version: () => at >> 1 }));
        for (let left = turns; left > 0; left--) turn();
        if (leaves) all[at >> 1]!.work.end();
      }
      for (let left = 70 * requests.length; left > 0; left--) turn();
      assert.deepEqual(
        all.map(stateOf).filter((state) => state !== 'built' && state !== 'gone'),
        [],
      );
      assert.ok(all.every(({ hasBegun, isClosed }) => hasBegun === isClosed));
      world.assertAllReturned();
    }),
    { numRuns: 200 },
  );
});

test('AD5 a user that takes all it can leaves room for another, waits, and is then refused', () => {
  const world = new SteppedAdmission(MEMORY);
  const greedy = Array.from({ length: 3 }, () => world.ask(world.begin('a'), 60));
  world.turns(200);
  assert.deepEqual(greedy.map(stateOf).sort(), ['built', 'waits', 'waits']);
  const quiet = world.ask(world.begin('b'), 10);
  world.turns(20);
  assert.equal(stateOf(quiet), 'built');
  world.pass(WAIT_MS_MAX + 500);
  assert.deepEqual(greedy.map(stateOf).sort(), ['built', 'busy', 'busy']);
  assert.equal(world.admission.figures.refusals.busy, 2);
});

test('AD5 a request waits longer while the queue moves, but less than a minute', async () => {
  const world = new SteppedAdmission(MEMORY);
  const works = Array.from({ length: 12 }, () => world.begin('a'));
  const reserved = Promise.allSettled(works.map((work) => work.reserve(60 * 2 ** 20)));
  for (const [at, work] of works.slice(0, 7).entries()) {
    assert.equal(world.admission.figures.refusals.busy, 0, `after ${at} requests`);
    world.pass(WAIT_MS_MAX * 0.75);
    work.end();
    world.turns(1);
  }
  assert.equal(world.admission.figures.waiting.memory, 0);
  assert.equal((await reserved).at(-1)?.status, 'rejected');
});

test('an answer that could never fit is refused, with the remedy', () => {
  const world = new SteppedAdmission(MEMORY);
  const asked = world.ask(world.begin('a'), 100);
  world.turns(100);
  assert.match(String(asked.outcome), /more than 64 MiB: ask for less at a time, or raise --memory-limit/);
});

test('AD6 a client that does not read loses its answer, but only if others wait for the memory', () => {
  const world = new SteppedAdmission(MEMORY);
  const stalled = world.ask(world.begin('a'), 60);
  world.turns(100);
  const sink = {
    write: () => false,
    whenDrained() {},
    end: () => assert.fail(),
    abort: () => stalled.work.end(),
  };
  stalled.work.send([new Uint8Array(1), new Uint8Array(1)], sink);
  world.pass(2 * STALL_MS_MAX);
  assert.equal(stalled.work.isOver, false);
  const other = world.ask(world.begin('b'), 60);
  world.pass(5_000);
  assert.deepEqual([stalled.work.isOver, stateOf(other)], [true, 'built']);
});

test('AD6 a client keeps its queued answer for as long as it reads', () => {
  const world = new SteppedAdmission(MEMORY);
  const { work } = world.ask(world.begin('a'), 60);
  world.turns(100);
  let readBytes = 0;
  work.awaitReading(
    0,
    () => work.end(),
    () => readBytes,
  );
  world.ask(world.begin('b'), 60);
  world.turns(100);
  readBytes++;
  world.pass(1.5 * STALL_MS_MAX);
  assert.equal(work.isOver, false);
  world.pass(STALL_MS_MAX);
  assert.equal(work.isOver, true);
});

test('AD5 bytes in full sockets are no stored data, and leave room for a modest client', () => {
  const { admission } = new SteppedAdmission(MEMORY);
  const { bytesMax } = admission.figures;
  admission.countSocketBytes(bytesMax);
  assert.equal(admission.clientBytes, bytesMax);
  assert.deepEqual(
    [bytesMax / 16, 1].map((bytes) => admission.memory.take('10.0.0.1', bytes)),
    [true, false],
  );
});

test('AD6 a slow client keeps its small answer while a greedy one waits', () => {
  const world = new SteppedAdmission(MEMORY);
  const slow = world.ask(world.begin('a'), 2);
  for (let count = 0; count < 3; count++) world.ask(world.begin('b'), 60);
  world.turns(200);
  slow.work.awaitClient(() => assert.fail('it has lost its answer'));
  world.pass(2 * STALL_MS_MAX);
  assert.equal(world.admission.figures.waiting.memory, 2);
});

test('AD7 equal answers are built once, and none is older than its request', () => {
  const world = new SteppedAdmission();
  let version = 1;
  const ask = (at: number): Asked =>
    world.ask(world.begin('a', 'list', `10.0.0.${at}`), 5, { key: 'k', version: () => version });
  const first = [ask(1), ask(2)];
  version = 2;
  const second = ask(3);
  version = 3;
  const all = [...first, second, ask(4)];
  first[0]!.work.end();
  world.turns(30);
  assert.deepEqual(
    all.map(({ hasBegun }) => hasBegun),
    [true, false, true, false],
  );
  assert.deepEqual(
    all.slice(1).map(({ outcome }) => (outcome as { head: number }).head),
    [1, 3, 3],
  );
  assert.equal(world.admission.figures.heldBytes, 10 * MIB);
});

test('AD7 a small answer serves the equal requests that wait for their turn, and no later one', () => {
  const world = new SteppedAdmission();
  const plan = { key: 'k', version: () => 1 };
  const hasBuilt: boolean[] = [];
  const askLater = (): void => {
    const work = world.begin('a');
    work.later(() => {
      hasBuilt.push(world.ask(work, 0, plan).hasBegun);
      work.end();
    });
  };
  for (let count = 0; count < 3; count++) askLater();
  world.turns(2);
  askLater();
  world.turns();
  assert.deepEqual(hasBuilt, [true, false, false, true]);
  world.assertAllReturned();
});

test('AD7 namespaces share no answer', () => {
  const world = new SteppedAdmission();
  const shared = { key: 'k', version: () => 1 };
  world.ask(world.begin('a'), 5, shared);
  const other = world.ask(world.admission.within('team').begin(KINDS('read'), '10.0.0.1', 'a'), 5, shared);
  assert.equal(other.hasBegun, true);
});

test('AD3 a build ends when its last client leaves', () => {
  const world = new SteppedAdmission();
  const asked = world.ask(world.begin('a'), 50);
  world.turns(3);
  asked.work.end();
  world.turns(60);
  assert.deepEqual([asked.steps, asked.isClosed, world.admission.figures.heldBytes], [3, true, 0]);
});

test("a client's builds go in order, and newest first once one of many has given up", () => {
  const world = new SteppedAdmission();
  const all = Array.from({ length: BUILDS_A_LANE_MAX + 10 }, () => world.ask(world.begin('a'), 50));
  const begunAfter = (leaving: number): boolean[] => {
    all[leaving]!.work.end();
    world.turns();
    return [...all.slice(BUILDS_A_LANE_MAX, BUILDS_A_LANE_MAX + 3), all.at(-1)!].map(
      ({ hasBegun }) => hasBegun,
    );
  };
  assert.deepEqual(begunAfter(0), [true, false, false, false]);
  world.nowMs += LONG_WAIT_MS;
  assert.deepEqual(begunAfter(BUILDS_A_LANE_MAX + 1), [true, false, false, false]);
  assert.deepEqual(begunAfter(1), [true, false, false, true]);
});

test('AD5 while memory is scarce, an owner waits earlier, but loses no answer of a write', () => {
  const world = new SteppedAdmission(MEMORY);
  const works = Array.from({ length: 3 }, () => world.begin('reader'));
  assert.ok(works.every((work) => work.hold(10 * MIB)));
  assert.ok(!works[0]!.lacksMemory);
  world.admission.isMemoryScarce = true;
  assert.ok(works[0]!.lacksMemory && works[0]!.mayKeep(MIB));
  for (const work of works) work.end();
  world.assertAllReturned();
});
