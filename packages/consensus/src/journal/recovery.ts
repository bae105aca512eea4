/**
 * Reads a journal back. Distinguishes a torn tail, which is dropped, from damage, which is refused (pitfall 29). Reads
 * only; open.ts overwrites the tail.
 *
 * Frame n+1 is written only after frame n is durable. So an invalid frame was once durable, and damaged since, if a
 * valid header with a later sequence follows it, or if a later segment begins with a higher sequence. An invalid frame
 * with nothing after it may never have been durable, and then nothing that waits for it was released. A damaged last
 * frame looks like a torn one: see docs/internals/spec/durability.md.
 */
import { MalformedBytes } from '../bytes/malformed.ts';
import { ByteReader } from '../bytes/reader.ts';
import type { RecoveredLog } from '../core/core.ts';
import type { SnapshotMeta } from '../core/effects.ts';
import type { Disk } from '../core/ports.ts';
import { unreachable } from '../vocabulary/assert.ts';
import type { Entry } from '../vocabulary/entry.ts';
import { epoch, GROUP_ZERO, type GroupNumber, type LogIndex, NO_INDEX } from '../vocabulary/numbers.ts';
import {
  FRAME_ALIGNMENT_BYTES,
  FRAME_HEADER_BYTES,
  type FrameHeader,
  frameBytes,
  payloadIsSound,
  readFrameHeader,
} from './frame.ts';
import { JOURNAL_FORMAT_VERSION, type JournalIdentity } from './identity.ts';
import type { JournalError } from './journal-error.ts';
import { SEGMENT_BYTES_MAX } from './limits.ts';
import { type JournalRecord, readRecord } from './records.ts';
import { JOURNAL_DIRECTORY, segmentFirstSequence, segmentPath } from './segment-name.ts';

export interface RecoveredSegment {
  readonly path: string;
  readonly sizeBytes: number;
  /** The highest entry index in the segment, or 0. */
  readonly highestIndex: number;
}

export interface RecoveredJournal {
  readonly state: RecoveredState;
  /** In order; writing continues in the last one. Empty if there is no journal yet. */
  readonly segments: readonly RecoveredSegment[];
  /** Offset of the next frame in the last segment. */
  readonly endOffset: number;
  /** The last valid frame, which ends at `endOffset`. Empty if there is no journal yet. */
  readonly lastFrame: Uint8Array;
  readonly nextSequence: number;
  readonly salt: number;
  /** Length of the torn tail: from `endOffset` to the last byte that is not zero. */
  readonly tornBytes: number;
}

export type RecoveryResult =
  | { readonly ok: true; readonly journal: RecoveredJournal }
  | { readonly ok: false; readonly error: JournalError };

/** The valid frames from the start of one segment. */
interface SegmentScan {
  readonly payloads: readonly { readonly offset: number; readonly length: number }[];
  readonly endOffset: number;
  readonly nextSequence: number;
  readonly salt: number;
}

export function recoverJournal(disk: Disk, group: GroupNumber = GROUP_ZERO): RecoveryResult {
  const firstSequences = disk
    .list(JOURNAL_DIRECTORY)
    .map((name) => segmentFirstSequence(name, group))
    .filter((sequence) => sequence !== undefined)
    .sort((a, b) => a - b);
  const state = new RecoveredState();
  const segments: RecoveredSegment[] = [];
  let salt: number | undefined;
  let endOffset = 0;
  let lastFrame: Uint8Array = new Uint8Array(0);
  let nextSequence = 1;
  let tornBytes = 0;
  for (const [position, firstSequence] of firstSequences.entries()) {
    const path = segmentPath(firstSequence, group);
    const previous = segments.at(-1);
    if (previous !== undefined && firstSequence !== nextSequence)
      return damaged(
        previous.path,
        endOffset,
        `frame ${nextSequence} is missing or unsound, and ${path} shows that it was durable`,
      );
    const sizeBytes = disk.size(path) ?? 0;
    if (sizeBytes > SEGMENT_BYTES_MAX) return damaged(path, 0, `no segment has ${sizeBytes} bytes`);
    const bytes = disk.read(path, 0, sizeBytes);
    const found = readFrameHeader(bytes, 0)?.group ?? group;
    if (found !== group) return { ok: false, error: { kind: 'wrongGroup', path, found, expected: group } };
    const scan = scanSegment(bytes, firstSequence, salt);
    // A frame of a newer version must not be mistaken for a torn tail, which would be overwritten.
    const version = readFrameHeader(bytes, scan.endOffset)?.version ?? JOURNAL_FORMAT_VERSION;
    if (version !== JOURNAL_FORMAT_VERSION)
      return { ok: false, error: { kind: 'unsupportedVersion', path, version } };
    if (scan.payloads.length === 0)
      return damaged(path, 0, 'the preamble, without which no segment is ever named, is unsound');
    salt = scan.salt;
    endOffset = scan.endOffset;
    nextSequence = scan.nextSequence;
    if (position === firstSequences.length - 1) {
      const usedBytes = lastNonZero(bytes) + 1;
      const later = findLaterFrame(bytes, { from: endOffset, to: usedBytes }, nextSequence, salt);
      if (later !== undefined)
        return damaged(
          path,
          endOffset,
          `frame ${nextSequence} is unsound, and frame ${later.sequence} after it shows that it was durable`,
        );
      tornBytes = usedBytes - endOffset;
    }
    // Entries are views of these bytes. Copy the used part of a mostly empty segment, so that they do not keep all of
    // it in memory.
    const kept = endOffset * 2 < bytes.length ? bytes.slice(0, endOffset) : bytes;
    lastFrame = kept.subarray(scan.payloads.at(-1)!.offset - FRAME_HEADER_BYTES, endOffset);
    const replayed = replay(kept, scan, state, path);
    if (!replayed.ok) return replayed;
    segments.push({ path, sizeBytes: bytes.length, highestIndex: replayed.highestIndex });
  }
  return {
    ok: true,
    journal: {
      state,
      segments,
      endOffset,
      lastFrame,
      nextSequence,
      salt: salt ?? 0,
      tornBytes: Math.max(0, tornBytes),
    },
  };
}

