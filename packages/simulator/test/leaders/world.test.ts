/** Leadership goes to the best member and does not flap, and the planted bugs of that (docs/internals/spec/networks.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'leaders',
  rules: 'W5',
  cases: [],
  shortSeeds: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10],
  longSeeds: 50,
  knownSeeds: {
    'leader-flaps': 2,
    'hold-ignored': 5,
    'hold-outlasts-faults': 6,
    'moves-to-laggard': 7,
    'rank-zero-keeps-lead': 8,
  },
});
