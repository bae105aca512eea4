/** The rules of the hub one by one, in short schedules. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WATCH_LIMITS } from '../../../src/limits.ts';
import { key } from '../../../src/state/values.ts';
import { WatchWorld, watch } from './watch-world.ts';

const FULL = Number.POSITIVE_INFINITY;

test('C9 C8 a watcher catches up with the present without gaps and repetitions', () => {
  const world = new WatchWorld();
  world.change(['a', '1']);
  world.change(['a', '2']);
  const id = world.stream.create(watch('a', { startRevision: 2 }))!;
  const client = world.stream.clients.get(id)!;
  world.change(['a', '3']);
  assert.equal(client.received, 0, 'a change in between waits for its turn');
  world.hub.catchUp(2);
  assert.equal(client.received, 2);
  world.change(['a', '4']);
  assert.equal(client.received, 2);
  world.hub.catchUp(100);
  assert.equal(client.received, 4);
  world.change(['a', '5']);
  assert.equal(client.received, 5, 'synced: told at once');
  world.settle();
});

test('C10 a transaction is delivered as one batch, however small the steps', () => {
  const world = new WatchWorld([FULL], { rowsAStepMax: 1, bytesAStepMax: 1, deliveriesAStepMax: 1 });
  world.change(['a', '1'], ['b', '1'], ['c', '1']);
  world.change(['a', '2'], ['b', '2']);
  const id = world.stream.create(watch('a', { to: '\0', startRevision: 2 }))!;
  world.hub.catchUp(1);
  assert.equal(world.stream.clients.get(id)!.received, 3);
  world.hub.catchUp(1);
  assert.equal(world.stream.clients.get(id)!.received, 5);
  world.settle();
});

test('C12 progress comes when everything was delivered, not before', () => {
  const world = new WatchWorld([FULL, FULL]);
  const [first, second] = world.streams as [(typeof world.streams)[0], (typeof world.streams)[0]];
  for (let i = 0; i < 10; i++) world.change(['a', 'x']);
  const past = first.create(watch('a', { startRevision: 2 }))!;
  const now = first.create(watch('b'))!;
  first.stream.requestProgress(now);
  assert.equal(first.progressCount, 1);
  first.stream.requestProgress(past);
  first.stream.requestProgressOfAll();
  assert.deepEqual([first.progressCount, first.progressOfAllCount], [1, 0]);
  second.stream.requestProgressOfAll();
  assert.equal(second.progressOfAllCount, 0, 'a stream without watchers has no progress to tell');
  world.hub.catchUp(3);
  assert.deepEqual([first.progressCount, first.progressOfAllCount], [1, 0]);
  world.hub.catchUp(100);
  assert.deepEqual([first.progressCount, first.progressOfAllCount], [2, 1]);
  first.stream.pause();
  first.stream.requestProgressOfAll();
  assert.equal(first.progressOfAllCount, 1);
  first.drain(FULL);
  assert.equal(first.progressOfAllCount, 2);
});

test('C12 progress of all watchers waits until none is behind', () => {
  const world = new WatchWorld();
  world.change(['a', 'x']);
  world.stream.create(watch('b'));
  const past = world.stream.create(watch('a', { startRevision: 1 }))!;
  world.stream.stream.requestProgressOfAll();
  assert.equal(world.stream.progressOfAllCount, 0);
  world.stream.cancel(past);
  assert.equal(world.stream.progressOfAllCount, 1);
});

test('C12 C16 a watcher gets no progress before its start revision', () => {
  const world = new WatchWorld();
  world.change(['a', 'x']);
  const early = world.stream.create(watch('a', { startRevision: 4 }))!;
  const now = world.stream.create(watch('b'))!;
  const ask = (): number[] => {
    world.stream.stream.requestProgressOfAll();
    world.stream.stream.requestProgress(early);
    world.stream.stream.requestProgress(now);
    return [world.stream.progressOfAllCount, world.stream.progressCount];
  };
  assert.deepEqual(ask(), [0, 1], 'at revision 2 the other watcher alone has progress');
  world.change(['b', 'x']);
  assert.deepEqual(ask(), [0, 2], 'at revision 3, too');
  world.change(['b', 'y']);
  assert.deepEqual(
    [world.stream.progressOfAllCount, world.stream.progressCount],
    [0, 2],
    'what came too early is dropped',
  );
  assert.deepEqual(ask(), [1, 4]);
  world.settle();
});

test('C12 C16 a watcher with a future start blocks the progress of all until it is cancelled', () => {
  const world = new WatchWorld();
  const early = world.stream.create(watch('a', { startRevision: 100 }))!;
  world.stream.create(watch('b'));
  world.stream.cancel(early);
  world.stream.stream.requestProgressOfAll();
  assert.equal(world.stream.progressOfAllCount, 1);
});

test('C14 the previous record is looked up once per change, and only if a watcher wants it', () => {
  const world = new WatchWorld();
  for (let i = 0; i < 3; i++) world.stream.create(watch('a'));
  world.change(['a', '1'], ['b', '1']);
  world.change(['a', '2']);
  assert.equal(world.history.lookups, 0);
  for (let i = 0; i < 3; i++) world.stream.create(watch('a', { to: 'z', previous: true }));
  world.change(['a', '3']);
  assert.equal(world.history.lookups, 1);
  world.change(['a', '4'], ['b', undefined], ['new', '1']);
  assert.equal(world.history.lookups, 3, 'a creation has nothing before it');
  world.settle();
});

test('C16 a watcher with a future start gets nothing earlier, even after a restore', () => {
  const world = new WatchWorld();
  const id = world.stream.create(watch('a', { startRevision: 5 }))!;
  world.change(['a', '2']);
  world.restore([[['a', '3']]], true);
  world.change(['a', '4']);
  assert.equal(world.stream.clients.get(id)!.received, 0);
  world.change(['a', '5']);
  assert.equal(world.stream.clients.get(id)!.received, 1);
  world.settle();
});

test('C18 a paused stream delays no other, and no events are stored for it', () => {
  const world = new WatchWorld([1, FULL]);
  const [slow, fast] = world.streams as [(typeof world.streams)[0], (typeof world.streams)[0]];
  const late = slow.create(watch('a'))!;
  const quick = fast.create(watch('a'))!;
  for (let i = 0; i < 50; i++) world.change(['a', String(i)]);
  assert.equal(fast.clients.get(quick)!.received, 50);
  assert.equal(slow.clients.get(late)!.received, 1);
  assert.equal(world.hub.hasWork, false, 'no turn is spent on a full connection');
  assert.deepEqual({ ...world.hub.watcherCounts }, { synced: 1, behind: 1 });
  slow.drain(1);
  world.hub.catchUp(1_000);
  assert.equal(slow.clients.get(late)!.received, 50);
  world.settle();
});

test('C18 a paused watcher whose next revision is compacted hears so when it resumes', () => {
  const world = new WatchWorld([1]);
  world.stream.create(watch('a'));
  for (let i = 0; i < 5; i++) world.change(['a', String(i)]);
  world.compact(5);
  world.hub.catchUp(100);
  assert.equal(world.stream.compactedCount, 0);
  world.stream.drain(FULL);
  world.hub.catchUp(100);
  assert.equal(world.stream.compactedCount, 1);
  assert.equal(world.hub.hasWork, false);
  assert.equal(world.stream.stream.cancel(0), false);
});

test('C11 a watch may resume at the compacted revision itself, not below it', () => {
  const world = new WatchWorld();
  world.change(['a', '2']);
  world.change(['a', undefined]);
  world.change(['a', '4']);
  world.compact(3);
  const at = world.stream.create(watch('a', { startRevision: 3 }))!;
  world.stream.create(watch('a', { startRevision: 2 }));
  world.hub.catchUp(100);
  assert.equal(world.stream.clients.get(at)!.received, 2);
  assert.equal(world.stream.compactedCount, 1);
  world.settle();
});

test('C17 a new stream is served while another one reads a long history', () => {
  const world = new WatchWorld([FULL, FULL], { rowsAStepMax: 10 });
  const [long, short] = world.streams as [(typeof world.streams)[0], (typeof world.streams)[0]];
  for (let i = 0; i < 200; i++) world.change(['a', 'x']);
  const longId = long.create(watch('a', { startRevision: 2 }))!;
  const shortId = short.create(watch('a', { startRevision: 199 }))!;
  world.hub.catchUp(20);
  assert.equal(short.clients.get(shortId)!.received, 3);
  assert.equal(long.clients.get(longId)!.received, 17, 'ten rows, then the other stream, then the rest');
  world.settle();
});

test('C17 a watch is served while another one of its stream reads a long history', () => {
  const world = new WatchWorld([1], { rowsAStepMax: 10 });
  const { stream } = world;
  for (let i = 0; i < 200; i++) world.change(['a', 'x']);
  const live = stream.clients.get(stream.create(watch('b'))!)!;
  const replay = stream.clients.get(stream.create(watch('a', { startRevision: 2 }))!)!;
  world.hub.catchUp(10);
  assert.ok(stream.stream.isPaused, 'the replay has filled the connection');
  world.change(['b', 'x']);
  stream.drain(1);
  world.hub.catchUp(10);
  assert.deepEqual([live.received, replay.received], [1, 10]);
  world.settle();
});

test('C17 a burst reaches a crowd over several turns, and a watcher of another key at once', () => {
  const world = new WatchWorld([FULL, FULL], { deliveriesAStepMax: 1_000 });
  const [crowd, other] = world.streams as [(typeof world.streams)[0], (typeof world.streams)[0]];
  for (let i = 0; i < 100; i++) crowd.create(watch('a', { to: 'b' }));
  const alone = other.clients.get(other.create(watch('b'))!)!;
  for (let i = 0; i < 50; i++) world.change(['a', 'x']);
  world.change(['b', 'x']);
  assert.deepEqual([crowd.clients.get(0)!.received, alone.received], [10, 1]);
  world.settle();
  for (let i = 0; i < 50; i++) world.change(['a1', 'x'], ['a2', 'x']);
  assert.equal(crowd.clients.get(0)!.received, 60, 'a later turn has time again');
  world.settle();
});

test('C18 a writer waits for a delayed crowd, and not for a slow reader', () => {
  const world = new WatchWorld([FULL, FULL], { deliveriesAStepMax: 1_000 });
  const { hub, streams } = world;
  for (const stream of streams) for (let i = 0; i < 100; i++) stream.create(watch('a'));
  streams[0]!.stream.pause();
  for (let i = 0; i < 50; i++) world.change(['a', 'x']);
  assert.equal(hub.watcherCountOf(key('a')), 100);
  streams[1]!.stream.pause();
  assert.equal(hub.watcherCountOf(key('a')), 0);
});

for (const isOverdue of [false, true])
  test(`C11 a watcher behind a compaction ${isOverdue ? 'ends when its time is over' : 'reads on'}, and a new one is refused`, () => {
    const world = new WatchWorld([FULL, FULL]);
    const { hub, history } = world;
    const [old, late] = world.streams;
    assert.equal(hub.releaseHistory('all'), true);
    old!.create(watch('a', { previous: true }));
    old!.stream.pause();
    for (let i = 0; i < 5; i++) world.change(['a', 'x']);
    world.compact(history.revision);
    late!.create(watch('a', { startRevision: 3 }));
    assert.equal(hub.releaseHistory(isOverdue ? 'prompt' : 'all'), isOverdue);
    world.settle();
    assert.deepEqual([old!.compactedCount, late!.compactedCount], [Number(isOverdue), 1]);
    assert.equal(hub.releaseHistory('all'), true);
  });

test('C11 a watcher that the hub has delayed is awaited longer than a slow reader', () => {
  const world = new WatchWorld([FULL], { changesAtOnceMax: 1 });
  world.hub.releaseHistory('all');
  world.stream.create(watch('a', { to: 'b' }));
  world.change(['a1', 'x'], ['a2', 'x']);
  world.compact(world.history.revision);
  assert.deepEqual([world.hub.releaseHistory('prompt'), world.hub.releaseHistory('none')], [false, true]);
});

test('C11 the history stays while a sink reads a large revision from it', () => {
  const world = new WatchWorld([1], { changesAtOnceMax: 1, bytesHeldMax: 0 });
  world.hub.releaseHistory('prompt');
  world.stream.create(watch('a', { to: 'b' }));
  world.change(['a1', 'x'], ['a2', 'x']);
  while (world.hub.hasWork) world.hub.catchUp(50);
  world.change(['z', 'x']);
  world.compact(world.history.revision);
  assert.deepEqual([world.hub.watcherCounts.behind, world.hub.releaseHistory('prompt')], [0, false]);
  world.settle();
  assert.equal(world.hub.releaseHistory('prompt'), true);
});

test('C17 watchers that need the same history share one reading', () => {
  const world = new WatchWorld();
  for (let i = 0; i < 20; i++) world.change([`key${i}`, 'x']);
  for (let i = 0; i < 500; i++) world.stream.create(watch('key', { to: 'kez', startRevision: 2 }));
  assert.ok(20 * 500 < WATCH_LIMITS.deliveriesAStepMax);
  world.hub.catchUp(1_000);
  assert.equal(world.history.reads, 1);
  world.settle();
});

test('C17 a turn ends after the revision that reaches the limit of deliveries', () => {
  const world = new WatchWorld([FULL], { deliveriesAStepMax: 100 });
  for (let i = 0; i < 5; i++) world.change(['a', 'x']);
  for (let i = 0; i < 100; i++) world.stream.create(watch('a', { startRevision: 2 }));
  world.hub.catchUp(1_000);
  for (const client of world.stream.clients.values()) assert.equal(client.received, 1);
  world.settle();
});

test('steps adapt the number of rows, so that few are read twice', () => {
  const world = new WatchWorld([FULL], { deliveriesAStepMax: 100 });
  for (let i = 0; i < 300; i++) world.change(['a', 'x']);
  for (let i = 0; i < 50; i++) world.stream.create(watch('a', { startRevision: 2 }));
  while (world.hub.hasWork) world.hub.catchUp(1_000);
  assert.ok(world.history.rowsRead < 4 * 300, `${world.history.rowsRead} rows were read for 300`);
  world.settle();
});

test('C8 a watcher cancelled by another one’s sink gets nothing of the current transaction', () => {
  for (const isPast of [false, true]) {
    const world = new WatchWorld();
    const startRevision = isPast ? 1 : 0;
    if (isPast) world.change(['a', '1'], ['b', '1']);
    world.stream.create(watch('a', { to: 'c', startRevision }));
    const other = world.stream.create(watch('b', { startRevision }))!;
    world.onDelivery = () => {
      if (world.stream.clients.has(other)) world.stream.cancel(other);
    };
    if (isPast) world.hub.catchUp(10);
    else world.change(['a', '1'], ['b', '1']);
    assert.equal(world.stream.clients.has(other), false);
    world.settle();
  }
});

test('a stream chooses free ids from 0, and refuses a duplicate id', () => {
  const world = new WatchWorld();
  assert.equal(world.stream.create(watch('a', { id: 1 })), 1);
  assert.equal(world.stream.create(watch('a')), 0);
  assert.equal(world.stream.create(watch('a')), 2);
  assert.equal(world.stream.create(watch('a', { id: 2 })), undefined);
  world.stream.cancel(2);
  assert.equal(world.stream.create(watch('a', { id: 2 })), 2);
  assert.equal(world.stream.create(watch('b', { to: 'b' })), undefined);
  assert.equal(world.stream.create(watch('b', { to: 'a' })), undefined);
});

test('a closed stream gets nothing and leaves nothing behind', () => {
  const world = new WatchWorld();
  world.change(['a', '1']);
  world.stream.create(watch('a', { startRevision: 1 }));
  world.stream.create(watch('a'));
  world.stream.stream.requestProgressOfAll();
  world.stream.stream.close();
  world.stream.clients.clear();
  world.change(['a', '2']);
  assert.equal(world.hub.hasWork, false);
  assert.deepEqual({ ...world.hub.watcherCounts }, { synced: 0, behind: 0 });
  assert.equal(world.stream.progressOfAllCount, 0);
});
