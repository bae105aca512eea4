/**
 * Detects a journal that has lost its end. By itself, such a journal looks like one whose last write was interrupted.
 * So the header of each frame is copied to another file after the frame's sync, and before anything is acknowledged.
 * That file is never synced. It may lag or be torn after a power cut, but it never names a frame that was not durable.
 */
import { closeSync, constants, openSync } from 'node:fs';
import { join } from 'node:path';
import type { Disk, DiskCallback, JournalError, RecoveredJournal } from '@synod/consensus';
import { FRAME_HEADER_BYTES, readFrameHeader } from '@synod/consensus/journal/frame.ts';
import { spaceNow } from '../volume/volume-space.ts';
import { toDiskError } from './disk-error.ts';
import { NodeDisk } from './node-disk.ts';

/** Beside the group's state, so that it outlives the journal's directory. */
export const JOURNAL_END_FILE = 'journal.end';

/** The disk of one group. */
export class EndRecordingDisk extends NodeDisk {
  private endDescriptor: number | undefined;

  override writeDurably(
    path: string,
    offset: number,
    chunks: readonly Uint8Array[],
    done: DiskCallback,
  ): void {
    super.writeDurably(path, offset, chunks, (error) => {
      // Recovery may rewrite the first frame of a segment whose name is not durable yet.
      if (error !== undefined || !path.endsWith('.log') || offset === 0) done(error);
      else this.recordEnd(chunks[0]!.subarray(0, FRAME_HEADER_BYTES), done);
    });
  }

  /** A directory that cannot be measured sets no limit. The next write reports its fault. */
  freeBytes(): number {
    try {
      return spaceNow(this.root).freeBytes;
    } catch {
      return Number.POSITIVE_INFINITY;
    }
  }

  override close(): void {
    if (this.endDescriptor !== undefined) closeSync(this.endDescriptor);
    this.endDescriptor = undefined;
    super.close();
  }

  private recordEnd(header: Uint8Array, done: DiskCallback): void {
    const finish = (error: Error | null): void =>
      done(error === null ? undefined : toDiskError(JOURNAL_END_FILE, error));
    try {
      this.endDescriptor ??= openSync(
        join(this.root, JOURNAL_END_FILE),
        constants.O_WRONLY | constants.O_CREAT,
        0o600,
      );
    } catch (error) {
      finish(error as Error);
      return;
    }
    this.writeSoon(this.endDescriptor, [header], 0, finish);
  }
}

/** Compares a journal with its recorded end. @throws DiskFailure */
export function findLostEnd(disk: Disk, journal: RecoveredJournal): JournalError | undefined {
  if (disk.size(JOURNAL_END_FILE) === undefined) return undefined;
  const end = readFrameHeader(disk.read(JOURNAL_END_FILE, 0, FRAME_HEADER_BYTES), 0);
  if (end === undefined) return undefined;
  const last = journal.segments.at(-1);
  if (last === undefined) return { kind: 'journalOutdated' };
  if (end.salt !== journal.salt || end.sequence < journal.nextSequence) return undefined;
  return {
    kind: 'damaged',
    path: last.path,
    offset: journal.endOffset,
    detail: `it ends with frame ${journal.nextSequence - 1}, but ${JOURNAL_END_FILE} shows that frame ${end.sequence} was durable`,
  };
}
