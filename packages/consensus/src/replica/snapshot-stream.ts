/** An image that is sent as it is read, without a file. Its chunks stay in memory until the receiver has them. */
import type { StateImage } from '../core/ports.ts';
import { SNAPSHOT_MESSAGE_BYTES } from './limits.ts';

export class ImageStream {
  /** Undefined after its last piece. */
  private image: StateImage | undefined;
  /** By offset, in order. */
  private readonly chunks = new Map<number, Uint8Array>();
  readBytes = 0;

  /** Takes ownership of `image`. */
  constructor(image: StateImage) {
    this.image = image;
  }

  get heldBytes(): number {
    return this.image?.heldBytes?.() ?? 0;
  }

  canResumeAt(offset: number): boolean {
    return offset === this.readBytes || this.chunks.has(offset);
  }

  /** Undefined at the end. @throws what the image throws */
  chunkAt(offset: number): Uint8Array | undefined {
    while (offset === this.readBytes && this.image !== undefined) {
      const piece = this.image.next();
      if (piece === undefined) this.close();
      else this.add(piece);
    }
    return this.chunks.get(offset);
  }

  dropBelow(offset: number): void {
    for (const start of this.chunks.keys()) {
      if (start >= offset) return;
      this.chunks.delete(start);
    }
  }

  close(): void {
    this.image?.close();
    this.image = undefined;
  }

  private add(piece: Uint8Array): void {
    for (let from = 0; from < piece.length; from += SNAPSHOT_MESSAGE_BYTES)
      this.chunks.set(this.readBytes + from, piece.subarray(from, from + SNAPSHOT_MESSAGE_BYTES));
    this.readBytes += piece.length;
  }
}
