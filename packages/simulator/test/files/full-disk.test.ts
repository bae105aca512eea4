/** A keeper whose one disk fills with the trash of large files. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { crc32c } from '@synod/consensus';
import { BlobKeeper } from '@synod/coordination/files/blobs/blob-keeper.ts';
import type { KeeperEvent } from '@synod/coordination/files/blobs/keeper-ports.ts';
import { BLOB_TUNING } from '@synod/coordination/files/model/limits.ts';
import { SimulatedBlobDisk } from '../../src/files/simulated-blob-disk.ts';
import { bucket, LoneState } from './lone-state.ts';

test('F17: the oldest trash gives way to a write that finds the disks full, and to no mere announcement', async (context) => {
  const files = new LoneState();
  files.auditInterval = 50;
  files.change('roster', { voters: 1, removed: ['a', 'b', 'c'] });
  files.change('createBucket', { bucket: 'busy' });
  const disk = new SimulatedBlobDisk();
  disk.capacityBytes = 200_000;
  const events: KeeperEvent[] = [];
  const ask = async (kind: never, question: never) => files.ask(kind, question);
  let clockMs = 0;
  const keeper = await BlobKeeper.open({
    member: 'd',
    tuning: { ...BLOB_TUNING, inlineBytesMax: 8, blobBytes: 6000, blockBytes: 6000 },
    state: {
      ask,
      peek: ask,
      change: async (kind: never, input: never) => files.change(kind, input),
    } as never,
    disk: disk.open(
      async () => {},
      () => {},
    ),
    call: () => assert.fail('there is no other member'),
    roster: async () => ({ members: ['d'], voters: 1 }),
    isLeader: async () => false,
    checksum: (bytes, seed) => crc32c(bytes, 0, bytes.length, seed),
    uniqueText: () => 'd',
    nowMs: () => clockMs,
    // Every pause takes one turn, and none ends after the test.
    sleep: () => (context.signal.aborted ? new Promise(() => {}) : nextTurn()),
    observe: (event) => events.push(event),
  });
  void keeper.run();
  await nextTurn();
  const put = async (bucket: string, key: string): Promise<void> => {
    files.nowMs++;
    clockMs += 1000;
    await keeper.ask('mayPut', { bucket, key, size: 6000 });
    await keeper.write([new Uint8Array(6000)], (body) =>
      keeper.change('put', { bucket, key, body, etag: 'x', attributes: {} }),
    );
  };
  const trashOf = (bucket: string): number => files.ask('trash', { bucket, prefix: '' }).entries.length;
  for (let round = 0; round < 2; round++) await put(bucket, 'precious');
  for (let round = 0; round < 25; round++) await put('busy', 'state');
  await assert.rejects(keeper.ask('mayPut', { bucket, key: 'huge', size: 1e9 }), { code: 'noSpace' });
  assert.equal(trashOf('busy'), 24);
  for (let round = 0; round < 50; round++) await put('busy', 'state');
  assert.equal(trashOf(bucket), 1);
  assert.ok(trashOf('busy') > 10);
  assert.ok(events.some((event) => event.kind === 'gaveWay' && event.bucket === 'busy'));
});
