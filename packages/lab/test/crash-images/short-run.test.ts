/** A short run of `npm run crash-images`, and proof that it can fail. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import {
  makeRoundDirectory,
  type RoundOptions,
  runRound,
  Tally,
  Violation,
} from '../../crash-images/round.ts';
import { straceObstacle } from '../../crash-images/strace.ts';

const NEEDS_STRACE = { skip: straceObstacle() ?? false };

async function run(options: Partial<RoundOptions>): Promise<void> {
  const directory = makeRoundDirectory();
  const tally = new Tally();
  const usual = { workload: 'first-start', protocol: 'raft', seed: 1, plant: undefined } as const;
  try {
    await runRound(
      { ...usual, directory, imagesPerCutMax: 16, restarts: 0, wholeStarts: 1, ...options },
      tally,
    );
  } finally {
    rmSync(directory, { recursive: true });
  }
  assert.ok(tally.images.size > 20);
}

test(
  'D2 D5 a member survives a power cut during its first start, and another during recovery',
  NEEDS_STRACE,
  () => run({ seed: 2, restarts: 8 }),
);

test('D2 a member survives a power cut while it trims, compacts and defragments', NEEDS_STRACE, () =>
  run({ workload: 'alone', protocol: 'paxos', imagesPerCutMax: 4 }),
);

test('a journal that is not synced is found', NEEDS_STRACE, () =>
  assert.rejects(run({ plant: 'journal-not-synced' }), Violation),
);
