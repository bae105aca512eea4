/** What holds for the rows of the file store between two entries. The simulator checks it; a member does not, since it reads every row. */
import { assert } from '@synod/consensus';
import type { FileTables } from './file-tables.ts';
import { numberKey } from './row-keys.ts';

/** O(rows). */
export function assertFileInvariants(tables: FileTables): void {
  assertBlobs(tables);
  assertTrash(tables);
}

function assertBlobs({ blobs, placed, extents }: FileTables): void {
  for (const [, { have, join }] of blobs.scan()) {
    const disks = [...have, ...join.map(({ disk }) => disk)];
    assert(new Set(disks).size === disks.length, 'F6: a disk has a blob or joins it, and only once');
  }
  for (const [, { life, number }] of placed.scan())
    assert(blobs.get(numberKey(life, number)) !== undefined, 'a placed blob is in the ledger');
  for (const [, { life, number }] of extents.scan())
    assert(blobs.get(numberKey(life, number)) !== undefined, 'F14: the blob of an extent is in the ledger');
}

function assertTrash({ trash, history, wholeFolders }: FileTables): void {
  for (const [, { historyKey }] of trash.scan())
    assert(history.get(historyKey) !== undefined, 'a name in the trash has its row in the history');
  for (const [, trashKey] of wholeFolders.scan())
    assert(trash.get(trashKey) !== undefined, 'a whole folder has its row in the trash');
}
