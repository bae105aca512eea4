/** Writes and reads single objects. */
import type { OutgoingHttpHeaders } from 'node:http';
import type { BucketFacts, FilePart, StoredFile } from '@synod/coordination/files/model/file-values.ts';
import { PAGE_ENTRIES_MAX } from '@synod/coordination/files/model/limits.ts';
import { attributesUnder, HEADER_PREFIX } from '../../exchange/attribute-names.ts';
import { type FileRange, sendFile } from '../../exchange/file-download.ts';
import { UNASKED_BODY_BYTES_MAX } from '../../exchange/limits.ts';
import { httpDate, quotedEtag } from '../../exchange/preconditions.ts';
import type { XmlFields } from '../../exchange/xml-writer.ts';
import { announcedAlgorithm } from '../wire/checked-body.ts';
import {
  checksumAttributes,
  checksumField,
  checksumHeaders,
  checksumSharedByParts,
  storedChecksum,
} from '../wire/checksums.ts';
import {
  CONTENT_HEADERS,
  headerAttributes,
  storageClassOf,
  storedTags,
  tagAttributes,
} from '../wire/object-headers.ts';
import { S3Error } from '../wire/s3-error.ts';
import { countOf, headerValueOf, type S3Request } from '../wire/s3-request.ts';
import { aclAttributes } from './access-settings.ts';
import { dataOf, findObject, type S3Call, versionHeader, writeCondition } from './s3-call.ts';

export async function putObject(call: S3Call): Promise<void> {
  const { files, request, exchange } = call;
  const data = dataOf(call, announcedAlgorithm(request));
  const { sums, announcedSize } = data;
  const attributes = {
    ...headerAttributes(request),
    ...tagAttributes(request),
    ...(await aclAttributes(call)),
  };
  const target = { ...call.place, ...writeCondition(request) };
  if (request.headers.has('expect') || announcedSize === undefined || announcedSize > UNASKED_BODY_BYTES_MAX)
    await files.ask('mayPut', { ...target, size: announcedSize ?? 0 });
  const { file } = await files.write(data.bytes(), (body) =>
    files.change('put', {
      ...target,
      body,
      etag: sums.etag,
      attributes: { ...attributes, ...checksumAttributes(sums.checksum) },
    }),
  );
  exchange.send(200, { etag: quotedEtag(file), ...versionHeader(file), ...checksumHeaders(sums.checksum) });
}

/** For GET and HEAD. */
export async function getObject(call: S3Call): Promise<void> {
  await sendObject(call, await findObject(call));
}

export async function sendObject(
  call: S3Call,
  { file, bucket }: { file: StoredFile; bucket: BucketFacts },
): Promise<void> {
  const { request } = call;
  const part = requestedPart(request, file);
  const headers: OutgoingHttpHeaders = {
    'content-type': 'binary/octet-stream',
    ...Object.fromEntries(attributesUnder(HEADER_PREFIX, file.attributes)),
    ...versionHeader(file, bucket),
    'x-amz-tagging-count': storedTags(file.attributes).size || undefined,
    'x-amz-mp-parts-count': part && file.parts.length,
  };
  for (const name of CONTENT_HEADERS) {
    const wanted = request.parameter(`response-${name}`);
    if (wanted !== undefined) headers[name] = headerValueOf(wanted);
  }
  // A client compares the checksum with the bytes that it gets, so a range has none.
  if (
    request.headers.get('x-amz-checksum-mode')?.toUpperCase() === 'ENABLED' &&
    !request.headers.has('range')
  ) {
    const checksum = (part === undefined ? storedChecksum : checksumSharedByParts)(file.attributes);
    Object.assign(
      headers,
      checksumHeaders(checksum && { ...checksum, value: part?.checksum ?? checksum.value }),
    );
  }
  await sendFile(call.exchange, call.files, { file, headers, range: part });
}

export async function getAttributes(call: S3Call): Promise<void> {
  const { request } = call;
  const { file, bucket } = await findObject(call);
  const checksum = storedChecksum(file.attributes);
  const all: XmlFields = {
    ETag: file.etag,
    Checksum: checksum && {
      ...checksumField(checksum, checksum.value.split('-')[0]),
      ChecksumType: checksum.type,
    },
    ObjectParts: isMultipart(file) ? partsOf(request, file) : undefined,
    StorageClass: storageClassOf(file.attributes),
    ObjectSize: file.size,
  };
  const wanted = request.headers.get('x-amz-object-attributes')?.match(/[^\s,]+/g) ?? [''];
  if (!wanted.every((name) => Object.hasOwn(all, name)))
    throw new S3Error(
      'InvalidArgument',
      `x-amz-object-attributes must list some of ${Object.keys(all).join(', ')}.`,
    );
  const headers = { 'last-modified': httpDate(file.modifiedMs), ...versionHeader(file, bucket) };
  request.sendXml(
    'GetObjectAttributesResponse',
    Object.fromEntries(wanted.map((name) => [name, all[name]])),
    headers,
  );
}

function isMultipart({ etag }: StoredFile): boolean {
  return etag.includes('-');
}

/** Undefined: the whole object, which is part 1 if it was not uploaded in parts. */
function requestedPart(request: S3Request, file: StoredFile): (FilePart & FileRange) | undefined {
  const number = request.count('partNumber');
  if (number === undefined) return undefined;
  if (request.headers.has('range'))
    throw new S3Error('InvalidRequest', 'A request has either a Range or a partNumber.');
  if (number === 1 && (!isMultipart(file) || file.size === 0)) return undefined;
  const part = isMultipart(file) ? file.parts[number - 1] : undefined;
  if (part === undefined)
    throw new S3Error('InvalidPartNumber', `The object has no part ${number}.`, {
      PartNumberRequested: number,
      ActualPartCount: isMultipart(file) ? file.parts.length : 1,
    });
  const start = file.parts.slice(0, number - 1).reduce((sum, { size }) => sum + size, 0);
  return { ...part, start, end: start + part.size };
}

function partsOf({ headers }: S3Request, { parts, attributes }: StoredFile): XmlFields {
  const [after = 0, limit = PAGE_ENTRIES_MAX] = ['x-amz-part-number-marker', 'x-amz-max-parts'].map((name) =>
    countOf(name, headers.get(name)),
  );
  const page = parts.slice(after, after + limit);
  const checksum = checksumSharedByParts(attributes);
  return {
    PartsCount: parts.length,
    PartNumberMarker: after,
    NextPartNumberMarker: after + page.length,
    MaxParts: limit,
    IsTruncated: after + page.length < parts.length,
    Part: page.map((part, at) => ({
      PartNumber: after + at + 1,
      Size: part.size,
      ...checksumField(checksum, part.checksum),
    })),
  };
}
