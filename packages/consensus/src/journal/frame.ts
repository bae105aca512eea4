/**
 * A frame is the unit of writing: one group commit. It has a header of 40 bytes, followed by the records.
 *
 *   0  u32  magic
 *   4  u8   format version
 *   5  u8   kind: 0 records, 1 preamble of a segment
 *   6  u16  group
 *   8  u32  salt of this journal
 *  12  u32  payload length
 *  16  u64  frame sequence, from 1, without gaps across all segments
 *  24  u32  incarnation that wrote it
 *  28  u32  reserved, 0
 *  32  u32  CRC-32C of the payload
 *  36  u32  CRC-32C of bytes 0 to 36
 *
 * The salt keeps clients from placing bytes in a value that recovery would take for a frame. Without it, the tail of a
 * torn frame could look like a later frame, and the member would refuse to start.
 */

import { ByteWriter } from '../bytes/writer.ts';
import { crc32c } from '../checksum/crc32c.ts';
import type { SnapshotMeta } from '../core/effects.ts';
import { type GroupNumber, NO_TICKET, type Ticket } from '../vocabulary/numbers.ts';
import { JOURNAL_FORMAT_VERSION } from './identity.ts';
import { FRAME_BUFFER_KEPT_BYTES_MAX, FRAME_BYTES_SOFT_MAX, FRAME_PAYLOAD_BYTES_MAX } from './limits.ts';
import { type JournalRecord, writeRecord } from './records.ts';

export const FRAME_HEADER_BYTES = 40;

/** Frames begin at multiples of this, which limits the places where recovery must look for one. */
export const FRAME_ALIGNMENT_BYTES = 8;

/** "SYNJ", read as a little-endian number. */
const FRAME_MAGIC = 0x4a4e5953;

const SEQUENCE_HIGH_UNIT = 0x1_0000_0000;

export type FrameKind = 'records' | 'preamble';

export interface FrameHeader {
  readonly version: number;
  readonly kind: FrameKind;
  readonly group: GroupNumber;
  readonly salt: number;
  readonly sequence: number;
  readonly incarnation: number;
  readonly payloadBytes: number;
  readonly payloadSum: number;
}

/** Bytes that a frame takes in a segment, including the zeros before the next frame. */
export function frameBytes(payloadBytes: number): number {
  const bytes = FRAME_HEADER_BYTES + payloadBytes;
  return Math.ceil(bytes / FRAME_ALIGNMENT_BYTES) * FRAME_ALIGNMENT_BYTES;
}

/** Fills in the first 40 bytes of `frame`. The payload follows them, goes on in `rest`, and is `payloadBytes` long. */
export function sealFrame(
  frame: Uint8Array,
  header: Omit<FrameHeader, 'version' | 'payloadSum'>,
  rest: readonly Uint8Array[] = [],
): void {
  let left = FRAME_HEADER_BYTES + header.payloadBytes;
  let payloadSum = crc32c(frame, FRAME_HEADER_BYTES, Math.min(left, frame.length));
  left -= frame.length;
  for (const piece of rest) {
    payloadSum = crc32c(piece, 0, Math.min(left, piece.length), payloadSum);
    left -= piece.length;
  }
  const view = new DataView(frame.buffer, frame.byteOffset, FRAME_HEADER_BYTES);
  view.setUint32(0, FRAME_MAGIC, true);
  view.setUint8(4, JOURNAL_FORMAT_VERSION);
  view.setUint8(5, header.kind === 'preamble' ? 1 : 0);
  view.setUint16(6, header.group, true);
  view.setUint32(8, header.salt, true);
  view.setUint32(12, header.payloadBytes, true);
  view.setUint32(16, header.sequence % SEQUENCE_HIGH_UNIT, true);
  view.setUint32(20, Math.floor(header.sequence / SEQUENCE_HIGH_UNIT), true);
  view.setUint32(24, header.incarnation, true);
  view.setUint32(28, 0, true);
  view.setUint32(32, payloadSum, true);
  view.setUint32(36, crc32c(frame, 0, 36), true);
}

