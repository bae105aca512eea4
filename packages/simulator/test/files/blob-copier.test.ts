/** How many blobs a disk fetches at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BlobCopier } from '@synod/coordination/files/blobs/blob-copier.ts';

test('small blobs are copied eight at a time, and a large one alone', async () => {
  const sizes = [...Array.from({ length: 10 }, () => 1), 100, 60, 60];
  const blobs = sizes.map((size, number) => ({ life: 1, number, size, join: [{ disk: 1, plan: 1 }] }));
  const runs: number[] = [];
  const told: number[] = [];
  let running = 0;
  const shelf = {
    exclusively: (_blob: unknown, job: () => unknown) => job(),
    async confirm() {
      if (running++ === 0) runs.push(0);
      runs[runs.length - 1]!++;
      await Promise.resolve();
      running--;
      return true;
    },
  };
  const state = {
    peek: async () => ({ blobs, next: '' }),
    change: (_kind: string, copied: { blobs: typeof blobs }) =>
      told.push(...copied.blobs.map(({ number }) => number)),
  };
  const ports = { state, nowMs: () => 0, tuning: { blockBytes: 100, roundMs: 500 } };
  await new BlobCopier({ ports, shelf, disk: 1 } as never).round();
  assert.deepEqual(runs, [8, 2, 1, 1, 1]);
  assert.deepEqual(told, [...sizes.keys()]);
});
