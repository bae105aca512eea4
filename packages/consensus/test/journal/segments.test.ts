/** Which segments a journal keeps and removes, how much room it takes, and that no failure of its disk goes unnoticed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { DiskCallback } from '../../src/core/ports.ts';
import type { Journal } from '../../src/journal/journal.ts';
import { type DiskOperation, MemoryDisk } from '../../src/journal/memory-disk.ts';
import { openJournal } from '../../src/journal/open.ts';
import { epoch, logIndex, ticket } from '../../src/vocabulary/numbers.ts';
import { appendEntries, entryRecord, IDENTITY, indexes, open, SALT } from './journal-harness.ts';

const SMALL = { segmentBytes: 4096 };
const OPERATIONS: DiskOperation[] = ['create', 'write', 'sync', 'rename', 'remove'];

const metaAt = (index: number) => ({
  index: logIndex(index),
  epoch: epoch(1),
  membership: IDENTITY.foundingMembership,
});
const segmentsOf = (disk: MemoryDisk): string[] =>
  disk.list('journal').filter((name) => name.endsWith('.log'));

/** A journal with the entries 1 to 4, each in a segment of its own. */
function ofFourSegments(disk: MemoryDisk) {
  const opened = open(disk, SMALL);
  for (let index = 1; index <= 4; index++) {
    appendEntries(opened, index, index, 3000);
    disk.settle();
  }
  assert.equal(segmentsOf(disk).length, 4);
  return opened;
}

test('P4 a segment stays while it has a slot above the trim, in whatever order its slots were written', () => {
  const disk = new MemoryDisk();
  const options = { ...SMALL, identity: { ...IDENTITY, protocol: 'paxos' as const } };
  const { journal } = open(disk, options);
  for (const [at, slots] of [[9, 2], [10]].entries()) {
    journal.append(
      ticket(at + 1),
      slots.map((slot) => entryRecord(slot, 1, new Uint8Array(1500))),
    );
    journal.flush();
    disk.settle();
  }
  journal.trim(metaAt(5));
  disk.settle();
  disk.crash();
  assert.deepEqual(indexes(open(disk, options).recovered), [9, 10]);
});

test('the beginning of the log never moves back, also if trims overtake each other', () => {
  for (const isSameFrame of [false, true])
    for (const isRotated of [false, true]) {
      const disk = new MemoryDisk();
      const opened = open(disk, SMALL);
      appendEntries(opened, 1, 7);
      if (!isSameFrame) disk.settle();
      opened.journal.trim(metaAt(7));
      opened.journal.trim(metaAt(4));
      disk.settle();
      if (isRotated) appendEntries(opened, 8, 8, 4000);
      disk.settle();
      disk.crash();
      assert.equal(open(disk, SMALL).recovered.snapshot.index, 7);
    }
});

test('a trim that is outdated, or comes after the close, writes nothing', () => {
  const disk = new MemoryDisk();
  const { journal } = ofFourSegments(disk);
  journal.trim(metaAt(2));
  disk.settle();
  const { syncs } = disk;
  journal.trim(metaAt(2));
  journal.close(() => {});
  journal.trim(metaAt(3));
  disk.settle();
  assert.equal(disk.syncs, syncs);
});

test('segments are removed one at a time, and the close waits for a removal', (t) => {
  const disk = new MemoryDisk();
  const { journal } = ofFourSegments(disk);
  const removals: DiskCallback[] = [];
  t.mock.method(disk, 'remove', (_path: string, done: DiskCallback) => removals.push(done));
  for (const index of [1, 2]) {
    journal.trim(metaAt(index));
    disk.settle();
  }
  const closed = t.mock.fn();
  journal.close(closed);
  assert.deepEqual([removals.length, closed.mock.callCount()], [1, 0]);
  removals[0]!(undefined);
  assert.deepEqual([removals.length, closed.mock.callCount()], [1, 1]);
});

test('a log that begins anew reports that only when its old segments are gone', () => {
  const disk = new MemoryDisk();
  const left: number[] = [];
  ofFourSegments(disk).journal.beginAnew(metaAt(2), Uint8Array.of(1), () =>
    left.push(segmentsOf(disk).length),
  );
  disk.settle();
  assert.deepEqual(left, [1]);
});

test('D14 on a disk with little room, segments are as small as the owner says, and so is the room that they may need', () => {
  const disk = new MemoryDisk();
  let growthBytes = 0;
  openJournal(
    { disk, clock: { nowMs: () => 0 }, identity: IDENTITY, salt: SALT, segmentBytesNow: () => 8192 },
    (opened) => {
      if (opened.ok) growthBytes = opened.journal.growthBytes;
    },
  );
  disk.settle();
  assert.deepEqual([disk.usedBytes, growthBytes], [8192, 2 * 8192]);
});

test('pitfall 26 whichever operation of the disk fails once, the journal reports it and ends', () => {
  /** Rotates, outgrows a prepared segment and removes a segment. */
  const steps: ((journal: Journal) => void)[] = [3000, 9000, 10].map((bytes, at) => (journal) => {
    journal.append(ticket(at + 1), [entryRecord(at + 1, 1, new Uint8Array(bytes))]);
    if (at === 2) journal.trim(metaAt(2));
    journal.flush();
  });
  for (let before = 0; ; before++) {
    const disk = new MemoryDisk();
    open(disk, SMALL);
    disk.kill();
    let reports = 0;
    openJournal({ disk, clock: { nowMs: () => 0 }, identity: IDENTITY, salt: SALT, ...SMALL }, (opened) => {
      if (!opened.ok) return void reports++;
      const { journal } = opened;
      journal.attach({
        durable: (reached) => steps[reached]?.(journal),
        failed: () => reports++,
        synced() {},
      });
      steps[0]!(journal);
    });
    disk.settleSome(before);
    if (disk.isIdle) return assert(before > 15, 'the journal took all its steps');
    for (const operation of OPERATIONS) disk.failOn(operation, 'failed');
    disk.settleSome(1);
    for (const operation of OPERATIONS) disk.failOn(operation, undefined);
    disk.settle();
    assert.equal(reports, 1, `operation ${before}`);
  }
});

test('a disk that fails two operations at once is reported once', () => {
  const disk = new MemoryDisk();
  const opened = open(disk, SMALL);
  appendEntries(opened, 1, 1, 2500);
  // The write and its sync. The next segment is then being prepared.
  disk.settleSome(2);
  for (const operation of OPERATIONS) disk.failOn(operation, 'failed');
  appendEntries(opened, 2, 2);
  disk.settle();
  assert.equal(opened.failures.length, 1);
});
