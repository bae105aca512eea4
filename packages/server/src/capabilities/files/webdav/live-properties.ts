/** The properties that the server computes. */
import type { FileQuestions } from '@synod/coordination/files/model/file-questions.ts';
import type { StoredFile } from '@synod/coordination/files/model/file-values.ts';
import { ATTRIBUTE } from '../exchange/attribute-names.ts';
import { httpDate, quotedEtag } from '../exchange/preconditions.ts';
import type { XmlName } from '../exchange/xml-element.ts';
import { legalInXml, Markup, type XmlContent } from '../exchange/xml-writer.ts';
import { contentTypeOf } from './contents.ts';
import { DAV } from './dav-call.ts';
import { type DavResource, shownTimeMs } from './dav-resource.ts';
import { describeLock, SUPPORTED_LOCKS } from './locking.ts';

export type FolderSpace = ReturnType<FileQuestions['space']>;

export interface LiveProperty extends XmlName {
  /** Undefined: the resource does not have it. `space` is there for a folder if a property needs it. */
  readonly read: (resource: DavResource, space: FolderSpace | undefined) => XmlContent | undefined;
  /** Not part of `allprop`. */
  readonly isOnRequest?: true;
  readonly needsSpace?: true;
}

const COLLECTION = new Markup('<D:collection/>');

const PROPERTIES: readonly LiveProperty[] = [
  ofDav('resourcetype', ({ kind }) => (kind === 'folder' ? COLLECTION : '')),
  ofDav('displayname', ({ names }) => legalInXml(names.at(-1) ?? '')),
  ofDav('creationdate', ({ modifiedMs }) => new Date(modifiedMs).toISOString().replace(/\.\d+/, '')),
  ofDav('getlastmodified', (resource) => httpDate(shownTimeMs(resource))),
  ofDav('getcontentlength', ({ file }) => file?.size),
  ofDav('getcontenttype', (resource) => resource.file && contentTypeOf(resource)),
  ofDav('getetag', ({ file }) => file && quotedEtag(file)),
  ofDav('supportedlock', () => SUPPORTED_LOCKS),
  ofDav('lockdiscovery', ({ place, locks }) => ({
    'D:activelock': locks.map((lock) => describeLock(place.bucket, lock)),
  })),
  {
    ...ofDav('quota-available-bytes', (_, space) => space?.availableBytes),
    isOnRequest: true,
    needsSpace: true,
  },
  { ...ofDav('quota-used-bytes', (_, space) => space?.usedBytes), isOnRequest: true, needsSpace: true },
  {
    namespace: 'http://owncloud.org/ns',
    name: 'checksums',
    read: ({ file }) => file && { checksum: checksumsOf(file) },
    isOnRequest: true,
  },
];

/** By `propertyId`. */
export const LIVE_PROPERTIES: ReadonlyMap<string, LiveProperty> = new Map(
  PROPERTIES.map((property) => [propertyId(property), property]),
);

export function propertyId({ namespace, name }: XmlName): string {
  return `{${namespace}}${name}`;
}

export function nameOfId(id: string): XmlName {
  const end = id.lastIndexOf('}');
  return { namespace: id.slice(1, end), name: id.slice(end + 1) };
}

function ofDav(name: string, read: LiveProperty['read']): LiveProperty {
  return { namespace: DAV, name, read };
}

/** Sums with a hyphen are those of parts, not of the file. */
function checksumsOf({ etag, attributes }: StoredFile): string {
  const sums = etag.includes('-') ? [] : [`MD5:${etag}`];
  const algorithm = attributes[ATTRIBUTE.checksumAlgorithm];
  const value = attributes[ATTRIBUTE.checksum] ?? '-';
  if (algorithm?.startsWith('sha') && !value.includes('-'))
    sums.unshift(`${algorithm.toUpperCase()}:${Buffer.from(value, 'base64').toString('hex')}`);
  return sums.join(' ');
}
