/** The file store under faults, and its planted bugs (docs/internals/spec/files.md). */
import { testWorld } from '../world-tests.ts';

testWorld({
  name: 'files',
  rules: 'F1 to F15, F18, W7, H10 and B3',
  cases: ['events', 'backups'],
  shortSeeds: [3],
  longSeeds: 6,
  knownSeeds: {
    'copy-counts-for-any-plan': 5,
    'blob-jobs-side-by-side': 2,
    'bad-copy-deleted': 2,
    'page-skips-keys': 2,
    'new-leader-renames-events': 2,
    'block-checksums-ignored': 2,
    'garbage-goes-during-backup': 3,
    'spares-not-told': 4,
    'zones-not-told': 6,
  },
});
