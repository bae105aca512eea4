/** The undo of a bucket, a folder or a file. From the history it copies no data. From a backup it uploads what differs. */

import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { PAGE_ENTRIES_MAX } from '@synod/coordination/files/model/limits.ts';
import { toByteText } from '@synod/coordination/files/state/row-keys.ts';
import { present } from '@synod/coordination/state/present.ts';
import { fromUtf8 } from '@synod/coordination/state/utf8.ts';
import { effectOf, type Named, pairs } from '@synod/coordination/undo/differences.ts';
import type {
  CallMember,
  UndoBackup,
  UndoKind,
  UndoMoment,
  UndoSubject,
} from '../../../host/contract/undo.ts';
import { openSavedFiles, type SavedFiles } from '../backup/saved-files.ts';
import { FILE_CALLS } from '../core/declared-calls.ts';
import { type ComparedFile, comparedPage, type FileWrite, type FolderQuery } from '../core/undo-actions.ts';
import { asFolder, placeOf } from './file-calls.ts';
import { PIECE_BYTES } from './file-transfers.ts';

const UPLOADS_AT_ONCE = 8;

export const undoFiles: UndoKind = {
  name: 'files',
  counter: 'revision',
  examplePath: 'team/reports',
  open: (call, path) => new FolderUndo(call, Buffer.from(path, 'latin1').toString()),
};

class FolderUndo implements UndoSubject<FileWrite> {
  private readonly call: CallMember;
  private readonly place: FolderQuery;
  /** Where the writes take their data. `differences` sets it. */
  private past: number | SavedFiles = 0;

  constructor(call: CallMember, path: string) {
    const { bucket, key } = placeOf(path);
    this.call = call;
    this.place = { bucket, prefix: key };
  }

  locate(moment: UndoMoment) {
    return this.call(FILE_CALLS, 'undoLocate', { ...this.place, ...moment });
  }

  async *differences(source: number | UndoBackup, revision: number) {
    this.past = typeof source === 'number' ? source : await openSavedFiles(source, this.place.bucket);
    for await (const { name, past, now } of pairs({
      past: this.files(this.past),
      now: this.files(revision),
    })) {
      if (isDeepStrictEqual({ ...past, revision: 0 }, { ...now, revision: 0 })) continue;
      const write = { key: fromUtf8(name), ifRevision: now?.revision ?? 0, existed: past !== undefined };
      yield { name, effect: effectOf({ past, now }), write };
    }
  }

  async write(all: readonly FileWrite[]): Promise<string[]> {
    const { past } = this;
    const send = async (writes: readonly FileWrite[], revision = 0) =>
      (await this.call(FILE_CALLS, 'undoWrite', { ...this.place, revision, writes })).left.map(toByteText);
    if (typeof past === 'number') return await send(all, past);
    const left = await send(all.filter(({ existed }) => !existed));
    const waiting = all.filter(({ existed }) => existed).values();
    const work = async (): Promise<void> => {
      for (const write of waiting) if (!(await this.upload(past, write))) left.push(toByteText(write.key));
    };
    for (const result of await Promise.allSettled(Array.from({ length: UPLOADS_AT_ONCE }, work)))
      if (result.status === 'rejected') throw result.reason;
    return left;
  }

  /** The file of the path's name, and those in the folder of that name. */
  private async *files(source: number | SavedFiles): AsyncGenerator<ComparedFile & Named, void> {
    const { prefix } = this.place;
    for (let query = this.place; ; ) {
      const { files, isTruncated } =
        typeof source === 'number'
          ? await this.call(FILE_CALLS, 'undoList', { ...query, revision: source })
          : comparedPage(
              source.listings.list({ ...query, limit: PAGE_ENTRIES_MAX, rowsMax: Number.POSITIVE_INFINITY }),
            );
      for (const file of files)
        if (file.key === prefix || file.key.startsWith(asFolder(prefix)))
          yield { ...file, attributes: { ...file.attributes }, name: toByteText(file.key) };
      if (!isTruncated) return;
      query = { ...query, after: files.at(-1)?.key };
    }
  }

  /** Resolves to whether it took effect. */
  private async upload(saved: SavedFiles, { key, ifRevision }: FileWrite): Promise<boolean> {
    const to = { bucket: this.place.bucket, key };
    const file = present(saved.listings.find(to, 0).file, 'a listed file is found');
    const restores = { ifRevision, etag: file.etag, attributes: file.attributes };
    const hash = createHash('md5');
    let upload: string | undefined;
    let base64 = '';
    const send = async (md5?: string): Promise<boolean> => {
      ({ upload } = await this.call(FILE_CALLS, 'undoUpload', { ...to, upload, base64, md5, restores }));
      return upload !== undefined;
    };
    for await (const bytes of saved.read(key, file)) {
      hash.update(bytes);
      for (let start = 0; start < bytes.length; start += PIECE_BYTES) {
        if (base64 !== '' && !(await send())) return false;
        base64 = Buffer.from(bytes.subarray(start, start + PIECE_BYTES)).toString('base64');
      }
    }
    return await send(hash.digest('hex'));
  }
}
