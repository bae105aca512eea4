/** What a parent sends to its children: entries, snapshots, its word, and answers to reads. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MESSAGE_BYTES, READS_AT_ONCE, WINDOW_BYTES } from '../../src/observer/limits.ts';
import { logIndex } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';
import { FeedingParent } from './feeding-parent.ts';
import { range, TIMEOUT_MS, TIMEOUT_TICKS, wordOf } from './made-messages.ts';

const WINDOW_MESSAGES = WINDOW_BYTES / MESSAGE_BYTES;
/** Such a child stays although it is silent. */
const PATIENT = { timeoutMs: 1000 * TIMEOUT_MS };

/** It has sent entries 1 to 3 to its child 11. */
function feeding(): FeedingParent {
  const parent = new FeedingParent();
  parent.follow(11);
  parent.apply(3);
  assert.deepEqual(parent.flush(), ['11: 1,2,3']);
  return parent;
}

/** The first message of entries after each acknowledgement. */
const resent = (parent: FeedingParent, ...all: Parameters<FeedingParent['follow']>[1][]) =>
  all.map((said) => {
    parent.follow(11, said);
    return parent.flush()[0];
  });

const ask = (parent: FeedingParent, from: number, request: number) =>
  parent.feed.receive(idOf(from), { kind: 'read', life: 7, request });

test('O1 each child gets the applied entries that it lacks, once', () => {
  const parent = new FeedingParent();
  parent.status.commitIndex = logIndex(9);
  parent.apply(3);
  for (const [name, lastIndex] of [
    [11, 0],
    [12, 0],
    [13, 2],
    [14, 5],
  ] as const)
    parent.follow(name, { lastIndex });
  assert.deepEqual([parent.flush(), parent.flush()], [['11: 1,2,3', '12: 1,2,3', '13: 3'], []]);
});

test('entries for several children are encoded once', () => {
  const sent: Uint8Array[] = [];
  const parent = new FeedingParent(
    {},
    { transport: { send: (_to, _lane, bytes) => sent.push(bytes), queuedBytes: () => 0 } },
  );
  for (const name of [11, 12]) parent.follow(name);
  parent.apply(3);
  sent.length = 0;
  parent.flush();
  assert.deepEqual([sent.length, new Set(sent).size], [2, 1]);
});

test('O3 a child gets one window of entries, and more as it applies them or reports them lost', () => {
  const parent = new FeedingParent();
  parent.payload = new Uint8Array(MESSAGE_BYTES);
  parent.apply(100);
  const fed = (said: Parameters<FeedingParent['follow']>[1]) => {
    parent.follow(11, said);
    return parent.flush();
  };
  const messages = (first: number, last: number) => range(first, last).map((index) => `11: ${index}`);
  assert.deepEqual(fed({}), messages(1, WINDOW_MESSAGES));
  assert.deepEqual(fed({ lastIndex: 5, appliedIndex: 0 }), []);
  assert.deepEqual(
    fed({ lastIndex: 5, appliedIndex: 1 }),
    messages(WINDOW_MESSAGES + 1, WINDOW_MESSAGES + 1),
  );
  assert.deepEqual(
    fed({ lastIndex: WINDOW_MESSAGES, appliedIndex: 1, hasGap: true }),
    messages(WINDOW_MESSAGES + 1, WINDOW_MESSAGES + 1),
  );
});

test('entries are sent again after a gap or a restart of the child, but not for a late acknowledgement', () => {
  assert.deepEqual(
    resent(
      feeding(),
      { lastIndex: 1 },
      { lastIndex: 0, hasGap: true },
      { lastIndex: 1, hasGap: true },
      { life: 8 },
    ),
    [undefined, undefined, '11: 2,3', '11: 1,2,3'],
  );
});

test('entries that a child has from another parent are skipped', () => {
  const parent = feeding();
  parent.apply(6);
  assert.deepEqual(resent(parent, { lastIndex: 5 }), ['11: 6']);
});

test('W2 entries count as lost after half a timeout, unless some have arrived or the link is backlogged', () => {
  const after = (ticks: number, lastIndex: number, isBacklogged = false) => {
    const parent = feeding();
    parent.areLinksBacklogged = isBacklogged;
    parent.tick(ticks);
    return resent(parent, { lastIndex })[0];
  };
  assert.deepEqual(
    [after(8, 0), after(4, 0), after(8, 1), after(8, 0, true)],
    ['11: 1,2,3', undefined, undefined, undefined],
  );
});

test('the time in which a child lacked nothing does not count towards a loss', () => {
  const parent = feeding();
  parent.follow(11, { lastIndex: 3 });
  parent.tick(TIMEOUT_TICKS);
  parent.apply(4);
  parent.flush();
  assert.deepEqual(resent(parent, { lastIndex: 3 }), [undefined]);
});

test('a busy parent sends in batches, but at once to a child whose clients have just asked', () => {
  const timers: (() => void)[] = [];
  const parent = new FeedingParent({}, { thriftyTimer: (job) => timers.push(job) });
  const fedUpTo = (index: number) => {
    parent.apply(index);
    return parent.flush();
  };
  for (const name of [11, 12]) parent.follow(name);
  parent.tick(1);
  assert.deepEqual([fedUpTo(0), fedUpTo(1), fedUpTo(2)], [[], ['11: 1', '12: 1'], []]);
  assert.deepEqual(
    [12, 13].map((name) => parent.feed.hurry(idOf(name))),
    [true, false],
  );
  assert.deepEqual(fedUpTo(3), ['12: 2,3']);
  parent.tick(3);
  assert.deepEqual([fedUpTo(4), timers.length], [[], 1]);
  const { wakes } = parent;
  timers[0]!();
  assert.deepEqual([parent.wakes - wakes, parent.flush()], [1, ['11: 2,3,4', '12: 4']]);
});

