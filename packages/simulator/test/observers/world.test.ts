/** Observers under all faults, and their planted bugs (docs/internals/spec/observers.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'observers',
  rules: 'O1 O2 O4 O5 O6 O7',
  cases: ['watchEvents', 'atLastLevel', 'snapshots', 'outdated'],
  shortSeeds: [16, 2],
  longSeeds: 3,
  knownSeeds: { 'read-joins-open-question': 7, 'life-counted-on-disk': 3, 'survivor-feeds-at-once': 2 },
  foundByAnyRule: true,
});