/** The header at `offset`, or undefined if there is no valid one. Does not check the payload. */
export function readFrameHeader(bytes: Uint8Array, offset: number): FrameHeader | undefined {
  if (offset + FRAME_HEADER_BYTES > bytes.length) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset + offset, FRAME_HEADER_BYTES);
  if (view.getUint32(0, true) !== FRAME_MAGIC) return undefined;
  if (view.getUint32(36, true) !== crc32c(bytes, offset, offset + 36)) return undefined;
  const payloadBytes = view.getUint32(12, true);
  if (payloadBytes > FRAME_PAYLOAD_BYTES_MAX) return undefined;
  return {
    version: view.getUint8(4),
    kind: view.getUint8(5) === 1 ? 'preamble' : 'records',
    group: view.getUint16(6, true) as GroupNumber,
    salt: view.getUint32(8, true),
    sequence: view.getUint32(16, true) + view.getUint32(20, true) * SEQUENCE_HIGH_UNIT,
    incarnation: view.getUint32(24, true),
    payloadBytes,
    payloadSum: view.getUint32(32, true),
  };
}

/** Whether the payload of the frame at `offset` is complete and unchanged. */
export function payloadIsSound(bytes: Uint8Array, offset: number, header: FrameHeader): boolean {
  const from = offset + FRAME_HEADER_BYTES;
  const to = from + header.payloadBytes;
  return to <= bytes.length && crc32c(bytes, from, to) === header.payloadSum;
}

const ROOM_FOR_HEADER = new Uint8Array(FRAME_HEADER_BYTES);

export interface FrameStamp {
  readonly kind: FrameKind;
  readonly group: GroupNumber;
  readonly salt: number;
  readonly sequence: number;
  readonly incarnation: number;
}

/** A frame that is being filled. Records are encoded once, after the room for the header. */
export class FrameBuffer {
  private writer = new ByteWriter();
  /** The highest ticket of any record in the frame, or 0. */
  ticket: Ticket = NO_TICKET;
  /** The highest entry index in the frame, or 0. */
  highestIndex = 0;
  /** The last hard state in the frame. Preambles repeat it once this frame is durable. */
  hardState: Uint8Array | undefined;
  /** The last snapshot or trim record in the frame. Preambles repeat it too. */
  base: SnapshotMeta | undefined;

  constructor() {
    this.writer.raw(ROOM_FOR_HEADER);
  }

  get isFull(): boolean {
    return this.writer.length >= FRAME_BYTES_SOFT_MAX;
  }

  /** Bytes that the sealed frame takes in a segment. */
  get sealedBytes(): number {
    return Math.ceil(this.writer.length / FRAME_ALIGNMENT_BYTES) * FRAME_ALIGNMENT_BYTES;
  }

  add(record: JournalRecord): void {
    writeRecord(this.writer, record);
    switch (record.kind) {
      case 'entry':
        if (record.entry.index > this.highestIndex) this.highestIndex = record.entry.index;
        return;
      case 'hardState':
        this.hardState = record.state;
        return;
      case 'snapshot':
      case 'trim':
        if (record.meta.index >= (this.base?.index ?? 0)) this.base = record.meta;
        return;
      case 'identity':
      case 'boot':
        return;
    }
  }

  /** The complete frame with padding. The first piece has the header. Valid until `reset`. */
  seal({ kind, group, salt, sequence, incarnation }: FrameStamp): Uint8Array[] {
    const payloadBytes = this.writer.length - FRAME_HEADER_BYTES;
    while (this.writer.length % FRAME_ALIGNMENT_BYTES !== 0) this.writer.u8(0);
    const pieces = this.writer.pieces();
    sealFrame(pieces[0]!, { kind, group, salt, sequence, incarnation, payloadBytes }, pieces.slice(1));
    return pieces;
  }

  /** Empties the buffer. Keeps its memory unless that grew too large. */
  reset(): void {
    if (this.writer.length > FRAME_BUFFER_KEPT_BYTES_MAX) this.writer = new ByteWriter();
    else this.writer.reset();
    this.writer.raw(ROOM_FOR_HEADER);
    this.ticket = NO_TICKET;
    this.highestIndex = 0;
    this.hardState = undefined;
    this.base = undefined;
  }
}
