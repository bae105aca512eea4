/** Long work in pieces, and the answers about leases that are encoded that way. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { key } from '@synod/coordination';
import { decodeTimeToLiveAnswer, timeToLiveAnswerInSteps } from '../../src/service/lease-answers.ts';
import { PieceQueue } from '../../src/service/piece-queue.ts';

const FACTS = { remainingSeconds: 6, grantedSeconds: 10 };

/** Far from any order. */
const keysOf = (count: number) => Array.from({ length: count }, (_, i) => key(`k${(i * 7_919) % count}`));

test('without a turn time, each piece has its own turn, in the order of arrival', () => {
  const turns: (() => void)[] = [];
  const pieces = new PieceQueue((job) => void turns.push(job));
  const log: string[] = [];
  function* work(name: string, steps: number): Generator<void, string> {
    for (let step = 0; step < steps; step++) {
      log.push(`${name}${step}`);
      yield;
    }
    return name;
  }
  pieces.run(work('a', 2), (name) => void log.push(name));
  pieces.run(work('b', 1), (name) => void log.push(name));
  pieces.run(work('c', 0), (name) => void log.push(name));
  assert.deepEqual(log.splice(0), ['a0', 'b0', 'c'], 'the first step is taken at once');
  const order: string[][] = [];
  while (turns.length > 0) {
    assert.equal(turns.length, 1);
    turns.shift()!();
    order.push(log.splice(0));
  }
  assert.deepEqual(order, [['a1'], ['b'], ['a']]);
});

/** A queue whose turns the test begins, and in which each piece takes as long as it says. */
function sharedTurns() {
  const planned: (() => void)[] = [];
  const done: string[] = [];
  let nowMs = 0;
  const queue = new PieceQueue((job) => planned.push(job), { nowMs: () => nowMs, turnMs: 10 });
  const add = (name: string, takesMs: number, then?: () => void): void =>
    queue.later(() => {
      nowMs += takesMs;
      done.push(name);
      then?.();
    });
  /** What the next turn does. */
  const turn = (): string[] => {
    assert.equal(planned.length, 1, 'one turn is planned');
    done.length = 0;
    planned.shift()!();
    return [...done];
  };
  return { add, turn, planned };
}

test('nothing is done at once, and short pieces share a turn', () => {
  const { add, turn, planned } = sharedTurns();
  add('a', 1);
  add('b', 1);
  assert.deepEqual(turn(), ['a', 'b']);
  assert.equal(planned.length, 0);
});

test('a piece that uses the turn up is the last of it', () => {
  const { add, turn } = sharedTurns();
  add('a', 30);
  add('b', 9);
  add('c', 2);
  add('d', 1);
  assert.deepEqual([turn(), turn(), turn()], [['a'], ['b', 'c'], ['d']]);
});

test('what a piece asks for comes behind all that waits, in a later turn', () => {
  const { add, turn, planned } = sharedTurns();
  add('a1', 6, () => add('a2', 6, () => add('a3', 6)));
  add('b1', 6, () => add('b2', 6));
  add('c1', 6);
  assert.deepEqual(
    [turn(), turn(), turn()],
    [
      ['a1', 'b1'],
      ['c1', 'a2'],
      ['b2', 'a3'],
    ],
  );
  assert.equal(planned.length, 0);
});

test('the answer about a lease with very many keys is encoded in steps', () => {
  for (const [count, stepsMin] of [
    [0, 0],
    [5, 0],
    [50_000, 10],
  ] as const) {
    const keys = keysOf(count);
    const making = timeToLiveAnswerInSteps(FACTS, keys);
    let steps = 0;
    let step = making.next();
    for (; step.done !== true; step = making.next()) steps++;
    assert.ok(steps >= stepsMin, `${steps} steps`);
    const read = decodeTimeToLiveAnswer(step.value);
    assert.ok(read.kind === 'found');
    const { remainingSeconds, grantedSeconds } = read;
    assert.deepEqual({ remainingSeconds, grantedSeconds }, FACTS);
    assert.equal(read.keys.length, count);
    assert.deepEqual([...read.keys], keys);
  }
});
