/** The changes that users of the file store ask for. Each is one log entry, and takes effect wholly or not at all (F11). */
import type { EventRule } from './bucket-events.ts';
import type {
  AttributePatch,
  BucketSnapshot,
  FileAttributes,
  FileLock,
  FilePlace,
  OpenUpload,
  PastMoment,
  StoredFile,
  WrittenBody,
} from './file-values.ts';

/** ETags without quotes, or '*' for anything that exists. A folder matches only '*'. */
export interface FileCondition {
  /** Refused with `noSuchKey` if nothing is there, otherwise with `conditionFailed`. */
  readonly ifMatch?: readonly string[] | undefined;
  readonly ifNoneMatch?: readonly string[] | undefined;
  /** The `revision` of the file, for conditions that the caller has evaluated itself. 0: there is no file. */
  readonly ifRevision?: number | undefined;
}

export interface ChangeManner {
  /**
   * The rules of a file system apply. The parent must exist (`noParent`) and stays when it becomes empty. `put` refuses
   * a file beside a folder of the same name, and the marker of a name in use (`nameTaken`). `move` and `copy` replace
   * a file or folder of the target's name. A replaced empty file leaves no version.
   */
  readonly asMount?: boolean | undefined;
  readonly lockTokens?: readonly string[] | undefined;
  readonly user?: string | undefined;
}

export interface FileTarget extends FilePlace, FileCondition {}

export interface PutFile extends FileTarget, ChangeManner {
  readonly body: WrittenBody;
  readonly etag: string;
  readonly attributes: FileAttributes;
  /** The attributes of the replaced file whose names begin with this are kept. */
  readonly keepsAttributes?: string | undefined;
}

export interface FileWritten {
  /** Undefined for a folder. */
  readonly file: StoredFile | undefined;
  readonly hasReplaced: boolean;
}

export interface FileRemoval extends FileCondition {
  readonly key: string;
  /** Removes this version or delete marker, also from the past (F16). The one before it may become current. */
  readonly versionId?: string | undefined;
}

export interface FileRemoved {
  /** The last two leave this file as it is, and do not stop the others. */
  readonly outcome: 'removed' | 'absent' | 'conditionFailed' | 'locked';
  /** Whether a delete marker was made or removed. */
  readonly isDeleteMarker: boolean;
  readonly versionId: string | undefined;
}

export interface MoveFiles extends ChangeManner {
  readonly from: FileTarget;
  /** Is replaced, unless its condition forbids that. */
  readonly to: FileTarget;
  /** Both keys name folders, with everything below them. */
  readonly isFolder?: boolean | undefined;
}

export interface CopyFiles extends MoveFiles {
  /** Of the source. */
  readonly versionId?: string | undefined;
  readonly at?: PastMoment | undefined;
  /** Replaces the attributes of a single file. */
  readonly attributes?: FileAttributes | undefined;
}

export interface UploadPlace extends FilePlace {
  readonly uploadId: string;
}

export interface CompleteUpload extends UploadPlace, FileCondition, ChangeManner {
  readonly parts: readonly { readonly number: number; readonly etag: string }[];
  readonly etag: string;
  /** Changes the attributes that the upload began with. */
  readonly patch?: AttributePatch | undefined;
}

export interface BucketSettings {
  readonly bucket: string;
  readonly versioning?: 'enabled' | 'suspended' | undefined;
  readonly quotaBytes?: number | undefined;
  readonly trashMs?: number | undefined;
  readonly patch?: AttributePatch | undefined;
}

export interface LockPlace extends FilePlace {
  readonly token: string;
  readonly user: string;
}

export interface FileChanges {
  createBucket(change: BucketSettings): void;
  configureBucket(change: BucketSettings): void;
  /** Replaces the bucket's rules. Events that wait are still delivered. */
  setEventRules(
    change: Pick<BucketSettings, 'bucket' | 'patch'> & { readonly rules: readonly EventRule[] },
  ): void;
  /** Also ends its uploads, and gives up its trash. */
  deleteBucket(change: { readonly bucket: string }): void;

  put(change: PutFile): FileWritten & { readonly file: StoredFile };
  /** As `put`, with the event of an upload from a form. */
  post(change: PutFile): FileWritten & { readonly file: StoredFile };
  /** Makes no new version, and keeps ETag and time. With `asMount`, a folder without a marker gets one. */
  patch(
    change: FileTarget &
      ChangeManner & { readonly versionId?: string | undefined; readonly patch: AttributePatch },
  ): StoredFile;
  /** At most 1,000 files. */
  remove(
    change: ChangeManner & { readonly bucket: string; readonly files: readonly FileRemoval[] },
  ): FileRemoved[];
  removeFolder(change: FilePlace & ChangeManner): void;
  /** A repetition of a recent move with the same token succeeds, changes nothing, and gives no `file`. */
  move(change: MoveFiles & { readonly token?: string | undefined }): FileWritten;
  /** Copies no data. A file may be copied onto itself, and a folder of the past onto its present. */
  copy(change: CopyFiles): FileWritten;

  beginUpload(change: FilePlace & { readonly attributes: FileAttributes }): OpenUpload;
  putPart(
    change: UploadPlace & {
      readonly number: number;
      readonly body: WrittenBody;
      readonly etag: string;
      readonly checksum: string;
    },
  ): void;
  /** A repetition with the same `etag` succeeds while the file is current. */
  completeUpload(change: CompleteUpload): StoredFile;
  abortUpload(change: UploadPlace): void;

  /** Makes an empty file if the key is free. The caller chooses the token. */
  lock(
    change: LockPlace &
      Pick<FileLock, 'isExclusive' | 'isDeep' | 'owner'> &
      Pick<ChangeManner, 'lockTokens'> & { readonly durationMs: number },
  ): { readonly lock: FileLock; readonly isCreated: boolean };
  /** Here and in `unlock`, the key is any that the lock covers. */
  refreshLock(change: LockPlace & { readonly durationMs: number }): FileLock;
  unlock(change: LockPlace): void;

  createSnapshot(change: { readonly bucket: string; readonly name: string }): BucketSnapshot;
  deleteSnapshot(change: { readonly bucket: string; readonly name: string }): void;
  /** Gives up a batch of what was removed until `untilMs`, and frees its blobs at once. Repeat it until it is done. */
  emptyTrash(change: { readonly bucket: string; readonly untilMs: number }): { readonly isDone: boolean };
  /** Deletes all that ever had this key, also from snapshots. `isKeptElsewhere`: a copied or moved file still has the data. */
  purge(change: FilePlace): { readonly isKeptElsewhere: boolean };
}
