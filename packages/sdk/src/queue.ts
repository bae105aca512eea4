/** A durable work queue. Clients of Amazon SQS see the same queue under the same name. */
import {
  type AnsweredJob,
  type AnsweredMessage,
  type AnsweredRecurringJob,
  hasEnded,
  JOB_STATES,
  type SentJob,
} from '@synod/client/queue-messages.ts';
import { checkChoice, checkOptions, checkWhole, type OptionNames } from './argument-checks.ts';
import type { Cancellable } from './cancellation.ts';
import { InvalidError, JobFailedError } from './errors.ts';
import { errorOfWrite, isRefusal, QueueCalls, type QueueOptions } from './queue-calls.ts';
import { followJobs, type JobEvent } from './queue-events.ts';
import {
  checkJobId,
  dataOf,
  errorsOf,
  type JobError,
  type JobState,
  jobOf,
  type QueueJob,
  storyIn,
} from './queue-job.ts';
import { type QueueMessage, type ReceiveOptions, receiveMessages } from './queue-message.ts';
import {
  BulkSend,
  JOB_OPTIONS,
  type JobOptions,
  type JobToSend,
  jobInput,
  SEND_OPTIONS,
  type SendOptions,
  type SentCounts,
} from './queue-sends.ts';
import type { QueueHandler, QueueWorker, WorkOptions } from './queue-worker.ts';
import type { Requests } from './requests.ts';

/** What `queue.jobs()` takes. */
export interface JobListOptions extends Cancellable {
  /** The jobs of a page, up to 1,000. 100 by default. */
  readonly limit?: number;
  /** The `next` of the page before. */
  readonly from?: string | undefined;
}

/** What `queue.jobs()` resolves with. */
export interface JobPage<Payload> {
  readonly jobs: QueueJob<Payload>[];
  /** Undefined: this is the last page. */
  readonly next: string | undefined;
}

/** What `queue.setRecurring()` takes: either `pattern` or `everySeconds`. */
export interface RecurringOptions extends JobOptions, Cancellable {
  /** A cron pattern, such as `0 3 * * *`. */
  readonly pattern?: string;
  /** Of the pattern: an IANA name such as `Europe/Berlin`. Default: UTC. */
  readonly timeZone?: string;
  /** A period, which counts from when it was first set. */
  readonly everySeconds?: number;
}

/** A recurring job as `queue.recurring()` shows it. */
export interface RecurringJob<Payload = unknown> {
  readonly id: string;
  /** Undefined if the body is not JSON. */
  readonly data: Payload | undefined;
  readonly pattern: string | undefined;
  readonly timeZone: string | undefined;
  readonly everySeconds: number | undefined;
  readonly nextAt: Date;
}

/** How many messages a queue has in each state. */
export interface QueueCounts {
  readonly ready: number;
  /** Being worked on, or waiting for their next attempt. */
  readonly inFlight: number;
  readonly delayed: number;
}

/** A message as `queue.peek()` shows it. */
export interface PeekedMessage {
  readonly id: string;
  readonly body: string;
  readonly status: keyof QueueCounts;
  /** How often it was received. */
  readonly attempts: number;
  readonly sentAt: Date;
  readonly errors: readonly JobError[];
}

const RECURRING_OPTIONS: OptionNames<RecurringOptions> = {
  pattern: true,
  timeZone: true,
  everySeconds: true,
  ...JOB_OPTIONS,
  signal: true,
};
const EVERY_SECONDS_MAX = 366 * 86_400;
const PEEK_PAGE_MESSAGES = 100;
const PAGE_JOBS = { usual: 100, max: 1_000 } as const;

/** Made by `synod.queue()`. */
export class Queue<Payload> {
  readonly name: string;
  private readonly calls: QueueCalls;

  /** @internal Use `synod.queue()`. */
  constructor(requests: Requests, name: string, options: QueueOptions) {
    this.calls = new QueueCalls(requests, name, options);
    this.name = name;
  }

