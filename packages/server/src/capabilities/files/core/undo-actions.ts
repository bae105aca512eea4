/** A member's part of an undo of files. Each write takes effect only if the file still has the revision that was seen. */
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import { FileRefusal, type FileRefusalCode } from '@synod/coordination/files/model/file-refusal.ts';
import type { ListedName, PastMoment, StoredFile } from '@synod/coordination/files/model/file-values.ts';
import { PAGE_ENTRIES_MAX } from '@synod/coordination/files/model/limits.ts';
import type { UndoMoment, UndoPlace } from '../../../host/contract/undo.ts';
import type { PiecewiseUploads, UploadPiece } from './piecewise-uploads.ts';

export interface FileWrite {
  readonly key: string;
  readonly ifRevision: number;
  /** Otherwise the file is removed. */
  readonly existed: boolean;
}

export interface ComparedFile extends Pick<StoredFile, 'revision' | 'etag' | 'size' | 'attributes'> {
  readonly key: string;
}

export interface FolderQuery {
  readonly bucket: string;
  readonly prefix: string;
  readonly after?: string | undefined;
}

export function undoActions(files: FileAccess, uploads: PiecewiseUploads) {
  const revisionAt = async (bucket: string, at?: PastMoment) =>
    (await files.ask('list', { bucket, prefix: '', limit: 1, at })).revision;
  return {
    async undoLocate({ bucket, timeMs, position }: UndoMoment & { bucket: string }): Promise<UndoPlace> {
      const facts = await files.ask('bucket', { bucket }).catch(ignoring('noSuchBucket'));
      if (facts === undefined)
        throw new FileRefusal(
          'noSuchBucket',
          bucket,
          'the bucket does not exist. If it was deleted, create it with `synod files bucket`, and undo --from a backup',
        );
      // The store knows the end of each second, and that of this second may be after the mistake.
      const time =
        timeMs === undefined ? undefined : { timeMs: Math.floor((timeMs + 1) / 1_000) * 1_000 - 1 };
      const at = position === undefined ? time : { revision: position };
      const isKnown = at !== undefined && (time === undefined || time.timeMs >= facts.createdMs);
      const past = isKnown ? await revisionAt(bucket, at).catch(ignoring('pastExpired')) : undefined;
      return {
        now: await revisionAt(bucket),
        past: past === undefined ? undefined : { ...time, position: past },
      };
    },
    undoList: async ({ revision, ...query }: FolderQuery & { revision: number }) =>
      comparedPage(await files.ask('list', { ...query, limit: PAGE_ENTRIES_MAX, at: { revision } })),
    async undoWrite({
      bucket,
      revision,
      writes,
    }: FolderQuery & { revision: number; writes: readonly FileWrite[] }) {
      const write = async ({ key, ifRevision, existed }: FileWrite): Promise<unknown> => {
        if (existed)
          return await files
            .change('copy', { from: { bucket, key }, to: { bucket, key, ifRevision }, at: { revision } })
            .catch(ignoring('conditionFailed', 'locked'));
        const [removal] = await files.change('remove', { bucket, files: [{ key, ifRevision }] });
        return removal?.outcome === 'removed' || removal?.outcome === 'absent';
      };
      const done = await Promise.all(writes.map(write));
      return { left: writes.flatMap(({ key }, at) => (done[at] ? [] : key)) };
    },
    /** Gives no `upload` if the file is left. */
    undoUpload: async (piece: UploadPiece): Promise<{ upload?: string }> =>
      (await uploads.take(piece).catch(ignoring('conditionFailed', 'locked'))) ?? {},
  };
}

export function comparedPage({
  entries,
  isTruncated,
}: {
  entries: readonly ListedName[];
  isTruncated: boolean;
}) {
  const files = entries.flatMap((entry): ComparedFile[] => {
    if (entry.kind === 'prefix') return [];
    const { revision, etag, size, attributes } = entry.file;
    return [{ key: entry.key, revision, etag, size, attributes }];
  });
  return { files, isTruncated };
}

function ignoring(...codes: readonly FileRefusalCode[]): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof FileRefusal && codes.includes(error.code))) throw error;
  };
}
