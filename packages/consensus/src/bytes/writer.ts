/**
 * Builds bytes in a growing buffer. Has the few encodings of our own formats: little-endian integers and LEB128
 * varints.
 */
import { assert } from '../vocabulary/assert.ts';

const FIRST_CAPACITY_BYTES = 256;

/**
 * Small writers share blocks, because a separate allocation costs more than everything they write. Any piece keeps its
 * whole block alive, so bytes that are larger than this or kept for long should not share one.
 */
const BLOCK_BYTES = 32 * 1024;
const SHARED_CAPACITY_BYTES_MAX = 2 * 1024;

/** Below this size `refer` copies the bytes. A separate piece would cost more than the copy. */
const REFERRED_BYTES_MIN = 16 * 1024;

/** The room that `refer` takes in a writer for these bytes, without their length. */
export function roomToRefer({ length }: Uint8Array): number {
  return length < REFERRED_BYTES_MIN ? length : 0;
}

export function lengthOfAll(pieces: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const { length } of pieces) bytes += length;
  return bytes;
}

/** A single piece is not copied. */
export function joined(pieces: readonly Uint8Array[]): Uint8Array {
  if (pieces.length === 1) return pieces[0]!;
  const writer = new ByteWriter(lengthOfAll(pieces));
  for (const piece of pieces) writer.raw(piece);
  return writer.finish();
}

let block = new Uint8Array(BLOCK_BYTES);
/** Bytes of the current block that are taken. They are never given back. */
let blockTaken = 0;

export class ByteWriter {
  /** A shared block, or this writer's own. */
  private buffer: Uint8Array = block;
  /** This writer's part of the buffer: its first byte, the next byte to write, and its end. */
  private start = 0;
  private position = 0;
  private end = 0;
  /** Bytes that were not copied, each with the number of copied bytes before it. */
  private referred: { readonly at: number; readonly bytes: Uint8Array }[] | undefined = undefined;
  private referredBytes = 0;

  constructor(capacityBytes: number = FIRST_CAPACITY_BYTES) {
    this.allocate(capacityBytes);
  }

  /** Continues in new, empty memory. */
  private allocate(capacityBytes: number): void {
    if (capacityBytes > SHARED_CAPACITY_BYTES_MAX) {
      this.buffer = new Uint8Array(capacityBytes);
      this.start = 0;
    } else {
      if (blockTaken + capacityBytes > BLOCK_BYTES) {
        block = new Uint8Array(BLOCK_BYTES);
        blockTaken = 0;
      }
      this.buffer = block;
      this.start = blockTaken;
      blockTaken += capacityBytes;
    }
    this.position = this.start;
    this.end = this.start + capacityBytes;
  }

  /** Bytes written so far. */
  get length(): number {
    return this.position - this.start + this.referredBytes;
  }

  /** Makes room for `more` bytes. */
  private reserve(more: number): void {
    if (this.position + more > this.end) this.grow(more);
  }

  private grow(more: number): void {
    const written = this.copied();
    // With room to spare, the few bytes that follow a large value do not copy it again.
    this.allocate(Math.max(written.length + more + FIRST_CAPACITY_BYTES, written.length * 2));
    this.buffer.set(written, this.start);
    this.position += written.length;
  }

  u8(value: number): void {
    this.reserve(1);
    this.buffer[this.position++] = value;
  }

  u32(value: number): void {
    this.reserve(4);
    this.storeU32(this.position, value);
    this.position += 4;
  }

  /** A safe integer from 0, as a varint of at most eight bytes. */
  varint(value: number): void {
    // Build the message only on failure: this runs several times an entry.
    if (!(value >= 0 && Number.isSafeInteger(value)))
      assert(false, `a varint is a safe integer from 0, not ${value}`);
    this.reserve(8);
    while (value >= 0x80) {
      this.buffer[this.position++] = (value & 0x7f) | 0x80;
      value = Math.floor(value / 0x80);
    }
    this.buffer[this.position++] = value;
  }

  /** Appends bytes without their length. */
  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.buffer.set(bytes, this.position);
    this.position += bytes.length;
  }

  /** Appends the length, then the bytes. */
  bytes(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.raw(bytes);
  }

  /** As `bytes`, but large ones are not copied. They must not change while the writer or its pieces are in use. */
  refer(bytes: Uint8Array): void {
    this.varint(bytes.length);
    if (bytes.length < REFERRED_BYTES_MIN) this.raw(bytes);
    else {
      this.referred ??= [];
      this.referred.push({ at: this.position - this.start, bytes });
      this.referredBytes += bytes.length;
    }
  }

  /** Appends the length, then one byte per character. All characters must be below 256. */
  latin1(text: string): void {
    this.varint(text.length);
    this.reserve(text.length);
    for (let i = 0; i < text.length; i++) this.buffer[this.position++] = text.charCodeAt(i);
  }

  /** Overwrites four bytes written before, for lengths and checksums known only at the end. */
  patchU32(offset: number, value: number): void {
    assert(offset + 4 <= (this.referred?.[0]?.at ?? this.length), 'a patch lies within what was written');
    this.storeU32(this.start + offset, value);
  }

  /** Starts again in the same buffer. This overwrites what `finish` returned before. */
  reset(): void {
    this.referred = undefined;
    this.referredBytes = 0;
    this.position = this.start;
  }

  /** The bytes written. Do not use the writer afterwards, except after `reset`. */
  finish(): Uint8Array {
    return this.referred === undefined ? this.copied() : joined(this.pieces());
  }

  /** As `finish`, without copying what `refer` has taken. */
  pieces(): Uint8Array[] {
    const copied = this.copied();
    if (this.referred === undefined) return [copied];
    const pieces: Uint8Array[] = [];
    let from = 0;
    for (const { at, bytes } of this.referred) {
      pieces.push(copied.subarray(from, at), bytes);
      from = at;
    }
    if (from < copied.length) pieces.push(copied.subarray(from));
    return pieces;
  }

  private copied(): Uint8Array {
    return this.buffer.subarray(this.start, this.position);
  }

  private storeU32(at: number, value: number): void {
    this.buffer[at] = value;
    this.buffer[at + 1] = value >>> 8;
    this.buffer[at + 2] = value >>> 16;
    this.buffer[at + 3] = value >>> 24;
  }
}