  /** Resolves with the id of the message once a majority of its group's hosts has it on disk. Concurrent sends share their syncs. */
  async send(data: Payload, options: SendOptions = {}): Promise<string> {
    checkOptions('send()', options, SEND_OPTIONS);
    const input = jobInput(this.calls, data, options);
    const action = input.Id === undefined ? 'SendMessage' : 'SendJob';
    const { MessageId } = await (input.Rules !== undefined || input.Replace
      ? this.sendOne(input, options)
      : this.calls.write<SentJob>(action, input, options));
    return input.Id ?? MessageId;
  }

  /** As `send()`. Resolves with false if the job was a duplicate, because the queue knows its `id` or its `deduplicationId`. */
  async trySend(data: Payload, options: SendOptions): Promise<boolean> {
    checkOptions('trySend()', options, SEND_OPTIONS);
    return (await this.sendOne(jobInput(this.calls, data, options), options)).IsDuplicate !== true;
  }

  /**
   * Sends any number of jobs in their order, such as `[{ data, id }]`, and holds only a batch or two at a time. It is not atomic:
   * SendManyError says how many are stored.
   */
  async sendMany(
    jobs: Iterable<JobToSend<Payload>> | AsyncIterable<JobToSend<Payload>>,
    options: Cancellable = {},
  ): Promise<SentCounts> {
    checkOptions('sendMany()', options, { signal: true });
    if (!(Symbol.iterator in Object(jobs) || Symbol.asyncIterator in Object(jobs)))
      throw new InvalidError(
        'sendMany() was given no list',
        'Give an array or an iterable of objects such as { data }.',
      );
    return await this.calls.requests.underWay(new BulkSend(this.calls, options).run(jobs));
  }

  /** Starts a worker that runs the handler for each message, until it is stopped. */
  async work(
    handler: QueueHandler<Payload>,
    options: WorkOptions<Payload> = {},
  ): Promise<QueueWorker<Payload>> {
    const { QueueWorker: Opened } = await import('./queue-worker.ts');
    return await Opened.open(this.calls, handler, options);
  }

  /** Receives messages without heartbeats. Acknowledge each one when it is done. */
  receive(options: ReceiveOptions = {}): Promise<QueueMessage<Payload>[]> {
    return receiveMessages(this.calls, options);
  }

  /** All messages, oldest first, without receiving them: `for await (const message of queue.peek())`. */
  async *peek({ signal }: Cancellable = {}): AsyncGenerator<PeekedMessage> {
    let page: { Messages: AnsweredMessage[]; NextToken?: string } = { Messages: [] };
    do {
      page = await this.calls.call(
        'PeekMessages',
        { MaxResults: PEEK_PAGE_MESSAGES, NextToken: page.NextToken },
        { signal },
      );
      for (const { MessageId, Body: body, Status: status, Attributes } of page.Messages) {
        const story = storyIn(Attributes.SynodStory);
        yield {
          id: story.Id ?? MessageId,
          body,
          status,
          attempts: Number(Attributes.ApproximateReceiveCount),
          sentAt: new Date(Number(Attributes.SentTimestamp)),
          errors: errorsOf(story),
        };
      }
    } while (page.NextToken !== undefined);
  }

  /**
   * The job with an id that `send()` has returned, also as a dead letter. Undefined: the queue does not know it. A message that
   * was sent without an `id` is found by reading the queue, and only until it is done.
   */
  async job(id: string, { signal }: Cancellable = {}): Promise<QueueJob<Payload> | undefined> {
    checkJobId(id);
    const { Job } = await this.calls.call<{ Job?: AnsweredJob }>('GetJob', { Id: id }, { signal });
    return Job && jobOf(Job, this.calls.options);
  }

