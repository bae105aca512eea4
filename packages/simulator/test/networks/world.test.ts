/** A cluster stays available on each bad network, and the planted bugs of that are found (docs/internals/spec/networks.md). */
import { BAD_NETWORKS } from '../../src/compare/bad-networks.ts';
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'networks',
  rules: 'W2 W3 W4 W5',
  cases: [],
  shortSeeds: BAD_NETWORKS.map((_, at) => at + 1),
  longSeeds: 10 * BAD_NETWORKS.length,
  knownSeeds: {
    'slow-disks-depose-the-leader': 9,
    'forwarded-again-during-a-delay': 9,
    'late-version-dropped': 3,
    'patience-slows-lease-clock': 3,
  },
});
