/** A long read gives way to other work, and ends with its client. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Admission } from '../../src/base/admission/admission.ts';
import { readInSteps } from '../../src/host/read-in-steps.ts';

test('a long read lets the event loop turn, and cleans up when its client leaves', async () => {
  const work = new Admission().begin({ name: 'list' }, undefined);
  let isClosed = false;
  function* endless(): Generator<void, void, void> {
    try {
      setImmediate(() => work.end());
      for (let step = 0; step < 1e8; step++) yield;
    } finally {
      isClosed = true;
    }
  }
  await assert.rejects(
    readInSteps<null, void>(work, async (look) => look(null), endless),
    /the client has left/,
  );
  assert.ok(isClosed);
});
