/** The SDK's errors. Each has a class, a code and a remedy, which is also the end of its message. */
import type { QueueJob } from './queue-job.ts';

/** The reason for an error, for code that reacts to it. */
export type SynodErrorCode =
  /** No endpoint accepted a connection. Nothing was sent. */
  | 'UNREACHABLE'
  /** The cluster did not answer in time. Reads can be repeated. */
  | 'TIMEOUT'
  /** A write was sent but not answered. It may have taken effect. */
  | 'OUTCOME_UNKNOWN'
  /** Wrong name or password, or the user lacks a permission. */
  | 'ACCESS_DENIED'
  /** The requested revision was compacted away. */
  | 'COMPACTED'
  /** The request or its answer is larger than the cluster allows. */
  | 'TOO_LARGE'
  /** The cluster has no space left, or receives too many requests. */
  | 'EXHAUSTED'
  /** An argument is invalid. */
  | 'INVALID'
  /** `close()` was called. */
  | 'CLOSED'
  | 'LOCK_NOT_ACQUIRED'
  | 'LEASE_LOST'
  /** A job of a queue has failed for good, or has expired. */
  | 'JOB_FAILED'
  /** Any other failure of the server. */
  | 'SERVER';

/** All errors of the library. The message ends with the remedy. */
export class SynodError extends Error {
  override readonly name: string = 'SynodError';
  readonly code: SynodErrorCode;
  /** What the caller or operator can do. */
  readonly remedy: string;

  constructor(code: SynodErrorCode, what: string, remedy: string, options?: ErrorOptions) {
    super(`${what.replace(/\.$/, '')}. ${remedy}`, options);
    this.code = code;
    this.remedy = remedy;
  }
}

/** No endpoint accepted a connection. Nothing was sent. */
export class UnreachableError extends SynodError {
  override readonly name = 'UnreachableError';
  constructor(what: string, options?: ErrorOptions) {
    super(
      'UNREACHABLE',
      what,
      'Check that a member runs there, and check the endpoints given to connect().',
      options,
    );
  }
}

/** The cluster did not answer in time. Nothing was changed. */
export class TimeoutError extends SynodError {
  override readonly name = 'TimeoutError';
  constructor(what: string, options?: ErrorOptions & { readonly remedy?: string }) {
    super(
      'TIMEOUT',
      what,
      options?.remedy ??
        'Nothing was changed, so try again. If this persists, check whether the cluster has a leader (synod endpoint status).',
      options,
    );
  }
}

const PASSING: ReadonlySet<SynodErrorCode> = new Set(['UNREACHABLE', 'TIMEOUT', 'OUTCOME_UNKNOWN']);

/** Whether the cluster did not answer, so that the same call may succeed later. */
export function mayPass(error: unknown): boolean {
  return error instanceof SynodError && PASSING.has(error.code);
}

/** For a write that does no harm if it has taken effect: the caller can simply try again. */
export function asHarmless(error: unknown): unknown {
  if (!(error instanceof OutcomeUnknownError)) return error;
  return new TimeoutError('The cluster did not answer in time', { cause: error.cause });
}

/** A write is never sent a second time when the first may have taken effect. */
export class OutcomeUnknownError extends SynodError {
  override readonly name = 'OutcomeUnknownError';
  constructor(
    what: string,
    options?: ErrorOptions & { readonly remedy?: string; readonly isWhole?: boolean },
  ) {
    super(
      'OUTCOME_UNKNOWN',
      options?.isWhole ? what : `The write was sent but not answered (${what}). It may have taken effect`,
      options?.remedy ??
        'Read the key before you write again, or write in a transaction that compares its revision.',
      options,
    );
  }
}

/** Wrong name or password, or the user lacks a permission. */
export class AccessDeniedError extends SynodError {
  override readonly name = 'AccessDeniedError';
  constructor(what: string, options?: ErrorOptions) {
    super('ACCESS_DENIED', what, accessRemedy(what), options);
  }
}

function accessRemedy(what: string): string {
  if (what.includes('for learner'))
    return 'Give connect() the addresses of the voters too (synod member list).';
  if (what.includes('user name is empty'))
    return 'Authentication is on. Give connect() a `user`, or a certificate that names one.';
  if (what.includes('authentication failed'))
    return 'Check the user and password given to connect(). A credentials file may have been revoked (synod access-key list).';
  return 'Check the user and the `prefix` given to connect(), and the roles of the user (synod user get NAME).';
}

