/** Recovery distinguishes a torn tail from damage and tells operators what to do. A disk failure ends the journal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from '../../src/checksum/crc32c.ts';
import { frameBytes, readFrameHeader, sealFrame } from '../../src/journal/frame.ts';
import { lifeOf } from '../../src/journal/identity.ts';
import { describeDiskError, describeJournalError } from '../../src/journal/journal-error.ts';
import { MemoryDisk } from '../../src/journal/memory-disk.ts';
import { type JournalOptions, readJournal } from '../../src/journal/open.ts';
import { clusterId, epoch, GROUP_ZERO, logIndex, memberId, ticket } from '../../src/vocabulary/numbers.ts';
import { appendEntries, entryRecord, IDENTITY, indexes, open, openError, SALT } from './journal-harness.ts';

const FIRST = 'journal/0000000000000001.log';

/** Offsets of the frames in a segment. */
function frameOffsets(disk: MemoryDisk, path: string): number[] {
  const bytes = disk.read(path, 0, disk.size(path)!);
  const offsets: number[] = [];
  for (let offset = 0; ; ) {
    const header = readFrameHeader(bytes, offset);
    if (header === undefined) return offsets;
    offsets.push(offset);
    offset += frameBytes(header.payloadBytes);
  }
}

/** The disk of a stopped member: a journal of one segment with `count` frames of one entry each. */
function written(count: number): MemoryDisk {
  const disk = new MemoryDisk();
  const opened = open(disk);
  for (let index = 1; index <= count; index++) {
    appendEntries(opened, index, index, 600);
    disk.settle();
  }
  disk.crash();
  return disk;
}

function read(disk: MemoryDisk, options: Partial<JournalOptions>) {
  return readJournal({ disk, clock: { nowMs: () => 0 }, identity: IDENTITY, salt: SALT, ...options });
}

test('a torn last frame is removed and its size reported, and the journal continues', () => {
  const disk = written(3);
  const opened = open(disk);
  appendEntries(opened, 4, 4, 2000);
  const draws = [true, false, true, true];
  disk.crash(() => draws.shift() ?? false);
  const again = open(disk);
  assert(again.tornBytes > 0);
  assert.deepEqual(indexes(again.recovered), [1, 2, 3]);
  appendEntries(again, 4, 5, 600);
  disk.settle();
  disk.crash();
  const last = open(disk);
  assert.equal(last.tornBytes, 0, 'zeros replaced the torn frame');
  assert.deepEqual(indexes(last.recovered), [1, 2, 3, 4, 5]);
});

test('a segment of an absurd length is damage, and is not read', () => {
  const disk = written(1);
  disk.size = () => 2 ** 40;
  assert.match(describeJournalError(openError(disk)), /is damaged.*no segment has/);
});

test('pitfall 29 a flipped bit in any frame but the last is refused as damage, with its place', () => {
  const offsets = frameOffsets(written(4), FIRST);
  for (const [position, offset] of offsets.slice(0, -1).entries())
    for (const within of [0, 16, 33, 38, 45]) {
      const disk = written(4);
      disk.corrupt(FIRST, offset + within);
      const error = openError(disk);
      assert.equal(error.kind, 'damaged');
      assert(error.kind === 'damaged' && error.path === FIRST);
      assert.equal(error.offset, position === 0 ? 0 : offset);
      assert.match(
        describeJournalError(error),
        /damaged in journal\/0{15}1\.log at offset \d+: .*Restore this member/,
      );
    }
});

test('pitfall 29 damage at the end of an earlier segment is refused', () => {
  const disk = new MemoryDisk();
  const opened = open(disk, { segmentBytes: 4096 });
  for (let index = 1; index <= 12; index++) {
    appendEntries(opened, index, index, 900);
    disk.settle();
  }
  disk.crash();
  const lastOfFirst = frameOffsets(disk, FIRST).at(-1)!;
  disk.corrupt(FIRST, lastOfFirst + 50);
  const error = openError(disk, { segmentBytes: 4096 });
  assert(error.kind === 'damaged' && error.path === FIRST && error.offset === lastOfFirst);
});

test('pitfall 29 a missing segment and an invalid first frame are refused', () => {
  const disk = new MemoryDisk();
  const opened = open(disk, { segmentBytes: 4096 });
  for (let index = 1; index <= 20; index++) {
    appendEntries(opened, index, index, 900);
    disk.settle();
  }
  disk.crash();
  const segments = disk.list('journal').filter((name) => name.endsWith('.log'));
  assert(segments.length > 3);
  disk.remove(`journal/${segments[1]}`, () => {});
  disk.settle();
  assert.equal(openError(disk, { segmentBytes: 4096 }).kind, 'damaged');

  const small = written(0);
  small.corrupt(FIRST, 45);
  assert.equal(openError(small).kind, 'damaged', 'an unreadable journal is not an empty one');
});

