/**
 * CRC-32C (Castagnoli, RFC 3720 appendix B.4), the checksum of everything on disk. Processes 16 bytes a step with
 * 16 tables of 256 entries ("slicing by 16"), because pure packages have no native implementation.
 */

/** The polynomial 0x1edc6f41 with its bits reversed. */
const REVERSED_POLYNOMIAL = 0x82f63b78;

const SLICES = 16;

/** For fewer bytes, a view costs more than it saves. */
const SLICED_BYTES_MIN = 96;

/** TABLES[256 * k + b]: the effect of byte b when k further bytes follow it. */
const TABLES = makeTables();

function makeTables(): Int32Array {
  const tables = new Int32Array(256 * SLICES);
  for (let byte = 0; byte < 256; byte++) {
    let remainder = byte;
    for (let bit = 0; bit < 8; bit++)
      remainder = remainder & 1 ? (remainder >>> 1) ^ REVERSED_POLYNOMIAL : remainder >>> 1;
    tables[byte] = remainder;
  }
  for (let at = 256; at < tables.length; at++) {
    const shorter = tables[at - 256]!;
    tables[at] = (shorter >>> 8) ^ tables[shorter & 0xff]!;
  }
  return tables;
}

/** The platform's implementation for long runs, if it has one. Set once, when the process starts. */
let platformSum: ((bytes: Uint8Array, previous: number) => number) | undefined;
let platformBytesMin = 0;

/** Makes `crc32c` use a faster implementation for runs of at least `bytesMin` bytes. */
export function useCrc32c(sum: (bytes: Uint8Array, previous: number) => number, bytesMin: number): void {
  platformSum = sum;
  platformBytesMin = bytesMin;
}

/**
 * The checksum of `bytes[from, to)` as an unsigned 32-bit number. `previous` is the checksum of the bytes before, so
 * that a long run can be summed in pieces: crc32c(b, 0, n, crc32c(a)) is the checksum of a followed by b.
 */
export function crc32c(bytes: Uint8Array, from = 0, to: number = bytes.length, previous = 0): number {
  if (to - from >= platformBytesMin && platformSum !== undefined)
    return platformSum(bytes.subarray(from, to), previous);
  let sum = ~previous;
  let at = from;
  if (to - from >= SLICED_BYTES_MIN) {
    const words = new DataView(bytes.buffer, bytes.byteOffset, to);
    for (; at + SLICES <= to; at += SLICES)
      sum =
        effectOf(sum ^ words.getInt32(at, true), 12) ^
        effectOf(words.getInt32(at + 4, true), 8) ^
        effectOf(words.getInt32(at + 8, true), 4) ^
        effectOf(words.getInt32(at + 12, true), 0);
  }
  for (; at < to; at++) sum = (sum >>> 8) ^ TABLES[(sum ^ bytes[at]!) & 0xff]!;
  return ~sum >>> 0;
}

/** The effect of four bytes when `following` further bytes come after them. */
function effectOf(word: number, following: number): number {
  const table = 256 * following;
  return (
    TABLES[table + 768 + (word & 0xff)]! ^
    TABLES[table + 512 + ((word >>> 8) & 0xff)]! ^
    TABLES[table + 256 + ((word >>> 16) & 0xff)]! ^
    TABLES[table + (word >>> 24)]!
  );
}

/** The checksum of two runs together, from the checksums of both. It does not read their bytes again. */
export function joinCrc32c(first: number, second: number, secondBytes: number): number {
  let shifted = first;
  // Appending a byte multiplies by x^8. The highest bit stands for x^0.
  for (let power = 1 << 23, left = secondBytes; left > 0; left >>>= 1, power = multiply(power, power))
    if (left & 1) shifted = multiply(shifted, power);
  return (shifted ^ second) >>> 0;
}

/** Modulo the polynomial. */
function multiply(one: number, other: number): number {
  let product = 0;
  for (let terms = one | 0, shifted = other | 0; terms !== 0; terms <<= 1) {
    product ^= shifted & (terms >> 31);
    shifted = (shifted >>> 1) ^ (REVERSED_POLYNOMIAL & -(shifted & 1));
  }
  return product;
}
