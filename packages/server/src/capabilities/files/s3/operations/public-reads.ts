/** Answers a request that has no signature or no right, if what it reads is public. */

import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import type { DoorVisitor } from '../../access/admission.ts';
import { policyActionsOf } from '../rules/policy-actions.ts';
import { PublicAccess } from '../rules/public-access.ts';
import { S3Error } from '../wire/s3-error.ts';
import type { S3Request } from '../wire/s3-request.ts';
import { PLAIN_BODY } from '../wire/s3-signer.ts';
import { settleEncryption } from './encryption.ts';
import { sendObject } from './objects.ts';
import { findOperation } from './routing.ts';
import type { S3Call, S3Parts } from './s3-call.ts';

const LISTINGS = ['ListObjects', 'ListObjectsV2', 'HeadBucket'];
const PUBLIC_OPERATIONS = ['GetObject', 'HeadObject', 'GetBucketLocation', ...LISTINGS];
/** Only for the one operation that was found to be public. */
const EVERYBODY: DoorVisitor = { user: '', accessKey: undefined, may: () => false, require: async () => {} };

/** @returns false if it is not public. The request then learns nothing, not even whether the bucket exists. */
export async function answerPublicly(parts: S3Parts, request: S3Request): Promise<boolean> {
  const { place, exchange } = request;
  const operation = findOperation(request);
  if (operation === undefined || !PUBLIC_OPERATIONS.includes(operation.name) || place.at !== undefined)
    return false;
  const versionId = request.parameter('versionId');
  const found = await parts.files.ask('find', { ...place, versionId }).catch((error) => {
    if (!(error instanceof FileRefusal && error.code === 'noSuchBucket')) throw error;
  });
  if (found === undefined) return false;
  const { bucket, file } = found;
  const access = new PublicAccess(bucket);
  const files = exchange.paced(parts.files);
  const call: S3Call = { ...parts, files, visitor: EVERYBODY, ...PLAIN_BODY, request, exchange, place };
  exchange.operation = operation.name;
  await exchange.firstTurn();
  const requireTls = (): Promise<void> =>
    parts.tls.require(exchange, policyActionsOf(operation.name, request));
  if (place.key === '') {
    const isPublic = LISTINGS.includes(operation.name)
      ? access.byAcl('', bucket.attributes) ||
        access.byPolicy('s3:ListBucket', request.parameter('prefix') ?? '')
      : access.byPolicy('s3:GetBucketLocation', '');
    if (!isPublic) return false;
    await requireTls();
    await operation.run(call);
    return true;
  }
  const isPublic =
    versionId === undefined
      ? access.byAcl(place.key, file?.attributes ?? {}) || access.byPolicy('s3:GetObject', place.key)
      : access.byPolicy('s3:GetObjectVersion', place.key);
  if (!isPublic) return false;
  await requireTls();
  if (file === undefined)
    throw new FileRefusal(versionId === undefined ? 'noSuchKey' : 'noSuchVersion', versionId ?? place.key);
  // Otherwise anybody could make a link that shows an uploaded text as a page.
  if (!request.isSigned && [...request.query.keys()].some((name) => name.startsWith('response-')))
    throw new S3Error('InvalidRequest', 'The parameters response-… need a signed request.');
  settleEncryption(parts, request);
  await sendObject(call, { file, bucket });
  return true;
}
