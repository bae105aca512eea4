/** From which moment lifecycle rules and conditions count the age of an upload, or of a file that was moved. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { MemoryBackend } from '@synod/coordination';
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import type { FileChanges } from '@synod/coordination/files/model/file-changes.ts';
import { EMPTY_BODY } from '@synod/coordination/files/model/file-values.ts';
import { DAY_MS, PAGE_ENTRIES_MAX } from '@synod/coordination/files/model/limits.ts';
import { filesCommand } from '@synod/coordination/files/state/files-module.ts';
import { FilesState } from '@synod/coordination/files/state/files-state.ts';
import { UNMETERED } from '@synod/coordination/state/apply-meter.ts';
import { ATTRIBUTE } from '../../../src/capabilities/files/exchange/attribute-names.ts';
import { httpDate, isNotModified } from '../../../src/capabilities/files/exchange/preconditions.ts';
import { LifecycleSweeps, sweepBucket } from '../../../src/capabilities/files/s3/rules/lifecycle-sweeps.ts';

const bucket = 'team';
const NONCURRENT =
  '<Filter/><NoncurrentVersionExpiration><NoncurrentDays>30</NoncurrentDays></NoncurrentVersionExpiration>';
const CURRENT = '<Filter><Prefix>bin/</Prefix></Filter><Expiration><Days>30</Days></Expiration>';

/** The state alone, with one bucket that has one rule. Time passes by days. */
class DatedBucket {
  readonly cluster = { current: 4 };
  readonly state = new FilesState(new MemoryBackend(), this.cluster);
  nowMs = 20_000 * DAY_MS;
  private index = 0;

  constructor(rule: string, versioning?: 'enabled') {
    const text = `<LifecycleConfiguration><Rule><Status>Enabled</Status>${rule}</Rule></LifecycleConfiguration>`;
    this.change('createBucket', { bucket, versioning, patch: { [ATTRIBUTE.lifecycle]: text } });
  }

  change<Kind extends keyof FileChanges>(kind: Kind, input: Parameters<FileChanges[Kind]>[0]): void {
    const entry = { index: ++this.index, current: 0, meter: UNMETERED } as never;
    assert.equal(
      this.state.apply(entry, filesCommand(kind, input as never, this.nowMs)).kind,
      'filesChanged',
    );
  }

  put(key: string, etag = key): void {
    this.change('put', { bucket, key, etag, body: EMPTY_BODY, attributes: {} });
  }

  move(from: string, to: string): void {
    this.change('move', { from: { bucket, key: from }, to: { bucket, key: to }, isFolder: to.endsWith('/') });
  }

  /** The ETags of the versions of a prefix that a sweep leaves so many days later. */
  async after(days: number, prefix = ''): Promise<string[]> {
    this.nowMs += days * DAY_MS;
    const files = {
      ask: async (kind: never, question: never) => this.state.answer(kind, question, this.nowMs),
      change: async (kind: never, input: never) => this.change(kind, input),
    };
    await sweepBucket(files as unknown as FileAccess, bucket, this.nowMs);
    const { entries } = this.state.answer('versions', { bucket, prefix, limit: 100 }, this.nowMs);
    return entries.flatMap((entry) => (entry.kind === 'file' ? entry.file.etag : []));
  }
}

test('a version is noncurrent from the move that replaced it, also after further versions', async () => {
  const files = new DatedBucket(NONCURRENT, 'enabled');
  files.put('draft');
  files.put('report');
  await files.after(40);
  files.move('draft', 'report');
  assert.deepEqual(await files.after(10, 'report'), ['draft', 'report']);
  files.put('report', 'third');
  assert.deepEqual(await files.after(19, 'report'), ['third', 'draft', 'report']);
  assert.deepEqual(await files.after(1, 'report'), ['third', 'draft']);
});

