/**
 * Writes large files past the page cache. Filling the cache costs more processor time than the rest of a write, and displaces the
 * pages of the stores. The disk gets one piece at a time, so a journal's sync waits for little.
 */
import { constants, type FileHandle, open } from 'node:fs/promises';

/** Memory, offsets and lengths must be multiples of the device's block. */
const ALIGNMENT_BYTES = 4096;
const WRITE_BYTES_MIN = 256 * 1024;
const PIECE_BYTES = 1024 * 1024;

export class UncachedWriter {
  private isPossible = constants.O_DIRECT !== undefined;
  /** It is aligned, because V8 maps whole pages for a buffer that may grow. */
  private readonly piece = new Uint8Array(new ArrayBuffer(PIECE_BYTES, { maxByteLength: PIECE_BYTES }));
  private lastWrite: Promise<unknown> = Promise.resolve();

  /** `file` is open at `path`, and gets what must go through the cache. The caller syncs it. */
  async write(file: FileHandle, path: string, bytes: Uint8Array, offset = 0): Promise<void> {
    const blocks = bytes.subarray(0, bytes.length - (bytes.length % ALIGNMENT_BYTES));
    let done = 0;
    try {
      if (this.isPossible && blocks.length >= WRITE_BYTES_MIN)
        done = await this.writeBlocks(path, blocks, offset);
    } catch (error) {
      // The file system does not offer it, or not at this alignment.
      if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error;
      this.isPossible = false;
    }
    while (done < bytes.length)
      done += (await file.write(bytes, done, bytes.length - done, offset + done)).bytesWritten;
  }

  /** Stops after a short write. @returns the bytes written */
  private async writeBlocks(path: string, bytes: Uint8Array, offset: number): Promise<number> {
    const file = await open(path, constants.O_WRONLY | constants.O_DIRECT);
    try {
      let done = 0;
      for (let asked = 0; done === asked && done < bytes.length; asked += PIECE_BYTES)
        done += await this.writePiece(file, bytes.subarray(done, done + PIECE_BYTES), offset + done);
      return done;
    } finally {
      await file.close();
    }
  }

  private writePiece(file: FileHandle, bytes: Uint8Array, offset: number): Promise<number> {
    const write = async (): Promise<number> => {
      this.piece.set(bytes);
      return (await file.write(this.piece, 0, bytes.length, offset)).bytesWritten;
    };
    const writing = this.lastWrite.then(write, write);
    this.lastWrite = writing;
    return writing;
  }
}
