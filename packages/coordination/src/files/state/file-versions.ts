/**
 * Writes and removes files by the bucket's versioning. The current version of a key is in the tree. Noncurrent ones
 * and delete markers stay with the key until a client deletes them. Callers have done all checks.
 */
import type { FileRemoved } from '../model/file-changes.ts';
import {
  EMPTY_BODY,
  EMPTY_ETAG,
  type FileAttributes,
  NULL_VERSION,
  type StoredFile,
} from '../model/file-values.ts';
import type { FileBuckets } from './file-buckets.ts';
import type { FileEvents } from './file-events.ts';
import type { FileParts } from './file-parts.ts';
import {
  type BucketEdit,
  type BucketRow,
  type FileRow,
  type FileTables,
  nextSerial,
  type VersionRow,
} from './file-tables.ts';
import { filePath, type NameFate, type NameTree } from './name-tree.ts';
import { type ByteText, endedKey, numberKey, publicId, serialOf } from './row-keys.ts';

export type FileContent = Pick<FileRow, 'size' | 'etag' | 'attributes' | 'parts'> &
  Partial<Pick<FileRow, 'modifiedMs' | 'upload'>>;

export const EMPTY_CONTENT: FileContent = { size: 0, etag: EMPTY_ETAG, attributes: {}, parts: [] };

export function versionIdOf(file: FileRow): string {
  return file.isNullVersion ? NULL_VERSION : publicId(file.serial);
}

export function storedFile(file: FileRow, parts = file.parts): StoredFile {
  const { revision, size, etag, modifiedMs, attributes } = file;
  return {
    revision,
    versionId: versionIdOf(file),
    size,
    etag,
    modifiedMs,
    namedMs: file.movedMs ?? modifiedMs,
    attributes,
    inline: EMPTY_BODY.inline,
    parts,
  };
}

/** Without the bucket. Newer versions sort first. */
export function versionKey(key: ByteText, serial: number): string {
  return endedKey(key) + numberKey(Number.MAX_SAFE_INTEGER - serial);
}

interface VersionNeeds {
  readonly tables: FileTables;
  readonly tree: NameTree;
  readonly parts: FileParts;
  readonly buckets: FileBuckets;
  readonly events: FileEvents;
  readonly isRevised: () => boolean;
}

export class FileVersions {
  private readonly store: VersionNeeds;

  constructor(store: VersionNeeds) {
    this.store = store;
  }

  /** Without an id: the latest. */
  find(bucket: BucketRow, key: ByteText, versionId?: string): VersionRow | undefined {
    const { tree, tables } = this.store;
    const file = tree.file(bucket, key);
    if (file !== undefined && (versionId === undefined || versionId === versionIdOf(file)))
      return { isDeleteMarker: false, file };
    if (bucket.versioning === 'off') return undefined;
    const id = numberKey(bucket.id);
    if (versionId === undefined) return tables.versions.first(id + endedKey(key))?.[1];
    const serial = versionId === NULL_VERSION ? tables.nullVersions.get(id + key) : serialOf(versionId);
    return tables.versions.get(id + versionKey(key, serial ?? 0));
  }

  /** The bytes of the quota that a write or removal of this key gives back. */
  freedBytes(bucket: BucketRow, key: ByteText): number {
    if (bucket.quotaBytes === 0 || bucket.versioning === 'enabled') return 0;
    return this.find(bucket, key, NULL_VERSION)?.file.size ?? 0;
  }

  /** The caller hands over a reference to the parts. A `hidden` predecessor leaves no version. */
  write(edit: BucketEdit, key: ByteText, content: FileContent, fate: NameFate = 'trashed'): FileRow {
    this.supersede(edit, key, fate);
    const file = this.newVersion(edit, content);
    this.store.tree.set(edit, filePath(key), { folder: 0, file }, fate);
    this.store.events.created(edit, key, { size: file.size, etag: file.etag, versionId: versionIdOf(file) });
    return file;
  }

  setAttributes(edit: BucketEdit, key: ByteText, version: FileRow, attributes: FileAttributes): FileRow {
    const { tree, parts, tables } = this.store;
    const file = { ...version, attributes };
    if (tree.file(edit.bucket, key)?.serial === file.serial) {
      parts.share(file.parts);
      tree.set(edit, filePath(key), { folder: 0, file }, 'hidden');
    } else
      tables.versions.put(numberKey(edit.bucket.id) + versionKey(key, file.serial), {
        isDeleteMarker: false,
        file,
      });
    return file;
  }

