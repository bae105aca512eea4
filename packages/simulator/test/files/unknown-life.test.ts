/** A disk or a reader that lacks a fact: its member lags behind, or its identity is damaged. */
import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { CHECKSUM_BYTES } from '@synod/coordination/files/blobs/blob-format.ts';
import { BlobKeeper } from '@synod/coordination/files/blobs/blob-keeper.ts';
import { readBody } from '@synod/coordination/files/blobs/body-reader.ts';
import { bootDisk } from '@synod/coordination/files/blobs/keeper-life.ts';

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

test('a disk whose identity is damaged or from a later release is refused, and gets no new one', async () => {
  for (const [identity, message] of [
    ['', /is damaged/],
    ['synod blobs 1\ntoken a\nli', /is damaged/],
    ['synod blobs 2\ntoken a\nlife 1\n', /later release/],
  ] as const) {
    const shelf = {
      readNote: async () => identity,
      writeNote: () => assert.fail('the identity was overwritten'),
    };
    await assert.rejects(bootDisk({} as never, shelf as never), { code: 'foreignDisk', message });
  }
});

test('a read follows a blob that has moved to another disk, and fails if no disk has it', async () => {
  const extentsOn = (disk: number) => ({
    inline: new Uint8Array(),
    blobs: [{ life: 1, number: 0, offset: 0, size: 4, have: [disk], join: [] }],
  });
  const readFrom = (holder: string) => {
    const view = { disks: [{ number: 0, member: 'old' }] };
    const bytes = Buffer.concat([Buffer.alloc(CHECKSUM_BYTES), Buffer.from('data')]);
    const life = {
      ports: {
        tuning: { blockBytes: 4 },
        state: { peek: async () => extentsOn(0), ask: async () => extentsOn(1) },
        call: async (member: string) => (member === holder ? { bytes } : {}),
      },
      shelf: { format: { isGoodBlock: () => true } },
      watch: { view, refresh: async () => view.disks.push({ number: 1, member: 'new' }) },
    };
    const file = { inline: new Uint8Array(), parts: [{ id: 1, size: 4 }] };
    return text(readBody(life as never, file as never, { start: 0, end: 4 }));
  };
  assert.equal(await readFrom('new'), 'data');
  await assert.rejects(readFrom('nobody'), { code: 'unreadable' });
});
