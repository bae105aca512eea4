/** How the writes of an undo are cut into calls. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planUndo } from '../../src/services/undo/undo-plan.ts';

async function batchSizesOf(writes: readonly unknown[]): Promise<number[]> {
  async function* differences() {
    for (const write of writes) {
      yield { name: 'lock', effect: 'keep', write: 'never made' } as const;
      yield { name: 'key', effect: 'change', write } as const;
    }
  }
  const batches: unknown[][] = [];
  await planUndo(differences(), (batch) => batches.push(JSON.parse(batch)));
  assert.deepEqual(batches.flat(), writes);
  return batches.map(({ length }) => length);
}

test('each write is in one batch, and a batch is limited in number and in length', async () => {
  assert.deepEqual(await batchSizesOf([...Array(1001).keys()]), [500, 500, 1]);
  const texts = [300, 100, 100, 100, 1].map((kibibytes, at) => `${at}`.repeat(kibibytes * 1024));
  assert.deepEqual(await batchSizesOf(texts), [1, 2, 2]);
});
