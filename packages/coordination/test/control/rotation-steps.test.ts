/** When a rotation of secrets may go on without a member. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StandingMember } from '../../src/control/managed/standings.ts';
import { readyMembers, SILENT_HOLDER_MS } from '../../src/control/rotation/rotation-steps.ts';
import type { SecretRotation } from '../../src/setup/setup-module.ts';

/** The members a, b, c and the spare d report these versions, or are silent. The stage has the version 2. */
function ready(
  versions: readonly (number | undefined)[],
  holders: string,
  waitedMs = 0,
  stage: SecretRotation['stage'] = 'members',
): string {
  const members = versions.map(
    (version, at) =>
      ({ id: 'abcd'[at], isLearner: at === 3, standing: version && { version } }) as StandingMember,
  );
  return readyMembers(members, 2, { holders: [...holders], stage }, waitedMs)
    .map(({ id }) => id)
    .join('');
}

test('MC11 a stage waits for every member with the key, but not for ever for a silent one', () => {
  assert.equal(ready([2, 2, 2], 'abc'), 'abc');
  assert.equal(ready([2, 2, 1], 'abc', SILENT_HOLDER_MS), '');
  assert.equal(ready([2, 2, undefined], 'abc'), '');
  assert.equal(ready([2, 2, undefined], 'abc', SILENT_HOLDER_MS), 'ab');
  assert.equal(ready([1, 2, 2], 'bc'), 'bc');
});

test('MC11 the last stage also waits for a member that has joined during the grace period', () => {
  assert.equal(ready([2, 2, 1], 'ab', SILENT_HOLDER_MS, 'applications'), '');
  assert.equal(ready([2, 2, 2], 'ab', SILENT_HOLDER_MS, 'applications'), 'abc');
  assert.equal(ready([2, 2, undefined], 'ab', 0, 'applications'), 'ab');
});

test('MC11 a stage never shuts most voters out', () => {
  assert.equal(ready([2, 1, undefined, 2], 'acd', SILENT_HOLDER_MS), '');
});
