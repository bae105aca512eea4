/** Copies and renames. Neither moves data. */

import type { FileTarget } from '@synod/coordination/files/model/file-changes.ts';
import type { FileLookup } from '@synod/coordination/files/model/file-questions.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import type { FileAttributes, FilePlace, StoredFile } from '@synod/coordination/files/model/file-values.ts';
import { present } from '@synod/coordination/state/present.ts';
import { type RequestTarget, requestTarget } from '../../../../host/http/request-target.ts';
import { ATTRIBUTE, HEADER_PREFIX } from '../../exchange/attribute-names.ts';
import { viewedPlace } from '../../exchange/bucket-view.ts';
import { despiteRaces, quotedEtag, requireConditions } from '../../exchange/preconditions.ts';
import { withVersion } from '../rules/policy-actions.ts';
import { algorithmNamed, checksumAttributes, checksumField, storedChecksum } from '../wire/checksums.ts';
import { headerAttributes, storageClassAttributes, tagAttributes } from '../wire/object-headers.ts';
import { S3Error } from '../wire/s3-error.ts';
import { placeOfPath, type S3Request } from '../wire/s3-request.ts';
import { aclAttributes } from './access-settings.ts';
import { ENCRYPTION_HEADER } from './encryption.ts';
import { findObject, lastModified, type S3Call, versionHeader } from './s3-call.ts';

export interface CopySource {
  readonly lookup: FileLookup;
  readonly file: StoredFile;
  /** For the answer. */
  readonly headers: Readonly<Record<string, string | undefined>>;
}

const CONDITIONS = ['if-match', 'if-none-match', 'if-modified-since', 'if-unmodified-since'];

export function copyObject(call: S3Call): Promise<void> {
  const { files, request, place } = call;
  return despiteRaces(async () => {
    const source = await findCopySource(call);
    const { bucket, key, versionId, at } = source.lookup;
    const isOntoItself = bucket === place.bucket && key === place.key && (versionId ?? at) === undefined;
    if (
      isOntoItself &&
      !replaces(request, 'metadata') &&
      !request.headers.has('x-amz-storage-class') &&
      !request.headers.has(ENCRYPTION_HEADER) &&
      !request.headers.has('x-amz-checksum-algorithm')
    )
      throw new S3Error(
        'InvalidRequest',
        'A copy of an object onto itself needs x-amz-metadata-directive: REPLACE.',
      );
    const attributes = {
      ...attributesOfCopy(request, source.file),
      ...(await aclAttributes(call)),
      ...(await newChecksum(call, source.file)),
    };
    const to = await conditionalTarget(call, place, '');
    const copied = await files.change('copy', {
      from: { bucket, key, ifRevision: source.file.revision },
      to,
      versionId,
      at,
      attributes,
    });
    const file = present(copied.file, 'the copy of a file is a file');
    const checksum = storedChecksum(attributes);
    const result = {
      LastModified: lastModified(file),
      ETag: quotedEtag(file),
      ...checksumField(checksum),
      ChecksumType: checksum?.type,
    };
    request.sendXml('CopyObjectResult', result, { ...source.headers, ...versionHeader(file) });
  });
}

/** Two keys that end in a slash name folders. Then everything below is renamed, and the new name must be free. */
export async function renameObject(call: S3Call): Promise<void> {
  const { files, request, place, visitor } = call;
  const { path } = sourceIn(request, 'x-amz-rename-source', { plusMeans: '+' });
  const source = placeOfPath(path.startsWith(`/${place.bucket}/`) ? path : place.bucket + path);
  const isFolder = place.key.endsWith('/');
  if (source.key === '' || source.key.endsWith('/') !== isFolder)
    throw new S3Error(
      'InvalidRequest',
      'To rename a folder, end both keys with a slash. To rename an object, end neither.',
    );
  await visitor.require(isFolder ? 'readAll' : 'read', source);
  for (const changed of [source, place]) await visitor.require(isFolder ? 'writeAll' : 'write', changed);
  await call.tls.require(call.exchange, [
    { action: 'GetObject', place: source, isFolder },
    { action: 'DeleteObject', place: source, isFolder },
  ]);
  const move = async (): Promise<void> => {
    const from = await conditionalTarget(call, source, 'x-amz-rename-source-');
    const to = isFolder ? { ...place, ifNoneMatch: ['*'] } : await conditionalTarget(call, place, '');
    await files.change('move', { from, to, isFolder, token: request.headers.get('x-amz-client-token') });
  };
  await (isFolder ? move() : despiteRaces(move));
  call.exchange.send(200);
}

