/** CRC-64/NVME, the default checksum of the AWS command line. It takes eight bytes a step, in two halves of 32 bits. */

/** With its bits reversed. */
export const CRC64_POLYNOMIAL = 0x9a6c9329ac4bc9b5n;

const STEP_BYTES = 8;
/** At `256 * n + byte`: the remainder of that byte followed by n zero bytes. */
const LOW = new Int32Array(256 * STEP_BYTES);
const HIGH = new Int32Array(256 * STEP_BYTES);

for (let byte = 0; byte < 256; byte++) {
  let remainder = BigInt(byte);
  for (let zeros = 0; zeros < STEP_BYTES; zeros++) {
    for (let bit = 0; bit < 8; bit++) remainder = timesX(remainder, CRC64_POLYNOMIAL);
    LOW[256 * zeros + byte] = Number(BigInt.asIntN(32, remainder));
    HIGH[256 * zeros + byte] = Number(remainder >> 32n);
  }
}

export class Crc64 {
  private low = -1;
  private high = -1;

  update(bytes: Uint8Array): void {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    let { low, high } = this;
    let at = 0;
    for (; at + STEP_BYTES <= bytes.length; at += STEP_BYTES) {
      const first = low ^ view.getInt32(at, true);
      const second = high ^ view.getInt32(at + 4, true);
      low = remainderOf(LOW, first, 4) ^ remainderOf(LOW, second, 0);
      high = remainderOf(HIGH, first, 4) ^ remainderOf(HIGH, second, 0);
    }
    for (; at < bytes.length; at++) {
      const byte = (low ^ view.getUint8(at)) & 0xff;
      low = ((low >>> 8) | (high << 24)) ^ (LOW[byte] ?? 0);
      high = (high >>> 8) ^ (HIGH[byte] ?? 0);
    }
    this.low = low;
    this.high = high;
  }

  digest(): Buffer {
    const bytes = Buffer.alloc(8);
    bytes.writeInt32BE(~this.high, 0);
    bytes.writeInt32BE(~this.low, 4);
    return bytes;
  }
}

/** Multiplies a remainder by x. Both have their bits reversed. */
export function timesX(remainder: bigint, polynomial: bigint): bigint {
  return remainder & 1n ? (remainder >> 1n) ^ polynomial : remainder >> 1n;
}

/** One half of the remainder of four bytes that are followed by `zeros` zero bytes. */
function remainderOf(table: Int32Array, word: number, zeros: number): number {
  const base = 256 * zeros;
  return (
    (table[base + 768 + (word & 0xff)] ?? 0) ^
    (table[base + 512 + ((word >>> 8) & 0xff)] ?? 0) ^
    (table[base + 256 + ((word >>> 16) & 0xff)] ?? 0) ^
    (table[base + (word >>> 24)] ?? 0)
  );
}
