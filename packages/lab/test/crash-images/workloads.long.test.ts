/** Rounds of `npm run crash-images` with a second power cut, and with a longer workload. */
import { test } from 'node:test';
import { checkRound, NEEDS_STRACE } from './checked-round.ts';

test(
  'D2 D5 a member survives a power cut during its first start, and another during recovery',
  NEEDS_STRACE,
  () => checkRound({ seed: 2, restarts: 8 }),
);

test('D2 a member survives a power cut while it trims, compacts and defragments', NEEDS_STRACE, () =>
  checkRound({ workload: 'alone', protocol: 'paxos', imagesPerCutMax: 4 }),
);
