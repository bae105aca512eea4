/** Deletes objects and versions. The deletions of one request are one log entry. */

import type { FileRemoval, FileRemoved } from '@synod/coordination/files/model/file-changes.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import { REMOVALS_MAX } from '@synod/coordination/files/model/limits.ts';
import { present } from '@synod/coordination/state/present.ts';
import { etagsOf } from '../../exchange/preconditions.ts';
import type { XmlElement } from '../../exchange/xml-element.ts';
import { refuseXml } from '../../exchange/xml-reader.ts';
import type { XmlFields } from '../../exchange/xml-writer.ts';
import { withVersion } from '../rules/policy-actions.ts';
import { notImplemented, s3ErrorOf } from '../wire/s3-error.ts';
import { documentOf, type S3Call, writeCondition } from './s3-call.ts';

export async function deleteObject({ files, place, request, exchange }: S3Call): Promise<void> {
  if (request.headers.get('x-minio-force-delete') === 'true') await refuseWideDeletion(files, place);
  const removal = { key: place.key, versionId: request.versionId, ...writeCondition(request) };
  const removed = present(
    (await files.change('remove', { bucket: place.bucket, files: [removal] }))[0],
    'each removal has an outcome',
  );
  const refusal = refusalOf(removed);
  if (refusal !== undefined) throw refusal;
  exchange.send(204, {
    'x-amz-delete-marker': removed.isDeleteMarker ? 'true' : undefined,
    'x-amz-version-id':
      removed.outcome === 'removed' || removed.isDeleteMarker ? removed.versionId : undefined,
  });
}

export async function deleteObjects(call: S3Call): Promise<void> {
  const { bucket } = call.place;
  const document = await documentOf(call, 'Delete');
  const removals = document.all('Object').map(readRemoval);
  if (removals.length === 0 || removals.length > REMOVALS_MAX)
    refuseXml(`it must list 1 to ${REMOVALS_MAX} objects`);
  const isPermitted = ({ key }: FileRemoval): boolean => call.visitor.may('write', { bucket, key });
  const permitted = removals.filter(isPermitted);
  await call.tls.require(
    call.exchange,
    permitted.flatMap(({ key, versionId }) =>
      withVersion('DeleteObject', versionId !== undefined).map((action) => ({
        action,
        place: { bucket, key },
      })),
    ),
  );
  const deleted: XmlFields[] = [];
  const errors: XmlFields[] = removals
    .filter((removal) => !isPermitted(removal))
    .map((removal) => ({
      ...nameOf(removal),
      Code: 'AccessDenied',
      Message: 'The user may not write this key.',
    }));
  call.exchange.noteNames?.({
    keys: permitted.map(({ key }) => key),
    deniedKeys: errors.map(({ Key }) => Key),
  });
  const outcomes = await call.files.change('remove', { bucket, files: permitted });
  for (const [at, removed] of outcomes.entries()) {
    const name = nameOf(present(permitted[at], 'each outcome belongs to a removal'));
    const refusal = refusalOf(removed);
    if (refusal !== undefined)
      errors.push({ ...name, Code: s3ErrorOf(refusal).code, Message: refusal.message });
    else
      deleted.push(
        removed.isDeleteMarker
          ? { ...name, DeleteMarker: true, DeleteMarkerVersionId: removed.versionId }
          : name,
      );
  }
  call.request.sendXml('DeleteResult', {
    Deleted: document.textOf('Quiet') === 'true' ? [] : deleted,
    Error: errors,
  });
}

function readRemoval(object: XmlElement): FileRemoval {
  if (object.child('Size') ?? object.child('LastModifiedTime'))
    throw notImplemented('deletions on condition of a size or a time. Use ETag');
  return {
    key: object.textOf('Key') || refuseXml('an Object needs a Key'),
    versionId: object.textOf('VersionId') || undefined,
    ifMatch: etagsOf(object.textOf('ETag')),
  };
}

function nameOf({ key, versionId }: FileRemoval): XmlFields {
  return { Key: key, VersionId: versionId };
}

function refusalOf({ outcome }: FileRemoved): FileRefusal | undefined {
  return outcome === 'conditionFailed' || outcome === 'locked' ? new FileRefusal(outcome) : undefined;
}

/** For a forced deletion, MinIO also deletes all versions, and everything below the key. Many programs force that of a single object. */
async function refuseWideDeletion(files: S3Call['files'], { bucket, key }: S3Call['place']): Promise<void> {
  const { versioning } = await files.ask('bucket', { bucket });
  const { entries } = await files.ask('list', { bucket, prefix: key.replace(/\/?$/, '/'), limit: 2 });
  if (versioning !== 'off' || entries.some((entry) => entry.key !== key))
    throw notImplemented('x-minio-force-delete for a folder or for versions. Use `synod files purge`');
}
