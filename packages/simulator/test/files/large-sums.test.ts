/** Copies share their data, so a few of them make sums of any size. No sum may throw in `apply` (S10). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BUCKET_BYTES_MAX, FILE_BYTES_MAX, PART_BYTES_MIN } from '@synod/coordination/files/model/limits.ts';
import { bucket, LoneState, pair } from './lone-state.ts';

/** The folder `big/` has 512 files of 5 TiB, which is 2.5 PiB. */
function largeBucket(clusterVersion?: number): LoneState {
  const files = new LoneState(clusterVersion);
  files.auditInterval = Number.POSITIVE_INFINITY;
  files.put('big/file', 'x', { body: files.body(FILE_BYTES_MAX) });
  for (let round = 0; round < 9; round++) {
    files.change('copy', pair('big/', 'copy/'));
    files.change('move', pair('copy/', `big/${round}/`));
  }
  return files;
}

test('F14: a bucket without a quota refuses to grow to 4 PiB, and its folders can still be renamed', () => {
  const files = largeBucket();
  files.auditInterval = 1;
  const refusal = { code: 'tooLarge', message: /4 PiB/ };
  assert.throws(() => files.change('copy', pair('big/', 'more/')), refusal);
  files.change('move', pair('big/', 'renamed/'));
  files.change('configureBucket', { bucket, versioning: 'enabled' });
  files.change('removeFolder', { bucket, key: 'renamed/' });
  const at = { revision: files.revision - 1 };
  assert.throws(() => files.change('copy', { ...pair('renamed/', 'more/'), at }), refusal);
});

test('S9: in cluster version 3 a bucket grows past 4 PiB as before, and only a sum past 2^53 is refused', () => {
  const files = largeBucket(3);
  for (const name of ['a/', 'b/']) files.change('copy', pair('big/', name));
  assert.ok(files.ask('bucket', { bucket }).bytes > BUCKET_BYTES_MAX);
  assert.throws(() => files.change('copy', pair('big/', 'c/')), { code: 'tooLarge' });
});

test('S10: in a bucket that passed 4 PiB in cluster version 3, renames and versions do not throw', () => {
  const files = largeBucket(3);
  for (const name of ['a/', 'b/']) files.change('copy', pair('big/', name));
  files.change('move', pair('a/', 'c/'));
  files.change('configureBucket', { bucket, versioning: 'enabled' });
  for (let round = 0; round < 4; round++) files.change('copy', pair('big/', 'b/'));
  files.change('removeFolder', { bucket, key: '' });
  const { bytes, keptBytes } = files.ask('bucket', { bucket });
  assert.deepEqual([bytes, keptBytes], [0, Number.MAX_SAFE_INTEGER]);
});

test('S10: a body that no member would write is refused', () => {
  const files = new LoneState();
  const body = files.body(7);
  const [blob] = body.blobs;
  for (const bad of [
    files.body(FILE_BYTES_MAX + 1),
    { ...body, size: 8 },
    { ...body, size: 14, blobs: [blob!, blob!] },
    { ...body, blobs: [blob!, { ...blob!, number: 99, size: 0 }] },
  ])
    assert.throws(() => files.put('a', 'x', { body: bad }), { code: 'badRequest' });
});

test('a folder is not copied in one step if its files have a million parts', () => {
  const files = new LoneState();
  files.auditInterval = Number.POSITIVE_INFINITY;
  const { tree, buckets } = files.state.store;
  const edit = buckets.edit({ revision: files.revision, nowMs: files.nowMs }, { bucket });
  const parts = new Array(10_000).fill({ id: 1, size: PART_BYTES_MIN, checksum: '' });
  for (let number = 0; number < 110; number++)
    files.state.store.versions.write(edit, `d/${number}`, { size: 1, etag: '', attributes: {}, parts });
  assert.equal(tree.sums(tree.folder(edit.bucket, 'd/')).files, 110);
  assert.throws(() => files.change('copy', pair('d/', 'e/')), { code: 'tooLarge' });
});
