/**
 * Whether a link's bytes move (W1). A trickle that completes no frame does not count: after a damaged length, the reader would wait
 * for megabytes that pings and heartbeats never fill.
 */
import type { LinkKind } from '@synod/consensus';

/** This much of an unfinished frame counts. Frames on `beat` links are small, so only whole ones count there. */
const PROGRESS_BYTES_MIN = 8 * 1024;

export class LinkProgress {
  private bytes = 0;

  /** Takes a chunk that has arrived. Returns whether it shows progress. */
  isShownBy(kind: LinkKind, chunkBytes: number, completesFrame: boolean): boolean {
    this.bytes += chunkBytes;
    if (!completesFrame && (kind === 'beat' || this.bytes < PROGRESS_BYTES_MIN)) return false;
    this.bytes = 0;
    return true;
  }
}
