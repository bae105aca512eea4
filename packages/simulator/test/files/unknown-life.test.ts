/** A disk whose member lags behind the one that uploads. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BlobKeeper } from '@synod/coordination/files/blobs/blob-keeper.ts';

test('RC7 a disk stores a blob only when its member has applied the entry of that life', async () => {
  const stored: number[] = [];
  const shelf = {
    isUsable: true,
    format: { isGoodFile: () => true },
    exclusively: (_blob: unknown, job: () => unknown) => job(),
    write: ({ life }: { life: number }) => stored.push(life),
  };
  const ports = { state: { ask: async () => ({ disks: [{ life: 7 }] }) } };
  const life = { shelf, ports, watch: { view: { disks: [{ life: 5 }] } } };
  const keeper: BlobKeeper = Object.assign(Object.create(BlobKeeper.prototype), { life });
  const store = (life: number) =>
    keeper.serve({ kind: 'store', blob: { life, number: 0, size: 0 }, bytes: new Uint8Array() });
  await store(5);
  await store(7);
  await assert.rejects(store(8), { code: 'unavailable' });
  assert.deepEqual(stored, [5, 7]);
});