  /**
   * Waits for the result of a job that was sent with an `id`, also through outages. Rejects with JobFailedError if it fails for good.
   * @example
   * const squares = synod.queue<number>('squares');
   * await squares.work(({ data }) => data * data);
   * await squares.send(7, { id: 'seven' });
   * console.log(await squares.result<number>('seven')); // 49
   */
  async result<Result = unknown>(id: string, { signal }: Cancellable = {}): Promise<Result> {
    checkJobId(id);
    for (;;) {
      const answer = await this.calls.poll<{ Job?: AnsweredJob }>('GetJob', { Id: id }, { signal });
      if (answer === undefined) continue;
      if (answer.Job === undefined)
        throw new InvalidError(
          `The queue ${this.name} has no job that was sent with the id ${id}`,
          'Send it with `{ id }`. A job is forgotten when it is removed, and `keepSeconds` after its end.',
        );
      const job = jobOf(answer.Job, this.calls.options);
      if (job.state === 'done') return job.result as Result;
      if (hasEnded(job.state)) throw new JobFailedError(job);
    }
  }

  /** The dead letters of this queue with their errors, oldest first: `for await (const job of queue.failed())`. */
  async *failed({ signal }: Cancellable = {}): AsyncGenerator<QueueJob<Payload>> {
    let page: { Jobs: AnsweredJob[]; NextToken?: string } = { Jobs: [] };
    do {
      page = await this.calls.call('ListFailedJobs', { NextToken: page.NextToken }, { signal });
      for (const job of page.Jobs) yield jobOf(job, this.calls.options);
    } while (page.NextToken !== undefined);
  }

  /** A page of the jobs in one state, in the order sent. Only jobs with an `id` are kept as `done` or `expired`, in the order of their ids. */
  async jobs(state: JobState, options: JobListOptions = {}): Promise<JobPage<Payload>> {
    checkChoice('state', String(state), JOB_STATES);
    checkOptions('jobs()', options, { limit: true, from: true, signal: true });
    const { limit = PAGE_JOBS.usual, signal } = options;
    checkWhole('limit', limit, 1, PAGE_JOBS.max);
    const jobs: QueueJob<Payload>[] = [];
    let next = options.from;
    do {
      const input = { State: state, MaxResults: limit - jobs.length, NextToken: next };
      const page = await this.calls.call<{ Jobs: AnsweredJob[]; NextToken?: string }>('ListJobs', input, {
        signal,
      });
      jobs.push(...page.Jobs.map((job) => jobOf<Payload>(job, this.calls.options)));
      next = page.NextToken;
    } while (next !== undefined && jobs.length < limit);
    return { jobs, next };
  }

  /**
   * The progress, results and failures of all workers from now on: `for await (const event of await queue.events())`. The loop
   * ends when the signal fires or the connection closes.
   */
  async events(options: Cancellable = {}): Promise<AsyncGenerator<JobEvent>> {
    checkOptions('events()', options, { signal: true });
    return await followJobs(this.calls, options);
  }

  /**
   * Makes the cluster send a job at each due time, with the id `ID@TIME`. Replaces the recurring job with this id, of up to 100
   * characters. The same schedule keeps its next due time, so an application may call this at each start.
   */
  async setRecurring(id: string, data: Payload, options: RecurringOptions): Promise<void> {
    checkJobId(id);
    checkOptions('setRecurring()', options, RECURRING_OPTIONS);
    const { pattern: Pattern, timeZone: TimeZone, everySeconds: EverySeconds } = options;
    checkWhole('everySeconds', EverySeconds, 1, EVERY_SECONDS_MAX);
    const input = { ...jobInput(this.calls, data, { ...options, id }), Pattern, TimeZone, EverySeconds };
    await this.calls.write('SetRecurringJob', input, options);
  }

  /** The recurring jobs, in the order of their ids: `for await (const job of queue.recurring())`. */
  async *recurring({ signal }: Cancellable = {}): AsyncGenerator<RecurringJob<Payload>> {
    let page: { Jobs: AnsweredRecurringJob[]; NextToken?: string } = { Jobs: [] };
    do {
      page = await this.calls.call(
        'ListRecurringJobs',
        { MaxResults: PAGE_JOBS.max, NextToken: page.NextToken },
        { signal },
      );
      for (const {
        Id: id,
        Body,
        Pattern: pattern,
        TimeZone: timeZone,
        EverySeconds: everySeconds,
        DueMs,
      } of page.Jobs)
        yield {
          id,
          data: dataOf(Body, this.calls.options),
          pattern,
          timeZone,
          everySeconds,
          nextAt: new Date(DueMs),
        };
    } while (page.NextToken !== undefined);
  }

