/** What a journal writes, recovers and removes when only power cuts happen. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RecoveredLog } from '../../src/core/core.ts';
import type { Disk } from '../../src/core/ports.ts';
import { MemoryDisk } from '../../src/journal/memory-disk.ts';
import { epoch, logIndex, ticket } from '../../src/vocabulary/numbers.ts';
import { appendEntries, entryRecord, IDENTITY, indexes, MEMBER, open } from './journal-harness.ts';

const META = { index: logIndex(4), epoch: epoch(2), membership: IDENTITY.foundingMembership };

test('a new journal contains the genesis, and its first incarnation is 1', () => {
  const { recovered, incarnation, tornBytes } = open(new MemoryDisk());
  assert.deepEqual(recovered, {
    hardState: undefined,
    snapshot: { index: 0, epoch: 0, membership: IDENTITY.foundingMembership },
    entries: [],
  });
  assert.deepEqual([incarnation, tornBytes], [1, 0]);
});

test('durable entries are recovered after a power cut, in order and unchanged', () => {
  const disk = new MemoryDisk();
  const first = open(disk);
  first.journal.append(ticket(1), [{ kind: 'hardState', state: Uint8Array.of(1) }, entryRecord(1, 1)]);
  first.journal.append(ticket(2), [entryRecord(2, 1), { kind: 'hardState', state: Uint8Array.of(2) }]);
  first.journal.flush();
  disk.settle();
  assert.deepEqual(first.durable, [2]);
  disk.crash();
  const { recovered, incarnation } = open(disk);
  assert.deepEqual(indexes(recovered), [1, 2]);
  assert.deepEqual([...recovered.entries[1]!.payload], [2]);
  assert.deepEqual([...recovered.hardState!], [2]);
  assert.equal(incarnation, 2);
});

test('group commit: everything appended during a write joins one frame', () => {
  const disk = new MemoryDisk();
  const opened = open(disk);
  const before = disk.syncs;
  for (let index = 1; index <= 50; index++) {
    opened.journal.append(ticket(index), [entryRecord(index, 1)]);
    opened.journal.flush();
  }
  disk.settle();
  assert.deepEqual(opened.durable, [1, 50]);
  assert.equal(disk.syncs - before, 2);
});

test('the incarnation rises with every start, even if nothing else was written', () => {
  const disk = new MemoryDisk();
  for (let life = 1; life <= 4; life++) {
    assert.equal(open(disk).incarnation, life);
    disk.crash();
  }
});

const indexAndTerm = (log: RecoveredLog) => log.entries.map((entry) => [entry.index, entry.epoch]);

test('an index written again cuts a Raft log there', () => {
  const disk = new MemoryDisk();
  const opened = open(disk);
  opened.journal.append(ticket(1), [
    entryRecord(1, 1),
    entryRecord(2, 1),
    entryRecord(3, 1),
    entryRecord(2, 2),
  ]);
  opened.journal.flush();
  disk.settle();
  disk.crash();
  assert.deepEqual(indexAndTerm(open(disk).recovered), [
    [1, 1],
    [2, 2],
  ]);
});

test('entries that were cut do not come back when the log is trimmed up to the cut', () => {
  const disk = new MemoryDisk();
  const opened = open(disk);
  opened.journal.append(ticket(1), [
    entryRecord(1, 1),
    entryRecord(2, 1),
    entryRecord(3, 1),
    entryRecord(2, 2),
  ]);
  opened.journal.trim({ ...META, index: logIndex(2) });
  disk.settle();
  disk.crash();
  assert.deepEqual(indexAndTerm(open(disk).recovered), []);
});

test('an index written again in a Paxos journal is recovered twice, in order, for the core to decide', () => {
  const disk = new MemoryDisk();
  const identity = { ...IDENTITY, protocol: 'paxos' } as const;
  const opened = open(disk, { identity });
  opened.journal.append(ticket(1), [entryRecord(1, 1), entryRecord(2, 1), entryRecord(1, 2)]);
  opened.journal.flush();
  disk.settle();
  disk.crash();
  assert.deepEqual(indexAndTerm(open(disk, { identity }).recovered), [
    [1, 1],
    [2, 1],
    [1, 2],
  ]);
});

test('a snapshot record drops every earlier entry, a trim record only those up to its index', () => {
  const disk = new MemoryDisk();
  const opened = open(disk);
  appendEntries(opened, 1, 6);
  opened.journal.trim(META);
  disk.settle();
  disk.crash();
  const trimmed = open(disk);
  assert.deepEqual(trimmed.recovered.snapshot, META);
  assert.deepEqual(indexes(trimmed.recovered), [5, 6]);
  const snapshot = { ...META, index: logIndex(5) };
  trimmed.journal.append(ticket(1), [{ kind: 'snapshot', meta: snapshot }, entryRecord(6, 3)]);
  trimmed.journal.flush();
  disk.settle();
  disk.crash();
  const installed = open(disk);
  assert.deepEqual(installed.recovered.snapshot, snapshot);
  assert.deepEqual(
    installed.recovered.entries.map((entry) => [entry.index, entry.epoch]),
    [[6, 3]],
  );
});

test('the next segment is prepared in advance, and a trim removes old segments', () => {
  const disk = new MemoryDisk();
  const opened = open(disk, { segmentBytes: 4096 });
  opened.journal.append(ticket(1), [{ kind: 'hardState', state: Uint8Array.of(7) }]);
  for (let index = 2; index <= 40; index++) {
    opened.journal.append(ticket(index), [entryRecord(index, 1, new Uint8Array(400).fill(index))]);
    opened.journal.flush();
    disk.settle();
  }
  assert(opened.journal.segmentCount >= 4);
  assert(disk.paths().includes('journal/prepared') || opened.journal.segmentCount > 4);
  opened.journal.trim({ ...META, index: logIndex(39) });
  disk.settle();
  assert.equal(opened.journal.segmentCount, 1);
  disk.crash();
  const { recovered } = open(disk, { segmentBytes: 4096 });
  assert.deepEqual(indexes(recovered), [40]);
  assert.deepEqual([...recovered.hardState!], [7], 'the preamble repeats the hard state of removed segments');
  assert.equal(recovered.snapshot.index, 39);
});

test('segments are small at first, and grow only while the log spans several', () => {
  const mebibyte = 1024 * 1024;
  const sizesAfter = (count: number, kept: number): number[] => {
    const disk = new MemoryDisk();
    const opened = open(disk, { segmentBytes: 64 * mebibyte });
    for (let index = 1; index <= count; index++) {
      appendEntries(opened, index, index, mebibyte);
      if (index > kept) opened.journal.trim({ ...META, index: logIndex(index - kept) });
      opened.journal.flush();
      disk.settle();
    }
    return disk.paths().map((path) => disk.size(path)! / mebibyte);
  };
  assert.deepEqual(sizesAfter(0, 0), [4]);
  assert.deepEqual(sizesAfter(6, 6), [4, 4, 16]);
  assert.deepEqual(sizesAfter(12, 1), [4, 4]);
});

test('the zeros of the next segment may be left out once a write waits for it', () => {
  let isAwaited: (() => boolean) | undefined;
  class SlowZeros extends MemoryDisk {
    override create(...[path, sizeBytes, done, , awaited]: Parameters<Disk['create']>): void {
      if (awaited === undefined) super.create(path, sizeBytes, done);
      isAwaited ??= awaited;
    }
  }
  const disk = new SlowZeros();
  const opened = open(disk, { segmentBytes: 4096 });
  appendEntries(opened, 1, 1, 3000);
  disk.settle();
  assert.equal(isAwaited?.(), false);
  appendEntries(opened, 2, 2, 3000);
  disk.settle();
  assert.equal(isAwaited?.(), true);
});

test('an append larger than a segment gets a segment of its size', () => {
  const disk = new MemoryDisk();
  const opened = open(disk, { segmentBytes: 4096 });
  opened.journal.append(ticket(1), [entryRecord(1, 1, new Uint8Array(20_000).fill(3))]);
  opened.journal.flush();
  disk.settle();
  disk.crash();
  const { recovered } = open(disk, { segmentBytes: 4096 });
  assert.deepEqual(recovered.entries[0]!.payload, new Uint8Array(20_000).fill(3));
});

test('close waits for queued records, and loses none', () => {
  const disk = new MemoryDisk();
  const opened = open(disk);
  appendEntries(opened, 1, 3);
  opened.journal.append(ticket(4), [entryRecord(4, 1)]);
  let closed = false;
  opened.journal.close(() => {
    closed = true;
    assert.deepEqual(opened.durable, [3, 4]);
  });
  assert.equal(closed, false);
  disk.settle();
  assert.equal(closed, true);
  disk.crash();
  assert.deepEqual(indexes(open(disk).recovered), [1, 2, 3, 4]);
});

test('close also ends if the disk fails while the next segment is prepared', () => {
  const disk = new MemoryDisk();
  const opened = open(disk, { segmentBytes: 4096 });
  appendEntries(opened, 1, 1, 2500);
  // Written and synced. The next segment is now being prepared.
  disk.settleSome(2);
  assert.deepEqual(opened.durable, [1]);
  disk.failOn('create', 'full');
  let closed = false;
  opened.journal.close(() => {
    closed = true;
  });
  assert.equal(closed, false);
  disk.settle();
  assert.equal(closed, true);
});

test('the first bytes of a journal do not change', () => {
  const disk = new MemoryDisk();
  open(disk);
  const path = 'journal/0000000000000001.log';
  const hex = (offset: number, length: number) =>
    Buffer.from(disk.read(path, offset, length)).toString('hex');
  assert.equal(hex(0, 24), '53594e4a0101000042decade200000000100000000000000');
  assert.equal(hex(24, 8), '0100000000000000');
  // Identity: code 19, Raft, the cluster, the member, one voter, no others. Boot: code 20, incarnation 1.
  assert.equal(hex(40, 32), `130100000000000000c1${MEMBER}01${MEMBER}0000001401`);
  assert.equal(hex(72, 8), '0000000000000000');
});
