/** What an operation gets, and the steps that many operations share. */
import type { FileAccess } from '@synod/coordination/files/model/file-access.ts';
import type { FileCondition } from '@synod/coordination/files/model/file-changes.ts';
import type { FileLookup } from '@synod/coordination/files/model/file-questions.ts';
import { FileRefusal } from '@synod/coordination/files/model/file-refusal.ts';
import {
  type BucketFacts,
  NULL_VERSION,
  type StoredFile,
} from '@synod/coordination/files/model/file-values.ts';
import { WEB_SINCE } from '@synod/coordination/files/model/limits.ts';
import { FINISH_UPGRADE } from '@synod/coordination/versions/versions-module.ts';
import type { RemoteCalls } from '../../../../engine/threads/call-channel.ts';
import type { Passphrases } from '../../../../host/member-config.ts';
import { untilVersion } from '../../../../host/version-wait.ts';
import type { DoorAdmission } from '../../access/admission.ts';
import type { TlsGuard } from '../../access/tls-guard.ts';
import type { S3MemberCalls } from '../../api/door-api.ts';
import type { ViewedPlace } from '../../exchange/bucket-view.ts';
import type { DoorExchange } from '../../exchange/door-exchange.ts';
import { etagsOf } from '../../exchange/preconditions.ts';
import type { XmlElement } from '../../exchange/xml-element.ts';
import { receiveXml, refuseXml } from '../../exchange/xml-reader.ts';
import type { LifecycleSweeps } from '../rules/lifecycle-sweeps.ts';
import { announcedAlgorithm, CheckedBody } from '../wire/checked-body.ts';
import type { ChecksumAlgorithm } from '../wire/checksums.ts';
import { S3Error } from '../wire/s3-error.ts';
import type { S3Request } from '../wire/s3-request.ts';
import type { S3Signer } from '../wire/s3-signer.ts';

export interface S3Parts {
  readonly files: FileAccess;
  readonly admission: DoorAdmission;
  readonly tls: TlsGuard;
  readonly sweeps: LifecycleSweeps;
  readonly member: RemoteCalls<S3MemberCalls>;
  readonly settings: {
    readonly region: string;
    readonly account: string;
    readonly isEncryptedAtRest?: boolean;
    readonly domains: readonly string[];
    readonly passphrases: Passphrases;
  };
}

export interface S3Call extends S3Parts, S3Signer {
  readonly request: S3Request;
  readonly exchange: DoorExchange;
  readonly place: ViewedPlace;
}

export type S3Handler = (call: S3Call) => Promise<void>;

/** The cluster is one account, which owns all buckets and objects. */
export const OWNER = { ID: 'synod', DisplayName: 'synod' } as const;

/** Members of an earlier release would store the setting and not follow it. */
export async function requireWebVersion({ member }: S3Parts, what: string, since = WEB_SINCE): Promise<void> {
  if (await untilVersion(member, since)) return;
  throw new S3Error(
    'InvalidRequest',
    `A member may still run an earlier release that has no ${what}. First ${FINISH_UPGRADE}.`,
  );
}

export function bodyOf(call: S3Call): CheckedBody {
  return new CheckedBody(call.request, call, announcedAlgorithm(call.request));
}

/** The body of an object or a part. */
export function dataOf(call: S3Call, algorithm: ChecksumAlgorithm | undefined): CheckedBody {
  const body = new CheckedBody(call.request, call, algorithm);
  if (body.announcedSize === undefined && !call.request.headers.has('transfer-encoding'))
    throw new S3Error(
      'MissingContentLength',
      'The request needs Content-Length, and with aws-chunked also x-amz-decoded-content-length.',
    );
  return body;
}

export async function documentOf(call: S3Call, root: string, body = bodyOf(call)): Promise<XmlElement> {
  const element = await receiveXml(call.exchange, body.bytes());
  return element?.name === root ? element : refuseXml(`its root must be ${root}`);
}

/** The request's object, or another one. Rejects if it is missing or a delete marker. */
export async function findObject(
  { files, request, exchange, place }: S3Call,
  lookup: FileLookup = { ...place, versionId: request.versionId },
): Promise<{ readonly file: StoredFile; readonly bucket: BucketFacts }> {
  const { file, bucket, deleteMarker } = await files.ask('find', lookup);
  if (file !== undefined) return { file, bucket };
  if (deleteMarker !== undefined)
    exchange.response
      .setHeader('x-amz-delete-marker', 'true')
      .setHeader('x-amz-version-id', deleteMarker.versionId);
  if (lookup.versionId === undefined) throw new FileRefusal('noSuchKey', lookup.key);
  throw deleteMarker === undefined
    ? new FileRefusal('noSuchVersion', lookup.versionId)
    : new S3Error('MethodNotAllowed', 'This version is a delete marker.', { ResourceType: 'DeleteMarker' });
}

/** The conditions of a write, which the store decides together with it. */
export function writeCondition({ headers }: S3Request): FileCondition {
  return { ifMatch: etagsOf(headers.get('if-match')), ifNoneMatch: etagsOf(headers.get('if-none-match')) };
}

/** Only reads name the null version, and only in a bucket that has had versioning. */
export function versionHeader(
  { versionId }: StoredFile,
  readFrom?: BucketFacts,
): { readonly 'x-amz-version-id'?: string } {
  return versionId === NULL_VERSION && (readFrom?.versioning ?? 'off') === 'off'
    ? {}
    : { 'x-amz-version-id': versionId };
}

export function isoTime(timeMs: number): string {
  return new Date(timeMs).toISOString();
}

/** Whole seconds, so that a listing and the Last-Modified header agree. */
export function lastModified({ modifiedMs }: { readonly modifiedMs: number }): string {
  return isoTime(modifiedMs - (modifiedMs % 1000));
}
