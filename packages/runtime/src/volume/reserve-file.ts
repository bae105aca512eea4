/**
 * A file that only holds room. When something else fills the disk, a running member gives up half of it, and the next start
 * the rest. That is enough to log and apply the commands that delete data.
 */
import { randomFillSync } from 'node:crypto';
import { rmSync, statSync } from 'node:fs';
import { open, stat, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { MIB, RESERVE_BYTES_MAX, RESERVE_STEP_BYTES } from './limits.ts';
import { UncachedWriter } from './uncached-writer.ts';
import { spaceNow } from './volume-space.ts';

export const RESERVE_FILE = 'synod.reserve';

export function reserveBytesOf(floorBytes: number): number {
  return Math.min(RESERVE_BYTES_MAX, Math.floor(floorBytes / 2));
}

/** Call it before a start writes anything to the directory. */
export function releaseReserveIfFull(directory: string): void {
  const path = join(directory, RESERVE_FILE);
  try {
    if (spaceNow(directory).freeBytes < 2 * statSync(path).size) rmSync(path);
  } catch {
    // There is no reserve, or the start reports what is wrong with the directory.
  }
}

export class ReserveFile {
  private readonly path: string;
  /** Undefined: not known yet. */
  private sizeBytes: number | undefined;
  private wasFull = false;
  /** Kept while the file grows. New memory for each piece would make the whole process larger. */
  private growth: { readonly piece: Uint8Array; readonly writer: UncachedWriter } | undefined;

  constructor(directory: string) {
    this.path = join(directory, RESERVE_FILE);
  }

  /** Call it after each measurement, one call at a time. @returns whether room was given up */
  async adjust(freeBytes: number, floorBytes: number, mayGrow: boolean): Promise<boolean> {
    const wanted = reserveBytesOf(floorBytes);
    const half = Math.floor(wanted / 2);
    // The file may not exist yet.
    this.sizeBytes ??= (await stat(this.path).catch(() => undefined))?.size ?? 0;
    const { sizeBytes, wasFull } = this;
    this.wasFull = freeBytes < wanted / 8;
    // Wait for a second measurement: a program that is still filling the disk would take this room, too.
    if (this.wasFull && wasFull && sizeBytes > half) {
      this.sizeBytes = undefined;
      await truncate(this.path, half);
      return true;
    }
    if (mayGrow && sizeBytes < wanted && freeBytes > floorBytes + wanted) await this.grow(sizeBytes, wanted);
    else this.growth = undefined;
    return false;
  }

  /** Each piece is synced, so that no sync of a journal waits long. The bytes are random, because file systems compress zeros. */
  private async grow(sizeBytes: number, wantedBytes: number): Promise<void> {
    const endBytes = Math.min(wantedBytes, sizeBytes + RESERVE_STEP_BYTES);
    this.growth ??= { piece: new Uint8Array(MIB), writer: new UncachedWriter() };
    const { piece, writer } = this.growth;
    this.sizeBytes = undefined;
    const file = await open(this.path, 'a', 0o600);
    try {
      for (let offset = sizeBytes; offset < endBytes; offset += piece.length) {
        await writer.write(file, this.path, randomFillSync(piece.subarray(0, endBytes - offset)), offset);
        await file.datasync();
      }
    } finally {
      await file.close();
    }
  }
}