  remove(edit: BucketEdit, key: ByteText, fate: NameFate = 'trashed'): FileRemoved {
    const { tree, events } = this.store;
    const outcome = tree.file(edit.bucket, key) === undefined ? 'absent' : 'removed';
    this.supersede(edit, key, 'trashed');
    if (outcome === 'removed') tree.set(edit, filePath(key), undefined, fate);
    if (edit.bucket.versioning === 'off') {
      if (outcome === 'removed') events.removed(edit, key);
      return { outcome, isDeleteMarker: false, versionId: undefined };
    }
    const file = this.newVersion(edit, EMPTY_CONTENT);
    this.keep(edit.bucket, key, { isDeleteMarker: true, file });
    events.removed(edit, key, versionIdOf(file), true);
    return { outcome, isDeleteMarker: true, versionId: versionIdOf(file) };
  }

  removeVersion(edit: BucketEdit, key: ByteText, versionId: string): FileRemoved {
    const { tree, parts } = this.store;
    const { bucket } = edit;
    const version = this.find(bucket, key, versionId);
    if (version === undefined) return { outcome: 'absent', isDeleteMarker: false, versionId };
    if (tree.file(bucket, key)?.serial === version.file.serial)
      tree.set(edit, filePath(key), undefined, 'trashed');
    else parts.release(edit, this.take(bucket, key, version.file).parts);
    // Without versioning, tools name the null version when they mean the file, and the trash is its only protection.
    if (bucket.versioning !== 'off' && !version.isDeleteMarker && this.store.isRevised())
      tree.erase(edit, version.file);
    const latest = tree.file(bucket, key) === undefined ? this.find(bucket, key) : undefined;
    if (latest?.isDeleteMarker === false)
      tree.set(edit, filePath(key), { folder: 0, file: this.take(bucket, key, latest.file) }, 'hidden');
    this.store.events.removed(edit, key, versionId);
    return { outcome: 'removed', isDeleteMarker: version.isDeleteMarker, versionId };
  }

  private newVersion({ bucket, revision, nowMs }: BucketEdit, content: FileContent): FileRow {
    const { size, etag, attributes, parts, modifiedMs = nowMs, upload = '' } = content;
    const serial = nextSerial(this.store.tables);
    return {
      serial,
      isNullVersion: bucket.versioning !== 'enabled',
      upload,
      revision,
      size,
      etag,
      modifiedMs,
      movedMs: modifiedMs < nowMs && this.store.isRevised() ? nowMs : undefined,
      attributes,
      parts,
    };
  }

  /** Prepares for a newer version. While versioning is suspended, that one replaces the null version. */
  private supersede(edit: BucketEdit, key: ByteText, fate: NameFate): void {
    const { tree, parts } = this.store;
    const { bucket } = edit;
    if (bucket.versioning === 'off') return;
    const file = tree.file(bucket, key);
    if (bucket.versioning === 'suspended') {
      if (file?.isNullVersion) return;
      const replaced = this.find(bucket, key, NULL_VERSION);
      if (replaced !== undefined) parts.release(edit, this.take(bucket, key, replaced.file).parts);
    }
    if (file === undefined || fate === 'hidden') return;
    parts.share(file.parts);
    // The version no longer lies in the tree, which may be all that knows of its move.
    const namedMs = this.store.isRevised() ? tree.namedMs(bucket, key) : 0;
    const movedMs = namedMs > file.modifiedMs ? namedMs : undefined;
    this.keep(bucket, key, { isDeleteMarker: false, file: { ...file, movedMs } });
  }

  private keep(bucket: BucketRow, key: ByteText, version: VersionRow): void {
    const { tables, buckets } = this.store;
    const { serial, isNullVersion, size } = version.file;
    tables.versions.put(numberKey(bucket.id) + versionKey(key, serial), version);
    if (isNullVersion) tables.nullVersions.put(numberKey(bucket.id) + key, serial);
    buckets.addKeptBytes(bucket, size);
  }

  /** The caller gets the row's reference to the parts. */
  take(bucket: BucketRow, key: ByteText, file: FileRow): FileRow {
    const { tables, buckets } = this.store;
    tables.versions.remove(numberKey(bucket.id) + versionKey(key, file.serial));
    if (file.isNullVersion) tables.nullVersions.remove(numberKey(bucket.id) + key);
    buckets.addKeptBytes(bucket, -file.size);
    return file;
  }
}
