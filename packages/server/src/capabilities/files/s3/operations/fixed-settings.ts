/** Settings that tools read and that cannot be changed here. Each is answered as by a bucket that does not use it. */
import type { XmlFields } from '../../exchange/xml-writer.ts';
import { notImplemented, S3Error, type S3ErrorCode } from '../wire/s3-error.ts';
import { documentOf, type S3Call, type S3Handler } from './s3-call.ts';

/** By the parameter that asks for them. */
export const FIXED_SETTINGS: Readonly<Record<string, S3Handler>> = {
  accelerate: answer('AccelerateConfiguration'),
  logging: answer('BucketLoggingStatus'),
  requestPayment: answer('RequestPaymentConfiguration', { Payer: 'BucketOwner' }),
  'object-lock': missing('ObjectLockConfigurationNotFoundError'),
  replication: missing('ReplicationConfigurationNotFoundError'),
  website: missing('NoSuchWebsiteConfiguration'),
};

/** By their parameters. They accept a request for what is already so. */
export const FIXED_CHANGES: Readonly<Record<string, S3Handler>> = {
  accelerate: acceptOnly('AccelerateConfiguration', { Status: 'Suspended' }),
  logging: acceptOnly('BucketLoggingStatus', {}),
  requestPayment: acceptOnly('RequestPaymentConfiguration', { Payer: 'BucketOwner' }),
};

export const NEVER_SET = ['replication', 'website'];

export async function deleteNeverSet(call: S3Call): Promise<void> {
  await call.files.ask('bucket', call.place);
  call.exchange.send(204);
}

function acceptOnly(root: string, values: Readonly<Record<string, string>>): S3Handler {
  return async (call) => {
    const { elements } = await documentOf(call, root);
    const other = elements.find(({ name, text }) => values[name] !== text.trim());
    if (other !== undefined) throw notImplemented(`this ${other.name} in ${root}`);
    await call.files.ask('bucket', call.place);
    call.exchange.send(200);
  };
}

function answer(root: string, fields: XmlFields = {}): S3Handler {
  return async (call) => {
    await call.files.ask('bucket', call.place);
    call.request.sendXml(root, fields);
  };
}

function missing(code: S3ErrorCode): S3Handler {
  return async (call) => {
    await call.files.ask('bucket', call.place);
    throw new S3Error(code, 'The bucket does not have this setting.');
  };
}
