/**
 * Writes protobuf messages one after the other into large buffers and returns each as a view, so a small answer needs
 * no allocation of its own. The `…Field` methods leave out default values, as protobuf 3 requires. Knows no message.
 */
import type { LeaseId } from '@synod/coordination/state/values.ts';
import { LENGTH_DELIMITED, tag, VARINT } from './wire-type.ts';

const SLAB_BYTES = 64 * 1024;
/** Room for the small fields behind a large value. Without it, they would double the value's buffer. */
const SPARE_BYTES = 1024;
/** A large message is copied if it fills less of its buffer. A view would keep the whole buffer alive. */
const FILLED_SHARE_MIN = 7 / 8;
/** The longest varint, and so the longest tag. */
const VARINT_BYTES_MAX = 10;
const TWO_32 = 2 ** 32;

export class ProtobufWriter {
  private slab: Buffer = Buffer.allocUnsafeSlow(SLAB_BYTES);
  /** Where the current message begins. */
  private start = 0;
  private position = 0;

  /** Bytes of the current message so far. */
  get length(): number {
    return this.position - this.start;
  }

  /** Returns the message, and begins the next one. */
  finish(): Buffer {
    const message = this.slab.subarray(this.start, this.position);
    if (message.length > SLAB_BYTES && message.length < FILLED_SHARE_MIN * this.slab.length) {
      this.discard();
      return Buffer.from(message);
    }
    this.start = this.position;
    return message;
  }

  /** Discards what was written of the current message. */
  discard(): void {
    this.position = this.start;
  }

  boolField(field: number, value: boolean): void {
    if (!value) return;
    this.reserve(VARINT_BYTES_MAX + 1);
    this.putVarint(tag(field, VARINT));
    this.slab[this.position++] = 1;
  }

  /** Writes a safe integer to an int64, uint64 or enum field; 0 is left out. */
  int64Field(field: number, value: number): void {
    if (value !== 0) this.int64Element(field, value);
  }

  /** Like `int64Field`, for an element of a list: 0 is written, too. */
  int64Element(field: number, value: number): void {
    this.reserve(2 * VARINT_BYTES_MAX);
    this.putVarint(tag(field, VARINT));
    if (value < 0) this.putNegative(value);
    else this.putVarint(value);
  }

  /** A 64-bit id of 16 hex digits; 0 and '' are left out. */
  idField(field: number, id: string | LeaseId): void {
    if (id === '' || id === ZERO_ID) return;
    this.reserve(2 * VARINT_BYTES_MAX);
    this.putVarint(tag(field, VARINT));
    this.putHalves(Number.parseInt(id.slice(8), 16), Number.parseInt(id.slice(0, 8), 16));
  }

  bytesField(field: number, value: Uint8Array): void {
    if (value.length === 0) return;
    this.bytesElement(field, value);
  }

  /** Writes a bytes field from a string with one character for each byte. */
  latin1Field(field: number, value: string): void {
    if (value.length === 0) return;
    this.latin1Element(field, value);
  }

  textField(field: number, value: string): void {
    if (value.length === 0) return;
    this.textElement(field, value);
  }

  /** Like the field methods, for elements of a list: the default is written, too. */
  bytesElement(field: number, value: Uint8Array): void {
    this.reserve(2 * VARINT_BYTES_MAX + value.length);
    this.putVarint(tag(field, LENGTH_DELIMITED));
    this.putVarint(value.length);
    this.slab.set(value, this.position);
    this.position += value.length;
  }

  latin1Element(field: number, value: string): void {
    const length = value.length;
    this.reserve(2 * VARINT_BYTES_MAX + length);
    this.putVarint(tag(field, LENGTH_DELIMITED));
    this.putVarint(length);
    // For short strings, a call into the platform costs more than copying in JavaScript.
    if (length > 24) this.slab.write(value, this.position, length, 'latin1');
    else for (let i = 0; i < length; i++) this.slab[this.position + i] = value.charCodeAt(i);
    this.position += length;
  }

