/**
 * A blob's file is a row of blocks, each with a checksum in front. The checksum also covers the blob's id and the
 * block's number, so that a block in the wrong place is noticed. Blocks travel between members in this form.
 */
import { latin1Encode } from '@synod/consensus';
import type { BlobId } from '../model/blob-upkeep.ts';
import type { KeeperPorts, SizedBlob } from './keeper-ports.ts';

export const CHECKSUM_BYTES = 4;

export function blobName({ life, number }: BlobId): string {
  return `${life}-${number}`;
}

/** Undefined for a file that is no blob. */
export function blobNamed(name: string): BlobId | undefined {
  const match = /^(\d{1,15})-(\d{1,15})$/.exec(name);
  return match === null ? undefined : { life: Number(match[1]), number: Number(match[2]) };
}

export class BlobFormat {
  readonly blockBytes: number;
  private readonly checksum: KeeperPorts['checksum'];

  constructor({ tuning, checksum }: Pick<KeeperPorts, 'tuning' | 'checksum'>) {
    this.blockBytes = tuning.blockBytes;
    this.checksum = checksum;
  }

  blocks({ size }: SizedBlob): number[] {
    return Array.from({ length: Math.ceil(size / this.blockBytes) }, (_, block) => block);
  }

  fileBytes({ size }: SizedBlob): number {
    return size + CHECKSUM_BYTES * Math.ceil(size / this.blockBytes);
  }

  /** Where a block lies in the file, with its checksum. */
  span({ size }: SizedBlob, block: number): { offset: number; length: number } {
    const { blockBytes } = this;
    return {
      offset: block * (CHECKSUM_BYTES + blockBytes),
      length: CHECKSUM_BYTES + Math.min(blockBytes, size - block * blockBytes),
    };
  }

  /** The file for the blob's data, which may be cut into chunks in any way. */
  encode(blob: SizedBlob, chunks: readonly Uint8Array[]): Uint8Array {
    const { blockBytes } = this;
    const file = new Uint8Array(this.fileBytes(blob));
    let done = 0;
    for (const chunk of chunks)
      for (let from = 0; from < chunk.length; ) {
        const piece = chunk.subarray(from, from + blockBytes - (done % blockBytes));
        file.set(piece, done + CHECKSUM_BYTES * (Math.floor(done / blockBytes) + 1));
        from += piece.length;
        done += piece.length;
      }
    for (const block of this.blocks(blob)) {
      const bytes = this.blockIn(file, blob, block);
      checksumField(bytes).setUint32(0, this.sumOf(blob, block, bytes));
    }
    return file;
  }

  isGoodBlock(blob: SizedBlob, block: number, bytes: Uint8Array | undefined): bytes is Uint8Array {
    return (
      bytes?.length === this.span(blob, block).length &&
      checksumField(bytes).getUint32(0) === this.sumOf(blob, block, bytes)
    );
  }

  isGoodFile(blob: SizedBlob, file: Uint8Array): boolean {
    if (file.length !== this.fileBytes(blob)) return false;
    return this.blocks(blob).every((block) => this.isGoodBlock(blob, block, this.blockIn(file, blob, block)));
  }

  private blockIn(file: Uint8Array, blob: SizedBlob, block: number): Uint8Array {
    const { offset, length } = this.span(blob, block);
    return file.subarray(offset, offset + length);
  }

  private sumOf(blob: BlobId, block: number, bytes: Uint8Array): number {
    return this.checksum(
      bytes.subarray(CHECKSUM_BYTES),
      this.checksum(latin1Encode(`${blobName(blob)}-${block}`), 0),
    );
  }
}

function checksumField(block: Uint8Array): DataView {
  return new DataView(block.buffer, block.byteOffset, CHECKSUM_BYTES);
}
