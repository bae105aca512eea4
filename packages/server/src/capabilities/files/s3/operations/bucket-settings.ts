/** The settings of a bucket that clients can change: versioning, CORS and lifecycle. */
import { ATTRIBUTE } from '../../exchange/attribute-names.ts';
import { XML_DECLARATION, XML_HEADERS } from '../../exchange/xml-writer.ts';
import { readCorsRules } from '../rules/cors-rules.ts';
import { readLifecycleRules } from '../rules/lifecycle-rules.ts';
import { notImplemented, S3Error, type S3ErrorCode } from '../wire/s3-error.ts';
import { documentOf, type S3Call, type S3Handler } from './s3-call.ts';

type SettingName =
  | 'cors'
  | 'encryption'
  | 'lifecycle'
  | 'tags'
  | 'policy'
  | 'publicAccessBlock'
  | 'ownershipControls';

const STATUSES = { off: undefined, enabled: 'Enabled', suspended: 'Suspended' } as const;

export async function getVersioning({ files, place, request }: S3Call): Promise<void> {
  const { versioning } = await files.ask('bucket', place);
  request.sendXml('VersioningConfiguration', { Status: STATUSES[versioning] });
}

export async function putVersioning(call: S3Call): Promise<void> {
  const document = await documentOf(call, 'VersioningConfiguration');
  if (document.textOf('MfaDelete') === 'Enabled') throw notImplemented('MfaDelete');
  const versioning = (['enabled', 'suspended'] as const).find(
    (name) => STATUSES[name] === document.textOf('Status'),
  );
  if (versioning === undefined)
    throw new S3Error('IllegalVersioningConfigurationException', 'The Status must be Enabled or Suspended.');
  await call.files.change('configureBucket', { bucket: call.place.bucket, versioning });
  call.exchange.send(200);
}

export function getCors(call: S3Call): Promise<void> {
  return sendSetting(call, 'cors', 'NoSuchCORSConfiguration');
}

export async function putCors(call: S3Call): Promise<void> {
  const document = await documentOf(call, 'CORSConfiguration');
  readCorsRules(document);
  await saveSetting(call, 'cors', document.serialize());
  call.exchange.send(200);
}

export function getLifecycle(call: S3Call): Promise<void> {
  // Terraform waits until it reads back this default of AWS.
  call.exchange.response.setHeader(
    'x-amz-transition-default-minimum-object-size',
    'all_storage_classes_128K',
  );
  return sendSetting(call, 'lifecycle', 'NoSuchLifecycleConfiguration');
}

export async function putLifecycle(call: S3Call): Promise<void> {
  const document = await documentOf(call, 'LifecycleConfiguration');
  readLifecycleRules(document);
  await saveSetting(call, 'lifecycle', document.serialize());
  call.sweeps.sweepSoon(call.place.bucket);
  call.exchange.send(200);
}

export function deleteSetting(name: SettingName): S3Handler {
  return async (call) => {
    await saveSetting(call, name, undefined);
    call.exchange.send(204);
  };
}

export function saveSetting(
  { files, place }: S3Call,
  name: SettingName,
  text: string | undefined,
): Promise<void> {
  return files.change('configureBucket', { bucket: place.bucket, patch: { [ATTRIBUTE[name]]: text } });
}

export async function sendSetting(
  { files, place, exchange }: S3Call,
  name: SettingName,
  missing: S3ErrorCode,
): Promise<void> {
  const text = (await files.ask('bucket', place)).attributes[ATTRIBUTE[name]];
  if (text === undefined) throw new S3Error(missing, `The bucket does not have the setting ${name}.`);
  exchange.send(200, XML_HEADERS, XML_DECLARATION + text);
}
