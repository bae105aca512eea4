/** The tags of objects and buckets. */
import type { FileAttributes, StoredFile } from '@synod/coordination/files/model/file-values.ts';
import { ATTRIBUTE } from '../../exchange/attribute-names.ts';
import { refuseXml } from '../../exchange/xml-reader.ts';
import type { XmlFields } from '../../exchange/xml-writer.ts';
import { BUCKET_TAGS_MAX, OBJECT_TAGS_MAX } from '../wire/limits.ts';
import { encodeTags, storedTags, tagsIn } from '../wire/object-headers.ts';
import { S3Error } from '../wire/s3-error.ts';
import { saveSetting } from './bucket-settings.ts';
import { documentOf, findObject, type S3Call, versionHeader } from './s3-call.ts';

export async function getObjectTags(call: S3Call): Promise<void> {
  const { file, bucket } = await findObject(call);
  call.request.sendXml('Tagging', tagSetOf(file.attributes), versionHeader(file, bucket));
}

export async function putObjectTags(call: S3Call): Promise<void> {
  const file = await saveObjectTags(call, await receiveTags(call, OBJECT_TAGS_MAX));
  call.exchange.send(200, versionHeader(file));
}

export async function deleteObjectTags(call: S3Call): Promise<void> {
  call.exchange.send(204, versionHeader(await saveObjectTags(call, undefined)));
}

export async function getBucketTags({ files, place, request }: S3Call): Promise<void> {
  const { attributes } = await files.ask('bucket', place);
  if (storedTags(attributes).size === 0) throw new S3Error('NoSuchTagSet', 'The bucket has no tags.');
  request.sendXml('Tagging', tagSetOf(attributes));
}

export async function putBucketTags(call: S3Call): Promise<void> {
  await saveSetting(call, 'tags', await receiveTags(call, BUCKET_TAGS_MAX));
  call.exchange.send(204);
}

async function receiveTags(call: S3Call, countMax: number): Promise<string> {
  const document = await documentOf(call, 'Tagging');
  return encodeTags(tagsIn(document.child('TagSet') ?? refuseXml('it needs a TagSet')), countMax);
}

function saveObjectTags({ files, place, request }: S3Call, tags: string | undefined): Promise<StoredFile> {
  return files.change('patch', { ...place, versionId: request.versionId, patch: { [ATTRIBUTE.tags]: tags } });
}

function tagSetOf(attributes: FileAttributes): XmlFields {
  return { TagSet: { Tag: [...storedTags(attributes)].map(([Key, Value]) => ({ Key, Value })) } };
}
