/** Uploads in parts. Each request of an upload may go to another member. */

import { hash } from 'node:crypto';
import type { UploadPlace } from '@synod/coordination/files/model/file-changes.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import type { FileAttributes, StoredFile } from '@synod/coordination/files/model/file-values.ts';
import { PAGE_ENTRIES_MAX, PARTS_MAX } from '@synod/coordination/files/model/limits.ts';
import { ATTRIBUTE } from '../../exchange/attribute-names.ts';
import type { FileRange } from '../../exchange/file-download.ts';
import { UPLOAD_BUFFER_BYTES } from '../../exchange/limits.ts';
import { quotedEtag, unquoted } from '../../exchange/preconditions.ts';
import type { XmlElement } from '../../exchange/xml-element.ts';
import { refuseXml } from '../../exchange/xml-reader.ts';
import { legalInXml } from '../../exchange/xml-writer.ts';
import { BodySums } from '../wire/body-sums.ts';
import { announcedAlgorithm, badDigest, CheckedBody, requireBodySize } from '../wire/checked-body.ts';
import {
  algorithmNamed,
  CHECKSUM_HEADER,
  type ChecksumAlgorithm,
  checksumAttributes,
  checksumElementName,
  checksumField,
  checksumHeaders,
  checksumKindFields,
  checksumOfParts,
  type S3Checksum,
  storedChecksum,
} from '../wire/checksums.ts';
import { headerAttributes, storageClassOf, tagAttributes } from '../wire/object-headers.ts';
import { S3Error } from '../wire/s3-error.ts';
import { countOf, type S3Request } from '../wire/s3-request.ts';
import { aclAttributes } from './access-settings.ts';
import { findCopySource } from './copies.ts';
import {
  dataOf,
  documentOf,
  lastModified,
  OWNER,
  type S3Call,
  versionHeader,
  writeCondition,
} from './s3-call.ts';

interface ListedPart {
  readonly number: number;
  readonly etag: string;
  readonly element: XmlElement;
}

export async function createUpload(call: S3Call): Promise<void> {
  const { files, request, place } = call;
  const checksum = plannedChecksum(request);
  const attributes = {
    ...headerAttributes(request),
    ...tagAttributes(request),
    ...(await aclAttributes(call)),
    ...checksumAttributes(checksum),
  };
  const { uploadId } = await files.change('beginUpload', { ...place, attributes });
  const headers = {
    'x-amz-checksum-algorithm': checksum?.algorithm.name.toUpperCase(),
    'x-amz-checksum-type': checksum?.type,
  };
  request.sendXml(
    'InitiateMultipartUploadResult',
    { Bucket: place.bucket, Key: legalInXml(place.key), UploadId: uploadId },
    headers,
  );
}

export async function uploadPart(call: S3Call): Promise<void> {
  const announced = announcedAlgorithm(call.request);
  const algorithm = (await algorithmOfUpload(call)) ?? announced;
  if (announced !== undefined && announced !== algorithm)
    throw new S3Error(
      'InvalidRequest',
      `The upload began with the checksum ${algorithm?.name}, not ${announced.name}.`,
    );
  const data = dataOf(call, algorithm);
  await storePart(call, data.bytes(), data.sums);
  call.exchange.send(200, {
    etag: quotedEtag(data.sums),
    ...checksumHeaders(data.sums.checksum),
    'x-amz-checksum-type': undefined,
  });
}

export async function copyPart(call: S3Call): Promise<void> {
  const sums = new BodySums(await algorithmOfUpload(call));
  const { file, headers } = await findCopySource(call);
  const range = copiedRange(call.request, file);
  requireBodySize(range.end - range.start);
  call.exchange.allowSilence();
  await call.exchange.reserve(Math.min(file.size, UPLOAD_BUFFER_BYTES));
  await storePart(call, sums.through(call.files.read(file, range)), sums);
  call.request.sendXml(
    'CopyPartResult',
    {
      LastModified: lastModified({ modifiedMs: Date.now() }),
      ETag: quotedEtag(sums),
      ...checksumField(sums.checksum),
    },
    headers,
  );
}

export async function completeUpload(call: S3Call): Promise<void> {
  const { files, request, place } = call;
  // A checksum in the headers is that of the object, not of this body.
  const listed = readParts(
    await documentOf(call, 'CompleteMultipartUpload', new CheckedBody(request, call, undefined)),
  );
  const patch = await checkParts(call, listed).catch((error) => {
    // The request may be a repetition, which the store recognizes.
    if (error instanceof FileRefusal && error.code === 'noSuchUpload') return {};
    throw error;
  });
  const file = await files.change('completeUpload', {
    ...uploadOf(call),
    ...writeCondition(request),
    parts: listed.map(({ number, etag }) => ({ number, etag })),
    etag: `${hash('md5', Buffer.from(listed.map(({ etag }) => etag).join(''), 'hex'))}-${listed.length}`,
    patch,
  });
  const checksum = storedChecksum(file.attributes);
  const result = {
    Location: request.urlOf(place.key),
    Bucket: place.bucket,
    Key: legalInXml(place.key),
    ETag: quotedEtag(file),
    ...checksumField(checksum),
    ChecksumType: checksum?.type,
  };
  request.sendXml('CompleteMultipartUploadResult', result, versionHeader(file));
}

export async function abortUpload(call: S3Call): Promise<void> {
  await call.files.change('abortUpload', uploadOf(call));
  call.exchange.send(204);
}

