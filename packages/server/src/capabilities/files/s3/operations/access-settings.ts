/** The settings that make files public or forbid that: ACLs, the policy, the public access block and the ownership. */
import type { FileAttributes, FilePlace } from '@synod/coordination/files/model/file-values.ts';
import { TLS_STATEMENTS_SINCE, tlsStatementsIn } from '../../../../services/access-keys/tls-statements.ts';
import { ATTRIBUTE } from '../../exchange/attribute-names.ts';
import type { XmlElement } from '../../exchange/xml-element.ts';
import { receiveText, receiveXml, refuseXml } from '../../exchange/xml-reader.ts';
import { toXml, XML_DECLARATION, XML_HEADERS } from '../../exchange/xml-writer.ts';
import { readBucketPolicy } from '../rules/bucket-policy.ts';
import { BLOCK_SWITCHES, PublicAccess, publicName } from '../rules/public-access.ts';
import { POLICY_BYTES_MAX } from '../wire/limits.ts';
import { aclsNotSupported } from '../wire/object-headers.ts';
import { S3Error } from '../wire/s3-error.ts';
import { saveSetting, sendSetting } from './bucket-settings.ts';
import { bodyOf, documentOf, findObject, OWNER, requireWebVersion, type S3Call } from './s3-call.ts';

const EVERYBODY = 'http://acs.amazonaws.com/groups/global/AllUsers';
const OWNERSHIPS = ['BucketOwnerPreferred', 'ObjectWriter', 'BucketOwnerEnforced'];
const grantee = (type: string): string =>
  `Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="${type}"`;

/** For an object that the request writes. */
export async function aclAttributes(call: S3Call, place: FilePlace = call.place): Promise<FileAttributes> {
  if (!asksForPublic(call)) return {};
  await requirePublicAcls(call, await accessOf(call));
  return { [ATTRIBUTE.publicAs]: publicName(place) };
}

export async function accessOfNewBucket(call: S3Call): Promise<FileAttributes> {
  const { place, request, visitor } = call;
  const ownership = request.headers.get('x-amz-object-ownership');
  const attributes = ownership ? { [ATTRIBUTE.ownershipControls]: ownershipXml(ownership) } : {};
  if (!asksForPublic(call)) return attributes;
  await visitor.require('readAll', place);
  await requirePublicAcls(call, new PublicAccess({ name: place.bucket, attributes }));
  return { ...attributes, [ATTRIBUTE.publicAs]: publicName(place) };
}

export async function getAcl(call: S3Call): Promise<void> {
  const { key } = call.place;
  const found = key === '' ? undefined : await findObject(call);
  const bucket = found?.bucket ?? (await call.files.ask('bucket', call.place));
  const isPublic = new PublicAccess(bucket).byAcl(key, (found?.file ?? bucket).attributes);
  const Grant = [
    { [grantee('CanonicalUser')]: OWNER, Permission: 'FULL_CONTROL' },
    ...(isPublic ? [{ [grantee('Group')]: { URI: EVERYBODY }, Permission: 'READ' }] : []),
  ];
  call.request.sendXml('AccessControlPolicy', { Owner: OWNER, AccessControlList: { Grant } });
}

export async function putAcl(call: S3Call): Promise<void> {
  const { files, place, request, visitor } = call;
  const grants =
    (await receiveXml(call.exchange, bodyOf(call).bytes()))?.child('AccessControlList')?.all('Grant') ?? [];
  const isPublic = grants.map(isPublicGrant).includes(true) || asksForPublic(call);
  if (isPublic) {
    // Otherwise a user who may only write could read.
    await visitor.require(place.key === '' ? 'readAll' : 'read', place);
    await requirePublicAcls(call, await accessOf(call));
  }
  const patch = { [ATTRIBUTE.publicAs]: isPublic ? publicName(place) : undefined };
  const { attributes } = place.key === '' ? await files.ask('bucket', place) : (await findObject(call)).file;
  if (attributes[ATTRIBUTE.publicAs] !== patch[ATTRIBUTE.publicAs])
    await (place.key === ''
      ? files.change('configureBucket', { bucket: place.bucket, patch })
      : files.change('patch', { ...place, versionId: request.versionId, patch }));
  call.exchange.send(200);
}

export async function getPolicy({ files, place, exchange }: S3Call): Promise<void> {
  const text = (await files.ask('bucket', place)).attributes[ATTRIBUTE.policy];
  if (text === undefined) throw new S3Error('NoSuchBucketPolicy', 'The bucket has no policy.');
  exchange.send(200, { 'content-type': 'application/json' }, text);
}

