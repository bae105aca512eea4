/** Leadership goes to the best member and does not flap, and the planted bugs of that (docs/internals/spec/networks.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'leaders',
  rules: 'W5',
  cases: [],
  shortSeeds: [1, 2, 3, 4, 5, 6, 7, 8, 9],
  longSeeds: 45,
  knownSeeds: {
    'leader-flaps': 2,
    'hold-ignored': 4,
    'hold-outlasts-faults': 5,
    'moves-to-laggard': 6,
    'rank-zero-keeps-lead': 7,
  },
});
