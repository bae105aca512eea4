/** Revisions with too many changes for one turn: read over many steps and delivered as one batch. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { WatchLimits } from '../../../src/limits.ts';
import { revision } from '../../../src/state/values.ts';
import { StoredEvents } from '../../../src/watches/stored-events.ts';
import type { WatchEvent, WatchEvents } from '../../../src/watches/watch.ts';
import { WatchWorld, watch } from './watch-world.ts';

const FULL = Number.POSITIVE_INFINITY;
const COUNT = 100;
const ALL = { to: 'kez' };

type Changes = Parameters<WatchWorld['change']>;

function changes(value: string | undefined, prefix = 'key'): Changes {
  return Array.from({ length: COUNT }, (_, i) => [`${prefix}${String(i).padStart(3, '0')}`, value] as const);
}

/** A world with a hundred keys, where eleven changes are a large revision and a step reads ten. */
function worldWithKeys(rooms: readonly number[] = [FULL], limits: Partial<WatchLimits> = {}): WatchWorld {
  const world = new WatchWorld(rooms, { rowsAStepMax: 10, changesAtOnceMax: 10, ...limits });
  world.change(...changes('old'));
  return world;
}

function received({ streams }: WatchWorld, stream: number, id: number): number | undefined {
  return streams[stream]!.clients.get(id)?.received;
}

/** Turns of twenty rows until the watcher has something. */
function turnsUntilTold(world: WatchWorld, stream: number, id: number): number {
  let turns = 0;
  for (; received(world, stream, id) === 0; turns++) {
    assert.ok(world.hub.hasWork && turns < 1_000);
    const before = world.history.rowsRead + world.history.lookups;
    world.hub.catchUp(20);
    const read = world.history.rowsRead + world.history.lookups - before;
    assert.ok(read <= 30, `${read} rows in one turn`);
  }
  return turns;
}

test('C10 C14 it is delivered as one batch after many steps, to synced watchers and others', () => {
  for (const isPast of [false, true]) {
    const world = worldWithKeys();
    const spec = watch('key', { ...ALL, previous: true, startRevision: isPast ? 3 : 0 });
    const synced = isPast ? undefined : world.stream.create(spec);
    world.change(...changes(undefined));
    const id = synced ?? world.stream.create(spec)!;
    assert.equal(received(world, 0, id), 0, 'nothing is told inside apply');
    assert.ok(turnsUntilTold(world, 0, id) >= COUNT / 20);
    assert.equal(received(world, 0, id), COUNT);
    world.settle();
  }
});

test('C17 other watchers are served meanwhile', () => {
  const world = worldWithKeys([FULL, FULL]);
  const large = world.streams[0]!.create(watch('key', ALL))!;
  const other = world.streams[1]!.create(watch('other'))!;
  world.change(...changes(undefined));
  world.hub.catchUp(20);
  world.change(['other', 'now']);
  assert.equal(received(world, 1, other), 1, 'synced all the time');
  const past = world.streams[1]!.create(watch('other', { startRevision: 4 }))!;
  world.hub.catchUp(20);
  assert.deepEqual([received(world, 0, large), received(world, 1, past)], [0, 1]);
  world.settle();
});

test('C7 later changes are delivered after it', () => {
  const world = worldWithKeys();
  const id = world.stream.create(watch('key', ALL))!;
  world.change(...changes(undefined));
  world.hub.catchUp(20);
  world.change(['key000', 'again']);
  turnsUntilTold(world, 0, id);
  assert.equal(received(world, 0, id), COUNT);
  world.settle();
  assert.equal(received(world, 0, id), COUNT + 1);
});

test('watchers of the same span share one list, and a previous record is looked up once', () => {
  const world = worldWithKeys([FULL, FULL]);
  const lists = new Set<WatchEvents>();
  for (const stream of world.streams) {
    const told = stream.events.bind(stream);
    stream.events = (id, at, events) => {
      lists.add(events);
      told(id, at, events);
    };
    for (const puts of [true, false, true, false])
      stream.create(watch('key', { ...ALL, previous: true, puts }));
  }
  world.change(...changes(undefined));
  world.settle();
  assert.equal(lists.size, 2);
  assert.equal(world.history.lookups, COUNT);
});