test('O3 children below the trim get a snapshot, two at a time, and then the entries after it', () => {
  const parent = new FeedingParent();
  parent.status.trimmedIndex = logIndex(5);
  parent.apply(7);
  parent.follow(10, { lastIndex: 5 });
  parent.follow(11);
  assert.deepEqual([parent.flush(), parent.flush(), parent.transfers], [['10: 6,7'], [], [11]]);
  for (const name of [12, 13]) parent.follow(name);
  parent.flush();
  assert.deepEqual(parent.transfers.splice(0), [11, 12]);
  for (const [name, index] of [
    [10, 6],
    [11, 6],
    [12, 0],
    [20, 6],
  ] as const)
    parent.feed.snapshotSent(idOf(name), logIndex(index));
  assert.deepEqual([parent.flush(), parent.transfers], [['11: 7'], [12, 13]]);
  parent.feed.receive(idOf(12), { kind: 'leave' });
  assert.deepEqual([parent.children, parent.transfers], [[10, 11, 13], [13]]);
});

test('a snapshot for a member goes on if that member says that it leaves', () => {
  const parent = new FeedingParent();
  parent.transfers.push(3);
  parent.feed.receive(idOf(3), { kind: 'leave' });
  assert.deepEqual(parent.transfers, [3]);
});

test('a child is dropped after three of its timeouts in silence', () => {
  const parent = feeding();
  parent.follow(12);
  parent.tick(2 * TIMEOUT_TICKS);
  parent.follow(12);
  parent.tick(2 * TIMEOUT_TICKS);
  assert.deepEqual(parent.children, [12]);
});

test('O2 a read answers only the questions of children that came before it, and a failed one none', () => {
  const parent = feeding();
  const answers = (failure?: string) => {
    parent.reads.shift()!(failure);
    return parent.take('readable').map(({ to, request, index }) => [to, request, index]);
  };
  ask(parent, 20, 1);
  parent.flush();
  assert.equal(parent.reads.length, 0);
  parent.follow(12);
  ask(parent, 11, 1);
  ask(parent, 12, 1);
  parent.flush();
  ask(parent, 11, 2);
  parent.feed.drop(idOf(12));
  parent.apply(4);
  assert.deepEqual(answers(), [[11, 1, 4]]);
  parent.flush();
  assert.deepEqual(answers('noLeader'), []);
});

test('questions beyond a few running reads wait, and wake the parent when one ends', () => {
  const parent = feeding();
  for (const request of range(1, READS_AT_ONCE + 2)) {
    ask(parent, 11, request);
    parent.flush();
  }
  assert.equal(parent.reads.length, READS_AT_ONCE);
  parent.wakes = 0;
  parent.reads.shift()!(undefined);
  parent.flush();
  parent.endReads();
  assert.deepEqual([parent.wakes, parent.take('readable').at(-1)?.request], [1, READS_AT_ONCE + 2]);
});

test('O6 children of an earlier generation get no entries and no answers', () => {
  const [flushing, reading] = [feeding(), feeding()];
  ask(reading, 11, 1);
  reading.flush();
  for (const parent of [flushing, reading]) parent.generation = 6;
  flushing.apply(4);
  reading.endReads();
  assert.deepEqual([flushing.flush(), reading.take('readable')], [[], []]);
});

test('children get the word when they come, three times in a timeout, and at once when it changes', () => {
  const parent = new FeedingParent().below([3], { ageMs: 50 });
  parent.follow(11);
  assert.deepEqual(parent.take('word'), [{ kind: 'word', to: 11, word: wordOf([3, 2], { ageMs: 50 }) }]);
  parent.tick(TIMEOUT_TICKS + 1);
  assert.equal(parent.take('word').length, 4);
  parent.status.leader = idOf(3);
  for (const _ of [1, 2]) parent.feed.announce();
  assert.deepEqual(
    parent.take('word').map(({ word }) => word.leader),
    [idOf(3)],
  );
});

test('O5 a member reads twice in a timeout, or rarely while it commits, and only if it has children', () => {
  const readsOf = (parent: FeedingParent, commitsATick = 0): number => {
    let reads = 0;
    for (const tick of range(1, 10 * TIMEOUT_TICKS)) {
      parent.apply(tick * commitsATick);
      parent.tick(1);
      reads += parent.endReads();
    }
    return reads;
  };
  const withChild = (parent = new FeedingParent()) => {
    parent.follow(11, PATIENT);
    return parent;
  };
  assert.deepEqual([readsOf(withChild()), readsOf(withChild(), 1)], [20, 3]);
  assert.deepEqual(
    [readsOf(new FeedingParent()), readsOf(withChild(new FeedingParent().below([3])))],
    [0, 0],
  );
});

test('O5 a member names no leader after three timeouts without a read, unless that read waits for arriving entries', () => {
  const leaderAfter = (timeouts: number, isBacklogged: boolean, failure?: string) => {
    const parent = new FeedingParent().confirmed();
    parent.follow(11, PATIENT);
    parent.patience.isBacklogged = isBacklogged;
    for (const _ of range(1, timeouts * TIMEOUT_TICKS)) {
      parent.tick(1);
      if (failure !== undefined) parent.endReads(failure);
    }
    assert.ok(parent.reads.length <= 1);
    return parent.take('word').at(-1)!.word.leader;
  };
  assert.deepEqual([leaderAfter(2, false), leaderAfter(4, true)], [idOf(1), idOf(1)]);
  assert.deepEqual([leaderAfter(4, false), leaderAfter(4, true, 'noLeader')], [undefined, undefined]);
});
