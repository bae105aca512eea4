/** The size and the free space of a file system, and what follows from them. */
import { type StatsFs, statfsSync } from 'node:fs';
import { FLOOR_BYTES_MAX, FLOOR_SHARE, MIB } from './limits.ts';

export interface VolumeSpace {
  readonly totalBytes: number;
  /** For a user other than root. 0 if the inodes are nearly used up. */
  readonly freeBytes: number;
}

/** ramfs and some file systems of FUSE report no size. That does not make them full. */
const WITHOUT_SIZE: VolumeSpace = { totalBytes: 2 ** 50, freeBytes: 2 ** 50 };

/** Older releases of Node lack `frsize`. */
type VolumeFigures = Pick<StatsFs, 'blocks' | 'bavail' | 'bsize' | 'files' | 'ffree'> & {
  readonly frsize?: number;
};

export function spaceIn({ blocks, bavail, bsize, frsize, files, ffree }: VolumeFigures): VolumeSpace {
  if (blocks === 0) return WITHOUT_SIZE;
  // A file system that makes inodes on demand reports none.
  const hasInodes = files === 0 || ffree > Math.min(files / 100, 10_000);
  // `bsize` is the best size of a transfer. On virtiofs that is 256 blocks.
  const blockBytes = frsize || bsize;
  return { totalBytes: blocks * blockBytes, freeBytes: hasInodes ? bavail * blockBytes : 0 };
}

/** @throws Error of the file system */
export function spaceNow(directory: string): VolumeSpace {
  return spaceIn(statfsSync(directory));
}

/** @param given `--min-free-bytes`; undefined: the default */
export function floorOf({ totalBytes }: VolumeSpace, given: number | undefined): number {
  return given ?? Math.min(FLOOR_BYTES_MAX, Math.floor(totalBytes * FLOOR_SHARE));
}

export function mebibytes(bytes: number): string {
  return `${(bytes / MIB).toFixed(bytes < 10 * MIB ? 1 : 0)} MiB`;
}
