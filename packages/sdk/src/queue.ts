/** A durable work queue. Clients of Amazon SQS see the same queue under the same name. */
import { type AnsweredMessage, sendInput } from '@synod/client/queue-messages.ts';
import { checkOptions, checkWhole, type OptionNames, toJson } from './argument-checks.ts';
import { InvalidError, mayPass, OutcomeUnknownError } from './errors.ts';
import { isRefusal, QueueCalls, type QueueOptions } from './queue-calls.ts';
import { type QueueMessage, type ReceiveOptions, receiveMessages } from './queue-message.ts';
import type { QueueHandler, QueueWorker, WorkOptions } from './queue-worker.ts';
import type { Cancellable, Requests } from './requests.ts';

/** What `queue.send()` takes. */
export interface SendOptions extends Cancellable {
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
}

const SEND_OPTIONS: OptionNames<SendOptions> = {
  delayMs: true,
  priority: true,
  group: true,
  deduplicationId: true,
  attributes: true,
  signal: true,
};
const PEEK_PAGE_MESSAGES = 100;

/** Made by `synod.queue()`. */
export class Queue<Payload> {
  readonly name: string;
  private readonly calls: QueueCalls;

  /** @internal Use `synod.queue()`. */
  constructor(requests: Requests, name: string, options: QueueOptions) {
    this.calls = new QueueCalls(requests, name, options);
    this.name = name;
  }

  /** Resolves with the id of the message once a majority of the members has it on disk. Concurrent sends share their syncs. */
  async send(data: Payload, options: SendOptions = {}): Promise<string> {
    checkOptions('send()', options, SEND_OPTIONS);
    checkWhole('priority', options.priority, 0, 9);
    const { delayMs = 0 } = options;
    if (!Number.isFinite(delayMs) || delayMs < 0)
      throw new InvalidError(`\`delayMs\` is ${delayMs}`, 'Give a number of milliseconds, 0 or more.');
    const input = sendInput(this.name, this.bodyOf(data), options);
    return (await this.write<{ MessageId: string }>('SendMessage', input, options)).MessageId;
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
      for (const { MessageId: id, Body: body, Status: status, Attributes } of page.Messages)
        yield {
          id,
          body,
          status,
          attempts: Number(Attributes.ApproximateReceiveCount),
          sentAt: new Date(Number(Attributes.SentTimestamp)),
        };
    } while (page.NextToken !== undefined);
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

  private bodyOf(data: Payload): string {
    if (this.calls.options.format === 'text') return data as string;
    // These are the only characters that JSON leaves as they are and a message may not have.
    return toJson('The message', data).replaceAll('\ufffe', '\\ufffe').replaceAll('\uffff', '\\uffff');
  }

  private async write<Output>(action: string, input: object, { signal }: Cancellable): Promise<Output> {
    await this.calls.created({ signal });
    return await this.calls.call<Output>(action, input, { signal }).catch((error: unknown) => {
      throw errorOfWrite(error);
    });
  }
}

/** The client has repeated the call until its time was over, and any of the attempts may have arrived. */
function errorOfWrite(cause: unknown): unknown {
  const remedy =
    'Check that most members run, then call again. A second send may give a second message, unless it has a `deduplicationId`.';
  return mayPass(cause)
    ? new OutcomeUnknownError('the cluster did not answer in time', { cause, remedy })
    : cause;
}