test('a flipped bit in the last frame looks like a torn frame (a documented limit)', () => {
  const disk = written(4);
  disk.corrupt(FIRST, frameOffsets(disk, FIRST).at(-1)! + 50);
  const { recovered, tornBytes } = open(disk);
  assert.deepEqual(indexes(recovered), [1, 2, 3]);
  assert(tornBytes > 600);
});

test('bytes in a value that look like a later frame do not turn a torn tail into damage', () => {
  const forged = new Uint8Array(frameBytes(0));
  // A client can know everything but the salt, which it must guess.
  sealFrame(forged, {
    kind: 'records',
    group: GROUP_ZERO,
    salt: SALT + 1,
    sequence: 1_000,
    incarnation: 1,
    payloadBytes: 0,
  });
  const payload = new Uint8Array(1200);
  // Copies are one byte more than their length apart, so that one of them lies where a frame may begin.
  for (let at = 0; at + forged.length <= payload.length; at += forged.length + 1) payload.set(forged, at);
  const disk = written(2);
  const opened = open(disk);
  opened.journal.append(ticket(3), [entryRecord(3, 1, payload)]);
  opened.journal.flush();
  let sector = 0;
  disk.crash(() => sector++ !== 0);
  assert.deepEqual(indexes(open(disk).recovered), [1, 2]);
});

test('frames of a killed process that were never synced are made durable before they count', () => {
  // Some of these sizes leave no room for the first frame of the next start, whose sync would also help.
  for (let payloadBytes = 3880; payloadBytes < 4000; payloadBytes += 8) {
    const disk = new MemoryDisk();
    const opened = open(disk, { segmentBytes: 4096 });
    appendEntries(opened, 1, 1, payloadBytes);
    disk.kill();
    const recovered = indexes(open(disk, { segmentBytes: 4096 }).recovered);
    disk.crash();
    assert.deepEqual(indexes(open(disk, { segmentBytes: 4096 }).recovered), recovered);
  }
});

test('pitfall 26 after a failed sync the next start writes the last frame again before relying on it', () => {
  // The failed sync may be that of a frame or of a later segment's preamble.
  for (let payloadBytes = 100; payloadBytes < 3900; payloadBytes += 190) {
    const disk = new MemoryDisk();
    const opened = open(disk, { segmentBytes: 4096 });
    appendEntries(opened, 1, 1, payloadBytes);
    disk.settle();
    disk.failOn('sync', 'failed');
    appendEntries(opened, 2, 2, 900);
    disk.settle();
    disk.failOn('sync', undefined);
    assert.equal(opened.failures.length, 1);
    disk.kill();
    const recovered = indexes(open(disk, { segmentBytes: 4096 }).recovered);
    disk.crash();
    assert.deepEqual(indexes(open(disk, { segmentBytes: 4096 }).recovered), recovered);
  }
});

test('a journal of another cluster, member or protocol is refused, each with its own message', () => {
  const disk = written(1);
  const other = clusterId('00000000000000c2');
  const cases = [
    {
      identity: { ...IDENTITY, clusterId: other },
      kind: 'wrongCluster',
      words: /belongs to cluster 00000000000000c1, not 00000000000000c2/,
    },
    {
      identity: { ...IDENTITY, memberId: memberId('00000000000000a9') },
      kind: 'wrongMember',
      words: /belongs to member 00000000000000a1/,
    },
    {
      identity: { ...IDENTITY, protocol: 'paxos' as const },
      kind: 'wrongProtocol',
      words: /Start with --consensus raft/,
    },
  ];
  for (const { identity, kind, words } of cases) {
    const error = openError(disk, { identity });
    assert.equal(error.kind, kind);
    assert.match(describeJournalError(error), words);
  }
});

test('a newer format is refused and not removed as a torn tail', () => {
  const disk = written(2);
  const last = frameOffsets(disk, FIRST).at(-1)!;
  const header = readFrameHeader(disk.read(FIRST, last, 40), 0)!;
  const newer = new Uint8Array(40);
  sealFrame(newer, { ...header, sequence: header.sequence + 1, payloadBytes: 0 });
  newer[4] = 9;
  new DataView(newer.buffer).setUint32(36, crc32c(newer, 0, 36), true);
  disk.writeDurably(FIRST, last + frameBytes(header.payloadBytes), [newer], () => {});
  disk.settle();
  const error = openError(disk);
  assert(error.kind === 'unsupportedVersion' && error.version === 9);
});

test('pitfall 26 after a failed sync nothing is written and nothing becomes durable', () => {
  const disk = written(0);
  const opened = open(disk);
  disk.failOn('sync', 'failed');
  appendEntries(opened, 1, 1);
  disk.settle();
  disk.failOn('sync', undefined);
  const syncs = disk.syncs;
  appendEntries(opened, 2, 2);
  disk.settle();
  assert.deepEqual(opened.durable, []);
  assert.equal(opened.failures.length, 1);
  assert.equal(disk.syncs, syncs);
});

