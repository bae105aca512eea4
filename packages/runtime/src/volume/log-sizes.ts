/** Sizes of a replicated log's files that suit their disk. On a large disk with room, these are the usual ones. */

import { LOG_SHARE, SEGMENT_BYTES_MIN, SEGMENT_SHARE } from './limits.ts';
import { floorOf, spaceNow, type VolumeSpace } from './volume-space.ts';

/** Segments are allocated ahead, and those of all groups must fit below the floor. */
export function segmentBytesIn(directory: string): number {
  return ofSpace(directory, (space) => {
    const roomBytes = Math.min(space.freeBytes, floorOf(space, undefined));
    return Math.max(SEGMENT_BYTES_MIN, Math.floor(roomBytes * SEGMENT_SHARE));
  });
}

export function logBytesMaxIn(directory: string): number {
  return ofSpace(directory, ({ totalBytes }) => totalBytes * LOG_SHARE);
}

/** The file may take half of the free space. */
export function fitsSnapshot(directory: string, stateBytes: number): boolean {
  return stateBytes <= ofSpace(directory, ({ freeBytes }) => freeBytes / 2);
}

/** As `floorOf`. 0 for a directory that cannot be measured. */
export function floorIn(directory: string, given: number | undefined): number {
  const bytes = ofSpace(directory, (space) => floorOf(space, given));
  return Number.isFinite(bytes) ? bytes : 0;
}

/** A directory that cannot be measured sets no limit. The next write reports its fault. */
function ofSpace(directory: string, limit: (space: VolumeSpace) => number): number {
  try {
    const space = spaceNow(directory);
    return space.totalBytes === 0 ? Number.POSITIVE_INFINITY : limit(space);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
