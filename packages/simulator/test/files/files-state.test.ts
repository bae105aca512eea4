/** The state of the file store without a cluster: exact cases, and random changes against the reference. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FileRefusalCode } from '@synod/coordination/files/model/file-refusal.ts';
import { EMPTY_ETAG, type ListedVersion } from '@synod/coordination/files/model/file-values.ts';
import { DAY_MS, PART_BYTES_MIN, REVISED_IN, UNNAMED_MS } from '@synod/coordination/files/model/limits.ts';
import { UNMETERED } from '@synod/coordination/state/apply-meter.ts';
import { drawChange, drawListing, drawPlace, SIMULATED_BUCKETS } from '../../src/files/drawn-changes.ts';
import { describeEntry, type KnownChange, ReferenceNames } from '../../src/files/reference-names.ts';
import { SeededRandom } from '../../src/random/seeded-random.ts';
import { bucket, LoneState, pair, unlessRefused } from './lone-state.ts';

const refuses = (code: FileRefusalCode, act: () => unknown) => assert.throws(act, { code });

/** Reads them in pages of two. */
function versionsOf(files: LoneState, name = bucket) {
  const all: Exclude<ListedVersion, { kind: 'prefix' }>[] = [];
  for (;;) {
    const last = all.at(-1);
    const page = files.ask('versions', {
      bucket: name,
      prefix: '',
      limit: 2,
      after: last?.key,
      afterVersionId: last?.file.versionId,
    });
    all.push(...(page.entries as typeof all));
    if (!page.isTruncated) return all;
  }
}

function drawRestore(files: LoneState, random: SeededRandom): KnownChange | undefined {
  const trashed = files
    .ask('trash', { bucket: 'plain', prefix: '' })
    .entries.find(({ isFolder }) => isFolder);
  if (trashed === undefined || random.chance(0.8)) return undefined;
  const from = { bucket: 'plain', key: trashed.key };
  const at = { revision: trashed.revision - random.pick([0, 0, 3]) };
  return {
    kind: 'copy',
    input: { from, to: random.pick([from, drawPlace(random, true)]), isFolder: true, at },
  };
}

function deleteEverything(files: LoneState): void {
  for (const { name: bucket } of files.ask('buckets', {})) {
    for (const { name } of files.ask('snapshots', { bucket }))
      files.change('deleteSnapshot', { bucket, name });
    for (const { key, file } of versionsOf(files, bucket).reverse())
      files.change('remove', { bucket, files: [{ key, versionId: file.versionId }] });
    files.change('deleteBucket', { bucket });
  }
  files.pass(DAY_MS);
  const used = Object.entries(files.state.store.tables).filter(([, rows]) => rows.first() !== undefined);
  assert.deepEqual(
    used.map(([name]) => name),
    ['counters', 'disks'],
  );
}

test('F11, F13, F14, F15: present, past and snapshots equal the reference, and in the end no row is left', () => {
  for (let seed = 1; seed <= Number(process.env['SYNOD_FILE_SEEDS'] ?? 2); seed++) {
    const random = new SeededRandom(seed, 'names');
    const files = new LoneState();
    const reference = new ReferenceNames();
    files.auditInterval = 25;
    for (const settings of SIMULATED_BUCKETS) files.change('createBucket', settings);
    for (let step = 0; step < 400; step++) {
      const past = random.pick(reference.revisions.slice(-30)).revision;
      const change: KnownChange = random.chance(0.5)
        ? {
            kind: 'put',
            input: {
              ...drawPlace(random),
              body: files.body(random.below(9)),
              etag: `e${step}`,
              attributes: {},
            },
          }
        : (drawRestore(files, random) ?? drawChange(random, past));
      unlessRefused(() => {
        files.change(change.kind, change.input);
        reference.apply(files.revision, change);
      });
      if (step % 50 === 49)
        files.change('configureBucket', {
          bucket: 'versioned',
          versioning: random.pick(['enabled', 'suspended']),
        });
      // The clocks of members differ, so time also goes back.
      files.pass(random.whole(-60_000, 100_000));
      const question = { ...drawListing(random), after: random.chance(0.3) ? drawPlace(random).key : '' };
      const compare = (revision: number) =>
        assert.deepEqual(
          files.ask('listSome', { ...question, at: { revision } }).entries.map(describeEntry),
          reference.list(revision, question),
          `seed ${seed}`,
        );
      compare(files.revision);
      unlessRefused(() => compare(past));
      for (const { revision } of files.ask('snapshots', question)) compare(revision);
    }
    deleteEverything(files);
  }
});

