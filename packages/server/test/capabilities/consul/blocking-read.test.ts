/** Very many blocking reads that one change wakes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { empty } from '../../../src/capabilities/consul/calls/answer.ts';
import { type BlockingSource, readWhenAbove } from '../../../src/capabilities/consul/calls/blocking-read.ts';
import { WAKES_A_TURN_MAX } from '../../../src/capabilities/consul/calls/limits.ts';

test('all are answered, and other work gets its turn in between', async () => {
  const wakes: (() => void)[] = [];
  let index = 1;
  const source: BlockingSource = {
    read: async (_, reader) => {
      wakes.push(reader!.wake);
      return { answer: empty({ index }) };
    },
  };
  const options = { index, waitMs: 60_000, mode: 'stale', cacheHeaders: {} } as const;
  const reads = Array.from({ length: 5 * WAKES_A_TURN_MAX }, () =>
    readWhenAbove(source, { options, ended: new AbortController().signal }),
  );
  await nextTurn();
  index++;
  for (const wake of wakes.splice(0)) wake();
  await nextTurn();
  assert.equal(wakes.length, WAKES_A_TURN_MAX);
  assert.ok((await Promise.all(reads)).every((answer) => answer.index === 2));
});
