/** A disk whose member answers, and whose writes never end. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { BlobShelf } from '@synod/coordination/files/blobs/blob-shelf.ts';
import { BlobSpreader } from '@synod/coordination/files/blobs/blob-spreader.ts';
import type { KeeperLife } from '@synod/coordination/files/blobs/keeper-life.ts';
import type { KeeperPorts } from '@synod/coordination/files/blobs/keeper-ports.ts';
import { BLOB_TUNING as tuning } from '@synod/coordination/files/model/limits.ts';

const NEVER = new Promise<never>(() => {});

test('uploads wait for it once, and send it a bounded number of blobs', async () => {
  const counts = { sent: 0, waits: 0 };
  const disks = [0, 1, 2].map((number) => ({
    number,
    member: `${number}`,
    status: 'in',
    isReachable: true,
    freeBytes: 1,
  }));
  const ports = {
    tuning,
    nowMs: () => 0,
    sleep: () => nextTurn(counts.waits++),
    async call(member: string) {
      if (member !== '2') return { disk: Number(member) };
      counts.sent++;
      return await NEVER;
    },
  };
  const watch = { refresh: async () => ({ disks, copiesWanted: 3, receiptsNeeded: 2 }) };
  const spreader = new BlobSpreader({ ports, watch } as unknown as KeeperLife);
  for (let number = 0; number < 20; number++)
    await spreader.spread({ life: 1, number, size: tuning.blobBytes }, new Uint8Array());
  assert.deepEqual(counts, { sent: tuning.trailingBytesMax / tuning.blobBytes + 1, waits: 1 });
});

test('its own member takes it out of use', () => {
  let nowMs = 0;
  const shelf = new BlobShelf({
    tuning,
    nowMs: () => nowMs,
    disk: { writeSynced: () => NEVER },
  } as unknown as KeeperPorts);
  void shelf.write({ life: 1, number: 0 }, new Uint8Array());
  assert.equal(shelf.isUsable, true);
  nowMs = 30_000;
  assert.equal(shelf.isUsable, false);
});
