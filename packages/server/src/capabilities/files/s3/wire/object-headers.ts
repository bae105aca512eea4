/** The headers and tags that are stored with an object, and the headers that ask for what Synod does not do. */
import type { FileAttributes } from '@synod/coordination/files/model/file-values.ts';
import { ATTRIBUTE, HEADER_PREFIX } from '../../exchange/attribute-names.ts';
import type { XmlElement } from '../../exchange/xml-element.ts';
import { refuseXml } from '../../exchange/xml-reader.ts';
import {
  METADATA_BYTES_MAX,
  OBJECT_TAGS_MAX,
  STORED_HEADER_BYTES_MAX,
  TAG_KEY_LENGTH_MAX,
  TAG_VALUE_LENGTH_MAX,
} from './limits.ts';
import { notImplemented, S3Error } from './s3-error.ts';
import type { S3Request } from './s3-request.ts';

/** A download may replace each with the parameter `response-NAME`. */
export const CONTENT_HEADERS = [
  'cache-control',
  'content-disposition',
  'content-encoding',
  'content-language',
  'content-type',
  'expires',
];

const METADATA = 'x-amz-meta-';
/** It is only given back. No website follows it. */
const REDIRECT = 'x-amz-website-redirect-location';
const STORAGE_CLASS = 'x-amz-storage-class';
/** A class is only a label here. */
const STORAGE_CLASSES = [
  'STANDARD',
  'REDUCED_REDUNDANCY',
  'STANDARD_IA',
  'ONEZONE_IA',
  'INTELLIGENT_TIERING',
  'GLACIER_IR',
];
const CANNED_ACLS = ['private', 'public-read', 'bucket-owner-full-control', 'bucket-owner-read'];
const UNSUPPORTED_HEADER =
  /^x-amz-((copy-source-)?server-side-encryption-(?!bucket-key-enabled)|object-lock-|write-offset-bytes|(object-)?if-)/;
/** With the value `true`. MinIO unpacks an archive for the last two. */
const UNSUPPORTED_SWITCHES = [
  'x-amz-bucket-object-lock-enabled',
  'x-amz-meta-snowball-auto-extract',
  'x-minio-extract',
];

export function headerAttributes(request: S3Request): FileAttributes {
  const stored = new Map(
    [...request.headers].filter(
      ([name]) => name.startsWith(METADATA) || name === REDIRECT || CONTENT_HEADERS.includes(name),
    ),
  );
  const encodings =
    stored
      .get('content-encoding')
      ?.split(',')
      .filter((name) => name.trim() !== 'aws-chunked') ?? [];
  if (encodings.length === 0) stored.delete('content-encoding');
  else stored.set('content-encoding', encodings.join(',').trim());
  const attributes: Record<string, string> = { ...storageClassAttributes(request) };
  let metadataBytes = 0;
  let allBytes = 0;
  for (const [name, value] of stored) {
    attributes[HEADER_PREFIX + name] = value;
    allBytes += name.length + value.length;
    if (name.startsWith(METADATA)) metadataBytes += name.length - METADATA.length + value.length;
  }
  if (metadataBytes > METADATA_BYTES_MAX || allBytes > STORED_HEADER_BYTES_MAX)
    throw new S3Error(
      'MetadataTooLarge',
      `An object has at most ${METADATA_BYTES_MAX} bytes of metadata, and ${STORED_HEADER_BYTES_MAX} bytes of headers.`,
    );
  return attributes;
}

export function storageClassAttributes({ headers }: S3Request): FileAttributes {
  const name = headers.get(STORAGE_CLASS) || 'STANDARD';
  if (!STORAGE_CLASSES.includes(name))
    throw new S3Error('InvalidStorageClass', `The storage classes are ${STORAGE_CLASSES.join(', ')}.`);
  return name === 'STANDARD' ? {} : { [ATTRIBUTE.storageClass]: name };
}

export function storageClassOf(attributes: FileAttributes): string {
  return attributes[ATTRIBUTE.storageClass] ?? 'STANDARD';
}

export function tagAttributes({ headers }: S3Request): FileAttributes {
  const tags = headers.get('x-amz-tagging');
  return tags ? { [ATTRIBUTE.tags]: encodeTags([...new URLSearchParams(tags)], OBJECT_TAGS_MAX) } : {};
}

export function tagsIn(parent: XmlElement): [string, string][] {
  return parent
    .all('Tag')
    .map((tag) => [tag.textOf('Key') ?? refuseXml('a Tag needs a Key'), tag.textOf('Value') ?? '']);
}

export function encodeTags(tags: [string, string][], countMax: number): string {
  const isValid = ([key, value]: [string, string]): boolean =>
    key !== '' &&
    key.length <= TAG_KEY_LENGTH_MAX &&
    value.length <= TAG_VALUE_LENGTH_MAX &&
    !/\p{Cc}/u.test(key + value);
  if (tags.length > countMax || new Map(tags).size < tags.length || !tags.every(isValid))
    throw new S3Error(
      'InvalidTag',
      `There may be ${countMax} tags, with different keys of 1 to ${TAG_KEY_LENGTH_MAX} characters and values of up to ${TAG_VALUE_LENGTH_MAX}.`,
    );
  const query = new URLSearchParams(tags);
  query.sort();
  return query.toString();
}

export function storedTags(attributes: FileAttributes): URLSearchParams {
  return new URLSearchParams(attributes[ATTRIBUTE.tags]);
}

/** A client that asks for its own keys, retention or other ACLs must not believe that it has them. */
export function refuseUnsupportedHeaders({ headers }: S3Request): void {
  for (const [name, value] of headers) {
    if (value === '') continue;
    if (
      UNSUPPORTED_HEADER.test(name) ||
      (UNSUPPORTED_SWITCHES.includes(name) && value.toLowerCase() === 'true')
    )
      throw notImplemented(`the header ${name}`);
    if (name.startsWith('x-amz-grant-') || (name === 'x-amz-acl' && !CANNED_ACLS.includes(value)))
      throw aclsNotSupported();
  }
}

export function aclsNotSupported(): S3Error {
  return new S3Error(
    'AccessControlListNotSupported',
    'The only ACLs are private and public-read. Grant other rights with `synod role grant-permission`, or share a presigned link.',
  );
}
