/**
 * Amazon's default server-side encryption, for volumes that the operator has declared encrypted. It holds for every object, so no object
 * stores anything about it.
 */
import { ENCRYPTION_ADVICE } from '../../../../host/encryption-advice.ts';
import { ATTRIBUTE } from '../../exchange/attribute-names.ts';
import { refuseXml } from '../../exchange/xml-reader.ts';
import { XML_DECLARATION, XML_HEADERS } from '../../exchange/xml-writer.ts';
import { notImplemented, S3Error } from '../wire/s3-error.ts';
import type { S3Request } from '../wire/s3-request.ts';
import { saveSetting } from './bucket-settings.ts';
import { documentOf, type S3Call, type S3Parts } from './s3-call.ts';

export const ENCRYPTION_HEADER = 'x-amz-server-side-encryption';
const ALGORITHM = 'AES256';
const ROOT = 'ServerSideEncryptionConfiguration';
const ANNOUNCING_OPERATIONS = new Set([
  'PutObject',
  'PostObject',
  'CopyObject',
  'GetObject',
  'HeadObject',
  'CreateMultipartUpload',
  'UploadPart',
  'UploadPartCopy',
  'CompleteMultipartUpload',
]);

/** Checks what the request asks for, and names the encryption in the answer. */
export function settleEncryption(parts: S3Parts, { headers, exchange }: S3Request): void {
  const asked = headers.get(ENCRYPTION_HEADER);
  if (asked) requireOffered(parts, asked);
  if (parts.settings.isEncryptedAtRest && ANNOUNCING_OPERATIONS.has(exchange.operation))
    exchange.response.setHeader(ENCRYPTION_HEADER, ALGORITHM);
}

export async function getEncryption({ files, place, request, exchange, settings }: S3Call): Promise<void> {
  const stored = (await files.ask('bucket', place)).attributes[ATTRIBUTE.encryption];
  if (!settings.isEncryptedAtRest)
    throw new S3Error('ServerSideEncryptionConfigurationNotFoundError', ENCRYPTION_ADVICE);
  if (stored !== undefined) return exchange.send(200, XML_HEADERS, XML_DECLARATION + stored);
  request.sendXml(ROOT, {
    Rule: { ApplyServerSideEncryptionByDefault: { SSEAlgorithm: ALGORITHM }, BucketKeyEnabled: false },
  });
}

/** The document changes nothing. It is kept because Terraform compares what it reads back. */
export async function putEncryption(call: S3Call): Promise<void> {
  const document = await documentOf(call, ROOT);
  const rules = document.all('Rule');
  if (rules.length !== 1) refuseXml('it needs exactly one Rule');
  const wanted = rules[0]?.child('ApplyServerSideEncryptionByDefault');
  if (wanted?.textOf('KMSMasterKeyID')) throw notImplemented('keys of KMS');
  requireOffered(call, wanted === undefined ? ALGORITHM : (wanted.textOf('SSEAlgorithm') ?? ''));
  await saveSetting(call, 'encryption', document.serialize());
  call.exchange.send(200);
}

function requireOffered({ settings }: S3Parts, algorithm: string): void {
  if (algorithm.startsWith('aws:')) throw notImplemented(`server-side encryption other than ${ALGORITHM}`);
  if (algorithm !== ALGORITHM)
    throw new S3Error('InvalidArgument', `The server-side encryption must be ${ALGORITHM}.`);
  if (!settings.isEncryptedAtRest) throw new S3Error('NotImplemented', ENCRYPTION_ADVICE);
}
