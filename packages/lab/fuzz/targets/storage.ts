/** Targets for what a member reads from its disk: the journal, snapshots, backups and rows of the store. */
import assert from 'node:assert/strict';
import { MalformedBytes } from '@synod/consensus/bytes/malformed.ts';
import { ByteReader } from '@synod/consensus/bytes/reader.ts';
import { ByteWriter } from '@synod/consensus/bytes/writer.ts';
import { FRAME_HEADER_BYTES, frameBytes, sealFrame } from '@synod/consensus/journal/frame.ts';
import { MemoryDisk } from '@synod/consensus/journal/memory-disk.ts';
import { type JournalRecord, readRecord, writeRecord } from '@synod/consensus/journal/records.ts';
import { recoverJournal } from '@synod/consensus/journal/recovery.ts';
import { segmentPath } from '@synod/consensus/journal/segment-name.ts';
import { SnapshotFileEncoder, SnapshotFileReader } from '@synod/consensus/journal/snapshot-file.ts';
import * as paxos from '@synod/consensus/paxos/state.ts';
import * as raft from '@synod/consensus/raft/state.ts';
import { MESSAGES } from '@synod/consensus/test/raft/sample-messages.ts';
import { clusterId, GROUP_ZERO, memberId } from '@synod/consensus/vocabulary/numbers.ts';
import { TABLE } from '@synod/coordination';
import * as accounts from '@synod/coordination/auth/account-rows.ts';
import { decodeLeaseRow, encodeLeaseRow } from '@synod/coordination/leases/lease-row.ts';
import { BackupImage } from '@synod/coordination/machine/backup-image.ts';
import { decodeSessionRow, encodeSessionRow } from '@synod/coordination/sessions/session-row.ts';
import { decodeMeta, encodeMeta } from '@synod/coordination/state/meta-row.ts';
import { decodeContent } from '../../../server/src/capabilities/queues/model/message-content.ts';
import { BACKUP_VERSION, parseHead, parseTail } from '../../../server/src/services/backup/backup-format.ts';
import { byFirstByte, type FuzzTargets, roundTrip, sameInPieces, unlessRefused } from '../fuzz-target.ts';
import { codecTarget, grownSamples } from '../grown-samples.ts';

const ID = '00000000000000a1';
const PATH = segmentPath(1, GROUP_ZERO);
const { meta } = MESSAGES.installSnapshot;
const { entries } = MESSAGES.append;
const IDENTITY = {
  protocol: 'raft',
  clusterId: clusterId(ID),
  memberId: memberId(ID),
  foundingMembership: meta.membership,
} as const;
const PREAMBLE = encodeRecords([
  { kind: 'identity', identity: IDENTITY },
  { kind: 'boot', incarnation: 1 },
]);
const ENTRIES = entries.map((entry) => encodeRecords([{ kind: 'entry', entry }]));
const SEGMENT = segmentOf([PREAMBLE, ...ENTRIES]);
const encoder = new SnapshotFileEncoder();
const SNAPSHOT = Buffer.concat([
  encoder.header(meta),
  ...ENTRIES.map((bytes) => encoder.piece(bytes)),
  encoder.footer(),
]);

