/**
 * The checkers find planted bugs. This test covers the bugs that few seeds show; `npm run sim -- --mutants` hunts all of them,
 * including the rare ones.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { paxosUnderTest } from '../../src/checkers/paxos/paxos-under-test.ts';
import { raftUnderTest } from '../../src/checkers/raft/raft-under-test.ts';
import { MUTANTS } from '../../src/mutants/catalogue.ts';
import { runSeed } from '../../src/run/run-seed.ts';
import { sample } from '../effort.ts';

/** Bugs that only rare worlds show. */
const RARE: ReadonlySet<string> = new Set([
  'older-terms-counted',
  'commit-beyond-verified',
  'state-not-counted-on',
  'snapshot-without-membership',
  'watch-forgets-restore',
  'old-clock-still-heard',
  'progress-too-early',
  'rejection-raises-match',
  'pulled-without-matching',
  'pull-answer-taken-late',
  'renewal-not-logged',
  'lease-clock-not-announced',
  'campaign-by-committed-membership',
  'learner-refuses-to-vote',
  'pre-vote-hides-the-term',
  'own-value-first',
  'lowest-ballots-value',
  // Its worlds are slow, because they are full of messages.
  'duelling-proposers',
]);
const SEEDS_MAX = 30;

/** Seeds to try first, for bugs that the first seeds do not show. */
const KNOWN_SEEDS: Readonly<Record<string, number>> = {
  'lower-ballot-accepted': 157,
  'commit-of-lower-ballot': 40,
  'half-entry-seen': 100,
  'half-entry-committed': 100,
  'unbounded-window': 34,
  'stale-promises-counted': 777,
  'chosen-left-out-of-promise': 34,
  'chosen-not-learned-first': 34,
  'promise-with-a-chunk-missing': 52,
  'half-for-a-majority': 9,
  'learners-counted': 15,
  'retirement-too-early': 11,
  'snapshot-drops-accepted': 2,
  'joint-half-forgotten': 38,
  'removed-member-is-gone-too-early': 327,
};

for (const mutant of sample(MUTANTS, 4)) {
  if (RARE.has(mutant.name)) continue;
  const protocol = mutant.protocol === 'paxos' ? paxosUnderTest : raftUnderTest;
  test(`${mutant.of}: the checkers find the planted bug ${mutant.name}`, () => {
    const known = KNOWN_SEEDS[mutant.name];
    const seeds = Array.from({ length: SEEDS_MAX }, (_, i) => i + 1);
    for (const seed of known === undefined ? seeds : [known, ...seeds]) {
      const { failure } = runSeed(seed, { protocol, mutant });
      // A mutant that patches a field which was renamed throws by itself. That shows nothing about the checkers.
      if (failure !== undefined)
        return assert.doesNotMatch(failure.stack, /^TypeError.*\n.*\/src\/mutants\//);
    }
    assert.fail(`none of ${SEEDS_MAX} seeds shows that ${mutant.what}`);
  });
}

test('C19: a lease clock that runs fast shows as a lease that ends early, not late', () => {
  const mutant = MUTANTS.find(({ name }) => name === 'lease-clock-runs-fast');
  const messages = [1, 2, 3].map(
    (seed) => runSeed(seed, { protocol: raftUnderTest, mutant }).failure?.message,
  );
  assert.match(messages.join('\n'), /ended \d+ ms after it was last renewed/);
});
