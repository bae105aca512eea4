/** The names under which the doors keep attributes in the store. They are a stored format: add names, change none. */
import type { FileAttributes } from '@synod/coordination/files/model/file-values.ts';

/** Before the lower-case name of an HTTP header. The value has one character for each byte. */
export const HEADER_PREFIX = 'h:';
/** Before `{NAMESPACE}NAME` of a WebDAV property. The value is its element in XML. */
export const PROPERTY_PREFIX = 'p:';

export const ATTRIBUTE = {
  contentType: `${HEADER_PREFIX}content-type`,
  storageClass: `${HEADER_PREFIX}x-amz-storage-class`,
  /** Seconds since 1970, as the client gave them. rclone and s3fs use this header. */
  clientTime: `${HEADER_PREFIX}x-amz-meta-mtime`,
  /** In the form of a URL's query. */
  tags: 'tags',
  /** The algorithm in lower case, the type, and the value in base64. An open upload has no value yet. */
  checksumAlgorithm: 'sum-algorithm',
  checksumType: 'sum-type',
  checksum: 'sum',
  /** The algorithm of the parts' own checksums. A copy may give the whole object another. */
  partsAlgorithm: 'sum-of-parts',
  /** Of a bucket, each in S3's XML. */
  cors: 'cors',
  encryption: 'encryption',
  lifecycle: 'lifecycle',
  notification: 'notification',
  publicAccessBlock: 'public-access-block',
  ownershipControls: 'ownership',
  /** Of a bucket, in JSON. */
  policy: 'policy',
  /** The ACL public-read, as the `BUCKET/KEY` that it was given to. It does not count under another name. */
  publicAs: 'public-as',
} as const;

/** The attributes whose names have the prefix, without it. */
export function attributesUnder(prefix: string, attributes: FileAttributes): [name: string, value: string][] {
  return Object.entries(attributes)
    .filter(([name]) => name.startsWith(prefix))
    .map(([name, value]) => [name.slice(prefix.length), value]);
}
