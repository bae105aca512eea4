/** What a URL names: the root, whose folders are the buckets, or a folder or file in a bucket. */
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import type { FileAttributes, FileLock, StoredFile } from '@synod/coordination/files/model/file-values.ts';
import { requestTarget } from '../../../host/http/request-target.ts';
import { ATTRIBUTE } from '../exchange/attribute-names.ts';
import { type ViewedPlace, viewedPlace } from '../exchange/bucket-view.ts';
import { DavError } from './dav-error.ts';

export interface DavResource {
  /** `orphan`: the name is free, and its parent is missing. */
  readonly kind: 'file' | 'folder' | 'free' | 'orphan';
  /** The decoded segments of its path. */
  readonly names: readonly string[];
  /** A folder's key ends in a slash, or is empty. The root has an empty bucket. */
  readonly place: ViewedPlace;
  readonly file: StoredFile | undefined;
  readonly attributes: FileAttributes;
  readonly modifiedMs: number;
  readonly locks: readonly FileLock[];
}

/** The end of the year 9999, after which HTTP has no dates. */
const CLIENT_SECONDS_MAX = 253_402_300_799;

/** @param url a path or an absolute URL, with one character for each byte */
export function namesOfUrl(url: string): string[] {
  const path = requestTarget(Buffer.from(url, 'latin1').toString())?.path;
  const names = path?.split('/').filter((name) => name !== '');
  if (names === undefined || /^[^?]*(#|%2f)/i.test(url) || !names.every(isMountable))
    throw new DavError(
      400,
      'A path must be percent-encoded UTF-8. A name cannot be . or .., or contain a slash or a zero byte.',
    );
  return names;
}

/** Whether a file system can have this name. */
export function isMountable(name: string): boolean {
  return name !== '' && name !== '.' && name !== '..' && !name.includes('\0');
}

/** A resource without attributes and locks. */
export function bareResource(kind: DavResource['kind'], names: readonly string[]): DavResource {
  const key = names.slice(1).join('/') + (kind === 'folder' && names.length > 1 ? '/' : '');
  return {
    kind,
    names,
    place: viewedPlace({ bucket: names[0] ?? '', key }),
    file: undefined,
    attributes: {},
    modifiedMs: 0,
    locks: [],
  };
}

export function fileResource(names: readonly string[], file: StoredFile): DavResource {
  return { ...bareResource('file', names), file, attributes: file.attributes, modifiedMs: file.modifiedMs };
}

export function folderResource(
  names: readonly string[],
  createdMs: number,
  attributes: FileAttributes = {},
): DavResource {
  return { ...bareResource('folder', names), attributes, modifiedMs: createdMs };
}

/** A folder hides a file of the same name. Only clients of S3 can make both. */
export async function findResource(files: FileAccess, names: readonly string[]): Promise<DavResource> {
  if (names.length === 0) return folderResource(names, Date.now());
  const found = await files.ask('find', bareResource('free', names).place).catch((error) => {
    if (!(error instanceof FileRefusal && error.code === 'noSuchBucket')) throw error;
  });
  if (!found) return bareResource(names.length === 1 ? 'free' : 'orphan', names);
  const { bucket, folder, file, locks } = found;
  if (names.length === 1) return { ...folderResource(names, bucket.createdMs, bucket.attributes), locks };
  if (folder !== undefined)
    return { ...folderResource(names, folder.createdMs, folder.marker?.attributes), locks };
  if (file !== undefined) return { ...fileResource(names, file), locks };
  return { ...bareResource(found.hasParent ? 'free' : 'orphan', names), locks };
}

export function exists({ kind }: DavResource): boolean {
  return kind === 'file' || kind === 'folder';
}

export function requireExisting(resource: DavResource): void {
  if (!exists(resource)) throw new FileRefusal('noSuchKey', hrefOf(resource));
}

/** For a name that a request is about to create or replace. */
export function requireParent(resource: DavResource): void {
  if (resource.names.length < 2)
    throw new DavError(
      403,
      'The top level has only buckets, which MKCOL creates. Use a path within a bucket.',
    );
  if (resource.kind === 'orphan') throw new FileRefusal('noParent', hrefOf(resource));
}

export function hrefOf({ kind, names }: DavResource): string {
  return names.map((name) => `/${encodeURIComponent(name)}`).join('') + (kind === 'folder' ? '/' : '');
}

/** The time that the client gave the file, through either door. Otherwise the time of its upload. */
export function shownTimeMs({ attributes, modifiedMs }: DavResource): number {
  const seconds = attributes[ATTRIBUTE.clientTime] ?? '';
  return isClientTime(seconds) ? Number(seconds) * 1000 : modifiedMs;
}

export function isClientTime(seconds: string): boolean {
  return /^(\d+|-\d{1,10})(\.\d+)?$/.test(seconds) && Number(seconds) <= CLIENT_SECONDS_MAX;
}
