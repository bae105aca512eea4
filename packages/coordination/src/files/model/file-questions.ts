/** The questions that users of the file store ask. Each is answered from one revision. */
import type { ChangeManner, FileTarget, UploadPlace } from './file-changes.ts';
import type {
  BucketFacts,
  BucketSnapshot,
  FileLock,
  FilePlace,
  ListedName,
  ListedVersion,
  OpenUpload,
  PastMoment,
  StoredFile,
  StoredFolder,
  TrashedName,
  UploadedPart,
} from './file-values.ts';

export interface FileLookup extends FilePlace {
  readonly versionId?: string | undefined;
  readonly at?: PastMoment | undefined;
}

export interface FileFound {
  readonly bucket: BucketFacts;
  readonly file: StoredFile | undefined;
  /** Set if the requested or latest version is a delete marker. */
  readonly deleteMarker: StoredFile | undefined;
  /** The folder of this name, whether or not the key ends in a slash. */
  readonly folder: StoredFolder | undefined;
  readonly hasParent: boolean;
  /** The locks that cover the file or folder. */
  readonly locks: readonly FileLock[];
}

export interface FileListing {
  readonly bucket: string;
  readonly prefix: string;
  /** Any text. Empty or undefined: none. */
  readonly delimiter?: string | undefined;
  /** Only keys and prefixes that sort after this one: the last `key` of the previous page. */
  readonly after?: string | undefined;
  /** A page has at most 1,000 entries, and fewer if their attributes are very large. */
  readonly limit: number;
}

export interface FilePage<Entry> {
  readonly entries: readonly Entry[];
  readonly isTruncated: boolean;
}

export interface FileQuestions {
  buckets(question: object): BucketFacts[];
  bucket(question: { readonly bucket: string }): BucketFacts;
  /** A missing file or version is no refusal. */
  find(question: FileLookup): FileFound;
  /** Pass `revision` as `at` to get further pages of the same moment. */
  list(
    question: FileListing & { readonly at?: PastMoment | undefined },
  ): FilePage<ListedName> & { readonly revision: number };
  /** The versions of a key come newest first. With `afterVersionId`, the page begins within the key `after`. */
  versions(question: FileListing & { readonly afterVersionId?: string | undefined }): FilePage<ListedVersion>;
  uploads(
    question: Omit<FileListing, 'delimiter'> & { readonly afterUploadId?: string | undefined },
  ): FilePage<OpenUpload>;
  /** `limit` may be 0 to 10,000. */
  parts(
    question: UploadPlace & { readonly afterNumber: number; readonly limit: number },
  ): FilePage<UploadedPart> & { readonly upload: OpenUpload };
  /** The locks that cover a key, and those below it if it names a folder. */
  locks(question: FilePlace): FileLock[];
  snapshots(question: { readonly bucket: string }): BucketSnapshot[];
  /** Newest first. A page may be empty although `next` is set. */
  trash(question: { readonly bucket: string; readonly prefix: string; readonly from?: string | undefined }): {
    readonly entries: readonly TrashedName[];
    readonly next: string | undefined;
  };
  /** How much more a bucket or the whole store can take, by quota and disks. */
  space(question: { readonly bucket?: string | undefined }): {
    readonly usedBytes: number;
    readonly availableBytes: number;
  };
  /** Refuses what `put` would refuse now, so that a client need not send its body. */
  mayPut(question: FileTarget & ChangeManner & { readonly size: number }): BucketFacts;
}
