/** Autopilot keeps its rule under faults, and its planted bugs are found (docs/internals/spec/managed.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'autopilot',
  rules: 'O10 and R21',
  cases: ['replace', 'exchange', 'drop', 'outdated'],
  shortSeeds: [2, 9, 12],
  longSeeds: 100,
  knownSeeds: {
    'swap-removes-first': 21,
    'outdated-swap-counts': 56,
    'swaps-during-outage': 20,
    'swaps-for-laggard': 20,
  },
});
