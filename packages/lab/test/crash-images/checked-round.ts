/** One round of `npm run crash-images` for a test. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { makeRoundDirectory, type RoundOptions, runRound, Tally } from '../../crash-images/round.ts';
import { straceObstacle } from '../../crash-images/strace.ts';

export const NEEDS_STRACE = { skip: straceObstacle() ?? false };

export async function checkRound(options: Partial<RoundOptions>): Promise<void> {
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
