/** Lock sessions and blocking reads under faults, and their planted bugs (docs/internals/spec/sessions.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'locks',
  rules: 'L1 L2 L3 L5',
  cases: ['locks', 'expiries', 'delayed'],
  shortSeeds: [1],
  longSeeds: 12,
  knownSeeds: { 'ended-session-locks': 3, 'late-lock-accepted': 2 },
  foundByAnyRule: true,
});
