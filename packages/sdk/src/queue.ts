/** A durable work queue. Clients of Amazon SQS see the same queue under the same name. */
import { type AnsweredJob, type AnsweredMessage, hasEnded, sendInput } from '@synod/client/queue-messages.ts';
import { checkOptions, checkWhole, type OptionNames } from './argument-checks.ts';
import type { Cancellable } from './cancellation.ts';
import { InvalidError, JobFailedError, mayPass, OutcomeUnknownError } from './errors.ts';
import { isRefusal, messageBody, QueueCalls, type QueueOptions } from './queue-calls.ts';
import { checkJobId, errorsOf, type JobError, jobOf, type QueueJob, storyIn } from './queue-job.ts';
import {
  type QueueMessage,
  type ReceiveOptions,
  receiveMessages,
  WAIT_SECONDS_MAX,
} from './queue-message.ts';
import type { QueueHandler, QueueWorker, WorkOptions } from './queue-worker.ts';
import { type Requests, wasSent } from './requests.ts';

/** What `queue.send()` takes. */
export interface SendOptions extends Cancellable {
  /**
   * Makes the message a job with this id: 1 to 128 ASCII characters without spaces. While the queue knows the id, another send
   * with it has no effect. The job keeps its result.
   */
  readonly id?: string;
  /** How long the queue knows the id and the result after the job has ended. A day by default, and at most a year. */
  readonly keepSeconds?: number;
  /** How long the message stays hidden, up to ten years. Not in a FIFO queue. */
  readonly delayMs?: number;
  /** From 0, the default, to 9. Higher ones are received first. */
  readonly priority?: number;
  /** In a FIFO queue, the messages of a group are worked on one by one, in order. In other queues, groups take turns. */
  readonly group?: string;
  /** A FIFO queue takes one message with this id in five minutes. */
  readonly deduplicationId?: string;
  /** Up to ten texts beside the data, such as the id of a trace. A priority counts as one. */
  readonly attributes?: Readonly<Record<string, string>>;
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

const SEND_OPTIONS: OptionNames<SendOptions> = {
  id: true,
  keepSeconds: true,
  delayMs: true,
  priority: true,
  group: true,
  deduplicationId: true,
  attributes: true,
  signal: true,
};
const PEEK_PAGE_MESSAGES = 100;
const RESULT_RETRY_MS = 1_000;
const KEEP_SECONDS_MAX = 366 * 86_400;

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
    checkWhole('priority', options.priority, 0, 9);
    const { delayMs = 0 } = options;
    if (!Number.isFinite(delayMs) || delayMs < 0)
      throw new InvalidError(`\`delayMs\` is ${delayMs}`, 'Give a number of milliseconds, 0 or more.');
    const input = sendInput(this.name, messageBody(data, this.calls.options), options);
    const { id, keepSeconds } = options;
    checkWhole('keepSeconds', keepSeconds, 0, KEEP_SECONDS_MAX);
    if (id === undefined && keepSeconds !== undefined)
      throw new InvalidError(
        '`keepSeconds` is given without `id`',
        'Only a job with an id is kept after its end.',
      );
    if (id === undefined)
      return (await this.write<{ MessageId: string }>('SendMessage', input, options)).MessageId;
    checkJobId(id);
    await this.write('SendJob', { ...input, Id: id, KeepSeconds: keepSeconds }, options);
    return id;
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

  /** Waits for the result of a job that was sent with an `id`, also through outages. Rejects with JobFailedError if it fails for good. */
  async result<Result = unknown>(id: string, { signal }: Cancellable = {}): Promise<Result> {
    checkJobId(id);
    const { clock } = this.calls.requests;
    for (;;) {
      const answer = await this.calls
        .call<{ Job?: AnsweredJob }>(
          'GetJob',
          { Id: id, WaitTimeSeconds: WAIT_SECONDS_MAX },
          { signal, waitMs: 2 * WAIT_SECONDS_MAX * 1000 },
        )
        .catch(async (error: unknown) => {
          if (!mayPass(error)) throw error;
          await clock.pause(RESULT_RETRY_MS, signal);
        });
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

  /** Runs a job now. A dead letter gets all its attempts again, and a delay or a backoff ends. False: there was nothing to do. */
  retry(id: string, options: Cancellable = {}): Promise<boolean> {
    return this.changeJob('RetryJob', id, options);
  }

  /** Removes a job in any state, and frees its id. The signal of its handler fires at the next heartbeat. False: there was none. */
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
    await this.write('RegulateQueue', { IsPaused: 'true' }, options);
  }

  /** Ends a pause. */
  async resume(options: Cancellable = {}): Promise<void> {
    await this.write('RegulateQueue', { IsPaused: 'false' }, options);
  }

  /** Whether `pause()` holds. */
  async isPaused(options: Cancellable = {}): Promise<boolean> {
    await this.calls.created(options);
    return (await this.calls.describe(options))?.IsPaused === true;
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

  /** Deletes all messages, also those that are delayed or in flight. */
  async purge(options: Cancellable = {}): Promise<void> {
    await this.write('PurgeQueue', {}, options);
  }

  /** Deletes the queue with its messages. Its next use, also by a running worker, creates it again. */
  async delete({ signal }: Cancellable = {}): Promise<void> {
    await this.calls.callOnce('DeleteQueue', {}, { signal }).catch((error: unknown) => {
      if (!isRefusal(error, 'QueueDoesNotExist')) throw errorOfWrite(error);
    });
  }

  private async changeJob(action: string, id: string, options: Cancellable): Promise<boolean> {
    checkJobId(id);
    return (await this.write<{ Count: number }>(action, { Id: id }, options)).Count > 0;
  }

  private async changeFailed(action: string, options: Cancellable): Promise<number> {
    let total = 0;
    let page: { Count: number; NextToken?: string } = { Count: 0 };
    do {
      page = await this.write(action, { NextToken: page.NextToken }, options);
      total += page.Count;
    } while (page.NextToken !== undefined);
    return total;
  }

  private write<Output>(action: string, input: object, { signal }: Cancellable): Promise<Output> {
    const { calls } = this;
    const send = (): Promise<Output> =>
      calls.call<Output>(action, input, { signal }).catch((error: unknown) => {
        throw errorOfWrite(error);
      });
    return calls.requests.underWay(calls.created({ signal }).then(send));
  }
}

/** The client has repeated the call until its time was over, and any of the attempts may have arrived. */
function errorOfWrite(cause: unknown): unknown {
  const remedy =
    'Check that most members run, then call again. A second send may give a second message, unless it has an `id`.';
  return mayPass(cause) && wasSent(cause)
    ? new OutcomeUnknownError('the cluster did not answer in time', { cause, remedy })
    : cause;
}
