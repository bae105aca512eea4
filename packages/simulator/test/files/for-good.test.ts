/** What is deleted for good leaves the past too: a version that is deleted by its id, and a purged file. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DAY_MS } from '@synod/coordination/files/model/limits.ts';
import { drawChange, drawPlace, SIMULATED_BUCKETS } from '../../src/files/drawn-changes.ts';
import { SeededRandom } from '../../src/random/seeded-random.ts';
import { bucket, LoneState, pair, unlessRefused } from './lone-state.ts';

/** Everything that any revision or the trash shows. */
function everShown(files: LoneState): string[] {
  const past = Array.from({ length: files.revision + 1 }, (_, revision) => files.all({ revision }));
  const trash = files.ask('trash', { bucket, prefix: '' }).entries.filter(({ isFolder }) => !isFolder);
  return [...new Set([...past.flat(), ...trash.map(({ key, size }) => `${key} of ${size}`)])].sort();
}

function withDeletedVersion(clusterVersion?: number): LoneState {
  const files = new LoneState(clusterVersion);
  files.change('configureBucket', { bucket, versioning: 'enabled' });
  const { versionId } = files.put('a', 'secret');
  files.change('patch', { bucket, key: 'a', patch: { tag: '1' } });
  files.change('createSnapshot', { bucket, name: 'kept' });
  files.put('a', 'new');
  files.change('remove', { bucket, files: [{ key: 'a', versionId }] });
  return files;
}

test('F16: a version that is deleted by its id leaves the past and the trash, and only a snapshot keeps it', () => {
  const files = withDeletedVersion();
  const at = { revision: files.ask('snapshots', { bucket })[0]!.revision - 1 };
  assert.equal(files.ask('find', { bucket, key: 'a', at }).file, undefined);
  assert.throws(() => files.change('copy', { ...pair('a', 'b'), at }), { code: 'noSuchKey' });
  assert.deepEqual(files.all({ snapshot: 'kept' }), ['a=secret']);
  files.change('deleteSnapshot', { bucket, name: 'kept' });
  assert.deepEqual(everShown(files), ['a=new']);
  files.pass(31 * DAY_MS);
  assert.equal(files.state.store.tables.history.first(), undefined);
});

test('S9: in cluster version 3 a version that is deleted by its id stays in the past', () => {
  const files = withDeletedVersion(3);
  files.change('deleteSnapshot', { bucket, name: 'kept' });
  assert.deepEqual(everShown(files), ['a of 6', 'a=new', 'a=secret']);
});

test('F16: a purge takes a file from the present, versions, trash, removed folders and snapshots, with its data', () => {
  const files = new LoneState();
  files.put('d/e/a', 'in a removed folder');
  files.put('d/b', 'other');
  files.change('createSnapshot', { bucket, name: 'kept' });
  files.change('removeFolder', { bucket, key: 'd/' });
  const removed = { revision: files.revision - 1 };
  files.put('aside', 'saved aside');
  files.change('move', pair('aside', 'd/e/a'));
  files.change('configureBucket', { bucket, versioning: 'enabled' });
  files.put('d/e/a', 'version');
  files.change('remove', { bucket, files: [{ key: 'd/e/a' }] });
  files.put('d/e/a', 'current');
  assert.deepEqual(files.change('purge', { bucket, key: 'd/e/a' }), { isKeptElsewhere: false });
  files.pass(1);
  assert.deepEqual([everShown(files), files.blobCount], [['d/b=other'], 1]);
  assert.deepEqual(files.ask('versions', { bucket, prefix: '', limit: 9 }).entries, []);
  assert.throws(() => files.change('purge', { bucket, key: 'd/e/a' }), { code: 'noSuchKey' });
  files.change('copy', { ...pair('d/', 'd/'), at: removed });
  assert.deepEqual(files.all(), ['d/b=other']);
});

test('a purge leaves a copy and a renamed file alone, and says so', () => {
  const files = new LoneState();
  files.put('a');
  files.change('copy', pair('a', 'copy'));
  files.put('old/b');
  files.change('move', pair('old/', 'new/'));
  for (const key of ['a', 'old/b'])
    assert.deepEqual(files.change('purge', { bucket, key }), { isKeptElsewhere: true });
  files.pass(DAY_MS);
  assert.deepEqual([files.all(), files.blobCount], [['copy=x', 'new/b=x'], 2]);
});

test('F14, F16: amid random changes, no revision shows a purged key, and the rows stay sound', () => {
  for (let seed = 1; seed <= Number(process.env['SYNOD_FILE_SEEDS'] ?? 2); seed++) {
    const random = new SeededRandom(seed, 'purges');
    const files = new LoneState();
    files.auditInterval = 5;
    for (const settings of SIMULATED_BUCKETS) files.change('createBucket', settings);
    for (let step = 0; step < 200; step++) {
      const { kind, input } = drawChange(random, Math.max(0, files.revision - random.below(20)));
      const place = drawPlace(random);
      unlessRefused(() => files.put('', `e${step}`, drawPlace(random)));
      unlessRefused(() => files.change(kind, input));
      files.pass(random.whole(-20_000, 40_000));
      unlessRefused(() => {
        if (!random.chance(0.3) || files.change('purge', place).isKeptElsewhere) return;
        for (let revision = Math.max(0, files.revision - 100); revision <= files.revision; revision++)
          unlessRefused(() =>
            assert.equal(files.ask('find', { ...place, at: { revision } }).file, undefined),
          );
      });
    }
  }
});