export const STORAGE_TARGETS: FuzzTargets = {
  // The mutated records get right checksums, so that recovery reads them.
  'journal-records': {
    samples: [
      PREAMBLE,
      ...ENTRIES,
      encodeRecords([
        { kind: 'hardState', state: Buffer.of(1, 2) },
        { kind: 'snapshot', meta },
        { kind: 'trim', meta },
      ]),
    ],
    check: (input) =>
      recoverJournal(diskWith(segmentOf([PREAMBLE, input]))).ok &&
      roundTrip(decodeRecords, encodeRecords)(input),
  },
  'journal-segment': {
    samples: [SEGMENT],
    check(input) {
      const result = recoverJournal(diskWith(input));
      if (!result.ok) return false;
      const found = result.journal.state
        .log(IDENTITY)
        .entries.map((entry) => encodeRecords([{ kind: 'entry', entry }]));
      assert.deepEqual(found, ENTRIES.slice(0, found.length), 'recovery invents no entry and skips none');
      return true;
    },
  },
  'snapshot-file': {
    samples: [SNAPSHOT],
    refusal: MalformedBytes,
    isSlow: true,
    check(input) {
      const reader = new SnapshotFileReader(diskWith(input), PATH);
      while (reader.next() !== undefined);
      assert.deepEqual(input, SNAPSHOT, 'every change is noticed');
      return true;
    },
  },
  'state-image': {
    samples: [...imagesOf(TABLE.meta, decodeMeta), ...imagesOf(TABLE.leases, decodeLeaseRow)],
    check: (input) => sameInPieces(input, (pieces) => unlessRefused(MalformedBytes, () => restore(pieces))),
  },
  'backup-blocks': {
    samples: [
      { format: 'synod backup', version: BACKUP_VERSION, index: 7, revision: 5, clusterId: ID, memberId: ID },
      { imageBytes: 1000 },
    ].map((facts) => `${JSON.stringify(facts)}\n\0`),
    words: ['[]', '{"toString":0}'],
    check: (input) => parseHead(input).ok || parseTail(input).ok,
  },
  'stored-rows': {
    ...byFirstByte([
      codecTarget(raft.decodeHardState, raft.encodeHardState),
      codecTarget(paxos.decodeHardState, paxos.encodeHardState),
      codecTarget(decodeMeta, encodeMeta),
      codecTarget(decodeLeaseRow, encodeLeaseRow),
      codecTarget(decodeSessionRow, encodeSessionRow),
      codecTarget(accounts.decodeSettings, accounts.encodeSettings),
      codecTarget(accounts.decodeUser, accounts.encodeUser),
      codecTarget(accounts.decodeRole, accounts.encodeRole),
      { samples: grownSamples(decodeContent), check: decodeContent },
    ]),
    refusal: MalformedBytes,
  },
};

function encodeRecords(records: readonly JournalRecord[]): Uint8Array {
  const writer = new ByteWriter();
  for (const record of records) writeRecord(writer, record);
  return writer.finish();
}

function decodeRecords(bytes: Uint8Array): JournalRecord[] {
  const records: JournalRecord[] = [];
  for (const reader = new ByteReader(bytes); reader.remaining > 0; ) records.push(readRecord(reader));
  return records;
}

function segmentOf(payloads: readonly Uint8Array[]): Buffer {
  const frames = payloads.map((payload, at) => {
    const frame = Buffer.alloc(frameBytes(payload.length));
    frame.set(payload, FRAME_HEADER_BYTES);
    const kind = at === 0 ? 'preamble' : 'records';
    sealFrame(frame, {
      kind,
      group: GROUP_ZERO,
      salt: 7,
      sequence: at + 1,
      incarnation: 1,
      payloadBytes: payload.length,
    });
    return frame;
  });
  return Buffer.concat(frames);
}

function diskWith(content: Uint8Array): MemoryDisk {
  const disk = new MemoryDisk();
  disk.create(PATH, 0, () => disk.write(PATH, 0, [content], assert.ifError));
  disk.settle();
  return disk;
}

/** Images with one row of the table. */
function imagesOf(table: number, decodeRow: (bytes: Uint8Array) => unknown): Buffer[] {
  const key = Buffer.from(ID, 'hex');
  return grownSamples(decodeRow).map((row) =>
    Buffer.of(1, 1, table, 1, key.length, ...key, row.length, ...row, 0, 0),
  );
}

function restore(pieces: readonly Buffer[]): object {
  const rows: unknown[] = [];
  const image = new BackupImage({
    put: (table, key, value) => rows.push(table, Buffer.from(key), Buffer.from(value)),
  });
  for (const piece of pieces) image.write(piece);
  return { facts: image.end(), rows };
}
