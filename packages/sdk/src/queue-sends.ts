/** The options of a send, and sending many jobs in batches. */
import { JOBS_A_SEND_MAX, type SentJob, sendInput } from '@synod/client/queue-messages.ts';
import type { Timer } from '@synod/network/timers/timer-clock.ts';
import { checkChoice, checkOptions, checkWhole, type OptionNames } from './argument-checks.ts';
import { atAbort, type Cancellable, orAborted } from './cancellation.ts';
import { InvalidError, SendManyError, TooLargeError } from './errors.ts';
import { ATTEMPTS_MAX, messageBody, type QueueCalls, VISIBILITY_SECONDS_MAX } from './queue-calls.ts';
import { checkJobId } from './queue-job.ts';
import { BACKOFF_SECONDS_MAX } from './queue-message.ts';

/** What every job may have, also a recurring one. */
export interface JobOptions {
  /** How long the queue knows the id and the result after the job has ended. A day by default, and at most a year. */
  readonly keepSeconds?: number;
  /** From 0, the default, to 9. Higher ones are received first. */
  readonly priority?: number;
  /** In a FIFO queue, the messages of a group are worked on one by one, in order. In other queues, groups take turns. */
  readonly group?: string;
  /** Up to ten texts beside the data, such as the id of a trace. A priority counts as one. */
  readonly attributes?: Readonly<Record<string, string>>;
  /** After this many attempts the job becomes a dead letter. Default: the queue's. */
  readonly attempts?: number;
  /** The delay after each failed attempt. In whole seconds. The last one of a list repeats. Default: the worker's. */
  readonly backoffSeconds?: number | readonly number[];
  /** An attempt fails after this time, of up to 12 hours. Default: the worker's. */
  readonly timeoutSeconds?: number;
}

/** What `queue.send()` takes. */
export interface SendOptions extends JobOptions, Cancellable {
  /**
   * Makes the message a job with this id: 1 to 128 ASCII characters without spaces. While the queue knows the id, another send
   * with it has no effect. The job keeps its result.
   */
  readonly id?: string;
  /** The job takes the place of the one with its `id`. If that one runs, it follows when the attempt ends. Not in a FIFO queue. */
  readonly replace?: boolean;
  /** How long the message stays hidden, up to ten years. Not in a FIFO queue. */
  readonly delayMs?: number;
  /** A FIFO queue takes one message with this id in five minutes. */
  readonly deduplicationId?: string;
}

/** One job for `queue.sendMany()`. */
export interface JobToSend<Payload> extends Omit<SendOptions, 'signal'> {
  readonly data: Payload;
}

/** What `queue.sendMany()` resolves with. */
export interface SentCounts {
  readonly sent: number;
  /** The jobs that had no effect, because the queue knew their ids. */
  readonly duplicates: number;
}

export const JOB_OPTIONS: OptionNames<JobOptions> = {
  keepSeconds: true,
  priority: true,
  group: true,
  attributes: true,
  attempts: true,
  backoffSeconds: true,
  timeoutSeconds: true,
};
const ONE_TIME_OPTIONS = {
  ...JOB_OPTIONS,
  id: true,
  replace: true,
  delayMs: true,
  deduplicationId: true,
} as const;
export const SEND_OPTIONS: OptionNames<SendOptions> = { ...ONE_TIME_OPTIONS, signal: true };
const JOB_FIELDS: OptionNames<JobToSend<unknown>> = { data: true, ...ONE_TIME_OPTIONS };
const KEEP_SECONDS_MAX = 366 * 86_400;
const BACKOFFS_MAX = 32;
/** Characters of a batch, unless a single job has more. Each may take six bytes in the request. */
const BATCH_LENGTH_MAX = 100_000;
/** How long a job of a slow source waits for others. */
const GATHER_MS = 20;

/** Checks the options, and gives the job as the member takes it. `Rules` and `Replace` need the action SendJobs. */
export function jobInput(calls: QueueCalls, data: unknown, options: Omit<SendOptions, 'signal'>) {
  const { id, keepSeconds, replace, delayMs = 0 } = options;
  checkWhole('priority', options.priority, 0, 9);
  checkWhole('keepSeconds', keepSeconds, 0, KEEP_SECONDS_MAX);
  checkChoice('replace', replace, [true, false]);
  if (!Number.isFinite(delayMs) || delayMs < 0)
    throw new InvalidError(`\`delayMs\` is ${delayMs}`, 'Give a number of milliseconds, 0 or more.');
  if (id !== undefined) checkJobId(id);
  else if (keepSeconds !== undefined)
    throw new InvalidError(
      '`keepSeconds` is given without `id`',
      'Only a job with an id is kept after its end.',
    );
  else if (replace)
    throw new InvalidError('`replace` is given without `id`', 'Give the id of the job to replace.');
  const input = sendInput(calls.name, messageBody(data, calls.options), options);
  const Rules = rulesOf(options);
  if (Rules?.Attempts !== undefined) calls.needDeadLetterQueue();
  return Object.assign(input, { Id: id, KeepSeconds: keepSeconds, Replace: replace || undefined, Rules });
}