  /** Ends a recurring job. The jobs that it has sent stay. False: there was none. */
  removeRecurring(id: string, options: Cancellable = {}): Promise<boolean> {
    return this.changeJob('RemoveRecurringJob', id, options);
  }

  /** Runs a job now. A dead letter gets all its attempts again, and a delay or a backoff ends. False: there was nothing to do. */
  retry(id: string, options: Cancellable = {}): Promise<boolean> {
    return this.changeJob('RetryJob', id, options);
  }

  /** Removes a job in any state, and frees its id. At the next heartbeat, its handler's signal fires, and then its slot is freed. False: there was none. */
  remove(id: string, options: Cancellable = {}): Promise<boolean> {
    return this.changeJob('RemoveJob', id, options);
  }

  /** Retries all dead letters of this queue. Resolves with their number. */
  retryFailed(options: Cancellable = {}): Promise<number> {
    return this.changeFailed('RetryFailedJobs', options);
  }

  /** Removes all dead letters of this queue. Resolves with their number. */
  removeFailed(options: Cancellable = {}): Promise<number> {
    return this.changeFailed('RemoveFailedJobs', options);
  }

  /** No worker of any process gets a message until `resume()`. Sends go on, handlers finish, and messages still age. */
  async pause(options: Cancellable = {}): Promise<void> {
    await this.calls.write('RegulateQueue', { IsPaused: 'true' }, options);
  }

  /** Ends a pause. */
  async resume(options: Cancellable = {}): Promise<void> {
    await this.calls.write('RegulateQueue', { IsPaused: 'false' }, options);
  }

  /** Whether `pause()` holds. */
  async isPaused(options: Cancellable = {}): Promise<boolean> {
    return (await this.calls.whenCreated(() => this.calls.describe(options), options))?.IsPaused === true;
  }

  /** The exact counts of messages. */
  async counts({ signal }: Cancellable = {}): Promise<QueueCounts> {
    const { Attributes } = await this.calls.call<{ Attributes: Record<string, string> }>(
      'GetQueueAttributes',
      { AttributeNames: ['All'] },
      { signal },
    );
    const count = (state: string): number => Number(Attributes[`ApproximateNumberOfMessages${state}`]);
    return { ready: count(''), inFlight: count('NotVisible'), delayed: count('Delayed') };
  }

  /** Deletes all messages, also those that are delayed or in flight. Recurring jobs stay. */
  async purge(options: Cancellable = {}): Promise<void> {
    await this.calls.write('PurgeQueue', {}, options);
  }

  /** Deletes the queue with its messages and recurring jobs. Its next use, also by a running worker, creates it again. */
  async delete({ signal }: Cancellable = {}): Promise<void> {
    await this.calls.callOnce('DeleteQueue', {}, { signal }).catch((error: unknown) => {
      if (!isRefusal(error, 'QueueDoesNotExist')) throw errorOfWrite(error);
    });
  }

  private async changeJob(action: string, id: string, options: Cancellable): Promise<boolean> {
    checkJobId(id);
    return (await this.calls.write<{ Count: number }>(action, { Id: id }, options)).Count > 0;
  }

  private async changeFailed(action: string, options: Cancellable): Promise<number> {
    let total = 0;
    let page: { Count: number; NextToken?: string } = { Count: 0 };
    do {
      page = await this.calls.write(action, { NextToken: page.NextToken }, options);
      total += page.Count;
    } while (page.NextToken !== undefined);
    return total;
  }

  private async sendOne(input: object, options: Cancellable): Promise<SentJob> {
    return (await this.calls.write<{ Jobs: [SentJob] }>('SendJobs', { Entries: [input] }, options)).Jobs[0];
  }
}
