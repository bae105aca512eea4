/**
 * Cuts a stream into chunks at places that depend on its content (gear hash, as in FastCDC). So an insertion or a removal
 * changes only the chunks around it.
 */
import { hash } from 'node:crypto';

/** Other numbers would do as well, but the next backup would find none of its chunks in the last one. */
const GEAR = Int32Array.from({ length: 256 }, (_, byte) => hash('sha256', `${byte}`, 'buffer').readInt32BE());

export class Chunker {
  private readonly bytesMin: number;
  private readonly bytesMax: number;
  private readonly mask: number;
  private rest: Buffer = Buffer.alloc(0);

  /** @param averageBytes a power of two */
  constructor(averageBytes: number) {
    this.bytesMin = averageBytes / 2;
    this.bytesMax = averageBytes * 4;
    // The high bits depend on the most bytes.
    this.mask = -1 << (32 - Math.log2(averageBytes / 2));
  }

  /** The chunks that are complete with this piece. */
  add(piece: Uint8Array): Buffer[] {
    const chunks: Buffer[] = [];
    this.rest = Buffer.concat([this.rest, piece]);
    while (this.rest.length >= this.bytesMax) chunks.push(this.cut());
    return chunks;
  }

  end(): Buffer[] {
    const chunks: Buffer[] = [];
    while (this.rest.length > 0) chunks.push(this.cut());
    return chunks;
  }

  private cut(): Buffer {
    const { rest, mask } = this;
    const end = Math.min(rest.length, this.bytesMax);
    let at = Math.min(end, this.bytesMin);
    for (let sum = 0; at < end; ) {
      sum = ((sum << 1) + GEAR[rest[at++]!]!) | 0;
      if ((sum & mask) === 0) break;
    }
    this.rest = rest.subarray(at);
    return rest.subarray(0, at);
  }
}