export async function putPolicy(call: S3Call): Promise<void> {
  const text = (await receiveText(call.exchange, bodyOf(call).bytes(), POLICY_BYTES_MAX)) ?? '';
  const access = await accessOf(call);
  const grants = readBucketPolicy(text, call.place.bucket);
  if (tlsStatementsIn(text).length > 0)
    await requireWebVersion(call, 'policies that require TLS', TLS_STATEMENTS_SINCE);
  if (grants.length > 0) {
    await call.visitor.require('readAll', call.place);
    if (access.isOn('BlockPublicPolicy')) throw blocked('BlockPublicPolicy');
    await requireWebVersion(call, 'public files');
  }
  await saveSetting(call, 'policy', text).finally(() => call.tls.forget(call.place.bucket));
  call.exchange.send(204);
}

export async function getPolicyStatus(call: S3Call): Promise<void> {
  call.request.sendXml('PolicyStatus', { IsPublic: (await accessOf(call)).grants.length > 0 });
}

export function getBlock(call: S3Call): Promise<void> {
  return sendSetting(call, 'publicAccessBlock', 'NoSuchPublicAccessBlockConfiguration');
}

export async function putBlock(call: S3Call): Promise<void> {
  const document = await documentOf(call, 'PublicAccessBlockConfiguration');
  const switches: Record<string, string> = Object.fromEntries(BLOCK_SWITCHES.map((name) => [name, 'false']));
  for (const { name, text } of document.elements) {
    if (!Object.hasOwn(switches, name)) refuseXml(`${name} is none of ${BLOCK_SWITCHES.join(', ')}`);
    switches[name] =
      /^(true|false)$/.exec(text.trim().toLowerCase())?.[0] ?? refuseXml(`${name} must be true or false`);
  }
  await saveGuard(call, 'publicAccessBlock', toXml({ PublicAccessBlockConfiguration: switches }));
}

export async function getOwnership({ files, place, exchange }: S3Call): Promise<void> {
  const text = (await files.ask('bucket', place)).attributes[ATTRIBUTE.ownershipControls];
  exchange.send(200, XML_HEADERS, XML_DECLARATION + (text ?? ownershipXml('BucketOwnerPreferred')));
}

export async function putOwnership(call: S3Call): Promise<void> {
  const document = await documentOf(call, 'OwnershipControls');
  await saveGuard(
    call,
    'ownershipControls',
    ownershipXml(document.child('Rule')?.textOf('ObjectOwnership')?.trim() ?? ''),
  );
}

export function deleteBlock(call: S3Call): Promise<void> {
  return saveGuard(call, 'publicAccessBlock');
}

export function deleteOwnership(call: S3Call): Promise<void> {
  return saveGuard(call, 'ownershipControls');
}

/** A change of these settings may open files again, so it also needs the right to read them. */
async function saveGuard(
  call: S3Call,
  name: 'publicAccessBlock' | 'ownershipControls',
  text?: string,
): Promise<void> {
  await call.visitor.require('readAll', call.place);
  await saveSetting(call, name, text);
  call.exchange.send(text === undefined ? 204 : 200);
}

function ownershipXml(ObjectOwnership: string): string {
  if (!OWNERSHIPS.includes(ObjectOwnership))
    throw new S3Error('InvalidArgument', `The ObjectOwnership is one of ${OWNERSHIPS.join(', ')}.`);
  return toXml({ OwnershipControls: { Rule: { ObjectOwnership } } });
}

function asksForPublic({ request }: S3Call): boolean {
  return request.headers.get('x-amz-acl') === 'public-read';
}

function isPublicGrant(grant: XmlElement): boolean {
  const [who, permission] = [grant.child('Grantee'), grant.textOf('Permission')];
  if (who?.textOf('URI') === EVERYBODY && permission === 'READ') return true;
  if (who?.textOf('ID') === OWNER.ID && permission === 'FULL_CONTROL') return false;
  throw aclsNotSupported();
}

async function accessOf({ files, place }: S3Call): Promise<PublicAccess> {
  return new PublicAccess(await files.ask('bucket', place));
}

async function requirePublicAcls(call: S3Call, access: PublicAccess): Promise<void> {
  if (!access.hasAcls)
    throw new S3Error(
      'AccessControlListNotSupported',
      "The bucket's ownership is BucketOwnerEnforced, which turns ACLs off. Use a bucket policy, or PutBucketOwnershipControls.",
    );
  if (access.isOn('BlockPublicAcls')) throw blocked('BlockPublicAcls');
  await requireWebVersion(call, 'public files');
}

function blocked(name: string): S3Error {
  return new S3Error('AccessDenied', `The bucket's ${name} forbids this. See PutPublicAccessBlock.`);
}
