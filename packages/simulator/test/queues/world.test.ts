/** Queues and topics under faults, and their planted bugs (docs/internals/spec/queues.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'queues',
  rules: 'U1 to U6 and TP1 to TP4',
  cases: [
    'deadLetters',
    'givenBack',
    'redelivered',
    'repeatedTakes',
    'resent',
    'copies',
    'republished',
    'repeatedEvents',
  ],
  shortSeeds: [1, 2],
  longSeeds: 12,
  knownSeeds: {
    'outbox-forgets-a-message': 2,
    'give-back-deletes': 9,
    'repeated-publish-counts': 2,
    'receive-attempts-forgotten': 2,
  },
});