test('a folder of any size is renamed, removed and restored with a few rows', () => {
  const files = new LoneState();
  files.auditInterval = 100;
  for (let number = 0; number < 300; number++) files.put(`old/${number % 2}/${number}`);
  const before = files.all();
  const { writes } = files.backend;
  files.change('move', pair('old/', 'new/'));
  files.change('removeFolder', { bucket, key: 'new/' });
  const { key, size, revision } = files.ask('trash', { bucket, prefix: 'new/1/' }).entries[0]!;
  assert.deepEqual([key, size, files.all()], ['new/', 300, []]);
  files.change('copy', { ...pair('new/', 'old/'), at: { revision } });
  assert.ok(files.backend.writes - writes < 50);
  files.pass(31 * DAY_MS);
  files.pass(UNNAMED_MS);
  assert.deepEqual([files.all(), files.blobCount], [before, 300]);
});

test('F12: data outlives the trash by an hour, and a snapshot keeps only what it shows', () => {
  const files = new LoneState();
  files.put('a', 'first');
  files.change('createSnapshot', { bucket, name: 'kept' });
  files.pass(5000);
  const { parts, modifiedMs } = files.put('a', 'second');
  files.pass(5000);
  files.put('a', 'third');
  assert.deepEqual(files.all({ timeMs: modifiedMs + 2000 }), ['a=second']);
  files.pass(30 * DAY_MS);
  refuses('pastExpired', () => files.all({ timeMs: modifiedMs }));
  files.pass(UNNAMED_MS - 1);
  assert.equal(files.blobCount, 3);
  files.pass(1);
  refuses('noSuchKey', () => files.ask('extents', { part: parts[0]!.id, offset: 0 }));
  assert.deepEqual([files.all({ snapshot: 'kept' }), files.blobCount], [['a=first'], 2]);
});

test('versions: markers hide, deleting the latest uncovers, and a suspended bucket has one null version', () => {
  const files = new LoneState();
  const shown = () =>
    versionsOf(files).map(
      ({ kind, file, isLatest }) => (kind === 'file' ? file.etag : '-') + (isLatest ? '*' : ''),
    );
  files.put('a', 'null');
  files.change('configureBucket', { bucket, versioning: 'enabled' });
  files.put('a', 'one');
  const [marker] = files.change('remove', { bucket, files: [{ key: 'a' }] });
  assert.deepEqual([shown(), files.all()], [['-*', 'one', 'null'], []]);
  refuses('bucketNotEmpty', () => files.change('deleteBucket', { bucket }));
  files.change('remove', { bucket, files: [{ key: 'a', versionId: marker!.versionId }] });
  assert.deepEqual(files.all(), ['a=one']);
  files.change('configureBucket', { bucket, versioning: 'suspended' });
  files.put('a', 'two');
  files.put('a', 'three');
  assert.deepEqual(shown(), ['three*', 'one']);
});

test('uploads: the last part of a number counts, completing twice succeeds, and open ones expire', () => {
  const files = new LoneState();
  const begin = () => ({ bucket, ...files.change('beginUpload', { bucket, key: 'big', attributes: {} }) });
  const [upload, forgotten] = [begin(), begin()];
  const send = (number: number, size: number, to = upload) =>
    files.change('putPart', { ...to, number, body: files.body(size), etag: 'p', checksum: '' });
  const complete = (...numbers: number[]) =>
    files.change('completeUpload', {
      ...upload,
      etag: 'e-2',
      parts: numbers.map((number) => ({ number, etag: 'p' })),
    });
  for (const number of [3, 2, 1]) send(number, 7);
  send(1, 9, forgotten);
  refuses('partTooSmall', () => complete(1, 3));
  refuses('badPartOrder', () => complete(3, 1));
  refuses('badPart', () => complete(4));
  send(1, PART_BYTES_MIN);
  assert.equal(complete(1, 3).revision, complete(1, 3).revision);
  refuses('noSuchUpload', () => send(1, 1));
  files.pass(7 * DAY_MS);
  files.pass(UNNAMED_MS);
  const { bytes, keptBytes } = files.ask('bucket', { bucket });
  assert.deepEqual([bytes, keptBytes, files.blobCount], [PART_BYTES_MIN + 7, 0, 2]);
});

