/** All operations of S3 that Synod has: how a request selects one, and the right that it needs. */

import type { FileRight } from '../../access/file-rights.ts';
import * as access from './access-settings.ts';
import * as settings from './bucket-settings.ts';
import * as buckets from './buckets.ts';
import * as copies from './copies.ts';
import * as deletions from './deletions.ts';
import { getEncryption, putEncryption } from './encryption.ts';
import { deleteNeverSet, FIXED_CHANGES, FIXED_SETTINGS, NEVER_SET } from './fixed-settings.ts';
import * as listings from './listings.ts';
import * as notifications from './notifications.ts';
import * as objects from './objects.ts';
import type { S3Call, S3Handler } from './s3-call.ts';
import * as tagging from './tagging.ts';
import * as uploads from './uploads.ts';

export interface S3Operation {
  readonly name: string;
  /** To the bucket or object of the request. `own`: the operation checks rights itself. */
  readonly right: FileRight | 'own';
  readonly run: (call: S3Call) => Promise<void>;
  readonly readsPast: boolean;
}

type Row = readonly [route: string, name: string, right: S3Operation['right'], run: S3Handler];

/** A route is the method, what the path names, the parameter that selects, and `copy` for `x-amz-copy-source`. */
const ROWS_WITH_PAST: readonly Row[] = [
  ['HEAD bucket', 'HeadBucket', 'see', buckets.headBucket],
  ['GET bucket location', 'GetBucketLocation', 'see', buckets.getLocation],
  ['GET bucket', 'ListObjects', 'own', listings.listObjects],
  ['GET bucket list-type', 'ListObjectsV2', 'own', listings.listObjectsV2],
  ['GET object', 'GetObject', 'read', objects.getObject],
  ['HEAD object', 'HeadObject', 'read', objects.getObject],
  ['GET object attributes', 'GetObjectAttributes', 'read', objects.getAttributes],
  ['GET object tagging', 'GetObjectTagging', 'read', tagging.getObjectTags],
  ['GET object acl', 'GetObjectAcl', 'read', access.getAcl],
];

