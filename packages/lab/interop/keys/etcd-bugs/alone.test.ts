/** The bugs of etcd's robustness track record that need one member. See docs/internals/etcd-bugs.md. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { RPC } from '@synod/client/rpc.ts';
import { until } from '@synod/network/test/until.ts';
import { clientAt } from '../../../../server/test/member/client-at.ts';
import { sharedCluster } from '../../../harness/shared-cluster.ts';
import { target } from '../../../harness/target.ts';
import { HeldCall, NEEDS_STRACE } from './held-call.ts';
import { currentRevision, journalFiles, put, putAll, remove, succeeds, times } from './requests.ts';
import { isProgress, revisionsIn, WatchLog } from './watch-log.ts';

const cluster = sharedCluster({ memberCount: 1 });
const member = () => cluster().members[0]!;

/** With this many rows, a compaction has committed removals before this sync of the store, and is not finished. */
const COMPACTION =
  target.name === 'etcd'
    ? { store: 'member/snap/db', rows: 1_000, sync: 5 }
    : { store: 'state.lmdb', rows: 30_000, sync: 2 };

test('a crash in the middle of a compaction at a deletion', NEEDS_STRACE, async (t) => {
  const client = clientAt(t, member().clientUrl);
  const keys = times(100, (place) => `compacted/${place}`);
  await put(client, 'deleted');
  await putAll(client, keys.slice(2));
  await Promise.all(times(COMPACTION.rows / keys.length - 1, () => putAll(client, keys)));
  const deletion = await remove(client, 'deleted');
  // Commits the store, so that the following syncs belong to the compaction.
  await client.call(RPC.defragment, {});
  const paths = [join(member().options.dataDir, COMPACTION.store)];
  const held = await HeldCall.at(t, member(), { calls: 'fdatasync', paths, eachMs: 1_000 });
  const compacted = succeeds(client.call(RPC.compact, { revision: deletion, physical: true }));
  await held.reached(COMPACTION.sync);
  await held.crash();
  assert.equal(await compacted, false, 'the crash interrupted the compaction');

  await t.test('etcd 17780: the revision does not go back', async () => {
    assert.equal(await currentRevision(client), deletion);
  });
  await t.test('etcd 19179: a watch from the compacted revision gets the deletion', async () => {
    // Waits for the rest of the compaction.
    await client.call(RPC.defragment, {});
    const watch = await WatchLog.open(client, 'deleted', { from: deletion });
    const last = await put(client, 'deleted');
    assert.deepEqual(await watch.revisionsUpTo(last), [deletion, last]);
  });
});

test(
  'etcd 14370: a single member does not answer before it has written its journal',
  NEEDS_STRACE,
  async (t) => {
    const client = clientAt(t, member().clientUrl);
    const before = await put(client, 'written');
    const held = await HeldCall.at(t, member(), { calls: 'write', paths: journalFiles(member()) });
    // So large that another thread writes it, and the event loop is free to answer.
    const answered = succeeds(put(client, 'unwritten', 'x'.repeat(100_000)));
    await held.reached();
    // Time for a wrong answer.
    await sleep(200);
    await held.crash();
    assert.equal(await currentRevision(client), before, 'the crash lost exactly the held write');
    assert.equal(await answered, false);
  },
);

test('etcd 14685: a crash during defragmentation applies nothing twice', NEEDS_STRACE, async (t) => {
  const client = clientAt(t, member().clientUrl);
  const held = await HeldCall.at(t, member(), { calls: 'rename' });
  const revisions = await Promise.all(times(20, () => put(client, 'defragmented')));
  const defragmented = succeeds(client.call(RPC.defragment, {}));
  await held.reached();
  await held.crash();
  assert.equal(await defragmented, false, 'the crash interrupted the defragmentation');
  const { header, kvs } = await client.call(RPC.range, { key: 'defragmented' });
  assert.deepEqual([header!.revision, kvs[0]!.version], [Math.max(...revisions), revisions.length]);
});

test('etcd 15220: a progress notification does not overtake events', async (t) => {
  const client = clientAt(t, member().clientUrl);
  const keys = times(100, (place) => `progress/${place}`);
  const revisions = await Promise.all(times(50, () => putAll(client, keys)));
  const watch = await WatchLog.open(client, 'progress/', {
    from: Math.min(...revisions),
    asksProgress: true,
  });
  await watch.revisionsUpTo(Math.max(...revisions));
  // etcd 3.7 drops the first request.
  watch.stream.send({ progress_request: {} });
  await until('progress is reported', () => watch.responses.some(isProgress));
  const overtaken = revisionsIn(watch.responses.slice(watch.responses.findIndex(isProgress)));
  assert.equal(overtaken.length, 0);
});

test('etcd 17247: a watch that catches up over committed and buffered writes gets each event once', async (t) => {
  const client = clientAt(t, member().clientUrl);
  const expected: number[] = [];
  const watches: WatchLog[] = [];
  for (let round = 0; round < 20; round++) {
    const revision = await putAll(client, ['buffered/b', 'buffered/a']);
    expected.push(revision, revision);
    // Commits the store.
    if (round % 5 === 0) await client.call(RPC.defragment, {});
    // A write without a key made etcd's buffer show an old row again.
    await client.call(RPC.leaseGrant, { TTL: 3_600 });
    watches.push(await WatchLog.open(client, 'buffered/', { from: expected[0]! }));
  }
  expected.push(await put(client, 'buffered/last'));
  for (const watch of watches) assert.deepEqual(await watch.revisionsUpTo(expected.at(-1)!), expected);
});

test('etcd 17529: watches on a starved stream are cancelled by a compaction, and skip nothing', async (t) => {
  const client = clientAt(t, member().clientUrl);
  const count = 500;
  const { stream, responses } = await WatchLog.open(clientAt(t, member().clientUrl), 'starved', { count });
  stream.pause();
  const revisions: number[] = [];
  while (revisions.length < 40) revisions.push(await put(client, 'starved', 'x'.repeat(10_000)));
  const last = revisions.at(-1)!;
  await client.call(RPC.compact, { revision: last, physical: true });
  const byWatch = () => [...Map.groupBy(responses, ({ watch_id }) => watch_id).values()];
  await until('every watch is cancelled or has the last event', async () => {
    // The stream is read in bursts, so that it fills up again.
    stream.resume();
    await sleep(1);
    stream.pause();
    await sleep(100);
    return byWatch().every((own) => own.at(-1)!.compact_revision > 0 || revisionsIn(own).includes(last));
  });
  for (const got of byWatch().map(revisionsIn)) assert.deepEqual(got, revisions.slice(0, got.length));
  assert.ok(
    responses.some(({ compact_revision }) => compact_revision === last),
    'the stream was starved',
  );
});

test('etcd 18089: a compaction at a deletion keeps its event', async (t) => {
  const client = clientAt(t, member().clientUrl);
  await put(client, 'tombstone');
  const deletion = await remove(client, 'tombstone');
  const last = await put(client, 'tombstone/later');
  await client.call(RPC.compact, { revision: deletion, physical: true });
  const watch = await WatchLog.open(client, 'tombstone', { from: deletion });
  assert.deepEqual(await watch.revisionsUpTo(last), [deletion, last]);
});