test('a quota refuses what grows the bucket, and nothing else', () => {
  const files = new LoneState();
  files.change('configureBucket', { bucket, quotaBytes: 5 });
  files.put('d/a', '12345');
  refuses('quotaExceeded', () => files.put('b'));
  refuses('quotaExceeded', () => files.change('copy', pair('d/', 'e/')));
  files.put('d/a', '54321');
  for (const _ of ['first', 'repeated']) files.change('move', { ...pair('d/a', 'b'), token: 't' });
  files.change('remove', { bucket, files: [{ key: 'b' }] });
  files.put('c', '12345');
});

test('a shared lock outlasts the expiry of another lock on its file', () => {
  const files = new LoneState();
  const shared = { bucket, key: 'a', user: 'ann', owner: '', isExclusive: false, isDeep: false };
  for (const durationMs of [1000, 2000])
    files.change('lock', { ...shared, token: `t${durationMs}`, durationMs });
  files.pass(1999);
  refuses('locked', () => files.put('a'));
  files.pass(1);
  files.put('a');
});

test('a lock stops every change of others until it expires, and ends with its name', () => {
  const files = new LoneState();
  const lock = {
    bucket,
    key: 'd/a',
    token: 't',
    user: 'ann',
    owner: '',
    isExclusive: true,
    isDeep: false,
    durationMs: 1000,
  };
  const holder = { lockTokens: ['t'], user: 'ann' };
  files.put('d/b');
  assert.equal(files.change('lock', lock).isCreated, true);
  refuses('locked', () => files.put('d/a', 'x', { ...holder, user: 'bob' }));
  refuses('locked', () => files.change('move', pair('d/', 'e/')));
  refuses('locked', () => files.change('copy', pair('d/b', 'd/a')));
  refuses('locked', () => files.change('lock', { ...lock, key: '', isDeep: true }));
  files.change('move', { ...pair('d/b', 'd/a'), ...holder });
  files.pass(999);
  assert.equal(files.change('remove', { bucket, files: [{ key: 'd/a' }] })[0]!.outcome, 'locked');
  files.pass(1);
  files.change('lock', lock);
  files.change('removeFolder', { bucket, key: 'd/', ...holder });
  files.put('d/a');
  deleteEverything(files);
});

test('a mount needs parents, keeps them, and has one thing for a name', () => {
  const files = new LoneState();
  const asMount = true;
  refuses('noParent', () => files.put('d/a', 'x', { asMount }));
  files.put('d/a');
  refuses('nameTaken', () => files.put('d', 'x', { asMount }));
  refuses('intoItself', () => files.change('move', { ...pair('d/a', 'd'), asMount }));
  files.change('move', { ...pair('d/a', 'b'), asMount });
  assert.deepEqual(files.all(), ['b=x', `d/=${EMPTY_ETAG}`]);
  files.change('move', { ...pair('b', 'd'), asMount });
  assert.deepEqual(files.all(), ['d=x']);
});

test('bad names and values are refused, and no rename makes a key too long', () => {
  const files = new LoneState();
  const deepest = `d${'/'.repeat(1022)}x`;
  files.auditInterval = 1000;
  files.put(deepest);
  assert.deepEqual(files.all(), [`${deepest}=x`]);
  refuses('keyTooLong', () => files.change('move', pair('d/', 'dd/')));
  refuses('keyTooLong', () => files.put('é'.repeat(513)));
  refuses('badKey', () => files.put('\ud800'));
  refuses('tooLarge', () => files.put('a', 'x', { attributes: { a: 'x'.repeat(65_536) } }));
  refuses('badRequest', () => files.change('configureBucket', { bucket, quotaBytes: -1 }));
  refuses('badBucketName', () => files.change('createBucket', { bucket: 'a..b' }));
});

