/**
 * Reads what ByteWriter wrote. The bytes are untrusted: every method throws MalformedBytes instead of reading past the
 * end.
 */
import { MalformedBytes } from './malformed.ts';

export class ByteReader {
  private readonly buffer: Uint8Array;
  offset = 0;

  constructor(buffer: Uint8Array) {
    this.buffer = buffer;
  }

  get remaining(): number {
    return this.buffer.length - this.offset;
  }

  private need(count: number): void {
    if (this.remaining < count)
      throw new MalformedBytes(`${count} bytes expected at offset ${this.offset}, ${this.remaining} left`);
  }

  u8(): number {
    this.need(1);
    return this.buffer[this.offset++]!;
  }

  u32(): number {
    this.need(4);
    const { buffer, offset } = this;
    this.offset += 4;
    return (
      (buffer[offset]! |
        (buffer[offset + 1]! << 8) |
        (buffer[offset + 2]! << 16) |
        (buffer[offset + 3]! << 24)) >>>
      0
    );
  }

  /** A safe integer from 0. */
  varint(): number {
    let value = 0;
    let scale = 1;
    for (let i = 0; i < 8; i++) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) {
        if (!Number.isSafeInteger(value)) throw new MalformedBytes('a number past 2^53');
        return value;
      }
      scale *= 0x80;
    }
    throw new MalformedBytes('a varint longer than eight bytes');
  }

  /** The next `count` bytes, as a view on the buffer. */
  raw(count: number): Uint8Array {
    this.need(count);
    const bytes = this.buffer.subarray(this.offset, this.offset + count);
    this.offset += count;
    return bytes;
  }

  bytes(): Uint8Array {
    return this.raw(this.varint());
  }

  /** Skips what `bytes` or `latin1` would return. */
  skipBytes(): void {
    const count = this.varint();
    this.need(count);
    this.offset += count;
  }

  latin1(): string {
    const count = this.varint();
    this.need(count);
    this.offset += count;
    return latin1Of(this.buffer, this.offset - count, this.offset);
  }

  /** Checks that everything was read. @throws MalformedBytes */
  end(): void {
    if (this.remaining !== 0) throw new MalformedBytes(`${this.remaining} bytes too many`);
  }
}

const CHUNK = 4096;

/** Room for the character codes of a short text, by its length. Up to 32 bytes this is faster than a call into the platform. */
const SHORT_TEXTS = Array.from({ length: 33 }, (_, length) => Array.from({ length }, () => 0));

/** The platform's decoder, if it has one. Set once, when the process starts. */
let platformDecode: ((bytes: Uint8Array) => string) | undefined;

/** Makes `latin1Decode` use a decoder of the platform, which is several times faster for long keys. */
export function useLatin1Decoder(decode: (bytes: Uint8Array) => string): void {
  platformDecode = decode;
}

/** Decodes bytes to a string with one character per byte. Such strings hash and compare faster than bytes. */
export function latin1Decode(bytes: Uint8Array): string {
  return latin1Of(bytes, 0, bytes.length);
}

/** As `latin1Decode` of a part. A short one needs no view. */
export function latin1Of(all: Uint8Array, from: number, to: number): string {
  const codes = SHORT_TEXTS[to - from];
  if (codes !== undefined) {
    for (let i = 0; i < codes.length; i++) codes[i] = all[from + i]!;
    return String.fromCharCode(...codes);
  }
  const bytes = to - from === all.length ? all : all.subarray(from, to);
  if (platformDecode !== undefined) return platformDecode(bytes);
  if (bytes.length <= CHUNK) return String.fromCharCode.apply(undefined, bytes as unknown as number[]);
  let text = '';
  for (let i = 0; i < bytes.length; i += CHUNK) text += latin1Decode(bytes.subarray(i, i + CHUNK));
  return text;
}

/** The inverse of latin1Decode. */
export function latin1Encode(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}