/** The history that was asked for was compacted away. */
export class CompactedError extends SynodError {
  override readonly name = 'CompactedError';
  /** Changes after this revision are still available. Undefined if the server did not report it. */
  readonly compactedRevision: number | undefined;
  constructor(what: string, options: ErrorOptions & { readonly compactedRevision?: number } = {}) {
    super('COMPACTED', what, 'Read the current state first, then continue from its revision.', options);
    this.compactedRevision = options.compactedRevision;
  }
}

/** The request or its answer is larger than the cluster allows. */
export class TooLargeError extends SynodError {
  override readonly name = 'TooLargeError';
  constructor(what: string, options?: ErrorOptions) {
    super(
      'TOO_LARGE',
      what,
      'Divide it, or raise the limit of every member (--max-request-bytes, --max-txn-ops).',
      options,
    );
  }
}

/** The cluster has no space left, or receives too many requests. */
export class ExhaustedError extends SynodError {
  override readonly name = 'ExhaustedError';
  constructor(what: string, options?: ErrorOptions & { readonly remedy?: string }) {
    super(
      'EXHAUSTED',
      what,
      options?.remedy ??
        'If requests are too frequent, slow down. If space is exhausted, `synod health` says whether a store, a disk or a memory is full, and what to do.',
      options,
    );
  }
}

/** An argument is invalid. Either nothing was sent, or the server refused the request. */
export class InvalidError extends SynodError {
  override readonly name = 'InvalidError';
  constructor(what: string, remedy: string, options?: ErrorOptions) {
    super('INVALID', what, remedy, options);
  }
}

/** The application closed the connection. Nothing was sent. */
export class ClosedError extends SynodError {
  override readonly name = 'ClosedError';
  constructor(
    what = 'The connection is closed',
    remedy = 'Use it before close(), or call connect() again.',
    options?: ErrorOptions,
  ) {
    super('CLOSED', what, remedy, options);
  }
}

/** The lock was not acquired, usually because it was not free within the caller's time limit. */
export class LockNotAcquiredError extends SynodError {
  override readonly name = 'LockNotAcquiredError';
  constructor(what: string, remedy: string) {
    super('LOCK_NOT_ACQUIRED', what, remedy);
  }
}

/** The lease ended or is about to end, and its keys with it. */
export class LeaseLostError extends SynodError {
  override readonly name = 'LeaseLostError';
  constructor(what: string, options?: ErrorOptions) {
    super(
      'LEASE_LOST',
      what,
      'Stop the work that the lease protected, then start again with a new lease.',
      options,
    );
  }
}

/** Throw it in a handler to make the message a dead letter at once, whatever attempts are left. */
export class DoNotRetryError extends Error {
  override readonly name = 'DoNotRetryError';
}

/** `queue.sendMany()` rejects with it, with the code of its cause. An error of the source has the code INVALID. */
export class SendManyError extends SynodError {
  override readonly name = 'SendManyError';
  /** So many jobs from the start of the list are stored, or were duplicates. With OUTCOME_UNKNOWN, or several `parts`, up to 1,000 more may be. */
  readonly stored: number;

  /** @internal */
  constructor(stored: number, cause: unknown) {
    const why = cause instanceof Error ? cause.message : String(cause);
    super(
      cause instanceof SynodError ? cause.code : 'INVALID',
      `sendMany() has stopped after ${stored} jobs: ${why}`,
      'Mend the cause, and go on with the jobs after those. Jobs with an `id` are safe to send again.',
      { cause },
    );
    this.stored = stored;
  }
}

/** `queue.result()` rejects with it if the job has failed for good, or has expired. */
export class JobFailedError extends SynodError {
  override readonly name = 'JobFailedError';
  readonly job: QueueJob;

  /** @internal */
  constructor(job: QueueJob) {
    const [cause] = job.errors.at(-1)?.error.split('\n') ?? [
      'no attempt has left an error, so its workers died, hung, or called `message.retry()`, which uses an attempt',
    ];
    const [what, remedy] =
      job.state === 'expired'
        ? ["was older than its queue's retention", 'Start more workers, or raise `retentionSeconds`.']
        : [
            `has failed in attempt ${job.attempts}: ${cause}`,
            '`queue.retry(id)` runs its dead letter again, and `queue.remove(id)` frees its id.',
          ];
    super('JOB_FAILED', `The job ${job.id} ${what}`, remedy);
    this.job = job;
  }
}
