/** What the leader plans for given disks, and who may go. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextCopySteps } from '@synod/coordination/files/blobs/copy-plans.ts';
import type { DiskView, StoreView } from '@synod/coordination/files/blobs/disk-watch.ts';
import { haveLastCopy, isMemberNeeded, roomFor } from '@synod/coordination/files/blobs/store-health.ts';

/** Four disks and 100 blobs. Only disk 0 is special. */
function view(have: number[], first: Partial<DiskView> = {}, join: number[] = []): StoreView {
  const disks = [0, 1, 2, 3].map((number): DiskView => {
    const held = have.includes(number) ? 100 : 0;
    const state = { status: 'in', life: 1, floor: 0, isReachable: true, isAway: false } as const;
    return {
      number,
      member: `m${number}`,
      ...state,
      freeBytes: 10_000,
      heldBytes: held,
      heldBlobs: held,
      ...(number === 0 && first),
    };
  });
  return {
    disks,
    placements: [{ have, join, blobs: 100, bytes: 100 }],
    voters: 4,
    receiptsNeeded: 2,
    copiesWanted: 3,
  };
}

const steps = (given: StoreView) => nextCopySteps(given, 10).map(({ kind, disk }) => `${kind} ${disk}`);

test('a restart moves nothing, and a long absence or a full disk does', () => {
  assert.deepEqual(steps(view([0, 1, 2], { isReachable: false })), []);
  assert.deepEqual(steps(view([0, 1, 2], { isReachable: false, isAway: true })), ['planCopies 3']);
  assert.deepEqual(steps(view([1, 2], { freeBytes: 0 }, [0])), ['planCopies 3']);
});

test('a drained disk hands its blobs over: first the copy, then the drop', () => {
  const drained = { isDrained: true };
  assert.deepEqual(steps(view([0, 1, 2], drained)), ['planCopies 3']);
  assert.deepEqual(steps(view([0, 1, 2], drained, [3])), []);
  assert.deepEqual(steps(view([0, 1, 2, 3], drained)), ['dropCopies 0']);
  assert.deepEqual(steps(view([1, 2], drained)), ['planCopies 3']);
});

test('a drained disk still gets blobs if the others are too few, or all in one zone', () => {
  const all = view([1, 2], { isDrained: true, zone: 'west' });
  assert.deepEqual(steps({ ...all, disks: all.disks.slice(0, 3) }), ['planCopies 0']);
  const disks = all.disks.map((disk) => ({ zone: 'east', ...disk }));
  assert.deepEqual(steps({ ...all, disks }), ['planCopies 0']);
});

test('blobs move from a much fuller disk: first the copy, then the drop', () => {
  const small = { freeBytes: 100 };
  assert.deepEqual(steps(view([0, 1, 2], small)), ['planCopies 3']);
  assert.deepEqual(steps(view([0, 1, 2], small, [3])), []);
  assert.deepEqual(steps(view([0, 1, 2, 3], small)), ['dropCopies 0']);
});

test('a removed member is kept while it can hand blobs over, or while they depend on it', () => {
  const dead = { status: 'leaving', isReachable: false } as const;
  assert.equal(isMemberNeeded(view([0, 1, 2], { status: 'leaving' }), 'm0'), true);
  assert.equal(isMemberNeeded(view([0, 1], dead), 'm0'), true);
  assert.equal(isMemberNeeded(view([0, 1, 2], dead), 'm0'), false);
});

test('a huge disk takes only one copy', () => {
  assert.equal(roomFor(view([], { freeBytes: 1e9 }), 3), 15_000);
});

test('a member has the last copy of a blob if its other holders do not answer', () => {
  const isAtSecond = (store: StoreView) => haveLastCopy(store, (member) => member === 'm1');
  assert.equal(isAtSecond(view([0, 1], {})), false);
  assert.equal(isAtSecond(view([0, 1], { isReachable: false })), true);
  assert.equal(isAtSecond(view([0], { isReachable: false })), false);
});

test('H10: each blob gets and keeps a copy at a member that is no spare', () => {
  const withSpares = (given: StoreView): StoreView => ({
    ...given,
    disks: given.disks.map((disk) => ({ ...disk, isSpare: disk.number > 0 })),
  });
  assert.deepEqual(steps(withSpares(view([1, 2, 3]))), ['planCopies 0']);
  assert.deepEqual(steps(withSpares(view([0, 1, 2, 3], { freeBytes: 100 }))), ['dropCopies 3']);
  assert.deepEqual(steps(withSpares(view([0, 1, 2], { freeBytes: 100 }))), []);
  assert.deepEqual(steps(withSpares(view([0, 1, 2, 3], { isReachable: false }))), []);
});
