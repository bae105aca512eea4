/** Health checks, their sessions and blocking reads under faults, and their planted bugs (docs/internals/spec/checks.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'consul',
  rules: 'CK1 to CK8',
  cases: ['expiries', 'removals', 'voidReports', 'endedSessions', 'freedLocks', 'deregistrations'],
  shortSeeds: [1],
  longSeeds: 12,
  knownSeeds: { 'checks-removed-in-memory-order': 3 },
});
