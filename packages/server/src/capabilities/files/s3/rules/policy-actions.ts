/** The names that Amazon's policies have for the operations of S3. */
import type { PolicyAction } from '../../access/tls-guard.ts';
import type { S3Request } from '../wire/s3-request.ts';

/** By operation. Most of the others have their own name. */
const ACTIONS: Readonly<Record<string, string>> = {
  HeadBucket: 'ListBucket',
  ListObjects: 'ListBucket',
  ListObjectsV2: 'ListBucket',
  ListObjectVersions: 'ListBucketVersions',
  ListMultipartUploads: 'ListBucketMultipartUploads',
  ListParts: 'ListMultipartUploadParts',
  HeadObject: 'GetObject',
  GetObjectAttributes: 'GetObject',
  CopyObject: 'PutObject',
  RenameObject: 'PutObject',
  CreateMultipartUpload: 'PutObject',
  UploadPart: 'PutObject',
  UploadPartCopy: 'PutObject',
  CompleteMultipartUpload: 'PutObject',
  DeleteBucketCors: 'PutBucketCors',
  DeleteBucketTagging: 'PutBucketTagging',
  DeleteBucketOwnershipControls: 'PutBucketOwnershipControls',
  GetBucketEncryption: 'GetEncryptionConfiguration',
  PutBucketEncryption: 'PutEncryptionConfiguration',
  DeleteBucketEncryption: 'PutEncryptionConfiguration',
  GetBucketLifecycleConfiguration: 'GetLifecycleConfiguration',
  PutBucketLifecycleConfiguration: 'PutLifecycleConfiguration',
  DeleteBucketLifecycle: 'PutLifecycleConfiguration',
  GetPublicAccessBlock: 'GetBucketPublicAccessBlock',
  PutPublicAccessBlock: 'PutBucketPublicAccessBlock',
  DeletePublicAccessBlock: 'PutBucketPublicAccessBlock',
  GetBucketNotificationConfiguration: 'GetBucketNotification',
  PutBucketNotificationConfiguration: 'PutBucketNotification',
};

/** In lower case. A policy with another name would have no effect. */
export const KNOWN_ACTIONS: readonly string[] = [
  ...Object.values(ACTIONS),
  ...['', 'Acl', 'Tagging'].flatMap((part) => ['Get', 'Put', 'Delete'].map((verb) => `${verb}Object${part}`)),
  ...['Acl', 'Cors', 'Policy', 'Tagging', 'Versioning'].flatMap((part) => [
    `GetBucket${part}`,
    `PutBucket${part}`,
  ]),
  ...['AbortMultipartUpload', 'CreateBucket', 'DeleteBucket', 'DeleteBucketPolicy'],
  ...['GetBucketLocation', 'GetBucketOwnershipControls', 'GetBucketPolicyStatus'],
]
  .flatMap((action) => withVersion(action, true))
  .map((action) => `s3:${action.toLowerCase()}`);

/** No policy denies these, as for the owner at Amazon. Otherwise a cluster without TLS would lose the bucket for good. */
const NEVER_DENIED = /^(Get|Put|Delete)BucketPolicy$/;

/** What a request does to its own bucket or object. */
export function policyActionsOf(operation: string, { place, query }: S3Request): PolicyAction[] {
  if (NEVER_DENIED.test(operation)) return [];
  const isFolder = operation === 'RenameObject' && place.key.endsWith('/');
  return withVersion(ACTIONS[operation] ?? operation, query.has('versionId')).map((action) => ({
    action,
    place,
    isFolder,
  }));
}

/** The action for a version has a name of its own. The plain one counts too, because the version may be the newest. */
export function withVersion(action: string, isForVersion: boolean): string[] {
  return isForVersion ? [action, action.replace('Object', 'ObjectVersion')] : [action];
}
