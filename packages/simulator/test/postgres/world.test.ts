/** PostgreSQL's roles keep their rules under faults, and their planted bugs are found (docs/internals/simulator.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'postgres',
  rules: 'PG1, PG3, PG4, PG13, PG15, PG19 and PG20',
  cases: ['takeovers', 'upgrades', 'rewinds', 'refusedPromotions', 'interruptedUpgrades', 'struckSteps'],
  shortSeeds: [2, 5, 6, 7, 15, 88],
  longSeeds: 200,
  knownSeeds: {
    'rewind-after-power-cut': 3,
    'old-standby-promoted': 2,
    'interrupted-upgrade-trusted': 15,
    'late-upgrade-decides': 88,
    'promoted-without-distrust': 1,
    'rewind-keeps-mark': 54,
    'rewind-ahead-of-log': 62,
    'old-version-fed': 37,
    'promotions-without-rest': 26,
    'closed-standby-waits': 6,
  },
});
