/** Lists objects, versions and uploads, in the order of their keys' UTF-8 bytes. */
import type { FileListing, FilePage } from '@synod/coordination/files/model/file-questions.ts';
import type { ListedName, OpenUpload, StoredFile } from '@synod/coordination/files/model/file-values.ts';
import { PAGE_ENTRIES_MAX } from '@synod/coordination/files/model/limits.ts';
import { quotedEtag } from '../../exchange/preconditions.ts';
import type { XmlFields } from '../../exchange/xml-writer.ts';
import { allUploads } from '../wire/all-uploads.ts';
import { checksumKindFields, storedChecksum } from '../wire/checksums.ts';
import { storageClassOf } from '../wire/object-headers.ts';
import { S3Error } from '../wire/s3-error.ts';
import { encodeKey } from '../wire/s3-request.ts';
import { isoTime, lastModified, OWNER, type S3Call } from './s3-call.ts';

/** The parameters that all listings have. */
interface Listing {
  readonly question: FileListing;
  /** A key as the client wants it in the answer. */
  readonly encode: (key: string | undefined) => string | undefined;
  /** The parameters as the answer repeats them. */
  readonly fields: XmlFields;
}

type ListedUpload =
  | { readonly kind: 'prefix'; readonly key: string }
  | ({ readonly kind: 'upload' } & OpenUpload);

/** A continuation token is this and the last key in base64url. */
const TOKEN_FORMAT = '1.';

export async function listObjects(call: S3Call): Promise<void> {
  const listing = await readListing(call, 'max-keys');
  const marker = call.request.parameter('marker') ?? '';
  await call.request.sendLongXml('ListBucketResult', async () => {
    const page = await call.files.ask('list', {
      ...listing.question,
      after: marker || undefined,
      at: call.place.at,
    });
    const head = {
      ...bucketFields(call, listing),
      Marker: listing.encode(marker),
      NextMarker: listing.question.delimiter && listing.encode(lastBeforeMore(page)?.key),
    };
    return elementsOf(listing, head, page, contentsOf(listing, true));
  });
}

export async function listObjectsV2(call: S3Call): Promise<void> {
  const { request } = call;
  if (request.parameter('list-type') !== '2') throw new S3Error('InvalidArgument', 'list-type must be 2.');
  const listing = await readListing(call, 'max-keys');
  const token = request.parameter('continuation-token');
  const startAfter = request.parameter('start-after') || undefined;
  await request.sendLongXml('ListBucketResult', async () => {
    const page = await call.files.ask('list', {
      ...listing.question,
      after: token ? keyOfToken(token) : startAfter,
      at: call.place.at,
    });
    const last = lastBeforeMore(page);
    const head = {
      ...bucketFields(call, listing),
      StartAfter: listing.encode(startAfter),
      ContinuationToken: token,
      NextContinuationToken: last && tokenOfKey(last.key),
      KeyCount: page.entries.length,
    };
    return elementsOf(listing, head, page, contentsOf(listing, request.parameter('fetch-owner') === 'true'));
  });
}

export async function listVersions(call: S3Call): Promise<void> {
  const { request } = call;
  const listing = await readListing(call, 'max-keys');
  const after = request.parameter('key-marker') || undefined;
  const afterVersionId = request.parameter('version-id-marker') || undefined;
  if (after === undefined && afterVersionId !== undefined)
    throw new S3Error('InvalidArgument', 'A version-id-marker needs a key-marker.');
  await request.sendLongXml('ListVersionsResult', async () => {
    const page = await call.files.ask('versions', { ...listing.question, after, afterVersionId });
    const last = lastBeforeMore(page);
    const head = {
      ...bucketFields(call, listing),
      KeyMarker: listing.encode(after ?? ''),
      VersionIdMarker: afterVersionId ?? '',
      NextKeyMarker: listing.encode(last?.key),
      NextVersionIdMarker: last?.kind === 'prefix' ? undefined : last?.file.versionId,
    };
    return elementsOf(listing, head, page, (entry) => {
      if (entry.kind === 'prefix') return {};
      const { kind, key, file, isLatest } = entry;
      const fields = {
        Key: listing.encode(key),
        VersionId: file.versionId,
        IsLatest: isLatest,
        LastModified: lastModified(file),
        Owner: OWNER,
      };
      return kind === 'file' ? { Version: { ...fields, ...objectFields(file) } } : { DeleteMarker: fields };
    });
  });
}