test('F1: receipts count once for each disk in service, and a disk that returns counts again', () => {
  const files = new LoneState();
  const boot = (token: string, lastLife: number) =>
    files.change('boot', { member: 'b', token, lastLife, run: '2', voters: 3 });
  refuses('unavailable', () => files.put('a', 'x', { body: files.body(1, [0, 0]) }));
  boot('empty mount point', 0);
  refuses('unavailable', () => files.put('a', 'x', { body: files.body(1, [0, 1]) }));
  refuses('foreignDisk', () => boot('of another cluster', 2));
  refuses('foreignDisk', () => boot('c', 3));
  assert.equal(boot('b', 2).number, 1);
  files.put('a', 'x', { body: files.body(1, [0, 1]) });
});

test('the token of a move counts for 15 minutes, however many other moves come, and is then forgotten', () => {
  const files = new LoneState();
  files.auditInterval = Number.POSITIVE_INFINITY;
  const move = (number: number) =>
    files.change('move', { ...pair(`${number}`, `${number + 1}`), token: `${number ** 3}` });
  files.put('0');
  files.pass(14 * 60_000);
  for (let number = 0; number < 600; number++) move(number);
  files.pass(15 * 60_000);
  for (let number = 0; number < 600; number++) assert.equal(move(number).file, undefined);
  files.pass(30 * 60_000);
  assert.equal(files.state.store.tables.recentMoves.first(), undefined);
});

test('AD15 a deep key finds the locks above it without reading a row for each folder', (t) => {
  const files = new LoneState();
  const lock = { bucket, user: 'ann', owner: '', isExclusive: false, isDeep: true, durationMs: 1000 };
  for (const key of ['d/a', 'e/a']) files.put(key);
  for (const key of ['d/', 'd/a', 'e/a']) files.change('lock', { ...lock, key, token: key });
  const reads = t.mock.method(files.state.store.tables.locks, 'get');
  const deep = ['c', 'd', 'e'].map((top) => ({ key: top + '/b'.repeat(490) }));
  const outcomes = files.change('remove', { bucket, files: deep }).map(({ outcome }) => outcome);
  assert.deepEqual(outcomes, ['absent', 'locked', 'absent']);
  assert.ok(reads.mock.callCount() < 50, `${reads.mock.callCount()} reads`);
});

test('AD15 a change of a deep key counts for more of its turn', (t) => {
  const files = new LoneState();
  const { mock } = t.mock.method(UNMETERED, 'spend');
  const [flat, deep] = ['a', `${'b/'.repeat(490)}a`].map((key) => {
    mock.resetCalls();
    files.put(key);
    return mock.calls.reduce((keys, call) => keys + call.arguments[0], 0);
  });
  assert.ok(deep! > 10 * flat!, `${deep} and ${flat}`);
});

test('new attributes of an older version change only that version', () => {
  const files = new LoneState();
  files.change('configureBucket', { bucket, versioning: 'enabled' });
  const [, middle] = ['one', 'two', 'three'].map((etag) => files.put('a', etag));
  files.change('patch', { bucket, key: 'a', versionId: middle!.versionId, patch: { tag: 'kept' } });
  assert.deepEqual(
    versionsOf(files).map(({ kind, file }) => [kind, file.etag, file.attributes['tag']]),
    [
      ['file', 'three', undefined],
      ['file', 'two', 'kept'],
      ['file', 'one', undefined],
    ],
  );
});

test('a repeated move has no second effect in a cluster that still has an earlier release', () => {
  const files = new LoneState(REVISED_IN - 1);
  const move = (token: string) => files.change('move', { ...pair('a', 'b'), token });
  files.put('a', 'first');
  move('one');
  files.put('a', 'second');
  move('one');
  assert.deepEqual(files.all(), ['a=second', 'b=first']);
  move('two');
  assert.deepEqual(files.all(), ['b=second']);
});

test('a version that is current only within one removal leaves no name and no blob in use', () => {
  const files = new LoneState();
  files.change('configureBucket', { bucket, versioning: 'enabled' });
  const [, ...newer] = ['one', 'two', 'three'].map((etag) => files.put('a', etag));
  const remove = (versions: readonly { versionId: string }[]) =>
    files.change('remove', { bucket, files: versions.map(({ versionId }) => ({ key: 'a', versionId })) });
  remove(newer.toReversed());
  assert.deepEqual(files.all(), ['a=one']);
  files.put('a', 'four');
  remove(versionsOf(files).map(({ file }) => file));
  files.pass(31 * DAY_MS);
  files.pass(UNNAMED_MS);
  assert.deepEqual([files.all(), versionsOf(files), files.blobCount], [[], [], 0]);
});
