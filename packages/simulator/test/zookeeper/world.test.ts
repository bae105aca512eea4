/** The promises of the tree under faults, and their planted bugs (docs/internals/spec/tree.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'zookeeper',
  rules: 'Z3 Z4 Z5 Z6 C19',
  cases: ['writes', 'expiries', 'moves', 'reads'],
  shortSeeds: [1],
  longSeeds: 12,
  knownSeeds: {
    'earlier-attachments-heard': 3,
    'attached-without-the-log': 3,
    'session-never-given-up': 17,
    'ephemeral-left-behind': 2,
  },
});
