/** A group's part of a backup, when its host fails. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { frameOf } from '../../src/host/stream-frames.ts';
import { capturePlaced } from '../../src/services/backup/taking/placed-part.ts';

function captureFrom(open: () => Promise<unknown>) {
  const host = { service: {}, groups: { hostsOf: () => ['a'] }, reaches: () => true, streams: { open } };
  const underWay = { ended: new AbortController().signal, takesStored: false };
  return capturePlaced(host as never, { name: 'files', modules: [] }, underWay as never);
}

test('an image that ends before its empty frame fails the backup', async () => {
  const stream = new PassThrough({ transform: (_question, _encoding, done) => done() });
  for (const text of ['{"estimatedBytes":9}', 'piece']) stream.push(frameOf(Buffer.from(text)));
  const { part } = (await captureFrom(async () => stream))!;
  const pieces: string[] = [];
  await assert.rejects(async () => {
    for await (const run of part.runs())
      for await (const piece of run.read()) {
        pieces.push(String(piece));
        stream.destroy();
      }
  }, /a host of the group files has stopped giving it/);
  assert.deepEqual(pieces, ['piece']);
});

test('a group that no host gives has no part', async () => {
  assert.equal(await captureFrom(() => Promise.reject(new Error('refused'))), undefined);
});
