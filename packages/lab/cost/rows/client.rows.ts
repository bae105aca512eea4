/** What the client library keeps of its calls. */
import assert from 'node:assert/strict';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { GCProfiler, type HeapSpaceStatistics } from 'node:v8';
import { Requests } from '../../../sdk/src/requests.ts';
import type { CostRow } from '../row.ts';

const IN_FLIGHT = 100;
/** Every answer has an array of so many numbers. */
const ANSWER_LENGTH = 128;

export const ROWS: readonly CostRow[] = [
  {
    name: 'library: a call among a hundred',
    of: 'calls',
    n: 50_000,
    async run(n, meter) {
      const call = () => nextTurn().then(() => new Array(ANSWER_LENGTH).fill(0));
      const requests = new Requests({ options: {}, call } as never);
      const load = async (calls: number): Promise<void> => {
        const work = async (): Promise<void> => {
          for (let left = calls / IN_FLIGHT; left > 0; left--) await requests.call({} as never, {});
        };
        await Promise.all(Array.from({ length: IN_FLIGHT }, work));
      };
      // The full collections make everything old that lives now, as in a process that has run for a while.
      await meter.kept(() => load(n / 10));
      const promotedBytes = await bytesPromotedBy(() => load(n));
      meter.note('answers of ten that become old', (10 * promotedBytes) / (n * ANSWER_LENGTH * 8));
    },
  },
];

/** The bytes that collections of the young generation move to the old one. They stay until the next full collection. */
async function bytesPromotedBy(work: () => Promise<void>): Promise<number> {
  const profiler = new GCProfiler();
  profiler.start();
  await work();
  const young = profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge');
  assert.ok(young.length > 0, 'the young generation was collected');
  const oldBytes = ({ heapSpaceStatistics }: { heapSpaceStatistics: HeapSpaceStatistics[] }): number =>
    heapSpaceStatistics.find(({ spaceName }) => spaceName === 'old_space')!.spaceUsedSize;
  return young.reduce((sum, { beforeGC, afterGC }) => sum + oldBytes(afterGC) - oldBytes(beforeGC), 0);
}
