/**
 * The errors of the API, each with its HTTP status, its code in the XML form, and its type in JSON. The common ones also
 * have the texts of AWS, because many share a code and programs tell them apart by their text.
 */
import { FINISH_UPGRADE } from '@synod/coordination/versions/versions-module.ts';
import { StacklessError } from '../../../base/runtime/stackless-error.ts';

interface ErrorForm {
  readonly status: number;
  /** Default: the name. */
  readonly code?: string;
  readonly type?: string;
  /** In Amazon SNS. Default: the same status, and the name. */
  readonly sns?: readonly [status: number, code: string];
}

const OLD = 'AWS.SimpleQueueService';
const INVALID = [400, 'InvalidParameter'] as const;

const ERRORS = {
  AccessDenied: { status: 403, type: 'AccessDeniedException', sns: [403, 'AuthorizationError'] },
  BatchEntryIdsNotDistinct: { status: 400, code: `${OLD}.BatchEntryIdsNotDistinct` },
  BatchRequestTooLong: { status: 400, code: `${OLD}.BatchRequestTooLong` },
  EmptyBatchRequest: { status: 400, code: `${OLD}.EmptyBatchRequest` },
  FilterPolicyLimitExceeded: { status: 403 },
  InternalFailure: { status: 500, sns: [500, 'InternalError'] },
  InvalidAction: { status: 400 },
  InvalidAddress: { status: 404 },
  InvalidAttributeName: { status: 400 },
  InvalidAttributeValue: { status: 400 },
  InvalidBatchEntryId: { status: 400, code: `${OLD}.InvalidBatchEntryId` },
  InvalidClientTokenId: { status: 403 },
  InvalidMessageContents: { status: 400 },
  InvalidParameterValue: { status: 400, type: 'InvalidParameterValueException', sns: INVALID },
  InvalidSecurity: { status: 403 },
  MissingParameter: { status: 400, type: 'MissingRequiredParameterException', sns: INVALID },
  NotFound: { status: 404 },
  OverLimit: { status: 403 },
  ParameterValueInvalid: { status: 400 },
  PurgeQueueInProgress: { status: 403, code: `${OLD}.PurgeQueueInProgress` },
  QueueDeletedRecently: { status: 400, code: `${OLD}.QueueDeletedRecently` },
  QueueDoesNotExist: { status: 400, code: `${OLD}.NonExistentQueue` },
  QueueNameExists: { status: 400, code: 'QueueAlreadyExists' },
  ReceiptHandleIsInvalid: { status: 404 },
  RequestExpired: { status: 403 },
  RequestThrottled: { status: 403, sns: [429, 'Throttled'] },
  ResourceNotFoundException: { status: 404, sns: [404, 'ResourceNotFound'] },
  ServiceUnavailable: { status: 503 },
  SignatureDoesNotMatch: { status: 403 },
  SubscriptionLimitExceeded: { status: 403 },
  TagLimitExceeded: { status: 400 },
  TopicLimitExceeded: { status: 403 },
  TooManyEntriesInBatchRequest: { status: 400, code: `${OLD}.TooManyEntriesInBatchRequest` },
  UnknownOperationException: { status: 404 },
  UnsupportedOperation: { status: 400, code: `${OLD}.UnsupportedOperation`, sns: INVALID },
} as const satisfies Record<string, ErrorForm>;

export type SqsErrorName = keyof typeof ERRORS;

/** A message repeats no more of a client's value. */
const SHOWN_LENGTH_MAX = 200;

export class SqsError extends StacklessError {
  override readonly name: SqsErrorName;
  readonly status: number;
  readonly code: string;
  readonly type: string;
  readonly fault: 'Sender' | 'Receiver';

  constructor(name: SqsErrorName, message: string) {
    super(message);
    const { status, code = name, type = name }: ErrorForm = ERRORS[name];
    this.name = name;
    this.status = status;
    this.code = code;
    this.type = `com.amazonaws.sqs#${type}`;
    this.fault = status < 500 ? 'Sender' : 'Receiver';
  }

  /** The same error with the status and the code that Amazon SNS has for it. */
  forTopics(): SqsError {
    const { sns: [status, code] = [this.status, this.name] }: ErrorForm = ERRORS[this.name];
    return Object.assign(new SqsError(this.name, this.message), { status, code });
  }
}

/** The action has changed nothing. It can be repeated when the cluster version has risen. */
export class VersionTooLow extends SqsError {
  readonly version: number;

  constructor(what: string, version: number) {
    super('UnsupportedOperation', `${what} needs cluster version ${version}: ${FINISH_UPGRADE}.`);
    this.version = version;
  }
}

export function invalidValue(parameter: string, value: unknown, reason: string): SqsError {
  return new SqsError(
    'InvalidParameterValue',
    `Value ${shown(value)} for parameter ${parameter} is invalid. Reason: ${reason}.`,
  );
}

export function missing(parameter: string): SqsError {
  return new SqsError('MissingParameter', `The request must contain the parameter ${parameter}.`);
}

export function noSuchQueue(): SqsError {
  return new SqsError('QueueDoesNotExist', 'The specified queue does not exist.');
}

export function shown(value: unknown): string {
  if (typeof value === 'object' && value !== null) return Array.isArray(value) ? '[...]' : '{...}';
  const text = String(value);
  return text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}...` : text;
}

/** The result of a check, or its error as a value: one entry of a batch fails alone. */
export function orError<Result>(check: () => Result): Result | SqsError {
  try {
    return check();
  } catch (error) {
    if (error instanceof SqsError) return error;
    throw error;
  }
}
