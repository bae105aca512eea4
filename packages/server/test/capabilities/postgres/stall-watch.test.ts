/** A primary gives way when its journal or its recovery hangs, and not when it is only slow, idle or alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type StallFacts, StallWatch } from '@synod/coordination/postgres/roles/stall-watch.ts';

const CALM: StallFacts = {
  durableIndex: 7,
  appliedIndex: 7,
  lastIndex: 7,
  isRecovering: false,
  isAlone: false,
};

/** The problem after the watch has seen these facts, each at its second. */
function problemAfter(...moments: [second: number, facts: Partial<StallFacts>][]): string {
  const watch = new StallWatch();
  for (const [second, facts] of moments) watch.see({ ...CALM, ...facts }, second * 1_000);
  return watch.problem ?? 'none';
}

test('a journal that finishes no write for 30 s stalls, and a slow or idle one does not', () => {
  const writing = { lastIndex: 9 };
  assert.match(problemAfter([0, writing], [31, writing]), /journal/);
  assert.equal(problemAfter([0, writing], [29, writing]), 'none');
  assert.equal(problemAfter([0, writing], [31, writing], [32, { ...writing, durableIndex: 8 }]), 'none');
  assert.equal(problemAfter([0, {}], [31, {}], [32, writing]), 'none');
  assert.equal(problemAfter([0, { durableIndex: 5 }], [31, { durableIndex: 5 }]), 'none');
});

test('a recovery stalls after 30 s in which other members could be reached', () => {
  const recovering = { isRecovering: true };
  const alone = { isRecovering: true, isAlone: true };
  assert.match(problemAfter([0, recovering], [31, recovering]), /recovery/);
  assert.equal(problemAfter([0, alone], [300, alone], [301, recovering], [330, recovering]), 'none');
  assert.equal(problemAfter([0, recovering], [20, {}], [21, recovering], [40, recovering]), 'none');
});