export async function listUploads(call: S3Call): Promise<void> {
  const { request } = call;
  const listing = await readListing(call, 'max-uploads');
  const after = request.parameter('key-marker') || undefined;
  const afterUploadId = after && (request.parameter('upload-id-marker') || undefined);
  const question = { ...listing.question, after, afterUploadId };
  const page = await pageOfUploads(allUploads(call.files, question), question);
  const last = lastBeforeMore(page);
  request.sendXml('ListMultipartUploadsResult', {
    Bucket: request.bucketName,
    ...listing.fields,
    MaxUploads: question.limit,
    KeyMarker: listing.encode(after ?? ''),
    UploadIdMarker: afterUploadId ?? '',
    NextKeyMarker: listing.encode(last?.key),
    NextUploadIdMarker: last?.kind === 'upload' ? last.uploadId : undefined,
    IsTruncated: last !== undefined,
    Upload: page.entries
      .filter((entry) => entry.kind === 'upload')
      .map(({ key, uploadId, createdMs, attributes }) => ({
        Key: listing.encode(key),
        UploadId: uploadId,
        Initiator: OWNER,
        Owner: OWNER,
        StorageClass: storageClassOf(attributes),
        Initiated: isoTime(createdMs),
        ...checksumKindFields(storedChecksum(attributes)),
      })),
    ...prefixesOf(listing, page),
  });
}

/** Rejects unless the user may read everything with the prefix. */
async function readListing(
  { request, visitor, place: { bucket, at } }: S3Call,
  limitName: string,
): Promise<Listing> {
  const prefix = request.parameter('prefix') ?? '';
  await visitor.require('readAll', { bucket, key: prefix, at });
  const delimiter = request.parameter('delimiter') || undefined;
  const encoding = request.parameter('encoding-type') || undefined;
  if (encoding !== undefined && encoding !== 'url')
    throw new S3Error('InvalidArgument', 'encoding-type must be url.');
  const encode: Listing['encode'] = (key) =>
    encoding === undefined || key === undefined ? key : encodeKey(key);
  const limit = Math.min(request.count(limitName) ?? PAGE_ENTRIES_MAX, PAGE_ENTRIES_MAX);
  return {
    question: { bucket, prefix, delimiter, limit },
    encode,
    fields: { Prefix: encode(prefix), Delimiter: encode(delimiter), EncodingType: encoding },
  };
}

/** The entry after which the next page begins. Undefined if this page is the last, or was asked to be empty. */
function lastBeforeMore<Entry>({ entries, isTruncated }: FilePage<Entry>): Entry | undefined {
  return isTruncated ? entries.at(-1) : undefined;
}

function bucketFields({ request }: S3Call, { fields, question }: Listing): XmlFields {
  return { Name: request.bucketName, ...fields, MaxKeys: question.limit };
}

/** The common prefixes come last. All other entries stay in one order. */
function* elementsOf<Entry extends { readonly kind: string; readonly key: string }>(
  listing: Listing,
  head: XmlFields,
  page: FilePage<Entry>,
  fieldsOf: (entry: Entry) => XmlFields,
): Generator<XmlFields> {
  yield { ...head, IsTruncated: lastBeforeMore(page) !== undefined };
  for (const entry of page.entries) yield fieldsOf(entry);
  yield prefixesOf(listing, page);
}

function contentsOf({ encode }: Listing, withOwner: boolean): (entry: ListedName) => XmlFields {
  const Owner = withOwner ? OWNER : undefined;
  return (entry) =>
    entry.kind === 'file' ? { Contents: { Key: encode(entry.key), ...objectFields(entry.file), Owner } } : {};
}

function objectFields(file: StoredFile): XmlFields {
  return {
    LastModified: lastModified(file),
    ETag: quotedEtag(file),
    Size: file.size,
    StorageClass: storageClassOf(file.attributes),
    ...checksumKindFields(storedChecksum(file.attributes)),
  };
}

function prefixesOf(
  { encode }: Listing,
  { entries }: FilePage<{ readonly kind: string; readonly key: string }>,
): XmlFields {
  return {
    CommonPrefixes: entries
      .filter(({ kind }) => kind === 'prefix')
      .map(({ key }) => ({ Prefix: encode(key) })),
  };
}

async function pageOfUploads(
  uploads: AsyncIterable<OpenUpload>,
  { prefix, delimiter = '', after, limit }: FileListing,
): Promise<FilePage<ListedUpload>> {
  const entries: ListedUpload[] = [];
  for await (const upload of uploads) {
    const at = delimiter === '' ? -1 : upload.key.indexOf(delimiter, prefix.length);
    const entry: ListedUpload =
      at < 0
        ? { kind: 'upload', ...upload }
        : { kind: 'prefix', key: upload.key.slice(0, at + delimiter.length) };
    if (entry.kind === 'prefix' && entry.key === (entries.at(-1)?.key ?? after)) continue;
    if (entries.length === limit) return { entries, isTruncated: true };
    entries.push(entry);
  }
  return { entries, isTruncated: false };
}

function tokenOfKey(key: string): string {
  return TOKEN_FORMAT + Buffer.from(key).toString('base64url');
}

function keyOfToken(token: string): string {
  const key = Buffer.from(token.slice(TOKEN_FORMAT.length), 'base64url').toString();
  if (tokenOfKey(key) !== token)
    throw new S3Error(
      'InvalidArgument',
      'The continuation-token must be the NextContinuationToken of a listing.',
    );
  return key;
}