test('C17 delivery to many watchers takes several turns', () => {
  const world = worldWithKeys([FULL], { deliveriesAStepMax: 3 * COUNT });
  for (let i = 0; i < 10; i++) world.stream.create(watch('key', ALL));
  world.change(...changes(undefined));
  const told = () => [...world.stream.clients.values()].filter(({ received }) => received > 0).length;
  for (let before = 0; world.hub.hasWork; before = told()) {
    world.hub.catchUp(1_000);
    assert.ok(told() - before <= 3, `${told() - before} were told in one turn`);
  }
  world.settle();
});

test('C17 a step gathers for a limited number of watchers', () => {
  const world = worldWithKeys([FULL], { deliveriesAStepMax: 20 });
  // Each has its own list.
  for (let i = 0; i < 10; i++) world.stream.create(watch('key', { to: `kez${i}` }));
  world.change(...changes(undefined));
  const before = world.history.rowsRead;
  for (let i = 0; i < 11; i++) world.hub.catchUp(1_000);
  assert.ok(world.history.rowsRead - before <= 30, 'two changes a turn');
  world.settle();
});

test('C18 past the limit of memory, a watcher with many events gets them from the history', () => {
  const world = worldWithKeys([], { bytesHeldMax: 10_000, watchersAReadingMax: 10 });
  const batches: WatchEvents[] = [];
  const stream = world.hub.openStream({
    events: (id, _revision, events) => {
      batches[id] = events;
    },
    compacted() {},
    progress() {},
  });
  stream.create(watch('key', { ...ALL, previous: true }));
  stream.create(watch('key099'));
  stream.create(watch('key', ALL));
  const deletions = changes(undefined);
  world.change(...deletions.slice(0, 50), ['other', 'value'], ...deletions.slice(50));
  world.settle();
  const [many, few, plain] = batches;
  assert.ok(many instanceof StoredEvents && Array.isArray(few));
  const keysOf = (events: Iterable<WatchEvent>) => [...events].map(({ previous }) => previous?.key);
  const keys = deletions.map(([name]) => name);
  assert.deepEqual(keysOf(many), keys);
  for (const start of [0, 48, 96])
    assert.deepEqual(keysOf(many.slice(start, start + 4)), keys.slice(start, start + 4));
  Object.assign(world.history, { isUnloaded: true });
  assert.equal(many.isUnloaded, true);
  world.history.compactRevision = revision(world.history.revision - 1);
  assert.equal(many.isCompacted, false);
  world.history.compactRevision = world.history.revision;
  assert.deepEqual([many.isCompacted, plain?.isCompacted, [...plain!].length], [true, false, COUNT]);
});

test('C17 C18 a paused watcher of one reading does not delay the next one', () => {
  const world = worldWithKeys([FULL, FULL], { watchersAReadingMax: 1 });
  world.streams[0]!.create(watch('key', ALL));
  const later = world.streams[1]!.create(watch('key', { to: 'kez1' }))!;
  world.change(...changes(undefined));
  world.hub.catchUp(30);
  world.streams[0]!.stream.pause();
  while (world.hub.hasWork) world.hub.catchUp(10);
  assert.equal(received(world, 1, later), COUNT);
  world.settle();
});

test('a stream that pauses after each batch has one reading, also before a second large revision', () => {
  const world = worldWithKeys([1]);
  for (let i = 0; i < 20; i++) world.stream.create(watch('key', { to: `kez${i}` }));
  const before = world.history.rowsRead;
  world.change(...changes(undefined));
  world.change(...changes('new', 'other'));
  do {
    world.stream.drain(1);
    while (world.hub.hasWork) world.hub.catchUp(10);
  } while (world.stream.stream.isPaused);
  assert.equal(received(world, 0, 19), COUNT);
  assert.ok(world.history.rowsRead - before < 5 * COUNT, `${world.history.rowsRead - before} rows`);
});

