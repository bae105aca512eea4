/** The errors of S3, and which of them stands for each refusal of the store. */
import { FileRefusal, type FileRefusalCode } from '@synod/coordination/files/model/file-refusal.ts';
import { DoorRefusal, type DoorRefusalCode } from '../../exchange/door-refusal.ts';

const STATUSES = {
  AccessControlListNotSupported: 400,
  AuthorizationHeaderMalformed: 400,
  AuthorizationQueryParametersError: 400,
  BadDigest: 400,
  EntityTooLarge: 400,
  EntityTooSmall: 400,
  IllegalVersioningConfigurationException: 400,
  IncompleteBody: 400,
  InvalidArgument: 400,
  InvalidBucketName: 400,
  InvalidDigest: 400,
  InvalidPart: 400,
  InvalidPartOrder: 400,
  InvalidPolicyDocument: 400,
  InvalidRequest: 400,
  InvalidStorageClass: 400,
  InvalidTag: 400,
  InvalidURI: 400,
  KeyTooLongError: 400,
  MalformedPolicy: 400,
  MalformedPOSTRequest: 400,
  MalformedTrailerError: 400,
  MalformedXML: 400,
  MaxMessageLengthExceeded: 400,
  MaxPostPreDataLengthExceededError: 400,
  MetadataTooLarge: 400,
  XAmzContentSHA256Mismatch: 400,
  AccessDenied: 403,
  AccessForbidden: 403,
  InvalidAccessKeyId: 403,
  RequestTimeTooSkewed: 403,
  SignatureDoesNotMatch: 403,
  NoSuchBucket: 404,
  NoSuchBucketPolicy: 404,
  NoSuchCORSConfiguration: 404,
  NoSuchKey: 404,
  NoSuchLifecycleConfiguration: 404,
  NoSuchPublicAccessBlockConfiguration: 404,
  NoSuchTagSet: 404,
  NoSuchUpload: 404,
  NoSuchVersion: 404,
  NoSuchWebsiteConfiguration: 404,
  ObjectLockConfigurationNotFoundError: 404,
  ReplicationConfigurationNotFoundError: 404,
  ServerSideEncryptionConfigurationNotFoundError: 404,
  MethodNotAllowed: 405,
  BucketAlreadyOwnedByYou: 409,
  BucketNotEmpty: 409,
  OperationAborted: 409,
  MissingContentLength: 411,
  PreconditionFailed: 412,
  InvalidPartNumber: 416,
  InvalidRange: 416,
  InternalError: 500,
  NotImplemented: 501,
  ServiceUnavailable: 503,
  SlowDown: 503,
  InsufficientStorage: 507,
  QuotaExceeded: 507,
} as const;

export type S3ErrorCode = keyof typeof STATUSES;

export type ErrorElements = Readonly<Record<string, string | number | undefined>>;

export class S3Error extends Error {
  readonly code: S3ErrorCode;
  readonly status: number;
  /** Those that do not follow from the request (error-elements.ts). */
  readonly elements: ErrorElements;

  constructor(code: S3ErrorCode, message: string, elements: ErrorElements = {}) {
    super(message);
    this.elements = elements;
    this.code = code;
    this.status = STATUSES[code];
  }
}

const CODES: Readonly<Record<FileRefusalCode | DoorRefusalCode, S3ErrorCode>> = {
  noSuchBucket: 'NoSuchBucket',
  bucketExists: 'BucketAlreadyOwnedByYou',
  bucketNotEmpty: 'BucketNotEmpty',
  badBucketName: 'InvalidBucketName',
  noSuchKey: 'NoSuchKey',
  noSuchVersion: 'NoSuchVersion',
  badKey: 'InvalidArgument',
  keyTooLong: 'KeyTooLongError',
  noParent: 'NoSuchKey',
  nameTaken: 'OperationAborted',
  intoItself: 'InvalidRequest',
  conditionFailed: 'PreconditionFailed',
  locked: 'OperationAborted',
  noSuchLock: 'InvalidRequest',
  noSuchUpload: 'NoSuchUpload',
  badPart: 'InvalidPart',
  badPartOrder: 'InvalidPartOrder',
  partTooSmall: 'EntityTooSmall',
  noSuchSnapshot: 'NoSuchBucket',
  snapshotExists: 'InvalidRequest',
  pastExpired: 'NoSuchBucket',
  badRequest: 'InvalidArgument',
  tooLarge: 'EntityTooLarge',
  quotaExceeded: 'QuotaExceeded',
  noSpace: 'InsufficientStorage',
  eventsWaiting: 'SlowDown',
  unavailable: 'ServiceUnavailable',
  outcomeUnknown: 'ServiceUnavailable',
  unreadable: 'ServiceUnavailable',
  foreignDisk: 'ServiceUnavailable',
  denied: 'AccessDenied',
  malformedXml: 'MalformedXML',
  xmlTooLarge: 'MaxMessageLengthExceeded',
  busy: 'SlowDown',
  incompleteBody: 'IncompleteBody',
  badRange: 'InvalidRange',
  preconditionFailed: 'PreconditionFailed',
};

/** Makes no `Error`, because stack traces make the refusals of a flood costly. */
export function s3ErrorOf(error: unknown): Pick<S3Error, 'code' | 'status' | 'message' | 'elements'> {
  if (error instanceof S3Error) return error;
  const isKnown = error instanceof FileRefusal || error instanceof DoorRefusal;
  const code = isKnown ? CODES[error.code] : 'InternalError';
  const message = isKnown ? error.message : "The request failed. The member's log has the cause.";
  return { code, status: STATUSES[code], message, elements: {} };
}

export function notImplemented(what: string): S3Error {
  return new S3Error('NotImplemented', `Synod does not implement ${what}.`);
}
