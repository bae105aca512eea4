/** The disk of a group other than group 0. */
import { type DiskCallback, JOURNAL_DIRECTORY } from '@synod/consensus';
import { EndRecordingDisk } from '@synod/runtime/storage/journal-end.ts';
import type { DiskFigures } from '../../base/disk/disk-api.ts';
import { describeFigures } from '../../base/disk/disk-floor.ts';

/** A snapshot is restored beside its file, into a store with some unused room in its pages. */
const RESTORED_FACTOR = 1.5;

/** Refuses a snapshot that would fill the disk, because that would stop group 0 too. */
export class GroupDisk extends EndRecordingDisk {
  private readonly figures: () => DiskFigures;

  constructor(directory: string, journalDirectory: string, figures: () => DiskFigures) {
    super(directory, { [JOURNAL_DIRECTORY]: journalDirectory });
    this.figures = figures;
  }

  override write(path: string, offset: number, chunks: readonly Uint8Array[], done: DiskCallback): void {
    if (!path.endsWith('.received.part') || offset * RESTORED_FACTOR <= this.figures().freeBytes) {
      super.write(path, offset, chunks, done);
      return;
    }
    const detail = `the snapshot from another member does not fit: ${describeFigures(this.figures())}`;
    // The part that has arrived would hold its room until the group is opened again.
    this.remove(path, () => done({ kind: 'full', path, detail }));
  }
}
