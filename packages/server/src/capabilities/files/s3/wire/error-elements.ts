/** The elements that AWS adds to an error, by its code. Clients read some: the CRT knows an empty object by one. */
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { legalInXml } from '../../exchange/xml-writer.ts';
import { type ErrorElements, type S3ErrorCode, s3ErrorOf } from './s3-error.ts';
import type { S3Request } from './s3-request.ts';

/** @param subject what the store's refusal is about, which may be the source of a copy */
type ElementsOf = (request: S3Request, subject: string | undefined) => ErrorElements;

const CONDITIONS = ['If-Match', 'If-Unmodified-Since', 'If-None-Match', 'If-Modified-Since'].flatMap((name) =>
  ['x-amz-copy-source-', 'x-amz-rename-source-', ''].map((prefix) => prefix + name),
);

const ofBucket: ElementsOf = ({ bucketName }) => ({ BucketName: bucketName });
const ofPart: ElementsOf = (request, subject) => ({
  UploadId: request.parameter('uploadId'),
  PartNumber: subject?.match(/\d+/)?.[0],
});

const ELEMENTS: Readonly<Partial<Record<S3ErrorCode, ElementsOf>>> = {
  NoSuchBucket: ({ bucketName, headers }, subject) => ({
    BucketName: headers.has('x-amz-copy-source') ? subject : bucketName,
  }),
  BucketAlreadyOwnedByYou: ofBucket,
  BucketNotEmpty: ofBucket,
  InvalidBucketName: ofBucket,
  NoSuchBucketPolicy: ofBucket,
  NoSuchCORSConfiguration: ofBucket,
  NoSuchLifecycleConfiguration: ofBucket,
  NoSuchPublicAccessBlockConfiguration: ofBucket,
  NoSuchTagSet: ofBucket,
  NoSuchWebsiteConfiguration: ofBucket,
  ObjectLockConfigurationNotFoundError: ofBucket,
  ReplicationConfigurationNotFoundError: ofBucket,
  ServerSideEncryptionConfigurationNotFoundError: ofBucket,
  NoSuchKey: ({ place }, subject) => ({ Key: subject ?? place.key }),
  NoSuchVersion: ({ place, versionId }, subject) =>
    versionId === undefined ? { VersionId: subject } : { Key: place.key, VersionId: versionId },
  NoSuchUpload: ofPart,
  InvalidPart: ofPart,
  InvalidPartOrder: ofPart,
  EntityTooSmall: ofPart,
  InvalidRange: ({ headers, exchange }) => ({
    RangeRequested: headers.get('range'),
    ActualObjectSize: exchange.response.getHeader('content-range')?.toString().split('/')[1],
  }),
  PreconditionFailed: ({ headers }) => ({
    Condition: CONDITIONS.find((name) => headers.has(name.toLowerCase())),
  }),
  MethodNotAllowed: ({ method, place }) => ({
    Method: method,
    ResourceType: place.key !== '' ? 'OBJECT' : place.bucket !== '' ? 'BUCKET' : 'SERVICE',
  }),
  InvalidStorageClass: ({ headers }) => ({ StorageClassRequested: headers.get('x-amz-storage-class') }),
  InvalidDigest: ({ headers }) => ({ 'Content-MD5': headers.get('content-md5') }),
  RequestTimeTooSkewed: ({ headers }) => ({
    RequestTime: headers.get('x-amz-date'),
    ServerTime: new Date().toISOString().replace(/\.\d+/, ''),
  }),
};

/** @param request undefined if it could not be read */
export function errorElements(thrown: unknown, request: S3Request | undefined): ErrorElements {
  const { code, message, elements } = s3ErrorOf(thrown);
  const subject = (thrown instanceof FileRefusal && thrown.subject) || undefined;
  const all = {
    Code: code,
    Message: message,
    ...(request && ELEMENTS[code]?.(request, subject)),
    ...elements,
  };
  return Object.fromEntries(
    Object.entries(all).map(([name, value]) => [name, typeof value === 'string' ? legalInXml(value) : value]),
  );
}