test('C17 a watcher does not wait for a reading that the others of its stream have left', () => {
  const world = worldWithKeys([FULL, FULL]);
  const [left] = world.streams.map((stream) => stream.create(watch('key', ALL))!);
  world.change(...changes(undefined));
  const later = world.stream.create(watch('other', { to: 'p' }))!;
  world.change(...changes('new', 'other'));
  for (let turn = 0; turn < 6; turn++) world.hub.catchUp(10);
  world.streams[1]!.stream.pause();
  world.stream.cancel(left!);
  while (world.hub.hasWork) world.hub.catchUp(10);
  assert.equal(received(world, 0, later), COUNT);
});

test('C17 one reading serves a limited number of watchers, and the next one the rest', () => {
  const world = worldWithKeys([FULL], { watchersAReadingMax: 4 });
  for (let i = 0; i < 10; i++) world.stream.create(watch('key', ALL));
  const before = world.history.rowsRead;
  world.change(...changes(undefined));
  world.settle();
  assert.equal(world.history.rowsRead - before, 3 * COUNT);
});

test('C8 a watcher that is cancelled meanwhile gets nothing', () => {
  const world = worldWithKeys();
  const id = world.stream.create(watch('key', ALL))!;
  world.change(...changes(undefined));
  world.hub.catchUp(20);
  world.stream.cancel(id);
  const { rowsRead } = world.history;
  world.settle();
  assert.equal(world.history.rowsRead, rowsRead);
});

test('C8 a watcher cancelled by another one’s sink gets nothing', () => {
  const world = worldWithKeys();
  world.stream.create(watch('key', ALL));
  const other = world.stream.create(watch('key', ALL))!;
  world.change(...changes(undefined));
  world.onDelivery = () => {
    if (world.stream.clients.has(other)) world.stream.cancel(other);
  };
  world.settle();
  assert.equal(world.stream.clients.has(other), false);
});

test('C18 a stream that is paused at the end gets it when it resumes, without another reading', () => {
  const world = worldWithKeys([1]);
  const ids = [1, 2, 3].map(() => world.stream.create(watch('key', ALL))!);
  const before = world.history.rowsRead;
  world.change(...changes(undefined));
  for (let told = 1; told <= 3; told++) {
    while (world.hub.hasWork) world.hub.catchUp(10);
    assert.equal(ids.filter((id) => received(world, 0, id) === COUNT).length, told);
    if (told < 3) world.stream.drain(1);
  }
  assert.equal(world.history.rowsRead - before, COUNT);
  world.settle();
});

test('C18 a paused stream delays no other large revision and loses nothing', () => {
  const world = worldWithKeys([1, FULL]);
  const slow = world.streams[0]!.create(watch('key', ALL))!;
  world.change(...changes(undefined));
  world.hub.catchUp(20);
  world.streams[0]!.stream.pause();
  while (world.hub.hasWork) world.hub.catchUp(10);
  const quick = world.streams[1]!.create(watch('key', { ...ALL, startRevision: 2 }))!;
  while (world.hub.hasWork) world.hub.catchUp(10);
  assert.deepEqual([received(world, 0, slow), received(world, 1, quick)], [0, 2 * COUNT]);
  world.settle();
});

test('C17 C18 a second large revision is read even if a watcher of the first is paused', () => {
  const world = worldWithKeys([1, FULL]);
  const slow = world.streams[0]!.create(watch('key', ALL))!;
  world.change(...changes(undefined));
  world.hub.catchUp(20);
  const quick = world.streams[1]!.create(watch('key', { ...ALL, startRevision: 2 }))!;
  world.hub.catchUp(20);
  world.streams[0]!.stream.pause();
  while (world.hub.hasWork) world.hub.catchUp(10);
  assert.deepEqual([received(world, 0, slow), received(world, 1, quick)], [0, 2 * COUNT]);
  world.settle();
});

test('C17 C18 watchers go on after it while another one is paused', () => {
  const world = worldWithKeys([1, FULL]);
  const slow = world.streams[0]!.create(watch('key', ALL))!;
  const quick = world.streams[1]!.create(watch('key', ALL))!;
  world.change(...changes(undefined));
  world.change(['key000', 'later']);
  world.hub.catchUp(20);
  world.streams[0]!.stream.pause();
  while (world.hub.hasWork) world.hub.catchUp(10);
  assert.deepEqual([received(world, 0, slow), received(world, 1, quick)], [0, COUNT + 1]);
  world.settle();
});

