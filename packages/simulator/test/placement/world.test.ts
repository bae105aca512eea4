/** Groups move under faults, and the bugs planted in their moves are found (docs/internals/simulator.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'placement',
  rules: 'H2 H3 H4 H5',
  cases: ['founded', 'unplaced', 'released', 'replaced', 'returns', 'dropped', 'excuse'],
  shortSeeds: [1],
  longSeeds: 12,
  knownSeeds: { 'steps-by-old-placement': 26, 'reuses-dropped-number': 12 },
  paxosSeeds: { 'steps-by-old-placement': 163, 'reuses-dropped-number': 12 },
});