function damaged(
  path: string,
  offset: number,
  detail: string,
): { readonly ok: false; readonly error: JournalError } {
  return { ok: false, error: { kind: 'damaged', path, offset, detail } };
}

/** If `salt` is undefined, the first frame determines it. */
function scanSegment(bytes: Uint8Array, firstSequence: number, salt: number | undefined): SegmentScan {
  const payloads: { offset: number; length: number }[] = [];
  let offset = 0;
  let sequence = firstSequence;
  for (;;) {
    const header = readFrameHeader(bytes, offset);
    if (header === undefined || header.sequence !== sequence || header.version !== JOURNAL_FORMAT_VERSION)
      break;
    if (header.salt !== (salt ?? header.salt) || !payloadIsSound(bytes, offset, header)) break;
    if (sequence === firstSequence && header.kind !== 'preamble') break;
    salt = header.salt;
    payloads.push({ offset: offset + FRAME_HEADER_BYTES, length: header.payloadBytes });
    offset += frameBytes(header.payloadBytes);
    sequence++;
  }
  return { payloads, endOffset: offset, nextSequence: sequence, salt: salt ?? 0 };
}

/** The first valid header of this journal in this range whose sequence is above `unsound`. */
function findLaterFrame(
  bytes: Uint8Array,
  { from, to }: { readonly from: number; readonly to: number },
  unsound: number,
  salt: number,
): FrameHeader | undefined {
  for (
    let offset = from;
    offset < to && offset + FRAME_HEADER_BYTES <= bytes.length;
    offset += FRAME_ALIGNMENT_BYTES
  ) {
    if (bytes[offset] === 0) continue;
    const header = readFrameHeader(bytes, offset);
    if (header !== undefined && header.salt === salt && header.sequence > unsound) return header;
  }
  return undefined;
}

/** Offset of the last byte that is not zero, or -1. Compares whole words, since most of a segment is zeros. */
function lastNonZero(bytes: Uint8Array): number {
  let at = bytes.length - 1;
  if ((bytes.byteOffset + bytes.length) % 4 === 0) {
    const words = new Uint32Array(bytes.buffer, bytes.byteOffset + (bytes.length % 4), bytes.length >> 2);
    let word = words.length - 1;
    while (word >= 0 && words[word] === 0) word--;
    at -= 4 * (words.length - 1 - word);
  }
  while (at >= 0 && bytes[at] === 0) at--;
  return at;
}

function replay(
  bytes: Uint8Array,
  scan: SegmentScan,
  state: RecoveredState,
  path: string,
):
  | { readonly ok: true; readonly highestIndex: number }
  | { readonly ok: false; readonly error: JournalError } {
  let highestIndex = 0;
  for (const { offset, length } of scan.payloads) {
    const reader = new ByteReader(bytes.subarray(offset, offset + length));
    try {
      while (reader.remaining > 0) {
        const record = readRecord(reader);
        if (record.kind === 'entry') highestIndex = Math.max(highestIndex, record.entry.index);
        state.take(record);
      }
    } catch (error) {
      if (!(error instanceof MalformedBytes)) throw error;
      return damaged(
        path,
        offset + reader.offset,
        `a record with a right checksum is malformed: ${error.message}`,
      );
    }
  }
  return { ok: true, highestIndex };
}

/** Replays records in the order in which they were written, and keeps what still counts. */
export class RecoveredState {
  /** From the preambles, which all contain the same identity. */
  identity: JournalIdentity | undefined;
  /** The last start of this member that became durable. Never falls. */
  incarnation = 0;
  hardState: Uint8Array | undefined;
  /** The snapshot or trim record after which the log begins. Undefined at the genesis. Its index never falls. */
  base: SnapshotMeta | undefined;
  private entries: Entry[] = [];

  take(record: JournalRecord): void {
    switch (record.kind) {
      case 'entry':
        if (this.identity?.protocol === 'raft') this.cutFrom(record.entry.index);
        this.entries.push(record.entry);
        return;
      case 'hardState':
        this.hardState = record.state;
        return;
      case 'snapshot':
        this.base = record.meta;
        // Paxos keeps accepted slots, whatever is known about the slots below them (P4).
        this.entries =
          this.identity?.protocol === 'raft'
            ? []
            : this.entries.filter((entry) => entry.index > record.meta.index);
        return;
      case 'trim':
        if (record.meta.index >= (this.base?.index ?? NO_INDEX)) this.base = record.meta;
        return;
      case 'identity':
        this.identity = record.identity;
        return;
      case 'boot':
        this.incarnation = Math.max(this.incarnation, record.incarnation);
        return;
      default:
        unreachable(record);
    }
  }

  /**
   * Raft writes an index again after cutting its log there. The cut must happen here rather than in the core: the entry
   * that implies it may lie below the base and be dropped, and then the entries that it cut would come back.
   */
  private cutFrom(index: LogIndex): void {
    for (
      let last = this.entries.at(-1);
      last !== undefined && last.index >= index;
      last = this.entries.at(-1)
    )
      this.entries.pop();
  }

  log(identity: JournalIdentity): RecoveredLog {
    const snapshot = this.base ?? {
      index: NO_INDEX,
      epoch: epoch(0),
      membership: identity.foundingMembership,
    };
    return {
      hardState: this.hardState,
      snapshot,
      entries: this.entries.filter((entry) => entry.index > snapshot.index),
    };
  }
}
