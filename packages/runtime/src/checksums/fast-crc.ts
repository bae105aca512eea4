/**
 * CRC-32 and CRC-32C of long runs in less time than by tables, with the same results.
 *
 * Adding a multiple of its polynomial to a message does not change the CRC. Both polynomials have a multiple with very few terms,
 * and squaring one only spreads its terms. So the first 16 bytes of a message can be removed by XOR into a few later places. That is
 * repeated until some kilobytes are left for the tables. See Sam Russell, "Chorba: A novel CRC32 implementation", 2024.
 */
import { crc32 as crc32ByTables } from 'node:zlib';
import { crc32c, useCrc32c } from '@synod/consensus/checksum/crc32c.ts';
import { compileFoldLoop, FOLD_WORD_BYTES } from './fold-loop.ts';

type Crc = (bytes: Uint8Array, previous: number) => number;

/** The exponents of a multiple of each polynomial, highest first. */
const MULTIPLES = { crc32: [300, 155, 117, 89, 0], crc32c: [209, 144, 54, 39, 14, 0] } as const;
const FOLDED_BYTES_MIN = 12 * 1024;
/** Fits into the processor's first cache. */
const WINDOW_BYTES = 28 * 1024;
/** As `previous`, this begins with an empty register. */
const NO_PRESET = 0xffff_ffff;

const foldedCrc32 = folding(MULTIPLES.crc32, crc32ByTables) ?? crc32ByTables;
const foldedCrc32c = folding(MULTIPLES.crc32c, (bytes, previous) => crc32c(bytes, 0, bytes.length, previous));
if (foldedCrc32c !== undefined) useCrc32c(foldedCrc32c, FOLDED_BYTES_MIN);

/** As `crc32` of zlib. */
export function crc32(bytes: Uint8Array, previous = 0): number {
  return bytes.length < FOLDED_BYTES_MIN ? crc32ByTables(bytes, previous) : foldedCrc32(bytes, previous);
}

function folding([degree, ...lower]: readonly [number, ...number[]], byTables: Crc): Crc | undefined {
  const loop = compileFoldLoop(lower.map((exponent) => (degree - exponent) * FOLD_WORD_BYTES));
  if (loop === undefined) return undefined;
  const { memory, fold } = loop;
  return (bytes, previous) => {
    let kept = 0;
    for (let at = 0; at < bytes.length; ) {
      const piece = bytes.subarray(at, at + WINDOW_BYTES - kept);
      memory.set(piece, kept);
      if (at === 0) memory.writeInt32LE(memory.readInt32LE() ^ ~previous);
      at += piece.length;
      kept += piece.length;
      const removed = (Math.floor(kept / FOLD_WORD_BYTES) - degree) * FOLD_WORD_BYTES;
      if (removed > 0) fold(removed);
      memory.copyWithin(0, removed, kept);
      kept -= removed;
    }
    return byTables(memory.subarray(0, kept), NO_PRESET);
  };
}
