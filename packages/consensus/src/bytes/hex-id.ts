/** Converts member and cluster ids: 16 hex digits in memory, eight bytes on disk and on the wire. */
import { assert } from '../vocabulary/assert.ts';
import type { ByteReader } from './reader.ts';
import type { ByteWriter } from './writer.ts';

/** Bytes of an id in a record or a message. */
export const HEX_ID_BYTES = 8;

const HEX_OF_BYTE: readonly string[] = Array.from({ length: 256 }, (_, byte) =>
  byte.toString(16).padStart(2, '0'),
);

/** The value of one lower-case hex digit, or -1. */
function digit(code: number): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  return code >= 0x61 && code <= 0x66 ? code - 0x61 + 10 : -1;
}

export function writeHexId(writer: ByteWriter, id: string): void {
  let sound = id.length === 2 * HEX_ID_BYTES;
  for (let i = 0; sound && i < id.length; i += 2) {
    const high = digit(id.charCodeAt(i));
    const low = digit(id.charCodeAt(i + 1));
    sound = high >= 0 && low >= 0;
    writer.u8(high * 16 + low);
  }
  // Build the message only on failure: this runs for every proposal.
  if (!sound) assert(false, `an id is 16 lower-case hex digits, not ${JSON.stringify(id)}`);
}

/** The id that was read last. Entries come in runs from one member. Reusing the string saves hashing it again. */
const last = { first: 0, second: 0, id: '0'.repeat(2 * HEX_ID_BYTES) };

export function readHexId(reader: ByteReader): string {
  const first = reader.u32();
  const second = reader.u32();
  if (first !== last.first || second !== last.second) {
    last.first = first;
    last.second = second;
    last.id = hexOf(first) + hexOf(second);
  }
  return last.id;
}

/** The four bytes of a little-endian number, in their order in memory. */
function hexOf(word: number): string {
  let hex = '';
  for (let shift = 0; shift < 32; shift += 8) hex += HEX_OF_BYTE[(word >>> shift) & 0xff];
  return hex;
}
