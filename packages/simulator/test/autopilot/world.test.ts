/** Autopilot keeps its rule under faults, and its planted bugs are found (docs/internals/spec/managed.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'autopilot',
  rules: 'O10 and R21',
  cases: ['replace', 'exchange', 'drop', 'outdated'],
  shortSeeds: [2, 8, 3],
  longSeeds: 100,
  knownSeeds: {
    'swap-removes-first': 8,
    'outdated-swap-counts': 99,
    'swaps-during-outage': 37,
    'swaps-for-laggard': 15,
  },
});