function rulesOf({ attempts, backoffSeconds, timeoutSeconds }: JobOptions) {
  if (attempts === undefined && backoffSeconds === undefined && timeoutSeconds === undefined)
    return undefined;
  checkWhole('attempts', attempts, 1, ATTEMPTS_MAX);
  checkWhole('timeoutSeconds', timeoutSeconds, 1, VISIBILITY_SECONDS_MAX);
  const backoffs = backoffSeconds === undefined ? undefined : [backoffSeconds].flat();
  if (typeof backoffSeconds === 'function')
    throw new InvalidError(
      "A job's `backoffSeconds` is a function",
      'Give a number or a list, or give the function to work().',
    );
  checkWhole('backoffSeconds.length', backoffs?.length, 1, BACKOFFS_MAX);
  for (const seconds of backoffs ?? [])
    checkWhole('backoffSeconds', seconds ?? Number.NaN, 0, BACKOFF_SECONDS_MAX);
  return { Attempts: attempts, TimeoutSeconds: timeoutSeconds, BackoffSeconds: backoffs };
}

/** One call of `sendMany()`. It sends one batch at a time, so the jobs keep their order. */
export class BulkSend {
  private readonly calls: QueueCalls;
  private readonly options: Cancellable;
  /** Fires at the caller's signal, and when a batch fails. The source may be silent then. */
  private readonly stopped = new AbortController();
  private readonly counts = { sent: 0, duplicates: 0 };
  private readonly batch: object[] = [];
  private length = 0;
  private gathering: Timer | undefined;
  /** The latest flush. Rejects if it or an earlier one has failed. */
  private sending: Promise<void> = Promise.resolve();

  constructor(calls: QueueCalls, options: Cancellable) {
    this.calls = calls;
    this.options = options;
  }

  async run(jobs: Iterable<JobToSend<unknown>> | AsyncIterable<JobToSend<unknown>>): Promise<SentCounts> {
    const { signal } = this.options;
    const forget = atAbort([signal], () => this.stopped.abort());
    try {
      // The jobs before a wrong one are stored too, so that the caller can go on from there.
      await orAborted(this.read(jobs), this.stopped.signal).finally(() => this.flush());
      return this.counts;
    } catch (error) {
      signal?.throwIfAborted();
      throw new SendManyError(this.counts.sent + this.counts.duplicates, error);
    } finally {
      forget();
    }
  }

  private async read(jobs: Iterable<JobToSend<unknown>> | AsyncIterable<JobToSend<unknown>>): Promise<void> {
    const { clock } = this.calls.requests;
    for await (const job of jobs) {
      if (this.stopped.signal.aborted) return;
      if (typeof job !== 'object' || job === null || !('data' in job))
        throw new InvalidError('A job has no `data`', 'Give objects such as { data: { to }, id }.');
      checkOptions('a job of sendMany()', job, JOB_FIELDS);
      const input = jobInput(this.calls, job.data, job);
      const length = lengthOf(input.MessageBody, job);
      if (this.batch.length === JOBS_A_SEND_MAX || this.length + length > BATCH_LENGTH_MAX)
        await this.flush();
      this.batch.push(input);
      this.length += length;
      this.gathering ??= clock.setTimeout(
        () => this.flush().catch((error) => this.stopped.abort(error)),
        GATHER_MS,
      );
    }
  }

  /** Sends what has gathered when the batch under way is stored. */
  private flush(): Promise<void> {
    this.sending = this.sending.then(async () => {
      this.calls.requests.clock.clear(this.gathering);
      this.gathering = undefined;
      this.length = 0;
      if (this.batch.length > 0) await this.send(this.batch.splice(0));
    });
    return this.sending;
  }

  /** A refused batch has had no effect. Halving it stores all jobs before the wrong one. */
  private async send(Entries: readonly object[]): Promise<void> {
    try {
      const { Jobs } = await this.calls.write<{ Jobs: SentJob[] }>('SendJobs', { Entries }, this.options);
      for (const { IsDuplicate } of Jobs) this.counts[IsDuplicate ? 'duplicates' : 'sent']++;
    } catch (error) {
      if (Entries.length === 1 || !(error instanceof InvalidError || error instanceof TooLargeError))
        throw error;
      const half = Math.floor(Entries.length / 2);
      await this.send(Entries.slice(0, half));
      await this.send(Entries.slice(half));
    }
  }
}

function lengthOf(
  body: string,
  { id, group, deduplicationId, attributes }: Omit<SendOptions, 'signal'>,
): number {
  const others = [id, group, deduplicationId, attributes && JSON.stringify(attributes)];
  return others.reduce((sum, text) => sum + (text?.length ?? 0), body?.length ?? 0);
}
