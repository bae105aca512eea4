/** The history of memberships in a log, and their bytes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeMembership, encodeMembership } from '../../src/core/membership-codec.ts';
import { Memberships } from '../../src/core/memberships.ts';
import { isVoter, simpleMembership } from '../../src/vocabulary/membership.ts';
import { logIndex } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';

const only = (voter: number) => simpleMembership({ voters: [idOf(voter)], learners: [] });

/** Member 1 votes from index 10, member 2 from 20, and member 3 from 30. */
function history(): Memberships {
  const at = (voter: number) => ({ index: logIndex(10 * voter), membership: only(voter) });
  const memberships = new Memberships(at(1));
  for (const voter of [2, 3]) memberships.append(at(voter));
  return memberships;
}

test('a membership that was replaced at or before an index no longer counts there', () => {
  const votersSince = (index: number) =>
    [1, 2, 3].filter((name) => history().someSince(logIndex(index), (one) => isVoter(one, idOf(name))));
  assert.deepEqual([5, 19, 20, 30].map(votersSince), [[1, 2, 3], [1, 2, 3], [2, 3], [3]]);
});

test('a truncation removes only the memberships that it cuts off', () => {
  const memberships = history();
  assert.equal(memberships.truncateFrom(logIndex(31)), false);
  assert.equal(memberships.truncateFrom(logIndex(30)), true);
  assert.deepEqual(memberships.latest.membership, only(2));
});

test('a membership that names a voter twice, or has an unknown version, is malformed', () => {
  const twice = encodeMembership({ ...only(1), voters: [idOf(1), idOf(1)] });
  assert.throws(() => decodeMembership(twice), /out of order/);
  assert.throws(() => decodeMembership(encodeMembership(only(1)).with(0, 99)), /version 99/);
});
