/** Settings that tools read and that cannot be changed here. Each is answered as by a bucket that does not use it. */
import { receiveXml } from '../../exchange/xml-reader.ts';
import type { XmlFields } from '../../exchange/xml-writer.ts';
import { aclsNotSupported } from '../wire/object-headers.ts';
import { S3Error, type S3ErrorCode } from '../wire/s3-error.ts';
import { bodyOf, findObject, OWNER, type S3Call, type S3Handler } from './s3-call.ts';

/** By the parameter that asks for them. */
export const FIXED_SETTINGS: Readonly<Record<string, S3Handler>> = {
  accelerate: answer('AccelerateConfiguration'),
  logging: answer('BucketLoggingStatus'),
  notification: answer('NotificationConfiguration'),
  ownershipControls: answer('OwnershipControls', { Rule: { ObjectOwnership: 'BucketOwnerEnforced' } }),
  policyStatus: answer('PolicyStatus', { IsPublic: false }),
  requestPayment: answer('RequestPaymentConfiguration', { Payer: 'BucketOwner' }),
  encryption: missing('ServerSideEncryptionConfigurationNotFoundError'),
  'object-lock': missing('ObjectLockConfigurationNotFoundError'),
  policy: missing('NoSuchBucketPolicy'),
  publicAccessBlock: missing('NoSuchPublicAccessBlockConfiguration'),
  replication: missing('ReplicationConfigurationNotFoundError'),
  website: missing('NoSuchWebsiteConfiguration'),
};

const GRANTEE = 'Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser"';

export function getAcl(call: S3Call): Promise<void> {
  return answer('AccessControlPolicy', {
    Owner: OWNER,
    AccessControlList: { Grant: { [GRANTEE]: OWNER, Permission: 'FULL_CONTROL' } },
  })(call);
}

/** Accepts what changes nothing. */
export async function putAcl(call: S3Call): Promise<void> {
  const grants = (await receiveXml(bodyOf(call).bytes()))?.child('AccessControlList')?.all('Grant') ?? [];
  await requireSubject(call);
  if (
    grants.some(
      (grant) =>
        grant.child('Grantee')?.textOf('ID') !== OWNER.ID || grant.textOf('Permission') !== 'FULL_CONTROL',
    )
  )
    throw aclsNotSupported();
  call.exchange.send(200);
}

function answer(root: string, fields: XmlFields = {}): S3Handler {
  return async (call) => {
    await requireSubject(call);
    call.request.sendXml(root, fields);
  };
}

function missing(code: S3ErrorCode): S3Handler {
  return async (call) => {
    await requireSubject(call);
    throw new S3Error(code, 'The bucket does not have this setting.');
  };
}

function requireSubject(call: S3Call): Promise<unknown> {
  return call.place.key === '' ? call.files.ask('bucket', call.place) : findObject(call);
}