  textElement(field: number, value: string): void {
    this.bytesElement(field, Buffer.from(value, 'utf8'));
  }

  /** Writes the head of a message field of known size, and makes room for the message. */
  messageHead(field: number, sizeBytes: number): void {
    this.reserve(2 * VARINT_BYTES_MAX + sizeBytes);
    this.messageLength(field, sizeBytes);
  }

  /** Writes only the head. The message itself comes from elsewhere. */
  messageLength(field: number, sizeBytes: number): void {
    this.reserve(2 * VARINT_BYTES_MAX);
    this.putVarint(tag(field, LENGTH_DELIMITED));
    this.putVarint(sizeBytes);
  }

  /** Begins a message field of unknown size. Pass the result to `end`. */
  begin(field: number): number {
    this.reserve(VARINT_BYTES_MAX + 1);
    this.putVarint(tag(field, LENGTH_DELIMITED));
    // One byte is reserved for the length. `end` moves the body if that is not enough.
    this.position++;
    return this.position - this.start;
  }

  end(bodyOffset: number): void {
    const size = this.length - bodyOffset;
    const extra = varintSize(size) - 1;
    if (extra > 0) {
      this.reserve(extra);
      const body = this.start + bodyOffset;
      this.slab.copyWithin(body + extra, body, this.position);
    }
    const end = this.position + extra;
    this.position = this.start + bodyOffset - 1;
    this.putVarint(size);
    this.position = end;
  }

  /** Writes bytes that are already encoded. */
  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.slab.set(bytes, this.position);
    this.position += bytes.length;
  }

  private reserve(more: number): void {
    if (this.position + more <= this.slab.length) return;
    const written = this.position - this.start;
    // A message that exceeds the buffer moves to a new one. One that is larger than a buffer gets its own, which
    // doubles.
    const grown = Buffer.allocUnsafeSlow(Math.max(SLAB_BYTES, 2 * written, written + more + SPARE_BYTES));
    this.slab.copy(grown, 0, this.start, this.position);
    this.slab = grown;
    this.start = 0;
    this.position = written;
  }

  private putVarint(value: number): void {
    const slab = this.slab;
    let position = this.position;
    while (value >= 0x80) {
      slab[position++] = (value % 0x80) | 0x80;
      value = value < TWO_32 ? value >>> 7 : Math.floor(value / 0x80);
    }
    slab[position++] = value;
    this.position = position;
  }

  /** Two's complement in 64 bits, which always takes ten bytes. */
  private putNegative(value: number): void {
    const high = Math.floor(value / TWO_32);
    this.putHalves(value - high * TWO_32, high >>> 0);
  }

  /** The two halves of a 64-bit number, each from 0 to 2^32 − 1. */
  private putHalves(low: number, high: number): void {
    const slab = this.slab;
    let position = this.position;
    while (high !== 0 || low >= 0x80) {
      slab[position++] = (low & 0x7f) | 0x80;
      low = ((low >>> 7) | (high << 25)) >>> 0;
      high >>>= 7;
    }
    slab[position++] = low;
    this.position = position;
  }
}

const ZERO_ID = '0000000000000000';

/** The encoded length of a varint. */
export function varintSize(value: number): number {
  if (value < 0) return VARINT_BYTES_MAX;
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  if (value < 0x1000_0000) return 4;
  let size = 5;
  for (let rest = Math.floor(value / 2 ** 35); rest > 0; rest = Math.floor(rest / 0x80)) size++;
  return size;
}

/** The encoded length of a 64-bit id of 16 hex digits; '' stands for 0. */
export function idSize(id: string): number {
  if (id === '') return 1;
  const high = Number.parseInt(id.slice(0, 8), 16);
  if (high < 2 ** 21) return varintSize(high * TWO_32 + Number.parseInt(id.slice(8), 16));
  // Doubles are not exact above 2^53, but here the position of the highest bit decides.
  return Math.ceil((64 - Math.clz32(high)) / 7);
}
