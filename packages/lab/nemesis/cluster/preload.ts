/** Loaded into every member with `--import`, so that the shipped code needs no hooks for the nemesis. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { isMainThread } from 'node:worker_threads';
import { TRIMMING_DEFAULTS } from '@synod/consensus/replica/trimming.ts';

export interface ClockReading {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

if (isMainThread) {
  // A member that misses a few seconds of writes should need a snapshot. An earlier release keeps its own default.
  Object.assign(TRIMMING_DEFAULTS, { catchUpEntries: 100 });

  // The other half of `Life.blockLoop`.
  process.on('SIGUSR2', () => {
    const file = process.env['NEMESIS_REQUEST']!;
    const blockMs = Number(readFileSync(file, 'utf8'));
    if (blockMs > 0) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockMs);
    const clocks: ClockReading = { wallMs: Date.now(), monotonicMs: performance.now() };
    writeFileSync(file, JSON.stringify(clocks));
    renameSync(file, `${file}.done`);
  });
}
