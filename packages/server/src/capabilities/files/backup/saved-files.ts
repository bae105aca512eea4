/** Reads single files out of a backup, without the blobs of all the others. */
import { blobName } from '@synod/coordination/files/blobs/blob-format.ts';
import type { SizedBlob } from '@synod/coordination/files/blobs/keeper-ports.ts';
import type { StoredFile } from '@synod/coordination/files/model/file-values.ts';
import { blobInRow } from '@synod/coordination/files/state/file-tables.ts';
import { filesModule } from '@synod/coordination/files/state/files-module.ts';
import type { UndoBackup } from '../../../host/contract/undo.ts';
import { BackupProblem } from '../../../services/backup/backup-problem.ts';
import { BLOB_HEAD_BYTES, decodeBlobHead, encodeBlobHead, GROUP } from './blob-record.ts';

export type SavedFiles = Awaited<ReturnType<typeof openSavedFiles>>;

export async function openSavedFiles(backup: UndoBackup, bucket: string) {
  /** By name: where each blob begins. The part has them in the order of their rows. */
  const offsets = new Map<string, number>();
  let end = 0;
  const place = (blob: SizedBlob): void => {
    offsets.set(blobName(blob), end);
    end += BLOB_HEAD_BYTES + blob.size;
  };
  const machine = await backup.store({
    group: { name: GROUP, modules: [filesModule] },
    keeps(...row) {
      const blob = blobInRow(...row);
      if (blob !== undefined) place(blob);
      return true;
    },
  });
  const { store, listings } = machine.state(filesModule);
  const lacks = (what: string) =>
    new BackupProblem(`the backup lacks ${what}. Choose another from \`synod backup list\` with --backup`);
  if (store.tables.buckets.get(bucket) === undefined) throw lacks(`the bucket ${bucket}`);
  const part = await backup.part('blobs');
  // In a backup with gaps, only the heads tell which blobs are there.
  if (end !== part.bytes)
    for (end = 0; end < part.bytes; ) place(decodeBlobHead(await part.read(end, BLOB_HEAD_BYTES)));

  async function* read(key: string, { parts }: StoredFile): AsyncGenerator<Uint8Array> {
    for (const { id, size } of parts)
      for (let offset = 0; offset < size; ) {
        const { inline, blobs } = store.parts.extents({ part: id, offset });
        yield inline;
        offset += inline.length;
        for (const blob of blobs) {
          const record = await part.read(offsets.get(blobName(blob)) ?? 0, BLOB_HEAD_BYTES + blob.size);
          if (!encodeBlobHead(blob).equals(record.subarray(0, BLOB_HEAD_BYTES)))
            throw lacks(`the data of ${JSON.stringify(key)}`);
          yield record.subarray(BLOB_HEAD_BYTES);
          offset += blob.size;
        }
      }
  }
  return { listings, read };
}
