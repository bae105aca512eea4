/** What has happened to a job. */
import { inspect } from 'node:util';
import type { AnsweredJob, AnsweredStory, JobState } from '@synod/client/queue-messages.ts';
import { InvalidError } from './errors.ts';
import type { QueueOptions } from './queue-calls.ts';

export type { JobState };

/** An attempt whose handler has thrown. One whose process died has no entry. */
export interface JobError {
  /** From 1. It begins again after `queue.retry()` of a dead letter. */
  readonly attempt: number;
  readonly at: Date;
  /** The error with its stack and causes, up to 2,000 characters. */
  readonly error: string;
}

/** A job as `queue.job()`, `queue.jobs()` and `queue.failed()` show it. */
export interface QueueJob<Payload = unknown> {
  readonly id: string;
  readonly state: JobState;
  /** Undefined once its message is gone, or if the body is not JSON. */
  readonly data: Payload | undefined;
  readonly sentAt: Date;
  /** How often it was received. */
  readonly attempts: number;
  /** The first and the latest nine, oldest first. */
  readonly errors: readonly JobError[];
  /** The latest value of `message.progress()`. */
  readonly progress: unknown;
  /** What its handler has returned. */
  readonly result: unknown;
}

export function jobOf<Payload>(job: AnsweredJob, options: QueueOptions): QueueJob<Payload> {
  return {
    id: job.Id,
    state: job.State,
    data: dataOf(job.Body, options),
    sentAt: new Date(job.SentMs),
    attempts: job.Attempts,
    errors: errorsOf(job),
    progress: parsed(job.Progress),
    result: parsed(job.Result),
  };
}

export function dataOf<Payload>(body: string | undefined, { format }: QueueOptions): Payload | undefined {
  return (format === 'text' ? body : parsed(body)) as Payload | undefined;
}

/** @param json the attribute SynodStory of a message */
export function storyIn(json: string | undefined): AnsweredStory {
  return json === undefined ? { Failures: [] } : JSON.parse(json);
}

export function errorsOf({ Failures }: AnsweredStory): JobError[] {
  return Failures.map(({ Attempt, AtMs, Error: error }) => ({ attempt: Attempt, at: new Date(AtMs), error }));
}

/** Leaves out the other fields of an error, because those of HTTP clients hold the request with its credentials. */
export function textOfError(error: unknown, causesLeft = 3): string {
  if (typeof error === 'string') return error;
  const { name, stack, message, cause, errors } = Object(error) as Partial<AggregateError>;
  if (typeof stack !== 'string') return inspect(error, { depth: 0 });
  // Some libraries change the message after the stack was taken.
  const own = stack.includes(String(message)) ? stack : `${String(error)}\n${stack}`;
  if (causesLeft === 0) return own;
  // Node throws an AggregateError without a message if all addresses of a host refuse.
  const causes = [
    cause,
    ...(name === 'AggregateError' && Array.isArray(errors) ? errors.slice(0, causesLeft) : []),
  ].filter((one) => one !== undefined);
  return [own, ...causes.map((one) => textOfError(one, causesLeft - 1))].join('\nCaused by ');
}

export function checkJobId(id: unknown): void {
  if (typeof id !== 'string' || !/^[!-~]{1,128}$/.test(id))
    throw new InvalidError(
      `A job cannot have the id ${typeof id === 'string' ? JSON.stringify(id) : `of type ${typeof id}`}`,
      'Give a text of 1 to 128 ASCII characters without spaces, such as `order-17`.',
    );
}

export function parsed(json: string | undefined): unknown {
  try {
    return json === undefined ? undefined : JSON.parse(json);
  } catch {
    return undefined;
  }
}
