/** A group opens beside the member's other work, and stops when it is closed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inTurns } from '../../src/engine/groups/in-turns.ts';

test('other work goes on between the steps', async () => {
  let hasRun = false;
  setImmediate(() => (hasRun = true));
  function* steps() {
    while (!hasRun) yield;
    return 'opened';
  }
  assert.equal(await inTurns(steps(), new AbortController().signal), 'opened');
});

test('the steps let go of the store in the turn in which the group begins to close', async () => {
  let isReading = true;
  function* steps() {
    try {
      for (;;) yield;
    } finally {
      isReading = false;
    }
  }
  const closing = new AbortController();
  const opening = inTurns(steps(), closing.signal);
  closing.abort();
  assert.equal(isReading, false);
  await assert.rejects(opening, { name: 'AbortError' });
});