test('a full disk is reported, and acknowledged entries are there once space is free again', () => {
  const disk = new MemoryDisk({ capacityBytes: 9000 });
  const opened = open(disk, { segmentBytes: 4096 });
  for (let index = 1; index <= 40; index++) {
    appendEntries(opened, index, index, 300);
    disk.settle();
  }
  assert.equal(opened.failures[0]?.kind, 'full');
  const acknowledged = opened.durable.at(-1)!;
  assert(acknowledged > 5);
  disk.crash();
  disk.capacityBytes = 1_000_000;
  assert(open(disk, { segmentBytes: 4096 }).recovered.entries.length >= acknowledged);
});

test('a disk that is full from the start is reported when the journal is opened', () => {
  const error = openError(new MemoryDisk({ capacityBytes: 100 }));
  assert(error.kind === 'disk' && error.error.kind === 'full');
  assert.match(describeJournalError(error), /no space is left for journal\/prepared/);
});

test('pitfall 18 after a torn frame the hard state is either the whole old one or the whole new one', () => {
  for (let lost = 0; lost < 4; lost++) {
    const disk = new MemoryDisk();
    const opened = open(disk);
    opened.journal.append(ticket(1), [{ kind: 'hardState', state: new Uint8Array(600).fill(1) }]);
    opened.journal.flush();
    disk.settle();
    opened.journal.append(ticket(2), [{ kind: 'hardState', state: new Uint8Array(600).fill(2) }]);
    opened.journal.flush();
    let sector = 0;
    disk.crash(() => sector++ !== lost);
    const state = open(disk).recovered.hardState!;
    assert([1, 2].some((value) => state.every((byte) => byte === value)));
  }
});

test('pitfall 28 a snapshot record keeps every part of the membership', () => {
  const ids = [1, 2, 3, 4, 5].map((digit) => memberId(`000000000000000${digit}`));
  const membership = {
    voters: [ids[0]!, ids[1]!],
    outgoingVoters: [ids[1]!, ids[2]!],
    learners: [ids[3]!],
    learnersNext: [ids[4]!],
  };
  const disk = new MemoryDisk();
  const opened = open(disk);
  const meta = { index: logIndex(7), epoch: epoch(3), membership };
  opened.journal.append(ticket(1), [{ kind: 'snapshot', meta }]);
  opened.journal.flush();
  disk.settle();
  disk.crash();
  assert.deepEqual(open(disk).recovered.snapshot, meta);
});

test('a torn tail reaches to the last byte that is not zero, wherever the bytes lie in memory', () => {
  for (const shift of [0, 1]) {
    const disk = written(1);
    const readAligned = disk.read.bind(disk);
    disk.read = (...range) =>
      Uint8Array.of(...Array(shift).fill(0), ...readAligned(...range)).subarray(shift);
    const tornEnd = (): number => {
      const result = read(disk, {});
      assert(result.ok);
      return result.journal.endOffset + result.journal.tornBytes;
    };
    for (const offset of [tornEnd() + 8, disk.size(FIRST)! - 1]) {
      disk.corrupt(FIRST, offset);
      assert.equal(tornEnd(), offset + 1);
    }
  }
});

test('pitfall 29 a first frame with right checksums is damage if it is no preamble, or its records are malformed', () => {
  const refusalAfter = (change: (frame: Uint8Array) => void): string => {
    const disk = written(0);
    const frame = disk.read(FIRST, 0, 512);
    change(frame);
    sealFrame(frame, {
      ...readFrameHeader(disk.read(FIRST, 0, 40), 0)!,
      kind: frame[5] === 1 ? 'preamble' : 'records',
    });
    disk.writeDurably(FIRST, 0, [frame], () => {});
    disk.settle();
    return describeJournalError(openError(disk));
  };
  assert.match(
    refusalAfter((frame) => frame.set([0], 5)),
    /the preamble.*is unsound/,
  );
  assert.match(
    refusalAfter((frame) => frame.set([3], 41)),
    /malformed: a protocol numbered 3/,
  );
  assert.match(
    refusalAfter((frame) => frame.set([0xff, 0xff, 0x7f], 58)),
    /malformed: a membership with \d+ members/,
  );
});

test('pitfall 30 a journal that is missing, an old copy or another one is refused if a later life is known', () => {
  const disk = new MemoryDisk();
  const { life } = open(disk).journal;
  const opensAfter = (knownLife: number, from = disk) => read(from, { knownLife }).ok;
  assert.deepEqual(
    [life - 1, life].map((known) => opensAfter(known)),
    [true, true],
  );
  assert.equal(opensAfter(life + 1), false, 'an old copy');
  assert.equal(opensAfter(lifeOf({ salt: 1, incarnation: 1 })), false, 'another journal');
  assert.equal(opensAfter(life, new MemoryDisk()), false, 'no journal');
});

test("a bug in the owner's check is not reported as a failure of the disk", () => {
  assert.throws(() => read(written(0), { check: () => assert.fail('a bug') }), /a bug/);
});

test('too many open files are not blamed on the disk', () => {
  assert.match(describeDiskError({ kind: 'failed', path: FIRST, detail: 'EMFILE' }), /Raise the limit/);
});