const ROWS: readonly Row[] = [
  ...ROWS_WITH_PAST,
  ['GET service', 'ListBuckets', 'own', buckets.listBuckets],
  ['PUT bucket', 'CreateBucket', 'own', buckets.createBucket],
  ['DELETE bucket', 'DeleteBucket', 'writeAll', buckets.deleteBucket],
  ['GET bucket versions', 'ListObjectVersions', 'own', listings.listVersions],
  ['GET bucket uploads', 'ListMultipartUploads', 'own', listings.listUploads],
  ['POST bucket delete', 'DeleteObjects', 'see', deletions.deleteObjects],
  ['GET bucket versioning', 'GetBucketVersioning', 'see', settings.getVersioning],
  ['PUT bucket versioning', 'PutBucketVersioning', 'writeAll', settings.putVersioning],
  ['GET bucket cors', 'GetBucketCors', 'readAll', settings.getCors],
  ['PUT bucket cors', 'PutBucketCors', 'writeAll', settings.putCors],
  ['DELETE bucket cors', 'DeleteBucketCors', 'writeAll', settings.deleteSetting('cors')],
  ['GET bucket encryption', 'GetBucketEncryption', 'see', getEncryption],
  ['PUT bucket encryption', 'PutBucketEncryption', 'writeAll', putEncryption],
  ['DELETE bucket encryption', 'DeleteBucketEncryption', 'writeAll', settings.deleteSetting('encryption')],
  ['GET bucket lifecycle', 'GetBucketLifecycleConfiguration', 'readAll', settings.getLifecycle],
  ['PUT bucket lifecycle', 'PutBucketLifecycleConfiguration', 'writeAll', settings.putLifecycle],
  ['DELETE bucket lifecycle', 'DeleteBucketLifecycle', 'writeAll', settings.deleteSetting('lifecycle')],
  ['GET bucket tagging', 'GetBucketTagging', 'readAll', tagging.getBucketTags],
  ['PUT bucket tagging', 'PutBucketTagging', 'writeAll', tagging.putBucketTags],
  ['DELETE bucket tagging', 'DeleteBucketTagging', 'writeAll', settings.deleteSetting('tags')],
  ['GET bucket acl', 'GetBucketAcl', 'see', access.getAcl],
  ['PUT bucket acl', 'PutBucketAcl', 'writeAll', access.putAcl],
  ['GET bucket policy', 'GetBucketPolicy', 'see', access.getPolicy],
  ['PUT bucket policy', 'PutBucketPolicy', 'writeAll', access.putPolicy],
  ['DELETE bucket policy', 'DeleteBucketPolicy', 'writeAll', settings.deleteSetting('policy')],
  ['GET bucket policyStatus', 'GetBucketPolicyStatus', 'see', access.getPolicyStatus],
  ['GET bucket publicAccessBlock', 'GetPublicAccessBlock', 'see', access.getBlock],
  ['PUT bucket publicAccessBlock', 'PutPublicAccessBlock', 'writeAll', access.putBlock],
  ['DELETE bucket publicAccessBlock', 'DeletePublicAccessBlock', 'writeAll', access.deleteBlock],
  ['GET bucket ownershipControls', 'GetBucketOwnershipControls', 'see', access.getOwnership],
  ['PUT bucket ownershipControls', 'PutBucketOwnershipControls', 'writeAll', access.putOwnership],
  ['DELETE bucket ownershipControls', 'DeleteBucketOwnershipControls', 'writeAll', access.deleteOwnership],
  ['GET bucket notification', 'GetBucketNotificationConfiguration', 'see', notifications.getNotification],
  [
    'PUT bucket notification',
    'PutBucketNotificationConfiguration',
    'writeAll',
    notifications.putNotification,
  ],
  ['PUT object', 'PutObject', 'write', objects.putObject],
  ['PUT object copy', 'CopyObject', 'write', copies.copyObject],
  ['PUT object renameObject', 'RenameObject', 'write', copies.renameObject],
  ['DELETE object', 'DeleteObject', 'write', deletions.deleteObject],
  ['PUT object tagging', 'PutObjectTagging', 'write', tagging.putObjectTags],
  ['DELETE object tagging', 'DeleteObjectTagging', 'write', tagging.deleteObjectTags],
  ['PUT object acl', 'PutObjectAcl', 'write', access.putAcl],
  ['POST object uploads', 'CreateMultipartUpload', 'write', uploads.createUpload],
  ['PUT object uploadId', 'UploadPart', 'write', uploads.uploadPart],
  ['PUT object uploadId copy', 'UploadPartCopy', 'write', uploads.copyPart],
  ['GET object uploadId', 'ListParts', 'write', uploads.listParts],
  ['POST object uploadId', 'CompleteMultipartUpload', 'write', uploads.completeUpload],
  ['DELETE object uploadId', 'AbortMultipartUpload', 'write', uploads.abortUpload],
  ...Object.entries(FIXED_SETTINGS).map(
    ([selector, run]): Row => [`GET bucket ${selector}`, 'GetFixedSetting', 'see', run],
  ),
  ...Object.entries(FIXED_CHANGES).map(
    ([selector, run]): Row => [`PUT bucket ${selector}`, 'PutFixedSetting', 'writeAll', run],
  ),
  ...NEVER_SET.map(
    (selector): Row => [`DELETE bucket ${selector}`, 'DeleteFixedSetting', 'writeAll', deleteNeverSet],
  ),
];

export const OPERATIONS = new Map(
  ROWS.map((row): [string, S3Operation] => {
    const [route, name, right, run] = row;
    return [route, { name, right, run, readsPast: ROWS_WITH_PAST.includes(row) }];
  }),
);