export async function listParts(call: S3Call): Promise<void> {
  const { request, place } = call;
  const afterNumber = Math.min(request.count('part-number-marker') ?? 0, PARTS_MAX);
  const limit = Math.min(request.count('max-parts') ?? PAGE_ENTRIES_MAX, PAGE_ENTRIES_MAX);
  const { upload, entries, isTruncated } = await call.files.ask('parts', {
    ...uploadOf(call),
    afterNumber,
    limit,
  });
  const checksum = storedChecksum(upload.attributes);
  request.sendXml('ListPartsResult', {
    Bucket: place.bucket,
    Key: legalInXml(place.key),
    UploadId: upload.uploadId,
    Initiator: OWNER,
    Owner: OWNER,
    StorageClass: storageClassOf(upload.attributes),
    ...checksumKindFields(checksum),
    PartNumberMarker: afterNumber,
    NextPartNumberMarker: entries.at(-1)?.number ?? afterNumber,
    MaxParts: limit,
    IsTruncated: isTruncated,
    Part: entries.map((part) => ({
      PartNumber: part.number,
      LastModified: lastModified(part),
      ETag: quotedEtag(part),
      Size: part.size,
      ...checksumField(checksum, part.checksum),
    })),
  });
}

function uploadOf({ place, request }: S3Call): UploadPlace {
  return { ...place, uploadId: request.parameter('uploadId') ?? '' };
}

/** Rejects if the upload does not exist. */
async function algorithmOfUpload(call: S3Call): Promise<ChecksumAlgorithm | undefined> {
  const { upload } = await call.files.ask('parts', { ...uploadOf(call), afterNumber: 0, limit: 0 });
  return storedChecksum(upload.attributes)?.algorithm;
}

function plannedChecksum({ headers }: S3Request): S3Checksum | undefined {
  const name = headers.get('x-amz-checksum-algorithm');
  if (name === undefined) return undefined;
  const algorithm = algorithmNamed(name);
  const type =
    headers.get('x-amz-checksum-type') ?? (algorithm.name === 'crc64nvme' ? 'FULL_OBJECT' : 'COMPOSITE');
  if (type === 'COMPOSITE' || (type === 'FULL_OBJECT' && algorithm.polynomial !== undefined))
    return { algorithm, type, value: '' };
  throw new S3Error('InvalidRequest', 'x-amz-checksum-type must be COMPOSITE, or FULL_OBJECT with a CRC.');
}

function storePart(call: S3Call, bytes: AsyncIterable<Uint8Array>, sums: BodySums): Promise<void> {
  const number = partNumberOf(call.request.parameter('partNumber'));
  return call.files.write(bytes, (body) =>
    call.files.change('putPart', {
      ...uploadOf(call),
      number,
      body,
      etag: sums.etag,
      checksum: sums.checksum?.value ?? '',
    }),
  );
}

function partNumberOf(text: string | undefined): number {
  const number = countOf('The part number', text?.trim()) ?? 0;
  if (number < 1 || number > PARTS_MAX)
    throw new S3Error('InvalidArgument', `The part number must be 1 to ${PARTS_MAX}.`);
  return number;
}

function copiedRange({ headers }: S3Request, { size }: StoredFile): FileRange {
  const text = headers.get('x-amz-copy-source-range');
  if (text === undefined) return { start: 0, end: size };
  const [, first, last] = /^bytes=(\d+)-(\d+)$/.exec(text) ?? [];
  if (first === undefined || Number(first) > Number(last))
    throw new S3Error('InvalidArgument', 'x-amz-copy-source-range must have the form bytes=FIRST-LAST.');
  if (Number(last) >= size)
    throw new S3Error('InvalidRange', `The range is outside the source, which has ${size} bytes.`);
  return { start: Number(first), end: Number(last) + 1 };
}

function readParts(document: XmlElement): ListedPart[] {
  const parts = document.all('Part').map((element) => ({
    number: partNumberOf(element.textOf('PartNumber')),
    etag: unquoted(element.textOf('ETag') ?? refuseXml('a Part needs an ETag')),
    element,
  }));
  if (parts.length === 0) refuseXml('it needs a Part');
  if (parts.some(({ number }, at) => number <= (parts[at - 1]?.number ?? 0)))
    throw new FileRefusal('badPartOrder');
  return parts;
}

/** Compares the client's sizes and checksums with the stored parts. Returns the attributes of the object's checksum. */
async function checkParts(call: S3Call, listed: readonly ListedPart[]): Promise<FileAttributes> {
  const { headers } = call.request;
  const { upload, entries } = await call.files.ask('parts', {
    ...uploadOf(call),
    afterNumber: 0,
    limit: PARTS_MAX,
  });
  const planned = storedChecksum(upload.attributes);
  const stored = new Map(entries.map((part) => [part.number, part]));
  const parts = listed.map(({ number, etag, element }) => {
    const part = stored.get(number);
    const checksum = planned && element.textOf(checksumElementName(planned));
    if (part?.etag !== etag || (checksum && checksum !== part.checksum))
      throw new FileRefusal('badPart', `part ${number}`);
    return part;
  });
  const size = parts.reduce((sum, part) => sum + part.size, 0);
  if (Number(headers.get('x-amz-mp-object-size') ?? size) !== size)
    throw new S3Error('InvalidRequest', `x-amz-mp-object-size is wrong: the parts have ${size} bytes.`);
  const announced = announcedAlgorithm(call.request);
  if (announced !== undefined && announced !== planned?.algorithm)
    throw new S3Error(
      'InvalidRequest',
      `The upload did not begin with x-amz-checksum-algorithm: ${announced.name}.`,
    );
  if (planned === undefined) return {};
  const value = checksumOfParts(planned, parts);
  const name = CHECKSUM_HEADER + planned.algorithm.name;
  const given = headers.get(name) ?? value;
  if (given !== value && `${given}-${parts.length}` !== value) throw badDigest(name);
  return { ...checksumAttributes({ ...planned, value }), [ATTRIBUTE.partsAlgorithm]: planned.algorithm.name };
}
