/** Whom a parent takes as a child, and to whom it refers a seeker. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logIndex } from '../../src/vocabulary/numbers.ts';
import { idOf } from '../harness/member-names.ts';
import { FeedingParent } from './feeding-parent.ts';
import { numberOf, offerOf, range, type Said, TIMEOUT_MS, wordOf } from './made-messages.ts';

const LEAF = { address: '' };
const WEST = { zone: 'west' };

/** The children are named from 11 on. */
function withChildren(parent: FeedingParent, ...children: Said[]): FeedingParent {
  for (const [at, said] of children.entries()) parent.follow(11 + at, said);
  return parent;
}

const referred = (parent: FeedingParent, seeker = 30, said?: Said) =>
  parent.seek(seeker, said)!.referrals.map(({ id }) => numberOf(id));
const refusals = (parent: FeedingParent) =>
  parent.take('refusal').map(({ to, isOutdated }) => [to, isOutdated]);

test('O5 a member that knows a leader makes an offer only after a read has confirmed it', () => {
  const parent = new FeedingParent();
  assert.equal(parent.seek(30), undefined);
  parent.endReads();
  assert.deepEqual(parent.seek(30), { ...offerOf(wordOf([2])), to: 30 });
});

test('O5 a member without a leader, and an observer with a stale word, offer at once and name no leader', () => {
  const member = new FeedingParent();
  member.status.leader = undefined;
  const observer = new FeedingParent().below([3], { ageMs: 5 * TIMEOUT_MS });
  for (const parent of [member, observer]) assert.equal(parent.seek(30)!.word.leader, undefined);
});

test('a leader and a witness are reluctant', () => {
  const leader = new FeedingParent();
  leader.status.role = 'leader';
  for (const parent of [leader, new FeedingParent({ isReluctant: true })])
    assert.ok(parent.confirmed().seek(30)!.word.isReluctant);
});

test('O6 another generation is refused, and only an earlier one is told to begin anew', () => {
  const parent = withChildren(new FeedingParent(), { generation: 4 }, { generation: 6 });
  assert.deepEqual(refusals(parent), [
    [11, true],
    [12, false],
  ]);
  parent.generation = undefined;
  parent.follow(13, { generation: 0 });
  assert.deepEqual([refusals(parent), parent.children], [[[13, false]], []]);
});

test('a message for a child is ignored', () => {
  const parent = new FeedingParent();
  parent.feed.receive(idOf(3), { kind: 'word', word: wordOf([3]) });
  assert.deepEqual([refusals(parent), parent.children], [[], []]);
});

test('an observer has no room below the last level, or while its own parent is silent', () => {
  const hasRoom = (...source: Parameters<FeedingParent['below']>) =>
    new FeedingParent().below(...source).seek(30)!.hasRoom;
  assert.deepEqual(
    [hasRoom([3, 21]), hasRoom([3, 21, 22]), hasRoom([3], { isSilent: true })],
    [true, false, false],
  );
});

test('a full parent keeps its children, and refuses another', () => {
  const parent = withChildren(new FeedingParent({ childrenMax: 2 }).confirmed(), {}, {}, {});
  parent.follow(11);
  assert.deepEqual([refusals(parent), parent.children], [[[13, false]], [11, 12]]);
  assert.equal(parent.seek(30)!.hasRoom, false);
});

test('at a full parent a child that cannot feed gives way to one that can, except at the last level', () => {
  const childrenOf = (path: number[]) =>
    withChildren(new FeedingParent({ childrenMax: 2 }).below(path), {}, LEAF, LEAF, {}).children;
  assert.deepEqual(
    [childrenOf([3]), childrenOf([3, 21])],
    [
      [11, 14],
      [11, 12],
    ],
  );
  assert.deepEqual(withChildren(new FeedingParent({ childrenMax: 1 }), LEAF, LEAF).children, [11]);
});

test('only a member keeps its last places for zones that it does not feed yet', () => {
  const lastTaken = (parent: FeedingParent, said: Said, last: Said) =>
    withChildren(parent, ...range(1, 7).map(() => said), last).children.includes(18);
  const eight = () => new FeedingParent({ childrenMax: 8 });
  assert.deepEqual([lastTaken(eight(), {}, {}), lastTaken(eight(), {}, WEST)], [false, true]);
  assert.deepEqual(
    [lastTaken(eight().below([3]), {}, {}), lastTaken(eight(), { zone: '' }, { zone: '' })],
    [true, true],
  );
});

test('a parent without room for a snapshot takes only children that need no new one', () => {
  const parent = new FeedingParent({}, { hasRoomForSnapshot: () => false });
  parent.status.trimmedIndex = logIndex(5);
  parent.transfers.push(13);
  assert.deepEqual(withChildren(parent, { lastIndex: 4 }, { lastIndex: 5 }, {}).children, [12, 13]);
});

test('a seeker is referred to the other children in its zone that can feed, in turns', () => {
  const parent = withChildren(new FeedingParent().below([3]), {}, LEAF, WEST, {}, {}, {}, {});
  assert.deepEqual(
    [referred(parent, 11), referred(parent, 11)],
    [
      [14, 15, 16],
      [15, 16, 17],
    ],
  );
});

test('a parent that does not suit refers to other zones too, but only once if it has children nearby', () => {
  const reluctant = () => withChildren(new FeedingParent({ isReluctant: true }).below([3]), {}, WEST, WEST);
  const full = withChildren(new FeedingParent({ childrenMax: 1 }).below([3]), WEST);
  assert.deepEqual(
    [referred(reluctant()), referred(reluctant(), 30, { zone: 'north' })],
    [
      [11, 12],
      [11, 12, 13],
    ],
  );
  assert.deepEqual(referred(full), [11]);
});

test('nobody is referred to children at the last level', () => {
  assert.deepEqual(referred(withChildren(new FeedingParent().below([3, 21]), {})), []);
});
