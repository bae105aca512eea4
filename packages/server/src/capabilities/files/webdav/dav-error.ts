/** The errors of WebDAV, and the status for each refusal of the store. */
import { FileRefusal, type FileRefusalCode } from '@synod/coordination/files/model/file-refusal.ts';
import { DoorRefusal, type DoorRefusalCode } from '../exchange/door-refusal.ts';

export class DavError extends Error {
  readonly status: number;
  /** The name of a precondition in RFC 4918 section 16. */
  readonly condition: string | undefined;

  constructor(status: number, message: string, condition?: string) {
    super(message);
    this.status = status;
    this.condition = condition;
  }
}

const STATUSES: Readonly<Record<FileRefusalCode | DoorRefusalCode, number>> = {
  noSuchBucket: 404,
  bucketExists: 405,
  bucketNotEmpty: 409,
  badBucketName: 403,
  noSuchKey: 404,
  noSuchVersion: 404,
  badKey: 400,
  keyTooLong: 414,
  noParent: 409,
  nameTaken: 405,
  intoItself: 403,
  conditionFailed: 412,
  locked: 423,
  noSuchLock: 409,
  noSuchUpload: 404,
  badPart: 400,
  badPartOrder: 400,
  partTooSmall: 400,
  noSuchSnapshot: 404,
  snapshotExists: 409,
  pastExpired: 404,
  badRequest: 400,
  tooLarge: 413,
  quotaExceeded: 507,
  noSpace: 507,
  unavailable: 503,
  outcomeUnknown: 503,
  unreadable: 503,
  foreignDisk: 503,
  eventsWaiting: 503,
  denied: 403,
  malformedXml: 400,
  xmlTooLarge: 413,
  busy: 503,
  incompleteBody: 400,
  badRange: 416,
  preconditionFailed: 412,
};

const CONDITIONS: Readonly<Partial<Record<FileRefusalCode | DoorRefusalCode, string>>> = {
  locked: 'no-conflicting-lock',
  noSuchLock: 'lock-token-matches-request-uri',
  quotaExceeded: 'quota-not-exceeded',
  noSpace: 'sufficient-disk-space',
};

export function davErrorOf(error: unknown): DavError {
  if (error instanceof DavError) return error;
  if (error instanceof FileRefusal || error instanceof DoorRefusal)
    return new DavError(STATUSES[error.code], error.message, CONDITIONS[error.code]);
  return new DavError(500, "The request failed. The member's log has the cause.");
}