test('C6 if it is compacted meanwhile, the watcher ends and gets no part of it', () => {
  const world = worldWithKeys();
  world.stream.create(watch('key', ALL));
  world.change(...changes(undefined));
  world.change(['other', 'x']);
  world.hub.catchUp(20);
  world.compact(4);
  world.settle();
  assert.equal(world.stream.compactedCount, 1);
});

test('C14 after a compaction at its revision, either all previous records are missing or none', () => {
  const world = worldWithKeys();
  const id = world.stream.create(watch('key', { ...ALL, previous: true }))!;
  world.change(...changes(undefined));
  world.hub.catchUp(20);
  world.compact(3);
  world.settle();
  assert.equal(received(world, 0, id), COUNT);
});

test('C9 after a restore it is read again', () => {
  const world = worldWithKeys();
  const id = world.stream.create(watch('key', ALL))!;
  world.change(...changes(undefined));
  world.hub.catchUp(20);
  world.restore([[['key000', 'x']]], false);
  world.settle();
  assert.equal(received(world, 0, id), COUNT + 1);
});

test('C12 progress waits for it', () => {
  const world = worldWithKeys();
  world.stream.create(watch('key', ALL));
  const silent = world.stream.create(watch('key000', { puts: true, deletes: false }))!;
  world.change(...changes(undefined));
  world.stream.stream.requestProgressOfAll();
  world.stream.stream.requestProgress(silent);
  world.hub.catchUp(20);
  assert.deepEqual([world.stream.progressCount, world.stream.progressOfAllCount], [0, 0]);
  world.settle();
  assert.deepEqual([world.stream.progressCount, world.stream.progressOfAllCount], [1, 1]);
});

test('C13 C16 only concerned watchers wait for it, whatever the order of its keys', () => {
  const world = worldWithKeys();
  const concerned = ['key050', 'key000', 'key099'].map((name) => world.stream.create(watch(name))!);
  for (const [from, to] of [
    ['a', 'key000\0'],
    ['key099', '\0'],
    ['a', 'z'],
  ] as const)
    concerned.push(world.stream.create(watch(from, { to }))!);
  const others = [
    world.stream.create(watch('a', { to: 'key000' }))!,
    world.stream.create(watch('key0990', { to: 'z' }))!,
    world.stream.create(watch('kez'))!,
    world.stream.create(watch('key', { ...ALL, startRevision: 9 }))!,
  ];
  const scattered = changes(undefined);
  world.change(...scattered.slice(50), ...scattered.slice(0, 50).reverse());
  assert.deepEqual({ ...world.hub.watcherCounts }, { synced: others.length, behind: concerned.length });
  world.settle();
});

test('C17 of values a turn reads so many bytes, whatever the number of changes, and whichever watches get them', () => {
  const world = worldWithKeys([FULL], { bytesAStepMax: 90 });
  for (const [name, value] of changes('0123456789')) world.change([name, value]);
  world.change(...changes('0123456789'));
  world.stream.create(watch('none', { startRevision: 3 }));
  world.stream.create(watch('key', { ...ALL, startRevision: 3 }));
  while (world.hub.hasWork) {
    const { rowsRead } = world.history;
    world.hub.catchUp(1_000);
    // Of sixteen bytes each: two steps at most, where the first ends early before the large one.
    assert.ok(world.history.rowsRead - rowsRead <= 12, `${world.history.rowsRead - rowsRead} rows`);
  }
  world.settle();
});

test('C17 of previous values a turn reads so many bytes, whatever the number of changes', () => {
  for (const isLarge of [true, false]) {
    const world = worldWithKeys([FULL], { bytesAStepMax: 30, changesAtOnceMax: 10 });
    if (!isLarge) for (const [name, value] of changes(undefined).slice(0, 20)) world.change([name, value]);
    else world.change(...changes(undefined));
    world.stream.create(watch('key', { ...ALL, previous: true, startRevision: 3 }));
    while (world.hub.hasWork) {
      const { lookups } = world.history;
      world.hub.catchUp(1_000);
      assert.ok(world.history.lookups - lookups <= 10, `${world.history.lookups - lookups} of three bytes`);
    }
    world.settle();
  }
});
