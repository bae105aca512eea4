/** Lists, creates and deletes buckets. */
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { BUCKETS_MAX } from '@synod/coordination/files/model/limits.ts';
import { ATTRIBUTE } from '../../exchange/attribute-names.ts';
import { receiveXml } from '../../exchange/xml-reader.ts';
import { BUCKET_TAGS_MAX } from '../wire/limits.ts';
import { encodeTags, tagsIn } from '../wire/object-headers.ts';
import { notImplemented } from '../wire/s3-error.ts';
import { accessOfNewBucket } from './access-settings.ts';
import { bodyOf, isoTime, OWNER, type S3Call } from './s3-call.ts';

export async function listBuckets({ files, request, visitor, settings }: S3Call): Promise<void> {
  const prefix = request.parameter('prefix');
  const after = request.parameter('continuation-token') ?? '';
  const visible = (await files.ask('buckets', {})).filter(
    ({ name }) =>
      name > after && name.startsWith(prefix ?? '') && visitor.may('see', { bucket: name, key: '' }),
  );
  const page = visible.slice(0, request.count('max-buckets') || BUCKETS_MAX);
  request.sendXml('ListAllMyBucketsResult', {
    Owner: OWNER,
    Buckets: {
      Bucket: page.map(({ name, createdMs }) => ({
        Name: name,
        CreationDate: isoTime(createdMs),
        BucketRegion: settings.region,
      })),
    },
    ContinuationToken: page.length < visible.length ? page.at(-1)?.name : undefined,
    Prefix: prefix,
  });
}

export async function createBucket(call: S3Call): Promise<void> {
  const { files, place, visitor, exchange } = call;
  // A user without any right does not learn whether the bucket exists, and is told the right to create it.
  await visitor.require('see', place).catch(() => visitor.require('writeAll', place));
  const document = await receiveXml(call.exchange, bodyOf(call).bytes());
  if (document?.child('Bucket')?.textOf('Type') === 'Directory') throw notImplemented('directory buckets');
  const tags = document?.child('Tags');
  // Some clients create the bucket before each upload. That must not stop a user who may write only a part of it.
  if (
    !visitor.may('writeAll', place) &&
    (await files.ask('buckets', {})).some(({ name }) => name === place.bucket)
  )
    throw new FileRefusal('bucketExists', place.bucket);
  await visitor.require('writeAll', place);
  await files.change('createBucket', {
    bucket: place.bucket,
    patch: {
      [ATTRIBUTE.tags]: tags && encodeTags(tagsIn(tags), BUCKET_TAGS_MAX),
      ...(await accessOfNewBucket(call)),
    },
  });
  exchange.send(200, { location: `/${place.bucket}` });
}

export async function headBucket({ files, place, exchange, settings }: S3Call): Promise<void> {
  await files.ask('find', place);
  exchange.send(200, { 'x-amz-bucket-region': settings.region });
}

export async function getLocation({ files, place, request, settings }: S3Call): Promise<void> {
  await files.ask('bucket', place);
  request.sendXml('LocationConstraint', settings.region === 'us-east-1' ? '' : settings.region);
}

export async function deleteBucket({ files, place, exchange }: S3Call): Promise<void> {
  await files.change('deleteBucket', place);
  exchange.send(204);
}
