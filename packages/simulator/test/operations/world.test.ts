/** The code that operates a cluster keeps its rules under faults, and its planted bugs are found (docs/internals/simulator.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'operations',
  rules: 'HE1 to HE3, RC1 to RC8, MC5, MC6, MC9, MC15, MS1, MS3, MS4, MS6, GR5, H10, TI1 and W8',
  cases: ['recoveries', 'destroyed', 'interrupted', 'setStops', 'setRemovals'],
  shortSeeds: [1, 5, 19, 21],
  longSeeds: 60,
  knownSeeds: {
    'stuck-leader-stays': 2,
    'health-trusts-heartbeats': 176,
    'without-sees-group-0-only': 161,
    'one-clock-suffices': 2,
    'zones-of-group-0-only': 9,
    'spares-take-majority': 1,
    'removes-unasked': 6,
    'restarts-unannounced': 31,
    'replaces-unasked': 8,
    'bad-setting-stays': 4,
    'ready-before-served': 5,
    'broken-pod-waits': 86,
    'silence-counts-as-empty': 7,
    'stops-unannounced': 1,
    'shrinks-unasked': 135,
    'laggard-hides-groups': 11538,
    'listens-to-lost': 15,
    'crash-forgets-orders': 14,
    'former-host-keeps-log': 15,
  },
  foundBy: { 'former-host-keeps-log': 'assertion' },
});
