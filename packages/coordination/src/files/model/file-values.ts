/**
 * What the file store holds, as its users see it (docs/internals/spec/files.md).
 *
 * A *key* is a path in a bucket without a leading slash, ordered by its UTF-8 bytes. A *folder* is named by '' or by a
 * key that ends in a slash. It exists while a file lies below it. The file whose key is the folder's name is its
 * *marker*: it keeps an empty folder alive and has the folder's attributes.
 */

/** Texts that the store keeps for the protocols and does not interpret: headers, tags, checksums, properties. */
export type FileAttributes = Readonly<Record<string, string>>;

/** Undefined removes an attribute. */
export type AttributePatch = Readonly<Record<string, string | undefined>>;

/** The version of a file that was written while versioning was not enabled. */
export const NULL_VERSION = 'null';

export interface FilePlace {
  readonly bucket: string;
  readonly key: string;
}

/** A moment of a bucket's past. A time is exact to the second. */
export type PastMoment =
  | { readonly revision: number }
  | { readonly snapshot: string }
  | { readonly timeMs: number };

export interface FilePart {
  readonly id: number;
  readonly size: number;
  /** As given with `putPart`. Otherwise empty. */
  readonly checksum: string;
}

/** One version of a file. */
export interface StoredFile {
  /** The revision that wrote it. */
  readonly revision: number;
  readonly versionId: string;
  readonly size: number;
  /** Without quotes. */
  readonly etag: string;
  readonly modifiedMs: number;
  /**
   * When it got its key, which is later if it was moved. Ages count from here. `find` and `versions` also see the moves of
   * the folders above a current file.
   */
  readonly namedMs: number;
  readonly attributes: FileAttributes;
  /** The bytes of a small file, as `find` gives it. Otherwise empty. */
  readonly inline: Uint8Array;
  /** Empty in listings. */
  readonly parts: readonly FilePart[];
}

export interface StoredFolder {
  /** When it got its name. */
  readonly createdMs: number;
  readonly marker: StoredFile | undefined;
}

export type ListedName =
  | { readonly kind: 'file'; readonly key: string; readonly file: StoredFile }
  /** Stands for all keys that begin with `key`. It has `folder` if the delimiter is a slash. */
  | { readonly kind: 'prefix'; readonly key: string; readonly folder: StoredFolder | undefined };

export type ListedVersion =
  | { readonly kind: 'prefix'; readonly key: string }
  | {
      readonly kind: 'file' | 'deleteMarker';
      readonly key: string;
      readonly file: StoredFile;
      readonly isLatest: boolean;
    };

export type BucketVersioning = 'off' | 'enabled' | 'suspended';

export interface BucketFacts {
  readonly name: string;
  readonly createdMs: number;
  readonly versioning: BucketVersioning;
  /** Limits `bytes` plus `keptBytes`. 0: no quota. */
  readonly quotaBytes: number;
  /** How long deleted and replaced files can be restored. */
  readonly trashMs: number;
  readonly attributes: FileAttributes;
  /** The current files. */
  readonly files: number;
  readonly bytes: number;
  /** Noncurrent versions, and the parts of open uploads. */
  readonly keptBytes: number;
}

export interface OpenUpload {
  readonly key: string;
  /** Later uploads have ids that sort later. */
  readonly uploadId: string;
  readonly createdMs: number;
  readonly attributes: FileAttributes;
}

export interface UploadedPart extends FilePart {
  readonly number: number;
  readonly etag: string;
  readonly modifiedMs: number;
}

export interface FileLock {
  /** A file's key, or a folder's name. */
  readonly key: string;
  readonly token: string;
  readonly isExclusive: boolean;
  /** Covers everything below a folder. Otherwise a folder's lock covers its marker and the list of its names. */
  readonly isDeep: boolean;
  /** Not interpreted. */
  readonly owner: string;
  /** The token counts only in changes of this user. */
  readonly user: string;
  readonly expiresMs: number;
}

export interface BucketSnapshot {
  readonly name: string;
  readonly revision: number;
  readonly createdMs: number;
}

/** A file or folder that was deleted or replaced. It is there at `revision`. */
export interface TrashedName {
  readonly key: string;
  readonly isFolder: boolean;
  readonly size: number;
  readonly revision: number;
  readonly removedMs: number;
}

/** A blob that an upload has written. */
export interface WrittenBlob {
  /** Its number in the uploader's life. */
  readonly number: number;
  readonly size: number;
  /** The disks that have synced it. */
  readonly receipts: readonly number[];
  /** The disks to which it is still on its way. */
  readonly expected: readonly number[];
}

/** Bytes that are stored and have no name yet. One change may use them. */
export interface WrittenBody {
  readonly size: number;
  readonly inline: Uint8Array;
  /** The life of the member that wrote the blobs. */
  readonly life: number;
  readonly blobs: readonly WrittenBlob[];
}

/** May be used any number of times. */
export const EMPTY_BODY: WrittenBody = { size: 0, inline: new Uint8Array(0), life: 0, blobs: [] };
/** The MD5 of no bytes. */
export const EMPTY_ETAG = 'd41d8cd98f00b204e9800998ecf8427e';
