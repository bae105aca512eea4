/** The order of jobs and flushes at the end of a turn. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { atTurnEnd, flushAtTurnEnd } from '../../src/timers/turn-end.ts';

test('what a job writes leaves in its turn, and what it defers runs in the next', async () => {
  const order: string[] = [];
  flushAtTurnEnd(() => order.push('flush'));
  atTurnEnd(() => {
    order.push('job');
    atTurnEnd(() => order.push('next job'));
    flushAtTurnEnd(() => order.push('flush of the job'));
  });
  await nextTurn();
  assert.deepEqual(order.splice(0), ['job', 'flush', 'flush of the job']);
  await nextTurn();
  assert.deepEqual(order, ['next job']);
});
