/** What a core makes of its owner's reports that a write is durable, or that an entry is applied. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Applying, noteApplied } from '../../src/core/applying.ts';
import { Outbox } from '../../src/core/outbox.ts';
import { logIndex, ticket } from '../../src/vocabulary/numbers.ts';

test('a repeated or late report of a durable write is no news', () => {
  const outbox = new Outbox();
  for (const state of [1, 2]) {
    outbox.writeHardState(Uint8Array.of(state));
    outbox.endStep();
  }
  assert.deepEqual(
    [2, 2, 1].map((number) => outbox.becameDurable(ticket(number))),
    [true, false, false],
  );
  assert.equal(outbox.awaitsDisk, false);
});

test('pitfall 27 a late report of applied entries neither ends a restore nor lowers the applied index', () => {
  const state: Applying = {
    applyingIndex: logIndex(9),
    appliedIndex: logIndex(2),
    restoringIndex: logIndex(9),
  };
  for (const index of [4, 3]) noteApplied(state, logIndex(index));
  assert.deepEqual([state.appliedIndex, state.restoringIndex], [4, 9]);
  noteApplied(state, logIndex(9));
  assert.equal(state.restoringIndex, undefined);
});