/** The object that `x-amz-copy-source` names, if the user may read it and its conditions hold. */
export async function findCopySource(call: S3Call): Promise<CopySource> {
  // AWS reads a plus as a space. Programs that use Go's QueryEscape or Java's URLEncoder depend on that.
  const { path, query } = sourceIn(call.request, 'x-amz-copy-source', { plusMeans: ' ' });
  const lookup = {
    ...viewedPlace(placeOfPath(path)),
    versionId: new URLSearchParams(query).get('versionId') ?? undefined,
  };
  if (lookup.key === '')
    throw new S3Error('InvalidArgument', 'x-amz-copy-source must have the form BUCKET/KEY.');
  await call.visitor.require('read', lookup);
  const reads = withVersion('GetObject', lookup.versionId !== undefined);
  await call.tls.require(
    call.exchange,
    reads.map((action) => ({ action, place: lookup })),
  );
  const { file, bucket } = await findObject(call, lookup);
  requireConditions((name) => call.request.headers.get(`x-amz-copy-source-${name}`), file);
  return {
    lookup,
    file,
    headers: { 'x-amz-copy-source-version-id': versionHeader(file, bucket)['x-amz-version-id'] },
  };
}

function sourceIn(
  { headers }: S3Request,
  header: string,
  { plusMeans }: { plusMeans: ' ' | '+' },
): RequestTarget {
  const text = Buffer.from(headers.get(header) ?? '', 'latin1')
    .toString()
    .replaceAll('+', plusMeans);
  const target = requestTarget(text.replace(/^(\/|%2F)?/i, '/'));
  if (target === undefined) throw new S3Error('InvalidArgument', `${header} must be percent-encoded UTF-8.`);
  return target;
}

/** Checks the conditional headers that have this prefix. The store then refuses the change if the object is another. */
async function conditionalTarget(
  { files, request }: S3Call,
  place: FilePlace,
  prefix: string,
): Promise<FileTarget> {
  const header = (name: string): string | undefined => request.headers.get(prefix + name);
  if (CONDITIONS.every((name) => header(name) === undefined)) return place;
  const { file } = await files.ask('find', place);
  if (file === undefined && header('if-match') !== undefined) throw new FileRefusal('noSuchKey', place.key);
  requireConditions(header, file);
  return { ...place, ifRevision: file?.revision ?? 0 };
}

function replaces({ headers }: S3Request, what: 'metadata' | 'tagging'): boolean {
  const directive = headers.get(`x-amz-${what}-directive`) ?? 'COPY';
  if (directive !== 'COPY' && directive !== 'REPLACE')
    throw new S3Error('InvalidArgument', `x-amz-${what}-directive must be COPY or REPLACE.`);
  return directive === 'REPLACE';
}

function attributesOfCopy(request: S3Request, source: StoredFile): FileAttributes {
  const hasNewHeaders = replaces(request, 'metadata');
  const hasNewTags = replaces(request, 'tagging');
  const isDropped = (name: string): boolean =>
    name === ATTRIBUTE.storageClass ||
    name === ATTRIBUTE.publicAs ||
    (hasNewHeaders && name.startsWith(HEADER_PREFIX)) ||
    (hasNewTags && name === ATTRIBUTE.tags);
  return {
    ...Object.fromEntries(Object.entries(source.attributes).filter(([name]) => !isDropped(name))),
    ...(hasNewHeaders ? headerAttributes(request) : storageClassAttributes(request)),
    ...(hasNewTags && tagAttributes(request)),
  };
}

/** Reads the source if the copy is to have a checksum of the whole object that the source lacks. */
async function newChecksum({ files, request }: S3Call, source: StoredFile): Promise<FileAttributes> {
  const name = request.headers.get('x-amz-checksum-algorithm');
  const algorithm = name === undefined ? undefined : algorithmNamed(name);
  const stored = storedChecksum(source.attributes);
  if (algorithm === undefined || (algorithm === stored?.algorithm && stored.type === 'FULL_OBJECT'))
    return {};
  request.exchange.allowSilence();
  const sum = algorithm.begin();
  for await (const bytes of files.read(source)) sum.update(bytes);
  return checksumAttributes({ algorithm, type: 'FULL_OBJECT', value: sum.digest().toString('base64') });
}