test('S9 the rows of a move in cluster version 3 open, and its time is kept from then on', async () => {
  const files = new DatedBucket(NONCURRENT, 'enabled');
  files.cluster.current = 3;
  files.put('draft');
  files.put('report');
  await files.after(40);
  files.move('draft', 'report');
  const { buckets, tree } = files.state.store;
  assert.equal(tree.file(buckets.named(bucket), 'report')?.movedMs, undefined);
  files.cluster.current = 4;
  assert.deepEqual(await files.after(10, 'report'), ['draft', 'report']);
  files.put('report', 'third');
  assert.deepEqual(await files.after(19, 'report'), ['third', 'draft', 'report']);
  assert.deepEqual(await files.after(1, 'report'), ['third', 'draft']);
});

test('a file or folder that is moved under a rule has all its days there, whatever its tags do', async () => {
  const files = new DatedBucket(CURRENT);
  for (const key of ['bin/old', 'a', 'd/b']) files.put(key);
  await files.after(20);
  files.move('a', 'bin/a');
  files.move('d/', 'bin/d/');
  assert.deepEqual(await files.after(20), ['a', 'd/b']);
  files.change('patch', { bucket, key: 'bin/a', patch: { tag: '1' } });
  assert.deepEqual(await files.after(10), []);
});

test('a cache that asks by time does not keep a file that an older one has replaced', async () => {
  const files = new DatedBucket(CURRENT);
  files.put('older');
  const ownMs = files.nowMs;
  await files.after(1);
  files.put('page');
  const cachedMs = files.nowMs;
  await files.after(1);
  files.move('older', 'page');
  const { file } = files.state.answer('find', { bucket, key: 'page' }, files.nowMs);
  const asks = (name: string, timeMs: number) =>
    isNotModified((header) => (header === name ? httpDate(timeMs) : undefined), file);
  assert.deepEqual([asks('if-modified-since', cachedMs), asks('if-modified-since', ownMs)], [false, true]);
  assert.throws(() => asks('if-unmodified-since', cachedMs), { code: 'preconditionFailed' });
  asks('if-unmodified-since', ownMs);
});

test('a sweep aborts the old uploads of its prefix on every page, and no others', async () => {
  const files = new DatedBucket(
    '<Filter><Prefix>tmp/</Prefix></Filter><AbortIncompleteMultipartUpload><DaysAfterInitiation>2</DaysAfterInitiation></AbortIncompleteMultipartUpload>',
  );
  const begin = (key: string) => files.change('beginUpload', { bucket, key, attributes: {} });
  begin('kept');
  // The page ends between two uploads of one key.
  for (let count = 0; count <= PAGE_ENTRIES_MAX; count++) begin('tmp/old');
  files.nowMs += DAY_MS;
  begin('tmp/young');
  await files.after(1);
  const { entries } = files.state.answer('uploads', { bucket, prefix: '', limit: 10 }, files.nowMs);
  assert.deepEqual(
    entries.map(({ key }) => key),
    ['kept', 'tmp/young'],
  );
});

test('only the leader sweeps regularly, only buckets with rules, and also after one has failed', async () => {
  const attributes = { [ATTRIBUTE.lifecycle]: '' };
  const buckets = [
    { name: 'broken', attributes },
    { name: 'plain', attributes: {} },
    { name: 'ruled', attributes },
  ];
  const seen: string[] = [];
  let isLeader = false;
  let regularly = async (): Promise<void> => {};
  const host = {
    isLeader: async () => isLeader,
    passedMs: async () => 0,
    tasks: { every: (_name: string, _everyMs: number, task: typeof regularly) => (regularly = task) },
    log: { warn: () => seen.push('a warning') },
    files: {
      async ask(kind: string, question: { bucket: string }) {
        if (kind === 'buckets') return buckets;
        seen.push(question.bucket);
        if (question.bucket === 'broken') throw new Error('no quorum');
        return { attributes: {} };
      },
    },
  };
  new LifecycleSweeps(host as never).start();
  await regularly().then(nextTurn);
  assert.equal(seen.length, 0);
  isLeader = true;
  await regularly().then(nextTurn);
  assert.deepEqual(seen, ['broken', 'a warning', 'ruled']);
});
