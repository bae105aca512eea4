/** Groups move under faults, and the bugs planted in their moves are found (docs/internals/simulator.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'placement',
  rules: 'H2 H3 H4 H5',
  cases: ['founded', 'unplaced', 'released', 'replaced', 'returns', 'dropped'],
  shortSeeds: [64],
  longSeeds: 12,
  knownSeeds: {
    'steps-by-old-placement': 20,
    'leaves-before-copy': 3,
    'former-host-deletes-journal': 3,
    'releases-unconfirmed': 3,
    'reuses-dropped-number': 14,
  },
  paxosSeeds: {
    'steps-by-old-placement': 5,
    'leaves-before-copy': 4,
    'former-host-deletes-journal': 3,
    'releases-unconfirmed': 4,
    'reuses-dropped-number': 14,
  },
});
